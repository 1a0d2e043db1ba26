import type { BusyKey, SlowOperation, Top } from "@dnd/api";
import type { Messages } from "@dnd/protocol";
import { sumByKey } from "../../core/activity/busy_keys.ts";
import { selectSlowOperations } from "../../core/activity/slowest.ts";
import type { Core } from "../../core/core.ts";
import { roundToTenths } from "./ring.ts";

const MAX_BUSY_KEYS = 20;

/** A key that is used far less often than the busiest is a random sample, and only distracts. */
const MIN_SHARE_OF_BUSIEST = 0.01;

/** Merges the activity of this node with that of the peers that answer. */
export async function describeTop({ activity, gossip, map, replicator }: Core): Promise<Top> {
  const ownReport = { ...activity.report(), cache: map.cache.status() };
  const members = await Promise.all(
    gossip.members().map(async ({ id, name, self }) => ({
      name,
      report: self ? ownReport : await replicator.status.activityOf(id),
    })),
  );

  const busiest = (kind: "reads" | "writes") =>
    selectBusiest(members.flatMap(({ report }) => report?.[kind] ?? []));
  const slowOperations = selectSlowOperations(
    members.flatMap(({ name, report }) =>
      (report?.slowOperations ?? []).map((operation) => ({ ...operation, node: name })),
    ),
  ).map(describe);

  return {
    reads: busiest("reads"),
    writes: busiest("writes"),
    slowOperations,
    caches: members.flatMap(({ name, report }) =>
      report?.cache === undefined ? [] : [{ node: name, ...report.cache }],
    ),
    unreachable: members.filter(({ report }) => report === undefined).map(({ name }) => name),
  };
}

function selectBusiest(counts: BusyKey[]): BusyKey[] {
  const keys = sumByKey(counts).slice(0, MAX_BUSY_KEYS);
  const minCount = MIN_SHARE_OF_BUSIEST * (keys[0]?.count ?? 0);
  return keys.filter(({ count }) => count >= minCount);
}

function describe(operation: Messages["SlowOperation"] & { node: string }): SlowOperation {
  const { timeMs, api, command, key = null, sizeBytes, client, durationMs, queuedMs } = operation;
  return {
    // A peer's time may be beyond the range of a date.
    time: new Date(timeMs).toJSON() ?? new Date(0).toJSON(),
    node: operation.node,
    api,
    command,
    key,
    sizeBytes,
    client,
    durationMs: roundToTenths(durationMs),
    queuedMs: roundToTenths(queuedMs),
  };
}
