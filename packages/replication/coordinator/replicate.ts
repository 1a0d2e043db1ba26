// The last step of a write, and the repair of a read: stores an entry on the replicas of its key.
//
// At the default level, a write that has degraded is not repeated from its start, which would give
// it a second version. Its copies are marked instead, and completed by fallbacks.
import { DndError, hasCode } from "@dnd/api";
import { type Entry, partitionOf } from "@dnd/protocol";
import { isMarkedDegraded, markDegraded } from "@dnd/store/replica";
import type { NodeContext } from "../context.ts";
import { WriteDeadline } from "../replica/late_writes.ts";
import type { ReplicaResponse, WriteTerms } from "../replica/replica.ts";
import { exchange } from "./exchange/exchange.ts";
import { type Consistency, needsQuorum, requiredResponses } from "./exchange/levels.ts";
import { countInSync, type Outcome } from "./exchange/outcome.ts";
import { writeToFallbacks } from "./fallbacks.ts";
import { writeToOne } from "./one.ts";

/** On how many disks a degraded write is stored, if that many nodes are reachable. */
const DEGRADED_DISK_COUNT = 2;

/** How widely an entry has been stored. */
export interface Acks {
  /** How many replicas had stored it when it was acknowledged. Fallbacks do not count. */
  acked: number;
  /** How many the consistency level required. */
  required: number;
  /** How many replicas the key has. */
  replicas: number;
  /** Whether a quorum was wanted, and no majority could answer. */
  isDegraded: boolean;
}

/** A majority intersects any later quorum. A write of the request may require more replicas. */
export type Reach = "majority" | "as-a-write";

interface SendOptions extends Pick<WriteTerms, "deadline" | "isDemoted"> {
  /** Default: as many replicas as the level requires. */
  required?: number;
  /** In-sync replicas that have just shown the entry, and are not sent it again. */
  holderIds?: readonly string[] | undefined;
}

/**
 * Sends an entry to all replicas, and waits until as many as the level requires have it.
 *
 * @throws {DndError} with the `outcome` of the write
 */
export async function replicate(
  context: NodeContext,
  entry: Entry,
  consistency: Consistency,
): Promise<Acks> {
  const { level, signal } = consistency;
  if (!needsQuorum(level)) {
    const acked = await writeToOne(context, entry, signal);
    return { acked, required: 1, replicas: replicaCountOf(context, entry), isDegraded: false };
  }

  const mayBeDemoted = level === "prefer-quorum" && !isMarkedDegraded(entry.version);
  const deadline = mayBeDemoted ? new WriteDeadline(context.map.clock) : undefined;
  const outcome = await send(context, entry, consistency, { deadline });
  const acks = toAcks(context, entry, outcome);
  if (!acks.isDegraded) {
    return acks;
  }
  if (!mayBeDemoted) {
    return await completeDegraded(context, entry, consistency, outcome);
  }

  // The majority has gone since the lookup. Demote the copies, or they would later erase the
  // updates that the majority makes meanwhile. The deadline stops those that are on their way.
  const marked = { ...entry, version: markDegraded(entry.version), shortTombstone: false };
  const demotion = await send(context, marked, consistency, { isDemoted: true });
  return { ...(await completeDegraded(context, marked, consistency, demotion)), isDegraded: true };
}

/**
 * Writes an entry back that only some replicas have.
 *
 * @param holderIds in-sync replicas that have just shown the entry, and are not sent it again
 * @returns whether it has reached a quorum, which only the default level can do without
 * @throws {DndError} `quorum-unavailable` or `storage-full`
 */
export async function writeBack(
  context: NodeContext,
  entry: Entry,
  consistency: Consistency,
  reach: Reach = "majority",
  holderIds?: readonly string[],
): Promise<boolean> {
  context.events.emit("readRepair");
  const level = reach === "majority" ? "quorum" : consistency.level;
  const required = requiredResponses(context.placement, level, partitionOf(entry.key));
  const outcome = await send(context, entry, consistency, { required, holderIds });
  if (!outcome.isAccepted) {
    const reason = `read repair did not reach a quorum (${outcome.shortfall})`;
    throw new DndError(outcome.errorCode, `Cannot read ${JSON.stringify(entry.key)}: ${reason}`);
  }
  return outcome.reachedQuorum;
}

function send(
  context: NodeContext,
  entry: Entry,
  consistency: Consistency,
  { required, holderIds, deadline, isDemoted }: SendOptions = {},
): Promise<Outcome> {
  const partition = partitionOf(entry.key);
  const terms = { priority: context.priority, deadline, isDemoted };
  context.hints.addForDownReplicas(entry.key);
  return exchange<ReplicaResponse>(context, consistency, {
    kind: "write",
    partition,
    required: required ?? requiredResponses(context.placement, consistency.level, partition),
    send(replica, to, id) {
      if (holderIds?.includes(id) === true) {
        to.receive({ isInSync: true });
      } else {
        replica.store(entry, terms, to);
      }
    },
    isHedged: false,
    alsoAwaits: undefined,
    awaitsIntentOn: consistency.ignoresIntents === true ? undefined : entry.key,
  });
}

/** Adds fallbacks to a marked entry that too few replicas have stored. */
async function completeDegraded(
  context: NodeContext,
  entry: Entry,
  consistency: Consistency,
  outcome: Outcome,
): Promise<Acks> {
  const acks = toAcks(context, entry, outcome);
  if (!acks.isDegraded) {
    return acks;
  }

  try {
    await writeToFallbacks(context, entry, {
      wantedCount: Math.min(acks.required, DEGRADED_DISK_COUNT),
      holderIds: outcome.memberIds,
      localError: outcome.localError,
      signal: consistency.signal,
    });
    return acks;
  } catch (error) {
    if (!hasCode(error, "not-ready")) {
      throw error;
    }
    // No disk has the entry. Return to the replicas, whose disks may only have stalled.
    const retried = await send(context, entry, consistency);
    if (retried.responses.length === 0) {
      throw error;
    }
    return toAcks(context, entry, retried);
  }
}

/** @throws {DndError} `quorum-unavailable` or `storage-full` unless the outcome is accepted */
function toAcks(context: NodeContext, entry: Entry, result: Outcome): Acks {
  const { responses, required, reachedQuorum, shortfall, errorCode } = result;
  const acked = countInSync(responses);
  if (!result.isAccepted) {
    const outcome = acked > 0 ? "partial" : "unknown";
    const message =
      `No quorum for ${JSON.stringify(entry.key)}: ${acked} of ${required} required replicas ` +
      `acknowledged the write (${shortfall}). It is not rolled back`;
    throw new DndError(errorCode, message, { outcome, acked, required });
  }

  return {
    // Report at least `required`: a quorum may include bootstrapping replicas, which `acked` omits.
    acked: reachedQuorum ? Math.max(acked, required) : responses.length,
    required,
    replicas: replicaCountOf(context, entry),
    isDegraded: !reachedQuorum,
  };
}

function replicaCountOf({ placement }: NodeContext, { key }: Entry): number {
  return placement.preferenceList(partitionOf(key)).length;
}
