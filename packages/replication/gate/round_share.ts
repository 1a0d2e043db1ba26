// The share of memory that a round takes for all its commands, after they have left their queues.
import { type Batch, measureValues } from "../atomic/round.ts";
import type { NodeContext } from "../context.ts";
import { isAnyBlocked } from "./blocked.ts";
import type { Claim } from "./bulkhead.ts";
import type { ConcurrencyLimits, RoundSize } from "./concurrency_limits.ts";

export function runWithShare<T>(
  context: NodeContext,
  limits: ConcurrencyLimits,
  batch: Batch,
  round: () => Promise<T>,
): Promise<T> {
  const { commands, keys, signal } = batch;
  const size: RoundSize = {
    keys,
    inputBytes: commands.map(({ bytes }) => bytes),
    documentCount: commands.filter(({ request }) => "change" in request && request.returnsDocument)
      .length,
    measureValue: () => measureValues(context, keys, signal).then(sumOf),
  };
  const claim: Claim = {
    signal,
    inputBytes: sumOf(size.inputBytes),
    isBlocked: (stage) => isAnyBlocked(context, keys, { kind: "update", level: "quorum" }, stage),
    // The commands share one place in the queue, and keep it for as long as any of them wants it.
    request: {
      clientId: commands[0]?.requester.clientId,
      joinQueue: (queue) =>
        Math.max(...commands.map(({ requester }) => requester.joinQueue(queue))),
    },
  };
  return limits.runRound(size, round, claim);
}

function sumOf(sizes: readonly number[]): number {
  return sizes.reduce((sum, bytes) => sum + bytes, 0);
}
