// The reads that a coordinator sends to one peer. *Lookups* have small responses, whatever the
// sizes of their values. The values that they omit are *fetched* through other queues, and so over
// other connections, where no lookup waits for them.
import {
  batched,
  type BatchQueue,
  DEFERRED,
  InFlightMap,
  type ItemResult,
  performance,
  type Priority,
} from "@dnd/async";
import {
  type Entry,
  type EntryHeader,
  type Intent,
  partitionOf,
  type RpcRequest,
  type RpcResponse,
} from "@dnd/protocol";
import { compareVersions } from "@dnd/store/replica";
import type { CallOptions } from "../link/link.ts";
import { PartitionSet } from "../placement/partition_set.ts";
import { unreadableError } from "../replica/read.ts";
import type { KeyRecord, ReadDetail, ReadResponse } from "../replica/replica.ts";
import { batchPriority } from "../rpc/transport.ts";
import { MEDIUM_VALUE_BYTES } from "../rpc/size_classes.ts";

/** A fetch counts as stalled after this much silence, in addition to the round trip. */
const STALL_THRESHOLD_MS = 1_000;

export interface ReplicaReadOptions {
  /** Default: `client`. */
  priority?: Priority | undefined;
  /** Drops the read if it aborts while the read is still queued. */
  signal?: AbortSignal | undefined;
  /** Called just before the read is sent. If it returns false, the read is dropped. */
  isNeeded?: () => boolean;
}

interface Lookup {
  key: string;
  detail: ReadDetail;
  knownVersion: string;
  priority: Priority | undefined;
}

interface Fetch {
  header: EntryHeader;
  priority: Priority | undefined;
}

type FetchResult = Entry | undefined | typeof DEFERRED;

interface SharedFetch {
  readers: ReplicaReadOptions[];
  result: Promise<Entry | undefined>;
}

type Send = (request: RpcRequest<"Read">, options?: CallOptions) => Promise<RpcResponse<"Read">>;

export class ReadQueue {
  /** Queues a lookup. */
  readonly lookUp: BatchQueue<Lookup, ReadResponse> = batched(
    (lookups: Lookup[]) => this.#sendLookups(lookups),
    { sizeOf: ({ key }) => key.length, transitMs: () => this.#transitMs(), lingers: true },
  );
  readonly #memberId: string;
  readonly #send: Send;
  readonly #transitMs: () => number | undefined;
  readonly #mediumFetches = this.#createFetchQueue();
  readonly #largeFetches = this.#createFetchQueue();
  /** The fetches that are queued or running, by {@linkcode idOf}. */
  readonly #fetches = new InFlightMap<string, SharedFetch>();
  readonly #running = new Set<{ progressAt: number }>();

  constructor(memberId: string, send: Send, transitMs: () => number | undefined) {
    this.#memberId = memberId;
    this.#send = send;
    this.#transitMs = transitMs;
  }

  /** Whether the bytes of a fetch have stopped moving. */
  get isStalled(): boolean {
    const threshold = performance.now() - STALL_THRESHOLD_MS - (this.#transitMs() ?? 0);
    return this.#running.values().some(({ progressAt }) => progressAt < threshold);
  }

  /** Fetches a value. Concurrent reads and retries of the same version share one transfer. */
  fetch(header: EntryHeader, options: ReplicaReadOptions): Promise<Entry | undefined> {
    const id = idOf(header);
    const shared = this.#fetches.get(id);
    if (shared !== undefined) {
      shared.readers.push(options);
      return shared.result;
    }

    const readers = [options];
    const isNeeded = () => readers.some(isWaiting);
    const isLarge = (header.size ?? 0) > MEDIUM_VALUE_BYTES;
    const enqueue = isLarge ? this.#largeFetches : this.#mediumFetches;
    const result = enqueue({ header, priority: options.priority }, { isNeeded }).finally(() =>
      this.#fetches.delete(id),
    );
    this.#fetches.set(id, { readers, result });
    return result;
  }

  isFetching(header: EntryHeader): boolean {
    return this.#fetches.has(idOf(header));
  }

  #createFetchQueue(): BatchQueue<Fetch, Entry | undefined> {
    const run = (fetches: Fetch[]) => {
      const results = this.#sendFetches(fetches, () => (running.progressAt = performance.now()));
      const running = { progressAt: performance.now() };
      this.#running.add(running);
      return results.finally(() => this.#running.delete(running));
    };
    // Use the value sizes to limit each batch, but not the queue: a queued fetch holds no value.
    return batched(run, { sizeOf: ({ header }) => header.size ?? 0, maxQueuedBytes: Infinity });
  }

  async #sendLookups(lookups: Lookup[]): Promise<ItemResult<ReadResponse>[]> {
    const keys = { header: new Set<string>(), type: new Set<string>() };
    const versionByKey = new Map<string, string>();
    for (const { key, detail, knownVersion } of lookups) {
      if (detail !== "value") {
        keys[detail].add(key);
      } else if (compareVersions(knownVersion, versionByKey.get(key) ?? knownVersion) <= 0) {
        versionByKey.set(key, knownVersion);
      }
    }

    const response = await this.#send({
      lookups: [...versionByKey].map(([key, version]) => ({ key, version })),
      headerKeys: [...keys.header],
      keys: [...keys.type],
      omitValues: true,
      allowUnreadable: true,
      priority: batchPriority(lookups),
    });
    const remaining = remainingKeysOf(response, keys.type.size);
    const unreadable = new Set(response.unreadableKeys);
    const intents = intentsByKey(response);
    const covered = PartitionSet.fromBytes(response.status?.inSyncPartitions);

    // A key that was requested at several levels of detail has several records. Keep the most
    // detailed one, which answers all of its lookups.
    const records = new Map<string, KeyRecord>();
    for (const header of response.headers) {
      if (header.contentType !== undefined || !records.has(header.key)) {
        records.set(header.key, header);
      }
    }
    response.entries.forEach((entry) => records.set(entry.key, entry));

    return lookups.map(({ key, detail }) => {
      if (unreadable.has(key)) {
        return unreadableError();
      }
      if (detail === "type" && remaining.has(key)) {
        return DEFERRED;
      }
      const isInSync = covered.has(partitionOf(key));
      const pending = intents?.get(key);
      return { record: records.get(key), isInSync, memberId: this.#memberId, pending };
    });
  }

  async #sendFetches(fetches: Fetch[], onProgress: () => void): Promise<FetchResult[]> {
    const keys = [...new Set(fetches.map(({ header }) => header.key))];
    const request = { keys, allowUnreadable: true, priority: batchPriority(fetches) };
    const response = await this.#send(request, { onProgress });

    const remaining = remainingKeysOf(response, keys.length);
    const entries = new Map(response.entries.map((entry) => [entry.key, entry]));
    return fetches.map(({ header: { key } }) => (remaining.has(key) ? DEFERRED : entries.get(key)));
  }
}

/**
 * Returns the keys that the peer has deferred to the next RPC. Throws if it has deferred all of
 * them, because the queue would otherwise retry forever.
 */
function remainingKeysOf({ remainingKeys }: RpcResponse<"Read">, keyCount: number): Set<string> {
  if (keyCount > 0 && remainingKeys.length >= keyCount) {
    throw new Error(`The replica read none of ${keyCount} requested keys`);
  }
  return new Set(remainingKeys);
}

/** Returns the intents of the keys that a response reports as pending, if there are any. */
export function intentsByKey({
  pending,
}: RpcResponse<"Read" | "Replicate">): Map<string, Intent | undefined> | undefined {
  return pending.length === 0 ? undefined : new Map(pending.map(({ key, lock }) => [key, lock]));
}

function idOf({ key, version }: EntryHeader): string {
  return `${version} ${key}`;
}

function isWaiting({ signal, isNeeded }: ReplicaReadOptions): boolean {
  return signal?.aborted !== true && isNeeded?.() !== false;
}
