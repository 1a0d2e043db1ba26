import type { Member, Ring, RingMember } from "@dnd/client";
import { expect } from "chai";
import { type ClusterState, summarize } from "./summary.ts";

const NAMES = ["a", "b", "c", "d", "e"];
const REPLICATION_FACTOR = 3;
const DEAD = { state: "dead" } as const;
const SILENT = { inSync: null, keys: null };
const DEGRADED = { health: "degraded", underReplicatedPartitions: 3 } as const;
const UNAVAILABLE = {
  health: "unavailable",
  underReplicatedPartitions: 5,
  unavailablePartitions: 1,
} as const;

/** How the state differs from a healthy cluster. Members are identified by name. */
interface Overrides {
  members?: Record<string, Partial<Member>>;
  ringMembers?: Record<string, Partial<RingMember>>;
  ring?: Partial<Ring>;
}

/** Builds five members and five partitions, each assigned to three consecutive members. */
function clusterState(overrides: Overrides = {}): ClusterState {
  const members = NAMES.map((name): Member => ({
    id: name,
    name,
    address: "127.0.0.1:5000",
    httpAddress: "127.0.0.1:6000",
    state: "alive",
    self: name === "a",
    stalled: false,
    clockOffsetMs: 0,
    rttMs: 1,
    ...overrides.members?.[name],
  }));
  const ringMembers = NAMES.map((name): RingMember => ({
    id: name,
    name,
    zone: null,
    weight: 1,
    assigned: REPLICATION_FACTOR,
    inSync: REPLICATION_FACTOR,
    keys: 1,
    diskUsedBytes: 0,
    diskAvailableBytes: 0,
    readsPerSecond: 0,
    writesPerSecond: 0,
    credentials: null,
    issues: [],
    ...overrides.ringMembers?.[name],
  }));
  const preferenceLists = NAMES.map((_, partition) =>
    Array.from({ length: REPLICATION_FACTOR }, (_, rank) => (partition + rank) % NAMES.length),
  );

  return {
    cluster: {
      cluster: "dnd",
      node: "a",
      name: "a",
      version: "1.0.0",
      clusterId: null,
      issues: [],
      digest: "",
      keys: 1,
      ready: true,
      role: "admin",
      members,
    },
    ring: {
      replicas: REPLICATION_FACTOR,
      partitions: preferenceLists.length,
      health: "healthy",
      underReplicatedPartitions: 0,
      unavailablePartitions: 0,
      partitionsWithoutQuorum: 0,
      failureTolerance: 1,
      pendingPartitions: 0,
      members: ringMembers,
      owners: preferenceLists,
      ...overrides.ring,
    },
    isDisconnected: false,
    unreachableSince: new Map(),
  };
}

describe("summarize()", () => {
  it("reports a healthy cluster without details", () => {
    const summary = summarize(clusterState());

    expect(summary).to.deep.equal({ severity: "ok", title: "The cluster is healthy." });
  });

  it("explains the effect of one dead member, and the remedy", () => {
    const state = clusterState({ ring: DEGRADED, members: { e: DEAD } });
    const unreachableSince = new Map([["e", Date.now() - 5 * 60_000]]);

    const { severity, title, detail } = summarize({ ...state, unreachableSince });

    expect(severity).to.equal("warning");
    expect(title).to.equal("The cluster is degraded: 3 of 5 partitions are under-replicated.");
    expect(detail).to.match(/e has been unreachable for 5 min.*re-replicated.*`dnd forget e`/);
  });

  it("does not promise re-replication while it is blocked", () => {
    const issue = { code: "replacement-blocked", message: "Any wording", member: "e" } as const;
    const ringMembers = { a: { issues: [issue] } };

    const { detail } = summarize(
      clusterState({ ring: DEGRADED, members: { e: DEAD }, ringMembers }),
    );

    expect(detail).to.include("re-replication is blocked").and.not.to.include("--replace-after");
  });

  it("reports unavailable partitions even if every member is alive", () => {
    expect(summarize(clusterState({ ring: UNAVAILABLE }))).to.include({
      severity: "error",
      title: "The cluster is unavailable: 1 of 5 partitions cannot be read.",
    });
  });

  it("does not conclude from dead members that partitions are unavailable", () => {
    const state = clusterState({ ring: DEGRADED, members: { c: DEAD, d: DEAD, e: DEAD } });

    expect(summarize(state).title).to.include("degraded");
  });

  it("advises a restart when forgetting a member would lose keys", () => {
    const state = clusterState({ ring: UNAVAILABLE, members: { c: DEAD, d: DEAD, e: DEAD } });

    expect(summarize(state).detail).to.match(/Restart the missing nodes.*--force/);
  });

  it("names a member that is alive but does not respond", () => {
    const { detail } = summarize(clusterState({ ring: DEGRADED, ringMembers: { c: SILENT } }));

    expect(detail).to.include("RPCs to c are failing.");
  });

  it("warns about a broken connection between two other members", () => {
    const issue = { code: "peer-unreachable", message: "Any wording", member: "c" } as const;

    const summary = summarize(clusterState({ ringMembers: { b: { issues: [issue] } } }));

    expect(summary).to.include({ severity: "warning", title: "RPCs to c are failing." });
  });

  it("recognizes a full disk by its issue code, whatever the message", () => {
    const issue = { code: "disk-full", message: "Any wording" } as const;

    const summary = summarize(clusterState({ ringMembers: { b: { issues: [issue] } } }));

    expect(summary).to.include({ severity: "error", title: "The disk is full on b." });
  });

  it("treats rebalancing that makes progress as normal", () => {
    const state = clusterState({
      ring: { pendingPartitions: 2 },
      ringMembers: { b: { inSync: 1 } },
    });

    expect(summarize(state)).to.include({
      severity: "ok",
      title: "Rebalancing: b is catching up.",
    });
  });

  it("warns when an issue blocks rebalancing", () => {
    const issue = { code: "sync-failed", message: "Any wording", member: "c" } as const;
    const ringMembers = { b: { inSync: 1, issues: [issue] } };

    const summary = summarize(clusterState({ ring: { pendingPartitions: 2 }, ringMembers }));

    expect(summary.severity).to.equal("warning");
  });

  it("warns about clock skew", () => {
    const summary = summarize(clusterState({ members: { b: { clockOffsetMs: -180_000_000 } } }));

    expect(summary).to.include({ severity: "warning", title: "Clock skew: b is 2 days behind." });
  });

  it("reports a lost connection ahead of any other problem", () => {
    const state = clusterState({ members: { b: { clockOffsetMs: -180_000_000 } } });

    const summary = summarize({ ...state, isDisconnected: true });

    expect(summary).to.include({ severity: "error", title: "a is unreachable." });
  });
});
