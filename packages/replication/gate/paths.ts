// Where runs go once they have passed the gate.
import type { OperationKind } from "@dnd/api";
import { update, type UpdateOptions } from "../atomic/update.ts";
import type { NodeContext } from "../context.ts";
import type { WriteRun } from "../coordinator/new_entries.ts";
import type { Run, RunResult, WriteOperation } from "../coordinator/operation.ts";
import { replicasAt } from "../coordinator/policy/choose.ts";
import { liveEntryOf, read } from "../coordinator/read.ts";
import type { Found } from "../coordinator/replicas.ts";
import { write } from "../coordinator/write.ts";
import type { ClientRequest } from "./client_request.ts";
import type { Gate, SetWork } from "./gate.ts";

/** Returns the read, the write or the update path. Only the last two need a ticket. */
export function pathOf(
  context: NodeContext,
  gate: Gate,
  request: ClientRequest,
  kind: OperationKind,
  options: UpdateOptions,
): SetWork<RunResult<unknown>> {
  return (runs, consistency) => {
    if (kind === "read") {
      const keys = runs.map(([{ key }]) => key);
      return read(replicasAt(context, consistency), keys, "value").map((pending, at) =>
        pending.then((found) => answerGets(context, runs[at] as Run, found)),
      );
    }

    const ticket = gate.issueTicket(request, consistency.signal);
    return kind === "write"
      ? write(replicasAt(context, consistency), runs as WriteRun[], ticket)
      : runs.map((run) => update(context, run as Run<WriteOperation>, ticket, options));
  };
}

function answerGets({ map }: NodeContext, gets: Run, found: Found): RunResult<unknown> {
  const result = { status: "fulfilled", value: liveEntryOf(found, map.clock) } as const;
  return { results: gets.map(() => result), isDegraded: found.isDegraded };
}
