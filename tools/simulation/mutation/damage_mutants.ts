import type { Mutant } from "./mutant.ts";

/** Bugs that let damage undo a delete, or that lose a live value in preventing that. */
export const DAMAGE_MUTANTS: Record<string, Mutant> = {
  "a damaged node sends suspect entries": {
    file: "replication/replica/read.ts",
    original: "entries.filter((entry) => !isSuspect(entry))",
    replacement: "entries",
    caughtBy: "revealed-in-responses",
  },
  "a damaged node sends suspect headers": {
    file: "replication/replica/read.ts",
    original: "isSuspect(record)",
    replacement: "false",
    caughtBy: "revealed-in-responses",
  },
  "a damaged node reads its own suspect values": {
    file: "replication/replica/local_replica.ts",
    original: "isSuspect(record)",
    replacement: "false",
    caughtBy: "revealed-in-responses",
  },
  "a damaged node votes with a suspect entry": {
    file: "replication/replica/acceptor.ts",
    original: "unlessSuspect(entries[position])",
    replacement: "entries[position]",
    caughtBy: "revealed-in-responses",
  },
  "a damaged node votes with a suspect proposal": {
    file: "replication/replica/acceptor.ts",
    original: ".map(unlessSuspect)",
    replacement: "",
    caughtBy: "revealed-in-responses",
  },
  "a damaged node suspects recent writes": {
    file: "replication/replica/suspect_values.ts",
    original: "&& isOld",
    replacement: "",
    caughtBy: "revealed-in-responses",
  },
  "a damaged node stays damaged after its handoff": {
    file: "replication/replica/suspect_values.ts",
    original: "states.clearDamaged(handedOff);",
    replacement: "",
    caughtBy: "revealed-on-former-replica",
  },
  "a damaged node clears its damage before its handoff": {
    file: "replication/replica/suspect_values.ts",
    original: "!mayHaveData(map, partition)",
    replacement: "true",
    caughtBy: "revealed-on-former-replica",
  },
  "a damaged node trusts an update that an earlier delete has overruled": {
    file: "replication/replica/suspect_values.ts",
    original: "horizon + HORIZON_MARGIN_MS",
    replacement: "horizon",
    caughtBy: "revealed-overruled-update",
  },
  "a damaged node serves a bulk copy": {
    file: "replication/replica/read.ts",
    original: ".intersection(covered())",
    replacement: "",
    caughtBy: "revealed-in-copy",
  },
  "a damaged node pushes old values before a rebuild": {
    file: "replication/anti_entropy/rebuild.ts",
    original: "!mayHaveOutlivedTombstone({ map, placement }, entry)",
    replacement: "true",
    caughtBy: "revealed-in-rebuild",
  },
  "a damaged node trusts a read from before its bootstrap": {
    file: "replication/replica/suspect_values.ts",
    original: "!before.has(partition)",
    replacement: "true",
    caughtBy: "revealed-in-slow-read",
  },
  "a damaged node relies on the horizon that it knows": {
    file: "replication/replica/suspect_values.ts",
    original: "Math.min(repairedAt, clock.now()) - HORIZON_MARGIN_MS",
    replacement: "0",
    caughtBy: "revealed-before-horizon-is-known",
  },
  "a damaged node keeps the values that a peer lacks": {
    file: "replication/anti_entropy/repair.ts",
    original: "await quarantineSuspects(session, suspects);",
    replacement: "",
    caughtBy: "revealed-lost-table",
  },
  "a damaged node discards suspect values without a copy": {
    file: "replication/replica/quarantine.ts",
    original: "store.merge(suspects)",
    replacement: "store.merge([])",
    caughtBy: "revealed-lost-table",
  },
  "a damaged node keeps suspect values if the peer is full": {
    file: "replication/anti_entropy/repair.ts",
    original: "!isSuspect(header)",
    replacement: "true",
    caughtBy: "revealed-beside-full-disks",
  },
  "a damaged node gets in sync in the cycle of a quarantine": {
    file: "replication/anti_entropy/sync.ts",
    original: "session.suspected.has(partition)",
    replacement: "false",
    caughtBy: "suspect-on-one-peer",
  },
  "a damaged node believes a peer that is no longer in sync": {
    file: "replication/anti_entropy/repair.ts",
    original: "session.stillInSync.has(partitionOf(key))",
    replacement: "true",
    caughtBy: "suspect-on-last-survivor",
  },
  "a damaged node withholds values from a merge of survivors": {
    file: "replication/replica/read.ts",
    original: "salvagedPartitions.includes(partitionOf(key))",
    replacement: "false",
    caughtBy: "suspect-on-last-survivor",
  },
  "a damaged node withholds values as the sole replica": {
    file: "replication/replica/suspect_values.ts",
    original: "!isSoleReplica",
    replacement: "true",
    caughtBy: "suspect-on-sole-replica",
  },
  "a damaged node repairs a key before it has saved the damage": {
    file: "replication/replica/suspect_values.ts",
    original: "map.writer.beforeRepair = () => saved;",
    replacement: "",
    caughtBy: "revealed-crash-after-repair",
  },
  "a damaged node does not resume its scrub after a crash": {
    file: "replication/replica/suspect_values.ts",
    original: "map.recheckKeys();",
    replacement: "",
    caughtBy: "revealed-crash-before-scrub",
  },

  // Reports of lost partitions
  "loss: only a damaged store is reported": {
    file: "replication/placement/partition_state.ts",
    original: "this.#complete.has(partition) &&",
    replacement: "",
    caughtBy: "all-replicas-removed",
  },
  "loss: a replica stays complete when it gives up its entries": {
    file: "replication/placement/partition_state.ts",
    original: '|| transition === "release"',
    replacement: "",
    caughtBy: "all-replicas-removed",
  },
  "loss: an outdated sole replica is not reported": {
    file: "replication/placement/partition_state.ts",
    original: 'transition === "markOutOfSync" ||',
    replacement: "",
    caughtBy: "outdated-sole-replica",
  },
  "loss: founding a cluster is reported": {
    file: "replication/membership.ts",
    original: "ALL_PARTITIONS.filter(isComplete)",
    replacement: "[]",
    caughtBy: "all-replicas-removed",
  },
  "loss: the last member of a cluster founds it again silently": {
    file: "replication/membership.ts",
    original: "!isSurvivor &&",
    replacement: "",
    caughtBy: "survivor-without-placement",
  },
  "loss: an outdated placement is reported": {
    file: "replication/replicator.ts",
    original: "markComplete(seal.unconfirmedPartitions)",
    replacement: "markComplete([])",
    caughtBy: "placement-older-than-store",
  },
};
