// The recent changes in the cluster, as this node has noticed them. They are derived from gossip
// and from local state, so keeping them costs no traffic.
import type { ClusterEvent, IssueCode } from "@dnd/api";
import type { GossipNode } from "@dnd/gossip";
import type { Replicator } from "@dnd/replication";
import type { Clock } from "@dnd/store/replica";
import { createSampler } from "./sampler.ts";
import type { Lifecycle } from "./startup/lifecycle.ts";

const MAX_EVENTS = 100;
const MAX_SERIES_EVENTS = 10;
const POLL_INTERVAL_MS = 1_000;

/**
 * These issues are not recorded. They appear whenever a member starts or fails, which is already an
 * event of its own.
 */
const ROUTINE_ISSUES: readonly IssueCode[] = [
  "awaiting-replication-factor",
  "peer-unknown",
  "peer-unreachable",
  "sync-failed",
];

export class EventLog {
  readonly #clock: Clock;
  readonly #entries: { event: ClusterEvent; series: string | undefined }[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Events that clients can cause at any rate must name a `series`. Only the latest few of each
   * series are kept, or they would displace all other events.
   */
  record(
    level: ClusterEvent["level"],
    message: string,
    { series }: { series?: string } = {},
  ): void {
    const time = new Date(this.#clock.now()).toISOString();
    this.#entries.push({ event: { time, level, message }, series });

    const isInSeries = (entry: { series: string | undefined }) => entry.series === series;
    if (series !== undefined && this.#entries.filter(isInSeries).length > MAX_SERIES_EVENTS) {
      this.#entries.splice(this.#entries.findIndex(isInSeries), 1);
    }
    if (this.#entries.length > MAX_EVENTS) {
      this.#entries.shift();
    }
  }

  /** Returns the latest events, oldest first. */
  recent(): ClusterEvent[] {
    return this.#entries.map(({ event }) => ({ ...event }));
  }
}

interface EventSources {
  name: string;
  gossip: GossipNode;
  replicator: Replicator;
  events: EventLog;
}

/** Records changes of the replication factor, of this node's backlog and of its issues. */
export function recordReplicationEvents(
  { name, gossip, replicator, events }: EventSources,
  lifecycle: Lifecycle,
): void {
  const sampleIssues = createSampler(() => replicator.status.issues());
  let lastFactor = replicator.membership.replicationFactor;
  let wasRebalancing = false;
  let lastIssues = new Map<string, string>();

  const recordChanges = async () => {
    const { replicationFactor } = replicator.membership;
    const { pendingPartitions } = replicator.status;
    if (replicationFactor !== undefined && replicationFactor !== lastFactor) {
      events.record("info", `The replication factor is ${replicationFactor}`);
    }
    lastFactor = replicationFactor;

    // A standalone node also has pending partitions while it starts.
    const isRebalancing = pendingPartitions > 0 && gossip.members().length > 1;
    if (isRebalancing !== wasRebalancing) {
      events.record("info", `${name} ${isRebalancing ? "started" : "finished"} rebalancing`);
    }
    wasRebalancing = isRebalancing;

    const sampled = await sampleIssues();
    if (sampled === undefined) {
      return;
    }

    // A message can change while its issue lasts, so it is not part of the issue's identity.
    const notable = sampled.filter(({ code }) => !ROUTINE_ISSUES.includes(code));
    const issues = new Map(
      notable.map((issue) => [`${issue.code}/${issue.member}`, issue.message]),
    );
    for (const [id, message] of issues) {
      if (!lastIssues.has(id)) {
        events.record("warn", message);
      }
    }
    for (const [id, message] of lastIssues) {
      if (!issues.has(id)) {
        // Any sentence after the first is advice, which no longer applies.
        events.record("info", `Resolved: ${message.split(". ")[0]}`);
      }
    }
    lastIssues = issues;
  };

  lifecycle.repeat(recordChanges, { name: "record-events", intervalMs: POLL_INTERVAL_MS });
}
