// The write path (Dynamo, section 4.5). Any node coordinates any write, in three steps: it finds
// the version to supersede, assigns a greater one (new_entries.ts), and replicates the entry.
//
// The version is fixed before the entry is sent to any replica. A request that is delayed in the
// network is therefore still the same, old write when it arrives.
import { DndError } from "@dnd/api";
import { nextPoll } from "@dnd/async";
import { isLive } from "@dnd/store/replica";
import type { NodeContext } from "../context.ts";
import { toClientEntry } from "../replica/replica.ts";
import type { Consistency } from "./exchange/levels.ts";
import { lookUp } from "./lookup.ts";
import { entriesAfter, type WriteRun, type WritePermit } from "./new_entries.ts";
import type { RunResult, WriteAck } from "./operation.ts";
import { type Acks, replicate } from "./replicate.ts";

/** Coordinates unconditional writes of one key. They share both phases, and their outcome. */
export async function write(
  context: NodeContext,
  run: WriteRun,
  permit: WritePermit & Consistency,
): Promise<RunResult<WriteAck>> {
  const found = await lookUp(context, run[0].key, "version", permit);
  if (permit.mayMissHangUp(run, found)) {
    await nextPoll();
  }
  permit.confirm(run, found);

  const next = entriesAfter(found, run, permit);
  if (next.kind === "superseded") {
    const results = run.map(() => ({ status: "rejected", reason: next.error }) as const);
    return { results, isDegraded: found.isDegraded };
  }

  // Store every entry, although the last one supersedes the others, so that watchers see them.
  const writes = next.entries.map((entry) => replicate(context, entry, permit));
  const acks = await (writes.length === 1 ? (writes[0] as Promise<Acks>) : lastOf(writes));

  const { acked, required, replicas } = acks;
  const now = permit.clock.now();
  const results = next.entries.map((entry, at) => {
    const existed = isLive(at === 0 ? found.record : next.entries[at - 1], now);
    const value = { entry: toClientEntry(entry), existed, acked, required, replicas };
    return { status: "fulfilled", value } as const;
  });
  const repeatCount = next.kind === "repeat" ? run.length : 0;
  return { results, isDegraded: found.isDegraded || acks.isDegraded, repeatCount };
}

/**
 * Returns the result of the last write of a run, or throws its error. That error has the outcome
 * `not-applied` only if none of the writes had an effect.
 */
async function lastOf(writes: Promise<Acks>[]): Promise<Acks> {
  const results = await Promise.allSettled(writes);
  const last = results.at(-1) as PromiseSettledResult<Acks>;
  if (last.status === "fulfilled") {
    return last.value;
  }

  const error = last.reason as DndError;
  const hadNoEffect = (result: PromiseSettledResult<Acks>) =>
    result.status === "rejected" && (result.reason as DndError).outcome === "not-applied";
  if (hadNoEffect(last) && !results.every(hadNoEffect)) {
    // An earlier write of the run may have been applied, so report an unknown outcome. Also replace
    // `too-many-requests`, which promises that the request had no effect.
    const code = error.code === "too-many-requests" ? "not-ready" : error.code;
    throw new DndError(code, error.message, { outcome: "unknown" });
  }
  throw error;
}
