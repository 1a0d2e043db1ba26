import type { Mutant } from "./mutant.ts";

/** Bugs that let a node take itself for a cluster, or forget the one that it has. */
export const FOUNDING_MUTANTS: Record<string, Mutant> = {
  "founding: silence founds a cluster": {
    file: "replication/rebalance/discovery.ts",
    original: "responders.size > 0 &&",
    replacement: "",
    caughtBy: "scale-up-during-outage",
  },
  "founding: a starting node accepts writes before it has joined": {
    file: "replication/gate/startup_barrier.ts",
    original: "hasJoined && canRoute",
    replacement: "canRoute",
    caughtBy: "founder-starts-last",
  },
  "founding: the startup ends although the node has not joined": {
    file: "replication/gate/startup_barrier.ts",
    original: "now >= this.#endsAt && this.#placement.hasJoined",
    replacement: "now >= this.#endsAt",
    caughtBy: "founder-starts-last",
  },
  "founding: setting the replication factor founds a cluster": {
    file: "replication/membership.ts",
    original: "throw notJoinedError();",
    replacement: "",
    caughtBy: "founder-starts-last",
  },
  "founding: the founder is missing from its first routing table": {
    file: "replication/membership.ts",
    original: 'placement.transition("startBootstrap", ALL_PARTITIONS);',
    replacement: "",
    caughtBy: "joiner-cut-off",
  },
  "founding: the founder does not save its placement": {
    file: "replication/membership.ts",
    original: "await placement.save();",
    replacement: "",
    caughtBy: "crash-after-founding",
  },
  "founding: a joiner does not save the routing table": {
    file: "replication/membership.ts",
    original: "this.membersChanged(); await this.#context.placement.save();",
    replacement: "this.membersChanged();",
    caughtBy: "joiner-cut-off",
  },
  "founding: a routing table is believed without the cluster's id": {
    file: "replication/placement/placement_seal.ts",
    original: "options.lacksClusterId === true",
    replacement: "false",
    caughtBy: "crash-before-cluster-id",
  },
  "founding: a joiner stays in sync for what it had on its own": {
    file: "replication/placement/placement.ts",
    original:
      'this.#states.apply("release", ALL_PARTITIONS); const registered = routingTable.partitionsOf(this.self.id); this.#states.restore({ registered, inSync: PartitionSet.of([]) }); this.updateAssignment();',
    replacement: "this.updateAssignment();",
    caughtBy: "standalone-node-joins",
  },
  "founding: a joiner that has met no member takes itself for the sole one": {
    file: "replication/placement/placement.ts",
    original: "this.#routingTable.memberIds.every((id) => id === this.self.id)",
    replacement: "true",
    caughtBy: "decommission-before-contact",
  },
};
