// The members and the health of the cluster, as this node sees them.
import type { Health, IssueCode } from "@dnd/api";
import { Gauge, type Registry } from "prom-client";
import type { Core } from "../core/core.ts";
import { createSampler } from "../core/sampler.ts";
import { registerGauge } from "./instruments.ts";

const HEALTH_STATES: readonly Health[] = ["healthy", "degraded", "unavailable"];

export function registerMemberMetrics(
  registry: Registry,
  { gossip, keyCheck, replicator }: Core,
): void {
  registerGauge(registry, {
    name: "dnd_members",
    help: "Number of cluster members by state, as seen by this node",
    label: "state",
    read: () =>
      gossip.members().map(({ id, state }) => [keyCheck.differs(id) ? "key mismatch" : state, 1]),
  });

  const livePeers = () =>
    gossip.members().filter(({ self, state }) => !self && state !== "dead" && state !== "stopped");

  const sampleIssues = createSampler(() => replicator.status.issues());
  const hasIssue = async (wanted: IssueCode) => {
    const issues = await sampleIssues();
    return issues && Number(issues.some(({ code }) => code === wanted));
  };
  registerGauge(registry, {
    name: "dnd_peers_unreachable",
    help: "Number of peers that are not down according to gossip, but to which RPCs or writes fail",
    async read() {
      const issues = await sampleIssues();
      const unreachable = issues?.filter(
        ({ code }) => code === "peer-unreachable" || code === "link-failing",
      );
      const liveIds = new Set<string | undefined>(livePeers().map(({ id }) => id));
      return unreachable?.filter(({ member }) => liveIds.has(member)).length;
    },
  });

  registerGauge(registry, {
    name: "dnd_data_loss",
    help: "1 while this node reports that some partitions lost every in-sync replica, else 0",
    read: () => hasIssue("data-loss"),
  });

  registerGauge(registry, {
    name: "dnd_shared_host",
    help: "1 while this node's host has a majority of the replicas of some partition, else 0",
    read: () => hasIssue("shared-host"),
  });
  registerGauge(registry, {
    name: "dnd_transfer_stalled",
    help: "Whether this node's transfer of partitions has stopped advancing (1) or not (0)",
    read: () => hasIssue("transfer-stalled"),
  });

  new Gauge({
    name: "dnd_purge_horizon_held",
    help: "1 for the name of each member that holds a purge horizon older than six hours",
    labelNames: ["member"],
    registers: [registry],
    async collect() {
      const issues = (await sampleIssues()) ?? [];
      const members = [...gossip.members(), ...replicator.membership.replacedMembers];
      this.reset();
      for (const { code, member } of issues) {
        if (code === "purge-horizon-held") {
          this.set({ member: members.find(({ id }) => id === member)?.name ?? member }, 1);
        }
      }
    },
  });

  registerGauge(registry, {
    name: "dnd_clock_skew_seconds",
    help: "Largest absolute offset between the clocks of this node and a live peer, in seconds",
    read() {
      const offsetsMs = livePeers().map(({ id }) =>
        Math.abs(replicator.status.clockOffsetOf(id) ?? 0),
      );
      return Math.max(0, ...offsetsMs) / 1000;
    },
  });
}

export function registerHealthMetrics(registry: Registry, { replicator }: Core): void {
  // Use the health that the members have already reported. Every node is scraped, so asking all
  // members on each scrape would take a number of RPCs that is quadratic in the cluster's size.
  const sampleStatus = createSampler(async () => replicator.status.reportedHealth());

  registerGauge(registry, {
    name: "dnd_cluster_health",
    help: "1 for the cluster's current state (healthy, degraded or unavailable), 0 for the others",
    label: "state",
    async read() {
      const status = await sampleStatus();
      return status ? HEALTH_STATES.map((state) => [state, Number(state === status.health)]) : [];
    },
  });
  registerGauge(registry, {
    name: "dnd_partitions_under_replicated",
    help: "Number of partitions with too few reachable in-sync replicas, including those with none",
    read: async () => (await sampleStatus())?.underReplicatedPartitions,
  });
  registerGauge(registry, {
    name: "dnd_partitions_unavailable",
    help: "Number of partitions without a reachable in-sync replica",
    read: async () => (await sampleStatus())?.unavailablePartitions,
  });
  registerGauge(registry, {
    name: "dnd_partitions_without_quorum",
    help: "Number of partitions for which quorum requests fail",
    read: async () => (await sampleStatus())?.partitionsWithoutQuorum,
  });
  registerGauge(registry, {
    name: "dnd_failure_tolerance",
    help: "Number of further members that can fail before some partition has no quorum",
    read: async () => (await sampleStatus())?.failureTolerance,
  });
}
