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
import { hasPartition } from "../placement/partition_set.ts";
import { unreadableError } from "../replica/read.ts";
import type { KeyRecord, ReadDetail, ReadResponse } from "../replica/replica.ts";
import { batchPriority } from "../rpc/transport.ts";
import { MEDIUM_VALUE_BYTES } from "../rpc/size_classes.ts";
import type { LaneOptions } from "./outbox.ts";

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

export interface Lookup {
  key: string;
  detail: ReadDetail;
  /** A value is sent only if it is newer than this. Empty if the coordinator has none. */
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
  readonly lookups: BatchQueue<Lookup, ReadResponse>;
  readonly #memberId: string;
  readonly #send: Send;
  readonly #lane: LaneOptions;
  readonly #mediumFetches = this.#createFetchQueue();
  readonly #largeFetches = this.#createFetchQueue();
  /** The fetches that are queued or running, by {@linkcode idOf}. */
  readonly #fetches = new InFlightMap<string, SharedFetch>();
  readonly #running = new Set<{ progressAt: number }>();

  constructor(memberId: string, send: Send, lane: LaneOptions) {
    this.lookups = batched((lookups: Lookup[]) => this.#sendLookups(lookups), {
      ...lane,
      sizeOf: ({ key }) => key.length,
    });
    this.#memberId = memberId;
    this.#send = send;
    this.#lane = lane;
  }

  /** Whether the bytes of a fetch have stopped moving. */
  get isStalled(): boolean {
    const threshold = performance.now() - STALL_THRESHOLD_MS - (this.#lane.transitMs() ?? 0);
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
    const response = await this.#send(requestFor(lookups), this.#lane);
    const { unreadableKeys, remainingKeys } = response;
    const intents = intentsByKey(response);
    const covered = response.status?.inSyncPartitions;

    // A key that was requested at several levels of detail has several records. Keep the most
    // detailed one, which answers all of its lookups.
    const records = new Map<string, KeyRecord>();
    for (const header of response.headers) {
      if (header.contentType !== undefined || !records.has(header.key)) {
        records.set(header.key, header);
      }
    }
    for (const entry of response.entries) {
      records.set(entry.key, entry);
    }

    return lookups.map(({ key, detail }) => {
      if (unreadableKeys.includes(key)) {
        return unreadableError();
      }
      if (detail === "type" && remainingKeys.includes(key)) {
        return DEFERRED;
      }
      const isInSync = hasPartition(covered, partitionOf(key));
      const pending = intents?.get(key);
      return { record: records.get(key), isInSync, memberId: this.#memberId, pending };
    });
  }

  async #sendFetches(fetches: Fetch[], onProgress: () => void): Promise<FetchResult[]> {
    const keys = [...new Set(fetches.map(({ header }) => header.key))];
    const request = { keys, allowUnreadable: true, priority: batchPriority(fetches) };
    const response = await this.#send(request, { onProgress });

    const remaining = new Set(response.remainingKeys);
    const entries = new Map(response.entries.map((entry) => [entry.key, entry]));
    return fetches.map(({ header: { key } }) => (remaining.has(key) ? DEFERRED : entries.get(key)));
  }
}

/** Asks for each key once at each level of detail, and names the oldest of its known versions. */
function requestFor(lookups: readonly Lookup[]): RpcRequest<"Read"> {
  const values = new Map<string, Lookup>();
  const keys = { header: new Set<string>(), type: new Set<string>() };
  for (const lookup of lookups) {
    const { key, detail, knownVersion } = lookup;
    if (detail !== "value") {
      keys[detail].add(key);
      continue;
    }
    const other = values.get(key);
    if (other === undefined || compareVersions(knownVersion, other.knownVersion) < 0) {
      values.set(key, lookup);
    }
  }

  return {
    lookups: [...values.values()].map(({ key, knownVersion }) => ({ key, version: knownVersion })),
    headerKeys: [...keys.header],
    keys: [...keys.type],
    omitValues: true,
    allowUnreadable: true,
    priority: batchPriority(lookups),
  };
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
