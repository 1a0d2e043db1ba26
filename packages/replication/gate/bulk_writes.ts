// Pacing the writes of an import or a prefix delete. A replica cannot make them wait for its pacer:
// they share an ordered queue with the clients' writes, and a replica outside the quorum would fall
// behind without slowing the coordinator. Each replica therefore reports the share of its time
// that background work may use, and the coordinator pauses to stay within the lowest share.
import { MIN_SHARE, performance, resultWithin, sleep, SLICE_MS } from "@dnd/async";
import type { NodeContext } from "../context.ts";

/**
 * How long a batch may hold the pacer, and the most time that its pause is computed from. A slower
 * batch is probably waiting for peers, and should not keep other tasks from running.
 */
const MAX_TURN_MS = 5 * SLICE_MS;

/** Runs a batch as one slice of this node's pacer, and then pauses for the peers. */
export async function paceWrites<T>(
  { pacer, placement, rpc }: NodeContext,
  batch: () => Promise<T>,
  signal?: AbortSignal,
): Promise<T> {
  const slice = async () => {
    const started = { startedAt: performance.now(), pending: batch() };
    await resultWithin(started.pending, MAX_TURN_MS);
    return started;
  };
  const { startedAt, pending } = await pacer.run(slice, { signal });
  const result = await pending;

  const share = Math.min(...placement.livePeers.map((peer) => rpc.to(peer).backgroundShare));
  if (share < 1) {
    const chargedMs = Math.min(performance.now() - startedAt, MAX_TURN_MS);
    await sleep(chargedMs * (1 / Math.max(share, MIN_SHARE) - 1), signal);
  }
  return result;
}
