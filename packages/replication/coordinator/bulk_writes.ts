// Pacing the writes of an import or a prefix delete. A replica cannot make them wait for its pacer:
// they share an ordered queue with the clients' writes, and a replica outside the quorum would fall
// behind without slowing the coordinator. Each replica therefore reports its share of the time, and
// the coordinator pauses for the busiest.
import { sleep } from "@dnd/async";
import type { NodeContext } from "../peers/context.ts";

/** A batch that has waited for a hung replica took long without being much work. */
const MAX_PAUSE_MS = 2_000;

/** Runs a batch as one slice of this node's pacer, and then pauses for the peers. */
export async function paceWrites<T>(
  { map, placement, rpc }: NodeContext,
  batch: () => Promise<T>,
  signal?: AbortSignal,
): Promise<T> {
  let startedAt = 0;
  const slice = () => {
    startedAt = performance.now();
    return batch();
  };
  const result = await map.pacer.run(slice, { signal });

  const share = Math.min(...placement.livePeers.map((peer) => rpc.to(peer).backgroundShare));
  if (share < 1) {
    const durationMs = performance.now() - startedAt;
    await sleep(Math.min(durationMs * (1 / share - 1), MAX_PAUSE_MS), signal);
  }
  return result;
}
