// RPCs, quorums, read repair, hinted handoff, anti-entropy and rebalancing.
import { REJECTION_REASONS } from "@dnd/replication";
import { Counter, type Registry } from "prom-client";
import type { Core } from "../core/core.ts";
import { registerGauge, registerLabelledCounter, registerTotal } from "./instruments.ts";
import { LatencyHistogram } from "./latency_histogram.ts";

export function registerReplicationMetrics(registry: Registry, core: Core): void {
  registerRpcMetrics(registry, core);
  registerQuorumMetrics(registry, core);
  registerHintMetrics(registry, core);
  registerAntiEntropyMetrics(registry, core);

  registerGauge(registry, {
    name: "dnd_rebalance_pending_partitions",
    help: "Number of partitions that this node has yet to bootstrap, catch up on or hand off",
    read: () => core.replicator.status.pendingPartitions,
  });
}

function registerRpcMetrics(registry: Registry, { replicator }: Core): void {
  const duration = new LatencyHistogram<[rpc: string]>(registry, {
    name: "dnd_rpc_duration_seconds",
    help: "Latency of RPCs to peers in seconds, excluding the long polls for changes and hints",
    labelNames: ["rpc"],
  });
  const errorCounts = new Map<string, number>();
  registerTotal(registry, {
    name: "dnd_rpc_errors_total",
    help: "Number of RPCs to peers that failed or timed out",
    label: "rpc",
    read: () => [...errorCounts],
  });

  const rejections = registerLabelledCounter(registry, {
    name: "dnd_rpc_rejections_total",
    help: "Number of RPCs and connections to the peer port that a limit has refused or closed",
    label: "reason",
    values: [...REJECTION_REASONS],
  });
  replicator.events.on("rejection", (reason) => rejections.inc({ reason }));

  replicator.events.on("rpc", ({ name: rpc, durationMs, error }) => {
    // This node has cancelled the RPC because it no longer needs the response. Pings would
    // drown out the other RPCs.
    if (error?.name === "AbortError" || rpc === "Echo") {
      return;
    }

    errorCounts.set(rpc, (errorCounts.get(rpc) ?? 0) + Number(error !== undefined));
    if (rpc !== "PollChanges" && rpc !== "AwaitHints") {
      duration.observe([rpc], durationMs);
    }
  });
}

function registerQuorumMetrics(registry: Registry, { replicator }: Core): void {
  registerTotal(registry, {
    name: "dnd_coordinated_operations_total",
    help:
      "Number of operations on single keys that this node has coordinated, with the label " +
      "coordinator set to replica, or to non-replica if the key is stored elsewhere",
    label: "coordinator",
    read: () => Object.entries(replicator.coordinator.stats.operationCounts),
  });

  const repeats = new Counter({
    name: "dnd_repeated_operations_total",
    help:
      "Number of operations on single keys that this node has received as a repeat, because " +
      "another node was slow or had failed",
    registers: [registry],
  });
  replicator.events.on("repeat", (count) => repeats.inc(count));

  const overdueWrites = new Counter({
    name: "dnd_overdue_writes_total",
    help:
      "Number of writes that this node has refused after a pause or a network split, because " +
      "their keys had been written meanwhile",
    registers: [registry],
  });
  replicator.events.on("overdueWrite", () => overdueWrites.inc());

  const quorumFailures = registerLabelledCounter(registry, {
    name: "dnd_quorum_failures_total",
    help: "Number of requests coordinated by this node that reached too few replicas",
    label: "operation",
    values: ["read", "write"],
  });
  replicator.events.on("quorumFailure", (operation) => quorumFailures.inc({ operation }));

  const degraded = registerLabelledCounter(registry, {
    name: "dnd_degraded_requests_total",
    help: "Number of requests at prefer-quorum that this node has answered without a majority",
    label: "operation",
    values: ["read", "write"],
  });
  replicator.events.on("degraded", (operation) => degraded.inc({ operation }));

  const readRepairs = new Counter({
    name: "dnd_read_repairs_total",
    help: "Number of reads that found and repaired outdated replicas",
    registers: [registry],
  });
  replicator.events.on("readRepair", () => readRepairs.inc());
}

function registerHintMetrics(registry: Registry, { replicator }: Core): void {
  const hints = registerLabelledCounter(registry, {
    name: "dnd_hints_total",
    help: "Number of hints that this node has delivered, or has dropped and left to anti-entropy",
    label: "result",
    values: ["delivered", "dropped"],
  });
  replicator.events.on("hints", ({ result, count }) => hints.inc({ result }, count));

  registerGauge(registry, {
    name: "dnd_hints_pending",
    help: "Number of keys that this node has yet to send to replicas that have missed a write",
    read: () => replicator.status.pendingHints,
  });
}

function registerAntiEntropyMetrics(registry: Registry, { replicator, gossip }: Core): void {
  const sessions = registerLabelledCounter(registry, {
    name: "dnd_anti_entropy_sessions_total",
    help: "Number of anti-entropy sessions that this node has run with a peer",
    label: "result",
    values: ["success", "failure"],
  });
  const repairedEntries = registerLabelledCounter(registry, {
    name: "dnd_anti_entropy_repaired_entries_total",
    help: "Number of entries that this node's anti-entropy has pulled from peers or pushed to them",
    label: "direction",
    values: ["pulled", "pushed"],
  });

  const backlogByPeerId = new Map<string, number>();
  let lastSuccessAt = 0;

  replicator.events.on("sync", ({ peer, deferredPartitions }) => {
    sessions.inc({ result: "success" });
    backlogByPeerId.set(peer.id, deferredPartitions);
    lastSuccessAt = Date.now();
  });
  replicator.events.on("syncFailure", ({ peer }) => {
    if (peer !== undefined) {
      sessions.inc({ result: "failure" });
    }
  });
  replicator.events.on("entriesRepaired", ({ direction, count }) => {
    repairedEntries.inc({ direction }, count);
  });
  gossip.on("change", () => {
    // Drop the backlog of every peer that is down, not only of the member that has changed. A
    // session can end after its peer has left, and so add that peer's entry again.
    const live = gossip.members().filter(({ state }) => state === "alive" || state === "suspect");
    const liveIds = new Set(live.map(({ id }) => id));
    for (const id of backlogByPeerId.keys()) {
      if (!liveIds.has(id)) {
        backlogByPeerId.delete(id);
      }
    }
  });

  registerGauge(registry, {
    name: "dnd_anti_entropy_backlog_partitions",
    help: "Largest number of partitions that are waiting for a repair with one live peer",
    read: () => Math.max(0, ...backlogByPeerId.values()),
  });
  registerGauge(registry, {
    name: "dnd_anti_entropy_last_success_timestamp_seconds",
    help:
      "Unix time of the last successful anti-entropy session, or 0 before the first; absent " +
      "without peers or with a replication factor of 1",
    read() {
      const hasPeerToSyncWith =
        gossip.members().length > 1 && replicator.membership.replicationFactor !== 1;
      return hasPeerToSyncWith ? lastSuccessAt / 1000 : undefined;
    },
  });
}
