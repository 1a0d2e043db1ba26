// Predicts whether an operation has to wait for a slow or failed disk, or a failed peer. The answer
// chooses the operation's queue, which may be full and refuse it (bulkhead.ts). A wrong answer thus
// costs at most a retry, so it may rely on reports that are outdated.
import type { ConsistencyLevel } from "@dnd/api";
import { partitionOf } from "@dnd/protocol";
import type { Stage } from "./bulkhead.ts";
import type { OperationClass } from "./concurrency_limits.ts";
import { type NodeContext, replicaOf } from "../context.ts";
import { isOutOfReach } from "../coordinator/exchange/availability.ts";
import { majorityOf, needsQuorum } from "../coordinator/exchange/levels.ts";

type Demand = Pick<OperationClass, "kind" | "level">;

/** Whether an operation needs more of some key's replicas than are working. */
export function isAnyBlocked(
  context: NodeContext,
  keys: readonly string[],
  demand: Demand,
  stage: Stage,
): boolean {
  const { routingTable } = context.placement;
  // A transaction may have thousands of keys, but few lists of replicas.
  const lists = new Set(keys.map((key) => routingTable.replicasOf(partitionOf(key))));
  return lists.values().some((replicaIds) => isBlocked(context, replicaIds, demand, stage));
}

function isBlocked(
  context: NodeContext,
  replicaIds: readonly string[],
  { kind, level }: Demand,
  stage: Stage,
): boolean {
  const { map, placement } = context;

  // Check the local disk first: a write at `w=one` waits for it, however many other replicas work.
  if (kind === "write" && !needsQuorum(level) && replicaIds.includes(placement.self.id)) {
    const { isStalled, isSlow } = map.writer;
    // A write that has yet to start will go around a stalled disk, but not around a slow one.
    const isCaughtByStall = isStalled && stage === "running";
    const usesSlowDisk = isSlow && !isStalled;
    if (isCaughtByStall || usesSlowDisk) {
      return true;
    }
  }

  const workingIds = replicaIds.filter(
    (id) =>
      replicaOf(context, id)?.isResponsive === true &&
      (kind === "read" || hasWorkingDisk(context, id)),
  );
  // An operation that may degrade does not wait for the replicas that are known to be gone.
  const mayDegrade = level === "prefer-quorum";
  const reachableCount = mayDegrade
    ? replicaIds.filter((id) => !isOutOfReach(context, id)).length
    : Infinity;
  return workingIds.length < Math.min(awaitedCount(level, replicaIds.length), reachableCount);
}

/** Whether a majority of a key's replicas may have been out of reach since a monotonic time. */
export function wasCutOff(
  { placement, rpc }: Pick<NodeContext, "placement" | "rpc">,
  key: string,
  since: number,
): boolean {
  const replicaIds = placement.routingTable.replicasOf(partitionOf(key));
  const reachedIds = replicaIds.filter((id) => {
    const peer = placement.findPeer(id);
    return peer === undefined ? id === placement.self.id : !rpc.to(peer).link.hadOutageSince(since);
  });
  return reachedIds.length < majorityOf(replicaIds.length);
}

/** Whether a member reports a writable, fast disk. It would respond to heartbeats without one. */
function hasWorkingDisk({ reports }: NodeContext, memberId: string): boolean {
  const report = reports.get(memberId);
  return report === undefined || (report.isWritable && !report.isDiskSlow);
}

function awaitedCount(level: ConsistencyLevel, replicaCount: number): number {
  switch (level) {
    case "one":
      return 1;
    case "prefer-quorum":
    case "quorum":
      return majorityOf(replicaCount);
    case "all":
      return replicaCount;
    default:
      return Number(level);
  }
}
