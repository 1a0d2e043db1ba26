// What an update at the level `one` does without a majority: a plain read, the same evaluation as
// in a consensus round, and a sloppy write. Coordinators do not agree with each other here, so of
// their concurrent updates only the last survives.
import { DndError } from "@dnd/api";
import { nextVersion, secondStamp } from "@dnd/store/replica";
import type { NodeContext } from "../context.ts";
import { readOne } from "../coordinator/read.ts";
import { sloppyWrite } from "../coordinator/sloppy_write.ts";
import { type Command, type Decided, evaluateAll, isApplied, markProposed } from "./evaluate.ts";
import type { RoundProgress } from "./proposer.ts";
import { isCovered } from "./registers.ts";

/**
 * Applies commands to a key, in order. Calls must not overlap for one key on one node.
 *
 * @param round this node's round for the key that is waiting for a majority, if any
 * @throws {DndError} `not-ready` where a plain read would. Taking the key for absent instead would
 *   let a patch replace a whole document.
 */
export async function sloppyUpdate(
  context: NodeContext,
  key: string,
  commands: readonly Command[],
  signal: AbortSignal,
  round: RoundProgress = {},
): Promise<Decided> {
  const { clock } = context.map;
  const { proposed } = round;
  round.isBuiltOn = proposed !== undefined;
  const stored = await readOne(context, key, signal);

  // If the replicas were only slow, that round still succeeds, and its updates must not be lost.
  const current = proposed === undefined || isCovered(proposed, stored) ? stored : proposed;

  // Under the ballot of `current`, the result would lose to a proposal that a failed proposer has
  // left on an unreachable replica, and so would all later sloppy updates.
  const ballot = nextVersion(clock.earliest(), secondStamp(current?.version ?? ""));
  const { entry, results } = evaluateAll(key, current, commands, ballot, clock);
  if (!results.some(isApplied)) {
    return { entry, results, acked: 0 };
  }

  markProposed(commands, results);
  try {
    await sloppyWrite(context, entry, signal);
  } catch (error) {
    if (error instanceof DndError && error.outcome === "not-applied") {
      commands.forEach((command) => (command.wasProposed = false));
    }
    throw error;
  }
  return { entry, results, acked: 1 };
}
