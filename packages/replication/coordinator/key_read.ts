// How a read gets its value across the network at most once, like Cassandra's digest reads. A
// version identifies its value, so a header serves as the digest.
//
// 1. The replicas *look up* the key. One supplies the value, the local one if possible, and the
//    others only their headers. A peer includes a value only if it is small, so a lookup is cheap
//    to hedge, and a small value takes one round trip.
// 2. If the newest version has come without its value, the coordinator *fetches* that from one
//    replica. A fetch is hedged only once it has fallen silent: on a narrow link, a second transfer
//    would slow down the first.
//
// If the fetch fails, the read starts again, and that replica's header no longer counts without its
// value. The replica may be the only one with that version, and be unable to read it.
import { DndError } from "@dnd/api";
import { ask, deliver, type Recipient, resultWithin } from "@dnd/async";
import { type Entry, type EntryHeader, partitionOf } from "@dnd/protocol";
import { hasValue, supersedes } from "@dnd/store/replica";
import { type NodeContext, type Replica, replicaOf } from "../context.ts";
import { gatherResponses } from "../peers/gather_responses.ts";
import type { ReplicaReadOptions } from "../peers/read_queue.ts";
import { LocalReplica } from "../replica/local_replica.ts";
import { unreadableError } from "../replica/read.ts";
import {
  type FoundRecord,
  type KeyRecord,
  omitsValue,
  type ReadDetail,
  type ReadResponse,
  toEntry,
} from "../replica/replica.ts";
import type { Consistency } from "./exchange/levels.ts";

/**
 * What a lookup needs. `version` is for a write: it is a header, but also a best effort, which is
 * answered even if no replica can confirm that the key is absent.
 */
export type LookupDetail = ReadDetail | "version";

/** How long a read waits for its own disk before it fetches a large value from a peer. */
const LOCAL_READ_TIMEOUT_MS = 1_000;

/** The state of one read of one key. */
export class KeyRead {
  readonly key: string;
  readonly partition: number;
  readonly detail: ReadDetail;
  /** Whether it only finds the version that a write supersedes, and reports nothing. */
  readonly isForWrite: boolean;
  readonly consistency: Consistency;
  readonly signal: AbortSignal;
  readonly #context: NodeContext;
  /** The replicas that have failed to deliver a value. */
  #failed: Set<Replica | undefined> | undefined;
  #localRead: Promise<ReadResponse> | undefined;

  constructor(context: NodeContext, key: string, detail: LookupDetail, consistency: Consistency) {
    this.#context = context;
    this.key = key;
    this.partition = partitionOf(key);
    this.detail = detail === "version" ? "header" : detail;
    this.isForWrite = detail === "version";
    this.signal = consistency.signal;
    this.consistency = consistency;
  }

  /** Looks the key up on a replica that should supply the value. */
  ask(replica: Replica, to: Recipient<ReadResponse>): void {
    if (this.#failed?.has(replica) === true) {
      // Require the value from a replica that has failed a fetch, or it would be chosen again.
      const isNeeded = () => to.isWaiting !== false;
      const options = { signal: this.signal, isNeeded, priority: this.#context.priority };
      const lookup = ask<ReadResponse>(
        (own) => this.#send(replica, this.detail, "", own),
        isNeeded,
      );
      deliver(withValue(replica, lookup, options), to);
    } else {
      this.#send(replica, this.detail, "", to);
    }
  }

  /** {@linkcode ask}, for a caller that waits for this one replica. */
  from(
    replica: Replica,
    isNeeded: () => boolean = () => !this.signal.aborted,
  ): Promise<ReadResponse> {
    return ask((to) => this.ask(replica, to), isNeeded);
  }

  /** Looks the key up on a replica whose value is needed only if it is newer than another's. */
  compare(replica: Replica, to: Recipient<ReadResponse>): void {
    const { map, placement, localReplica } = this.#context;
    if (this.detail !== "value" || replica === localReplica || this.#failed !== undefined) {
      this.ask(replica, to);
      return;
    }

    // Send the local version, so that the peer can omit a value that this node already has. Take it
    // only from the cache, or the request would wait for the local disk.
    const version = placement.states.isInSync(this.partition)
      ? map.reader.peekVersion(this.key)
      : undefined;
    this.#send(replica, version === undefined ? "header" : "value", version ?? "", to);
  }

  #send(
    replica: Replica,
    detail: ReadDetail,
    knownVersion: string,
    to: Recipient<ReadResponse>,
  ): void {
    const { key } = this;
    if (!(replica instanceof LocalReplica)) {
      replica.lookUp({ key, detail, knownVersion, priority: this.#context.priority }, to);
      return;
    }

    const cached = replica.peek(key, detail);
    if (cached === undefined) {
      this.#localRead = replica.read(key, detail, this);
      deliver(this.#localRead, to);
    } else {
      to.receive(cached);
    }
  }

  /** Returns the record if it has the requested detail, or undefined if a fetch is needed. */
  answerFrom(record: KeyRecord): KeyRecord | undefined {
    if (!omitsValue(record) || this.detail === "header") {
      return record;
    }
    return this.detail === "type" && record.contentType !== undefined ? record : undefined;
  }

  /**
   * Returns the entry of a record, or a newer one that has replaced it meanwhile. Resolves to
   * undefined if the read has to start again.
   *
   * @param memberId the replica that has responded with the record
   * @throws {DndError} `timeout`
   */
  async load(record: KeyRecord, memberId: string): Promise<Entry | undefined> {
    if (!omitsValue(record)) {
      return toEntry(record);
    }

    // Wait for the local read before fetching from a peer. If the disk is busy, the peers' headers
    // arrive first, and this node would fetch a large value that it already has.
    const { placement, rpc, localReplica } = this.#context;
    if (this.#localRead !== undefined && localReplica.isResponsive) {
      const local = (await resultWithin(this.#localRead, LOCAL_READ_TIMEOUT_MS))?.record;
      if (local?.version === record.version && hasValue(local) && !omitsValue(local)) {
        return toEntry(local);
      }
    }

    const sender = placement
      .liveReplicas(this.partition)
      .find((peer) => rpc.to(peer).isFetching(record));
    const source = replicaOf(this.#context, sender?.id ?? memberId);
    const entry = source && (await this.#fetchFrom(source, record));
    if (entry === undefined && this.signal.aborted) {
      const message =
        `Cannot read ${JSON.stringify(this.key)}: timed out fetching its ${record.size} bytes ` +
        "from a replica. Use a longer timeout, or read fewer large values at once";
      throw new DndError("timeout", message, { outcome: "not-applied" });
    }
    if (entry === undefined) {
      (this.#failed ??= new Set()).add(source);
    }
    return entry;
  }

  async #fetchFrom(source: Replica, header: EntryHeader): Promise<Entry | undefined> {
    const { signal } = this;
    let isWaiting = true;
    const options = { signal, isNeeded: () => isWaiting, priority: this.#context.priority };

    const fetched = gatherResponses([fetchAtLeast(source, header, options)], {
      shouldGiveUp: () => source.isFetchStalled,
      signal,
    });
    const [entry] = await (this.consistency.whileFetching?.(fetched) ?? fetched);
    isWaiting = false;
    return entry;
  }
}

/** Of the responses with the newest record, returns the one whose value is the cheapest to get. */
export function newestResponse(
  { placement }: NodeContext,
  responses: readonly FoundRecord[],
): FoundRecord {
  const selfId = placement.self.id;
  let best: FoundRecord | undefined;
  for (const response of responses) {
    const { record, memberId } = response;
    const other = best?.record;
    if (record === undefined || (other !== undefined && supersedes(other, record))) {
      continue;
    }
    const isCheaper =
      other !== undefined && omitsValue(other) && (!omitsValue(record) || memberId === selfId);
    if (isCheaper || supersedes(record, other)) {
      best = response;
    }
  }
  return best ?? { record: undefined, memberId: selfId };
}

/** Completes a lookup by fetching the value that it has omitted. */
async function withValue(
  replica: Replica,
  lookup: Promise<ReadResponse>,
  options: ReplicaReadOptions,
): Promise<ReadResponse> {
  const response = await lookup;
  const { record } = response;
  if (record === undefined || !omitsValue(record)) {
    return response;
  }

  // Use the fetched entry only if it has the version that was looked up. The response reports
  // the replica's state at the time of the lookup, which may not hold for a later version.
  const entry = await fetchAtLeast(replica, record, options);
  return entry.version === record.version ? { ...response, record: entry } : response;
}

/**
 * Fetches the header's entry or a newer one. Throws if the replica has neither, because it has
 * released the partition or lost the value to damage since the lookup.
 */
async function fetchAtLeast(
  replica: Replica,
  header: EntryHeader,
  options: ReplicaReadOptions,
): Promise<Entry> {
  const entry = await replica.fetch(header, options);
  if (entry === undefined || supersedes(header, entry)) {
    throw unreadableError();
  }
  return entry;
}
