// Lookups, read repairs and writes that wait for a quorum. strict.ts and prefer_quorum.ts differ
// only in what they do when none can form.
import { DndError, hasCode } from "@dnd/api";
import { type Entry, partitionOf } from "@dnd/protocol";
import { compareVersions, hasValue, supersedes } from "@dnd/store/replica";
import type { NodeContext } from "../../context.ts";
import type { ReadResponse, ReplicaResponse, WriteTerms } from "../../replica/replica.ts";
import type { Acks, Found, LookupDetail, Reach } from "../replicas.ts";
import { KeyRead, newestResponse } from "./key_read.ts";
import { type Consistency, requiredResponses } from "./levels.ts";
import { type Answers, findRecord, findVersion } from "./lookup.ts";
import { awaitPending, isAnyPending } from "./pending.ts";
import {
  type Compromise,
  countInSync,
  QuorumCall,
  type QuorumRequest,
  type QuorumResult,
} from "./quorum_call.ts";

interface ReplicateOptions extends Pick<WriteTerms, "deadline" | "isDemoted"> {
  /** Default: as many replicas as the level requires. */
  required?: number;
  /** In-sync replicas that have just shown the entry, and are not sent it again. */
  holderIds?: readonly string[] | undefined;
}

/** The quorums of one request. */
export class Quorum {
  readonly call: QuorumCall;
  readonly #context: NodeContext;
  readonly #consistency: Consistency;

  /** @param compromise lets a step succeed without a quorum. Default: it fails. */
  constructor(context: NodeContext, consistency: Consistency, compromise?: Compromise) {
    this.call = new QuorumCall(context, consistency.signal, compromise);
    this.#context = context;
    this.#consistency = consistency;
  }

  requiredFor(partition: number): number {
    return requiredResponses(this.#context.placement, this.#consistency.level, partition);
  }

  lookUp(key: string, detail: LookupDetail): Promise<Found> {
    const keyRead = new KeyRead(this.#context, key, detail, this.#consistency);
    return detail === "version"
      ? findVersion(this.#context, keyRead, () => this.#ask(keyRead))
      : this.#find(keyRead);
  }

  /** Sends an entry to all replicas, and waits until as many as the level requires have it. */
  replicate(entry: Entry, options: ReplicateOptions = {}): Promise<QuorumResult> {
    const { required = this.requiredFor(partitionOf(entry.key)), holderIds } = options;
    const { deadline, isDemoted } = options;
    const terms = { priority: this.#context.priority, deadline, isDemoted };
    this.#context.hints.addForDownReplicas(entry.key);
    return this.#run(entry.key, {
      kind: "write",
      partition: partitionOf(entry.key),
      required,
      send: (replica, id) =>
        holderIds?.includes(id) === true
          ? Promise.resolve({ isInSync: true })
          : replica.replicate(entry, terms),
    });
  }

  /** @throws {DndError} `quorum-unavailable` or `storage-full` unless the result is accepted */
  toAcks(key: string, result: QuorumResult): Acks {
    const { responses, memberIds, required, reachedQuorum, shortfall, errorCode } = result;
    const acked = countInSync(responses);
    if (!result.isAccepted) {
      const outcome = acked > 0 ? "partial" : "unknown";
      const message =
        `No quorum for ${JSON.stringify(key)}: ${acked} of ${required} required replicas ` +
        `acknowledged the write (${shortfall}). It is not rolled back`;
      throw new DndError(errorCode, message, { outcome, acked, required });
    }

    return {
      // Report at least `required`: a quorum may include bootstrapping replicas, which `acked`
      // omits.
      acked: reachedQuorum ? Math.max(acked, required) : memberIds.length,
      required,
      replicas: this.#context.placement.preferenceList(partitionOf(key)).length,
      isDegraded: !reachedQuorum,
    };
  }

  /**
   * Writes an entry back that only some replicas have.
   *
   * @param holderIds in-sync replicas that have just shown the entry, and are not sent it again
   * @throws {DndError} `quorum-unavailable` or `storage-full`
   */
  async writeBack(
    entry: Entry,
    reach: Reach = "majority",
    holderIds?: readonly string[],
  ): Promise<{ isDegraded: boolean }> {
    const { placement, events } = this.#context;
    events.emit("readRepair");
    const level = reach === "majority" ? "quorum" : this.#consistency.level;
    const required = requiredResponses(placement, level, partitionOf(entry.key));
    const result = await this.replicate(entry, { required, holderIds });
    if (!result.isAccepted) {
      const reason = `read repair did not reach a quorum (${result.shortfall})`;
      throw new DndError(result.errorCode, `Cannot read ${JSON.stringify(entry.key)}: ${reason}`);
    }
    return { isDegraded: !result.reachedQuorum };
  }

  /** Waits for a quorum, and for the transactions that it meets. */
  #run<T extends ReplicaResponse>(
    key: string,
    request: QuorumRequest<T>,
    ignoresIntents = false,
  ): Promise<QuorumResult<T>> {
    const result = this.call.add(request);
    return ignoresIntents || this.#consistency.ignoresIntents === true
      ? result
      : result.then((each) => (isAnyPending(each) ? this.#awaitPending(key, each) : each));
  }

  #awaitPending<T extends ReplicaResponse>(
    key: string,
    result: QuorumResult<T>,
  ): Promise<QuorumResult<T>> {
    const ended = awaitPending(this.call, result);
    this.#consistency.trace?.recordIntentWait?.(key, ended);
    return ended;
  }

  /** @param refusedVersion leaves out the replicas that have a value with at least this version */
  async #find(keyRead: KeyRead, refusedVersion?: string): Promise<Found> {
    const ask = () => this.#ask(keyRead, refusedVersion);
    const found = await findRecord(this.#context, keyRead, ask);
    const { record: newest, responses } = found;
    const isPartial = newest && responses.some(({ record }) => supersedes(newest, record));
    if (found.isFromQuorum && isPartial === true) {
      found.repair = (reach) => this.#repair(keyRead, found, reach, refusedVersion);
    }
    return found;
  }

  async #repair(
    keyRead: KeyRead,
    found: Found & Answers,
    reach?: Reach,
    refusedVersion?: string,
  ): Promise<Found> {
    const { record, responses } = found;
    const { memberId } = newestResponse(this.#context, responses);
    const newest = record && (await keyRead.load(record, memberId));

    if (newest !== undefined) {
      const holderIds = responses
        .filter((response) => response.isInSync && !supersedes(newest, response.record))
        .map((response) => response.memberId);
      try {
        const { isDegraded } = await this.writeBack(newest, reach, holderIds);
        return { record: newest, isFromQuorum: !isDegraded, isDegraded };
      } catch (error) {
        if (!hasCode(error, "storage-full")) {
          throw error;
        }
        // Full disks keep this version from reaching a majority, so it must not be returned: the
        // next read could miss it. Any quorum may answer a read, so retry with the replicas that
        // lack this version. That ends, because each attempt can only find an older one.
        refusedVersion = newest.version;
      }
    }

    const again = await this.#find(keyRead, refusedVersion);
    return again.repair?.(reach) ?? again;
  }

  /** @throws {DndError} `quorum-unavailable` */
  async #ask(keyRead: KeyRead, refusedVersion?: string): Promise<Answers> {
    const { key, partition, signal } = keyRead;
    const { placement, priority } = this.#context;
    // Ask one replica for the value: the local one if it is in sync, or else the first one called.
    // The others only compare their versions, so that equal values do not cross the network.
    let hasSupplier = placement.states.isInSync(partition);
    // Drop the reads that are still queued for a slow replica once the quorum is decided.
    let isDecided = false;
    const options = { signal, isNeeded: () => !isDecided, priority };

    const { responses, required, reachedQuorum, isAccepted, shortfall } = await this.#run(
      key,
      {
        kind: "query",
        partition,
        required: this.requiredFor(partition),
        isHedged: true,
        send(replica) {
          const response = hasSupplier
            ? keyRead.compare(replica, options)
            : keyRead.ask(replica, options);
          hasSupplier = true;
          return refusedVersion === undefined ? response : requireOlder(response, refusedVersion);
        },
      },
      keyRead.isForWrite,
    );
    isDecided = true;

    if (!isAccepted) {
      const reason = `${countInSync(responses)} of ${required} required replicas responded`;
      const message = `No quorum for ${JSON.stringify(key)}: ${reason} (${shortfall})`;
      throw new DndError("quorum-unavailable", message);
    }
    return { responses, isFromQuorum: reachedQuorum, isDegraded: !reachedQuorum };
  }
}

async function requireOlder(
  request: Promise<ReadResponse>,
  version: string,
): Promise<ReadResponse> {
  const response = await request;
  const { record } = response;
  if (record !== undefined && hasValue(record) && compareVersions(record.version, version) >= 0) {
    throw new DndError("storage-full", "has a value for which the other disks are too full");
  }
  return response;
}
