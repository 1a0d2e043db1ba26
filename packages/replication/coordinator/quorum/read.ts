// The first phase of a quorum read or write, which looks a key up on enough replicas to find its
// newest version.
import { DndError } from "@dnd/api";
import { hasValue, supersedes } from "@dnd/store/replica";
import type { NodeContext } from "../../context.ts";
import type { KeyRecord, ReadResponse } from "../../replica/replica.ts";
import { HEDGE_DELAY_MS, type KeyRead } from "../key_read.ts";
import { type Consistency, requiredResponses } from "../levels.ts";
import { countInSync } from "./call.ts";
import { awaitLevel } from "./prefer_quorum.ts";

/**
 * Looks a key up on a quorum, or on the available replicas if it degrades.
 *
 * @param refusedVersion leaves out the replicas that have a value with at least this version
 * @throws {DndError} `quorum-unavailable`
 */
export async function lookUpQuorum(
  context: NodeContext,
  keyRead: KeyRead,
  consistency: Consistency,
  refusedVersion?: string,
): Promise<ReadResponse[]> {
  const { key, partition } = keyRead;
  const { level, signal } = consistency;
  // Ask one replica for the value: the local one if it is in sync, or else the first one called.
  // The others only compare their versions, so that equal values do not cross the network.
  let hasSupplier = context.placement.states.isInSync(partition);
  // Drop the reads that are still queued for a slow replica once the quorum is decided.
  let isDecided = false;
  const readOptions = { signal, isNeeded: () => !isDecided, priority: context.priority };
  const { responses, isAccepted, shortfall } = await awaitLevel(context, consistency, {
    kind: "query",
    partition,
    send(replica) {
      const response = hasSupplier
        ? keyRead.compare(replica, readOptions)
        : keyRead.ask(replica, readOptions);
      hasSupplier = true;
      return refusedVersion === undefined ? response : requireOlder(response, refusedVersion);
    },
    hedgeDelayMs: HEDGE_DELAY_MS,
  });
  isDecided = true;

  if (!isAccepted) {
    const required = requiredResponses(context.placement, level, partition);
    const reason = `${countInSync(responses)} of ${required} required replicas responded`;
    const message = `No quorum for ${JSON.stringify(key)}: ${reason} (${shortfall})`;
    throw new DndError("quorum-unavailable", message);
  }
  return responses;
}

/** Whether every replica that has responded has the newest record. */
export function isUnanimous(responses: readonly ReadResponse[], newest: KeyRecord): boolean {
  return !responses.some(({ record }) => supersedes(newest, record));
}

async function requireOlder<T extends ReadResponse>(
  request: Promise<T>,
  version: string,
): Promise<T> {
  const response = await request;
  const { record } = response;
  if (record !== undefined && hasValue(record) && record.version >= version) {
    throw new DndError("storage-full", "has a value for which the other disks are too full");
  }
  return response;
}
