// The part of a lookup that all policies share: it picks the newest of the replicas' responses,
// turns to the fallbacks if none is in sync, and gets the value.
import { DndError } from "@dnd/api";
import { performance, sleep } from "@dnd/async";
import { isLive } from "@dnd/store/replica";
import type { NodeContext } from "../../context.ts";
import { MIN_PAUSE_MS } from "../../link/pause_detector.ts";
import type { ReadResponse } from "../../replica/replica.ts";
import type { Found } from "../replicas.ts";
import { lookUpFallbacks } from "./fallbacks.ts";
import { type KeyRead, newestResponse } from "./key_read.ts";

const CLOCK_POLL_INTERVAL_MS = 20;

/** The responses of as many replicas as a policy waits for. */
export interface Answers extends Pick<Found, "isFromQuorum" | "isDegraded"> {
  responses: ReadResponse[];
}

/** Asks the replicas for a key. It may be repeated. */
type Ask = () => Promise<Answers>;

/** Finds the version that a write must supersede. */
export async function findVersion(
  context: NodeContext,
  keyRead: KeyRead,
  ask: Ask,
): Promise<Found> {
  const startedAt = performance.now();
  let answers = await ask();
  // Ask again if the responses may predate a pause of this process. The write may be overdue, and
  // must see what was written meanwhile (gate/overdue_writes.ts).
  const wasSlow = performance.now() - startedAt >= MIN_PAUSE_MS;
  if (wasSlow && context.pauses.pausedSince(startedAt) !== undefined) {
    answers = await ask();
  }

  const { responses, isFromQuorum, isDegraded } = answers;
  if (!responses.some(isInSync)) {
    responses.push(...(await lookUpFallbacks(context, keyRead)));
  }
  const { record } = newestResponse(context, responses);
  if (record === undefined && isFromQuorum && context.map.clock.isAlone) {
    await awaitSecondClock(context, keyRead.signal);
  }
  return { record, isFromQuorum, isDegraded };
}

/** Finds the newest record with the detail that a read needs. */
export async function findRecord(
  context: NodeContext,
  keyRead: KeyRead,
  ask: Ask,
): Promise<Found & Answers> {
  while (true) {
    const { responses, isFromQuorum, isDegraded } = await ask();
    if (!responses.some(isInSync)) {
      responses.push(...(await lookUpFallbacks(context, keyRead)));
      checkFallbacks(context, keyRead, responses);
    }

    const { record: newest, memberId } = newestResponse(context, responses);
    const record = newest && (keyRead.answerFrom(newest) ?? (await keyRead.load(newest, memberId)));
    if (newest === undefined || record !== undefined) {
      return { record, isFromQuorum, isDegraded, responses, repair: undefined };
    }
  }
}

/** Waits until this node knows the time of a peer, unless none is alive. See absent_key.ts. */
export async function awaitSecondClock(
  { map, placement }: NodeContext,
  signal: AbortSignal,
): Promise<void> {
  while (map.clock.isAlone && placement.livePeers.length > 0 && !signal.aborted) {
    await sleep(CLOCK_POLL_INTERVAL_MS);
  }
}

/**
 * A fallback, or a replica that is out of sync, can supply a value, but cannot confirm that a key
 * is absent.
 *
 * @throws {DndError} `not-ready` unless the newest record is a live value
 */
function checkFallbacks(
  context: NodeContext,
  { key, partition }: KeyRead,
  responses: readonly ReadResponse[],
): void {
  const { map, placement } = context;
  if (responses.some(isInSync)) {
    // The local replica is in sync, and was only slow.
    return;
  }

  // Use the record of a damaged replica only beside a peer's, if it has one. Damage can expose an
  // overwritten value, which only a comparison would detect.
  const isUnchecked =
    responses.every(({ memberId }) => memberId === placement.self.id) &&
    placement.states.isDamaged(partition) &&
    placement.routingTable.replicasOf(partition).length > 1;
  if (isUnchecked || !isLive(newestResponse(context, responses).record, map.clock.now())) {
    const reason = `no in-sync replica of partition ${partition} is reachable`;
    throw new DndError("not-ready", `Cannot read ${JSON.stringify(key)}: ${reason}`);
  }
}

function isInSync(response: ReadResponse): boolean {
  return response.isInSync;
}
