// Where a set of keys goes once it has passed the gate.
import { invalidArgument } from "@dnd/api";
import { update, type UpdateOptions } from "../atomic/update.ts";
import type { NodeContext } from "../context.ts";
import type { WriteRun } from "../coordinator/new_entries.ts";
import {
  checkOperation,
  continuesRun,
  type Operation,
  type Run,
  type RunResult,
  type WriteOperation,
} from "../coordinator/operation.ts";
import { replicasAt } from "../coordinator/policy/choose.ts";
import { liveEntryOf, read } from "../coordinator/read.ts";
import { write } from "../coordinator/write.ts";
import type { KeySet, SetWork } from "./gate.ts";

/** Returns the read, the write or the update path. */
export function pathOf(
  context: NodeContext,
  { kind }: KeySet,
  options: UpdateOptions,
): SetWork<RunResult<unknown>> {
  switch (kind) {
    case "read":
      return (runs, { clock }, consistency) => {
        const keys = runs.map(([{ key }]) => key);
        return read(replicasAt(context, consistency), keys, "value").map(async (pending, at) => {
          const found = await pending;
          const result = { status: "fulfilled", value: liveEntryOf(found, clock) } as const;
          return { results: (runs[at] as Run).map(() => result), isDegraded: found.isDegraded };
        });
      };
    case "write":
      return (runs, ticket, consistency) =>
        write(replicasAt(context, consistency), runs as WriteRun[], ticket);
    case "update":
      return (runs, ticket) =>
        runs.map((run) => update(context, run as Run<WriteOperation>, ticket, options));
  }
}

/** @throws {DndError} if an operation is invalid, or does not continue its run */
export function checkRun(run: Run, maxValueBytes: number | undefined): void {
  for (const [position, operation] of run.entries()) {
    checkOperation(operation, maxValueBytes);
    if (position > 0 && !continuesRun(run[position - 1] as Operation, operation)) {
      throw invalidArgument("Cannot execute a run whose keys, kinds or timestamps do not fit");
    }
  }
}
