// A quorum read compares the records of several replicas, and returns the newest. If they disagree,
// it first writes that record back to a majority (read_repair.ts), which makes it linearizable.
import { type ConsistencyLevel, DndError, hasCode } from "@dnd/api";
import { partitionOf } from "@dnd/protocol";
import { hasValue, isLive, supersedes } from "@dnd/store/replica";
import type { NodeContext } from "../../context.ts";
import type { ListRequest } from "../../replica/list_page.ts";
import type { KeyRecord, ReadDetail, ReadResponse } from "../../replica/replica.ts";
import { HEDGE_DELAY_MS, KeyRead, newestResponse } from "../key_read.ts";
import { requiredResponses } from "../levels.ts";
import { awaitQuorum, countInSync } from "./call.ts";
import { readRepair } from "./read_repair.ts";

/** Returns the newest record of a quorum, once a majority has it. */
export async function readQuorum(
  context: NodeContext,
  keyRead: KeyRead,
  r: ConsistencyLevel,
  signal: AbortSignal,
): Promise<KeyRecord | undefined> {
  const required = requiredResponses(context.placement, r, keyRead.partition);
  let refusedVersion: string | undefined;

  while (true) {
    const responses = await lookUpQuorum(context, keyRead, required, signal, refusedVersion);
    const { record, memberId } = newestResponse(context, responses);
    if (record === undefined) {
      return undefined;
    }
    const answer = isUnanimous(responses, record) ? keyRead.answerFrom(record) : undefined;
    if (answer !== undefined) {
      return answer;
    }

    const newest = await keyRead.load(record, memberId, signal);
    if (newest === undefined) {
      continue;
    }
    // Compare again, because the fetch may have returned a newer version, which needs a read
    // repair.
    if (isUnanimous(responses, newest)) {
      return newest;
    }

    const holderIds = responses
      .filter((response) => response.isInSync && !supersedes(newest, response.record))
      .map((response) => response.memberId);
    try {
      await readRepair(context, newest, signal, { holderIds });
      return newest;
    } catch (error) {
      if (!hasCode(error, "storage-full")) {
        throw error;
      }
      // Full disks keep this version from reaching a majority, so it must not be returned: the next
      // read could miss it. Any quorum may answer a read, so retry with the replicas that lack this
      // version. The loop ends, because each attempt can only find an older one.
      refusedVersion = newest.version;
    }
  }
}

/** The first phase of a quorum write: finds the newest record in a quorum, without its value. */
export async function queryQuorum(
  context: NodeContext,
  key: string,
  required: number,
  signal: AbortSignal,
): Promise<KeyRecord | undefined> {
  const keyRead = new KeyRead(context, key, "header");
  return newestResponse(context, await lookUpQuorum(context, keyRead, required, signal)).record;
}

/**
 * Looks a key up on a quorum, and returns the responses.
 *
 * @param refusedVersion leaves out the replicas that have a value with at least this version
 */
async function lookUpQuorum(
  context: NodeContext,
  keyRead: KeyRead,
  required: number,
  signal: AbortSignal,
  refusedVersion?: string,
): Promise<ReadResponse[]> {
  const { key, partition } = keyRead;
  // Ask one replica for the value: the local one if it is in sync, or else the first one called.
  // The others only compare their versions, so that equal values do not cross the network.
  let hasSupplier = context.placement.states.isInSync(partition);
  // Drop the reads that are still queued for a slow replica once the quorum is decided.
  let isDecided = false;
  const readOptions = { signal, isNeeded: () => !isDecided, priority: context.priority };
  const result = await awaitQuorum(context, {
    kind: "query",
    partition,
    required,
    signal,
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

  const { responses, reachedQuorum, shortfall } = result;
  if (!reachedQuorum) {
    const reason = `${countInSync(responses)} of ${required} required replicas responded`;
    const message = `No quorum for ${JSON.stringify(key)}: ${reason} (${shortfall})`;
    throw new DndError("quorum-unavailable", message);
  }
  return responses;
}

function isUnanimous(responses: readonly ReadResponse[], newest: KeyRecord): boolean {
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

/**
 * Decides a key on which the pages of a list or a scan disagree. Resolves to undefined if it is
 * absent, deleted or expired.
 *
 * A failed delete may have left its tombstone on one replica. If the retry of a prefix delete
 * skipped that key, it would succeed while a quorum of the others still returned the value.
 * `repairsDeletes` therefore writes such a tombstone back.
 */
export async function readDisputed(
  context: NodeContext,
  key: string,
  detail: ReadDetail,
  { r = "quorum", repairsDeletes }: Pick<ListRequest, "r" | "repairsDeletes">,
  signal: AbortSignal,
): Promise<KeyRecord | undefined> {
  const required = requiredResponses(context.placement, r, partitionOf(key));
  const keyRead = new KeyRead(context, key, detail);
  const isAbsent = (record: KeyRecord) => !isLive(record, context.map.clock.now());

  while (true) {
    const responses = await lookUpQuorum(context, keyRead, required, signal);
    const { record, memberId } = newestResponse(context, responses);
    if (record === undefined) {
      return undefined;
    }

    const needsRepair = (found: KeyRecord) =>
      repairsDeletes === true && isAbsent(found) && !isUnanimous(responses, found);
    const answer = needsRepair(record) ? undefined : keyRead.answerFrom(record);
    if (answer !== undefined) {
      return isAbsent(answer) ? undefined : answer;
    }

    const newest = await keyRead.load(record, memberId, signal);
    if (newest !== undefined) {
      if (needsRepair(newest)) {
        await readRepair(context, newest, signal, { level: r });
      }
      return isAbsent(newest) ? undefined : newest;
    }
  }
}
