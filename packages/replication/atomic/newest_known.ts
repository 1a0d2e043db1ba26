// A write at the consistency level `one` is acknowledged by whichever replica stores it first,
// which need not be the primary. An update that follows it at once could therefore be applied to
// the previous value, and either the write or the update would be lost, on a healthy cluster. To
// prevent that, the coordinator sends the newest entry of all replicas along with the update. It
// does so whichever replica has it, because it cannot know yet which one will act as the primary.
import { resultWithin } from "@dnd/async";
import { type Entry, partitionOf } from "@dnd/protocol";
import type { NodeContext } from "../context.ts";
import { HEDGE_DELAY_MS, newestRecord } from "../coordinator/read.ts";
import { gatherResponses } from "../gather_responses.ts";

/**
 * Returns the entry or tombstone that the primary replica should merge before it applies an update
 * at the level `one`. Replicas that are down or silent are skipped, so this never fails.
 */
export async function findNewestKnown(
  { map, placement, rpc }: NodeContext,
  key: string,
  signal: AbortSignal,
): Promise<Entry | undefined> {
  const replicas = placement.liveReplicas(partitionOf(key));
  const pending = new Set(replicas.filter((peer) => rpc.to(peer).isResponsive));
  const reads = [...pending].map((peer) =>
    rpc
      .to(peer)
      .read(key, "entry", { signal })
      .finally(() => pending.delete(peer)),
  );

  const [local, responses] = await Promise.all([
    resultWithin(map.reader.read(key, "entry", signal), HEDGE_DELAY_MS),
    gatherResponses(reads, {
      isSufficient: () => false,
      shouldGiveUp: () => rpc.areAllUnresponsive([...pending]),
      signal,
    }),
  ]);
  return newestRecord([{ record: local }, ...responses]);
}
