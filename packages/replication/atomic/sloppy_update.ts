// What an update at the level `one` does without a majority: a plain read, the same evaluation as
// in a consensus round, and a sloppy write. Coordinators do not agree with each other here, so of
// their concurrent updates only the last survives.
//
// A sloppy update does not build on an undecided proposal either, not even on its own node's. The
// proposal may include updates of other nodes, whose retries would then apply them a second time.
import { DndError } from "@dnd/api";
import { nextVersion, secondStamp } from "@dnd/store/replica";
import type { NodeContext } from "../context.ts";
import { readStored } from "../coordinator/read.ts";
import { sloppyWrite } from "../coordinator/sloppy_write.ts";
import {
  type PendingUpdate,
  type Decided,
  evaluateAll,
  isApplied,
  markProposed,
} from "./evaluate.ts";

/**
 * Applies commands to a key, in order. Calls must not overlap for one key on one node.
 *
 * @throws {DndError} `not-ready` where a plain read would. Taking the key for absent instead would
 *   let a patch replace a whole document.
 */
export async function sloppyUpdate(
  context: NodeContext,
  key: string,
  commands: readonly PendingUpdate[],
  signal: AbortSignal,
): Promise<Decided> {
  const { clock } = context.map;
  const current = await readStored(context, key, "one", signal);

  // Use a fresh ballot. A failed proposer may have left a proposal with a higher ballot than that
  // of `current` on an unreachable replica. If sloppy updates inherited the old ballot, all of them
  // would lose to that proposal when the replica returns.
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
