import type { ClusterInfo, Member, Ring, RingMember } from "@dnd/client";
import type { ClusterState } from "./condition.ts";

const NAMES = ["a", "b", "c", "d", "e"];
const REPLICATION_FACTOR = 3;
const NOW = Date.now();
export const DEAD: Partial<Member> = {
  state: "dead",
  stateSince: minutesFromNow(-4),
  replaceAt: minutesFromNow(6),
};
export const SILENT = { inSync: null, keys: null };
export const DEGRADED = {
  health: "degraded",
  underReplicatedPartitions: 3,
  failureTolerance: 0,
} as const;
export const UNAVAILABLE = {
  health: "unavailable",
  underReplicatedPartitions: 5,
  unavailablePartitions: 1,
  partitionsWithoutQuorum: 3,
  failureTolerance: 0,
} as const;

/** How the state differs from a healthy cluster. Members are identified by name. */
export interface Overrides {
  /** Default: five members. */
  names?: string[];
  consistency?: ClusterInfo["consistency"];
  members?: Record<string, Partial<Member>>;
  ringMembers?: Record<string, Partial<RingMember>>;
  ring?: Partial<Ring>;
}

function minutesFromNow(minutes: number): string {
  return new Date(NOW + minutes * 60_000).toISOString();
}

/** Builds the members and as many partitions, each assigned to three consecutive members. */
export function clusterState(overrides: Overrides = {}): ClusterState {
  const { names = NAMES } = overrides;
  const members = names.map((name): Member => ({
    id: name,
    name,
    address: "127.0.0.1:5000",
    httpAddress: "127.0.0.1:6000",
    webAddress: null,
    group: null,
    state: "alive",
    stateSince: null,
    replaceAt: null,
    self: name === "a",
    leaving: false,
    stalled: false,
    keyMismatch: false,
    clockOffsetMs: 0,
    rttMs: 1,
    ...overrides.members?.[name],
  }));
  const ringMembers = names.map((name): RingMember => ({
    id: name,
    name,
    zone: null,
    group: null,
    weight: 1,
    assigned: REPLICATION_FACTOR,
    inSync: REPLICATION_FACTOR,
    purging: 0,
    keys: 1,
    diskUsedBytes: 0,
    diskReserveBytes: 0,
    diskAvailableBytes: 0,
    tasks: [],
    cache: null,
    readsPerSecond: 0,
    writesPerSecond: 0,
    tombstones: 0,
    credentials: null,
    issues: [],
    ...(overrides.members?.[name]?.state === "dead" ? SILENT : {}),
    ...overrides.ringMembers?.[name],
  }));
  const preferenceLists = names.map((_, partition) =>
    Array.from({ length: REPLICATION_FACTOR }, (_, rank) => (partition + rank) % names.length),
  );

  return {
    cluster: {
      cluster: "dnd",
      node: "a",
      name: "a",
      version: "1.0.0",
      clusterId: "9b71ff01a73b3793",
      issues: [],
      digest: "",
      keys: 1,
      ready: true,
      consistency: overrides.consistency ?? "prefer-quorum",
      role: "admin",
      replacedMembers: [],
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
      purgeHorizon: null,
      owners: preferenceLists,
      ...overrides.ring,
    },
    now: NOW,
  };
}
