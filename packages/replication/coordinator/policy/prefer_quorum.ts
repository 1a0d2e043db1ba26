// The default level, `prefer-quorum`. It is a quorum operation for as long as a majority of the
// replicas can answer. Otherwise it settles for the replicas that can, and is marked as *degraded*.
//
// A strict quorum would refuse writes when most nodes are gone, which is what Dynamo exists to
// avoid. Dynamo's sloppy quorum stays writable, but does not tell its client when it has become
// sloppy. Here, an answer without the mark has the guarantees of a strict quorum, because it is
// one.
//
// The policy applies to each step of an operation: a lookup, a write, or a page of a list. A step
// that has degraded is never repeated, and neither is the operation, which would give a write a
// second version. Paxos is given only strict replicas, and so never degrades.
import { hasCode } from "@dnd/api";
import type { Entry } from "@dnd/protocol";
import { isMarkedDegraded, markDegraded } from "@dnd/store/replica";
import type { NodeContext } from "../../context.ts";
import { OUTAGE_CONFIRMATION_MS } from "../../link/link.ts";
import { WriteDeadline } from "../../replica/late_writes.ts";
import { isOverload } from "../../rpc/transport.ts";
import type { Acks, Found, LookupDetail, Replicas } from "../replicas.ts";
import { hasNewMember, isDiskStalled, isOutOfReach } from "./availability.ts";
import { hasWritableFallback, writeToFallbacks } from "./fallbacks.ts";
import { isStorageFailure } from "./failures.ts";
import type { Consistency } from "./levels.ts";
import { Quorum } from "./quorum.ts";
import type { CallState, QuorumResult } from "./quorum_call.ts";
import { countQuorum } from "./tally.ts";

/** On how many disks a degraded write is stored, if that many nodes are reachable. */
const DEGRADED_DISK_COUNT = 2;

export class PreferQuorum implements Replicas {
  readonly #context: NodeContext;
  readonly #signal: AbortSignal;
  readonly #quorum: Quorum;

  constructor(context: NodeContext, consistency: Consistency) {
    this.#context = context;
    this.#signal = consistency.signal;
    this.#quorum = new Quorum(context, consistency, hasHeardAllAvailable);
  }

  lookUp(keys: readonly string[], detail: LookupDetail): Promise<Found>[] {
    return keys.map((key) => this.#quorum.lookUp(key, detail));
  }

  store(entries: readonly Entry[]): Promise<Acks>[] {
    return entries.map((entry) => this.#storeEntry(entry));
  }

  async #storeEntry(entry: Entry): Promise<Acks> {
    if (isMarkedDegraded(entry.version)) {
      return this.#completeDegraded(entry, await this.#quorum.replicate(entry));
    }

    const deadline = new WriteDeadline(this.#context.map.clock);
    const result = await this.#quorum.replicate(entry, { deadline });
    const acks = this.#quorum.toAcks(entry.key, result);
    if (!acks.isDegraded) {
      return acks;
    }

    // The majority has gone since the lookup. Demote the copies, or they would later erase the
    // updates that the majority makes meanwhile. The deadline stops those that are on their way.
    const marked = { ...entry, version: markDegraded(entry.version), shortTombstone: false };
    const demotion = await this.#quorum.replicate(marked, { isDemoted: true });
    return { ...(await this.#completeDegraded(marked, demotion)), isDegraded: true };
  }

  /** Adds fallbacks to a marked entry that too few replicas have stored. */
  async #completeDegraded(entry: Entry, result: QuorumResult): Promise<Acks> {
    const acks = this.#quorum.toAcks(entry.key, result);
    if (!acks.isDegraded) {
      return acks;
    }

    try {
      await writeToFallbacks(this.#context, entry, {
        wantedCount: Math.min(acks.required, DEGRADED_DISK_COUNT),
        holderIds: result.memberIds,
        localError: result.localError,
        signal: this.#signal,
      });
      return acks;
    } catch (error) {
      if (!hasCode(error, "not-ready")) {
        throw error;
      }
      // No disk has the entry. Return to the replicas, whose disks may only have stalled.
      const retried = await this.#quorum.replicate(entry);
      if (retried.responses.length === 0) {
        throw error;
      }
      return this.#quorum.toAcks(entry.key, retried);
    }
  }
}

/** Whether waiting would yield neither a quorum nor the first response of an available replica. */
export function hasHeardAllAvailable(context: NodeContext, call: CallState): boolean {
  const { request, registered, assigned, responses, errors, waitedMs } = call;
  const isAwaited = (id: string) => !responses.has(id) && isAvailable(context, id, call);
  if (registered.some((id) => isAwaited(id) && !errors.has(id))) {
    return false;
  }

  // The other available replicas have refused for now, or are about to register for the partition.
  // Wait for them only if they could complete a quorum.
  const mayRegister = waitedMs <= OUTAGE_CONFIRMATION_MS;
  const awaited = (mayRegister ? [...registered, ...assigned] : registered).filter(isAwaited);
  const bestCase = {
    registered: [...new Set([...registered, ...awaited])],
    assigned,
    responses: new Map([...responses, ...awaited.map((id) => [id, { isInSync: true }] as const)]),
    failed: [],
    isForOneKey: request.kind !== "page",
  };
  return countQuorum(bestCase, request.required) !== "won";
}

/** Whether a replica that has not responded may still do so. */
function isAvailable(context: NodeContext, id: string, call: CallState): boolean {
  const { request, errors, waitedMs } = call;
  const isWrite = request.kind === "write";
  if (isOutOfReach(context, id)) {
    return false;
  }
  // Giving up on a stalled disk must lead to an answer. Otherwise, as on a standalone node, the
  // request would fail where a strict quorum waits and succeeds.
  if (isDiskStalled(context, id, { isWrite, waitedMs }) && hasAlternative(context, call)) {
    return false;
  }

  const error = errors.get(id);
  if (error === undefined || isOverload(error)) {
    return true;
  }
  // Any other refusal may pass, as when a partition is draining or a connection was reset.
  const mayPass =
    waitedMs <= OUTAGE_CONFIRMATION_MS || context.pauses.isReconnecting || hasNewMember(context);
  return mayPass && !isStorageFailure(context, id, error);
}

/** Whether a request could be answered without the replicas that have yet to respond. */
function hasAlternative(context: NodeContext, call: CallState): boolean {
  const { request, registered, responses } = call;
  const { kind, partition } = request;
  return (
    responses.values().some(({ isInSync }) => isInSync || kind === "write") ||
    (kind !== "page" && hasWritableFallback(context, partition, registered))
  );
}
