import type { Mutant } from "./mutant.ts";

/** Bugs that show when a whole replica group joins, leaves or fails. */
export const GROUP_MUTANTS: Record<string, Mutant> = {
  "groups: a node ignores the groups of its peers": {
    file: "replication/placement/placement.ts",
    original: "=> ({ id, zone, host, group, weight })",
    replacement: "=> ({ id, zone, host, weight })",
    caughtBy: "group-crashes",
  },
  "placement ignores the hosts": {
    file: "replication/placement/consistent_hashing.ts",
    original: "hostUse(a) - hostUse(b) ||",
    replacement: "",
    caughtBy: "lost-host",
  },
  "groups: a transfer ignores the replicas of other groups that are down": {
    file: "replication/rebalance/attempt.ts",
    original: "(id) => id !== placement.self.id",
    replacement:
      "(id) => id !== placement.self.id && (placement.findPeer(id)?.isAlive !== false || placement.findPeer(id)?.group === placement.self.group)",
    caughtBy: "group-joins-minority",
  },
  "groups: all outgoing replicas drain together": {
    file: "replication/rebalance/transfer.ts",
    original: "writableCount <= replicaCount / 2",
    replacement: "false",
    caughtBy: "group-drains-in-turn",
  },
  "groups: a drain is deferred although no other replica can go first": {
    file: "replication/rebalance/transfer.ts",
    original: "predecessors.length > 0 &&",
    replacement: "",
    caughtBy: "drain-after-dead-replicas",
  },
  "groups: a drain is deferred without a time limit": {
    file: "replication/rebalance/transfer.ts",
    original: "|| deferredMs >= MAX_DRAIN_DEFERRAL_MS",
    replacement: "",
    caughtBy: "drain-after-staying-replicas",
  },
};
