// Divides the runs of a request into the sets that pass the gate, and are coordinated, together.
import { type ConsistencyLevel, kindOf } from "@dnd/api";
import { partitionOf } from "@dnd/protocol";
import { type Run, valueBytesOf } from "../coordinator/operation.ts";
import type { RoutingTable } from "../placement/routing_table.ts";
import { SMALL_VALUE_BYTES } from "../rpc/size_classes.ts";
import type { KeySet } from "./gate.ts";

type Levels = Record<"r" | "w", ConsistencyLevel>;

/** A set waits until all of its keys have room, so a larger one would hold up other requests. */
export const MAX_SET_KEYS = 32;

/**
 * Reads, or small writes, form a set if their keys have the same replicas. A large value queues
 * with those of its size, and an update needs a round of its own key, so either is a set of one.
 */
export function divideIntoSets(
  runs: readonly Run[],
  levels: Levels,
  routingTable: Pick<RoutingTable, "replicasOf">,
): KeySet[] {
  const sets: KeySet[] = [];
  const open = { read: new Map<unknown, KeySet>(), write: new Map<unknown, KeySet>() };

  for (const run of runs) {
    const own = setOf(run, levels);
    const { kind, bytes } = own;
    const [{ key }] = run;
    const replicaIds = routingTable.replicasOf(partitionOf(key));
    const candidates = kind === "update" || bytes > SMALL_VALUE_BYTES ? undefined : open[kind];

    const set = candidates?.get(replicaIds);
    if (set === undefined || set.keyCount === MAX_SET_KEYS) {
      sets.push(own);
      candidates?.set(replicaIds, own);
    } else {
      set.runs.push(run);
      set.keyCount = set.keys.push(key);
      set.bytes += bytes;
    }
  }
  return sets;
}

/** Returns the set that has only this run. */
export function setOf(run: Run, { r, w }: Levels): KeySet {
  const kind = kindOf(run[0]);
  const bytes = run.reduce((sum, operation) => sum + valueBytesOf(operation), 0);
  const level = kind === "read" ? r : w;
  return { kind, level, bytes, keyCount: 1, keys: [run[0].key], runs: [run] };
}
