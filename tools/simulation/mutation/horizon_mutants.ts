import type { Mutant } from "./mutant.ts";

/** Bugs that purge a tombstone too early or never, or let an outdated store undo a delete. */
export const HORIZON_MUTANTS: Record<string, Mutant> = {
  // Passes
  "horizon: a pass does not wait for the other replicas": {
    file: "replication/horizon/pass.ts",
    original: "peerId !== undefined",
    replacement: "false",
    caughtBy: "horizon-awaits-repair",
  },
  "horizon: a heartbeat counts although the digests differ": {
    file: "replication/horizon/purge_horizon.ts",
    original: "if (isIdentical)",
    replacement: "if (true)",
    caughtBy: "horizon-awaits-repair",
  },
  "horizon: sessions do not count towards a pass": {
    file: "replication/maintenance.ts",
    original: "this.horizon.pass?.recordReconciled(peerId, partitions, comparedAt);",
    replacement: "",
    caughtBy: "purge-under-writes",
  },
  "horizon: a pass does not wait for a fallback's handoff": {
    file: "replication/horizon/pass.ts",
    original: "this.#notHandedOff.has(partition)",
    replacement: "false",
    caughtBy: "horizon-awaits-fallback",
  },
  "horizon: a pass does not wait for the sweep": {
    file: "replication/horizon/pass.ts",
    original: "sweptUpTo < this.hour",
    replacement: "false",
    caughtBy: "horizon-awaits-sweep",
  },
  "horizon: an unfinished proposal counts as swept": {
    file: "replication/atomic/register_sweeper.ts",
    original: "unfinished.forEach(recordLeft);",
    replacement: "",
    caughtBy: "horizon-awaits-proposal",
  },
  "horizon: a node makes a pass without reaching a member": {
    file: "replication/horizon/pass.ts",
    original: "unreached !== undefined",
    replacement: "false",
    caughtBy: "outdated-sole-replica",
  },
  "horizon: the copy of a sole member makes a pass at once": {
    file: "replication/horizon/purge_horizon.ts",
    original: "peers.length === 0 && mayBeCopy",
    replacement: "false",
    caughtBy: "snapshot-of-sole-member",
  },
  "horizon: a minority that has removed the others makes a pass": {
    file: "replication/horizon/purge_horizon.ts",
    original: "this.holds.length > peers.length",
    replacement: "false",
    caughtBy: "minority-without-members",
  },
  "horizon: a restart forgets the last pass": {
    file: "store/storage/storage_engine.ts",
    original: "await this.writer.loadCleanAt();",
    replacement: "",
    caughtBy: "replaced-member-holds-horizon",
  },

  // Advancing and purging
  "horizon: the latest pass of any member counts": {
    file: "replication/horizon/purge_horizon.ts",
    original: "Math.min(...cleanTimes)",
    replacement: "Math.max(...cleanTimes)",
    caughtBy: "horizon-awaits-fallback",
  },
  "horizon: a member that has not reported is left out": {
    file: "replication/horizon/purge_horizon.ts",
    original: "?.cleanAt ?? 0",
    replacement: "?.cleanAt ?? map.cleanAt",
    caughtBy: "horizon-awaits-fallback",
  },
  "horizon: there is no margin": {
    file: "replication/placement/horizon_state.ts",
    original: "number = HOUR_MS",
    replacement: "number = 0",
    caughtBy: "snapshot-at-horizon",
  },
  "horizon: an earlier horizon replaces a later one": {
    file: "replication/placement/horizon_state.ts",
    original: "timeMs > this.#time",
    replacement: "timeMs > 0",
    caughtBy: "outdated-store-unaware",
  },
  "horizon: a store purges before the horizon is saved": {
    file: "replication/horizon/purge_horizon.ts",
    original: "placement.savedHorizon",
    replacement: "Infinity",
    caughtBy: "horizon-saved-first",
  },
  "horizon: an empty node does not adopt the horizon": {
    file: "replication/replicator.ts",
    original: "isNew || isMoving",
    replacement: "isMoving",
    caughtBy: "join-after-horizon",
  },
  "horizon: the data of a moving node is outdated": {
    file: "replication/replicator.ts",
    original: "isNew || isMoving",
    replacement: "isNew",
    caughtBy: "join-after-horizon",
  },
  "horizon: a moving node adopts a horizon that is about to advance": {
    file: "replication/replicator.ts",
    original: "map.size > 0",
    replacement: "false",
    caughtBy: "move-while-horizon-advances",
  },
  "horizon: a moving node trusts its slow clock": {
    file: "replication/replicator.ts",
    original: "Math.max(hour, required)",
    replacement: "hour",
    caughtBy: "move-with-slow-clock",
  },
  "horizon: tombstones stay for their week": {
    file: "store/storage/garbage_collector.ts",
    original: "await this.#purgeFullHours(finishedHour, horizon + TOMBSTONE_GRACE_MS, deadline);",
    replacement: "",
    caughtBy: "purge-under-writes",
  },
  "horizon: a horizon in the future is never withdrawn": {
    file: "replication/horizon/purge_horizon.ts",
    original: "generation: generation + 1",
    replacement: "generation",
    caughtBy: "horizon-in-future",
  },
  "horizon: a horizon in the future is in force": {
    file: "replication/replica/replica.ts",
    original: "time + HOUR_MS / 2 <= map.clock.now()",
    replacement: "true",
    caughtBy: "horizon-in-future",
  },
  "horizon: a pass from the future is never replaced": {
    file: "replication/horizon/purge_horizon.ts",
    original: "&& mayFall",
    replacement: "&& false",
    caughtBy: "horizon-in-future",
  },
  "horizon: a pass from the future counts": {
    file: "replication/horizon/purge_horizon.ts",
    original: "isClearlyAhead(cleanAt, map.clock)",
    replacement: "false",
    caughtBy: "passes-in-future",
  },
  "horizon: a slow clock dates a delete before the horizon": {
    file: "replication/coordinator/sloppy_write.ts",
    original: "map.clock.isUnsupported",
    replacement: "false",
    caughtBy: "delete-behind-horizon",
  },
  "horizon: a fallback hands off an old tombstone without a new grace": {
    file: "replication/replica/read.ts",
    original: "restartGraceIfLate(entry, now)",
    replacement: "entry",
    caughtBy: "late-handoffs",
  },
  "horizon: a former replica accepts the push of an old value": {
    file: "replication/replica/write.ts",
    original: "baseTime(version) <= oldUpTo",
    replacement: "false",
    caughtBy: "old-value-after-pass",
  },
  "horizon: it advances during a bootstrap": {
    file: "replication/horizon/purge_horizon.ts",
    original: "memberIds.some(isBootstrapping)",
    replacement: "false",
    caughtBy: "old-value-after-pass",
  },

  // Holds
  "horizon: a replaced member has no hold": {
    file: "replication/rebalance/replacement.ts",
    original: "await this.holdHorizon(member);",
    replacement: "",
    caughtBy: "replaced-member-holds-horizon",
  },
  "horizon: a hold stays in force after its member has rejoined": {
    file: "replication/horizon/purge_horizon.ts",
    original: "!isMember(memberId)",
    replacement: "true",
    caughtBy: "hold-before-removal",
  },
  "horizon: reaching a member releases its hold": {
    file: "replication/horizon/purge_horizon.ts",
    original: "of this.holds",
    replacement: "of this.#context.placement.routingTable.horizon.holds",
    caughtBy: "hold-before-removal",
  },
  "horizon: a hold cannot be released": {
    file: "replication/horizon/purge_horizon.ts",
    original: "!isReleased &&",
    replacement: "",
    caughtBy: "hold-forgotten",
  },
  "horizon: a hold never lapses": {
    file: "replication/horizon/purge_horizon.ts",
    original: "< TOMBSTONE_GRACE_MS",
    replacement: "< Infinity",
    caughtBy: "hold-lapsed",
  },
  "horizon: a successor does not release a hold": {
    file: "replication/horizon/purge_horizon.ts",
    original: "await this.#releaseSucceeded();",
    replacement: "",
    caughtBy: "hold-successor",
  },
  "horizon: a member that leaves keeps its hold": {
    file: "replication/horizon/purge_horizon.ts",
    original: "this.release(self.id),",
    replacement: "",
    caughtBy: "hold-left",
  },
  "horizon: a replaced member measures its absence by its own clock": {
    file: "store/model/clock.ts",
    original: "!this.isUnsupported",
    replacement: "true",
    caughtBy: "replaced-with-fast-clock",
  },

  // Outdated stores
  "horizon: a store at the horizon is not outdated": {
    file: "replication/replica/quarantine.ts",
    original: "cleanAt < requiredCleanAt(time)",
    replacement: "cleanAt < time",
    caughtBy: "snapshot-at-horizon",
  },
  "horizon: an outdated push is accepted": {
    file: "replication/handlers.ts",
    original: "(request as { cleanAtMs?: number }).cleanAtMs",
    replacement: "undefined",
    caughtBy: "outdated-store-unaware",
  },
  "horizon: an outdated response is used": {
    file: "replication/peers/peer_channel.ts",
    original: "status?.cleanAtMs ?? Infinity",
    replacement: "Infinity",
    caughtBy: "outdated-store-unaware",
  },
  "horizon: a read that learns the horizon returns the local value": {
    file: "replication/replica/quarantine.ts",
    original: "isReadOnly && this.isOutdated",
    replacement: "false",
    caughtBy: "outdated-coordinator",
  },
  "horizon: an outdated node serves its peers": {
    file: "replication/replica/quarantine.ts",
    original: "this.isOutdated && !METADATA_RPCS.has(name)",
    replacement: "false",
    caughtBy: "outdated-store-unaware",
  },
  "horizon: an outdated node accepts writes": {
    file: "replication/replica/quarantine.ts",
    original: "if (this.isOutdated)",
    replacement: "if (false)",
    caughtBy: "outdated-store-unaware",
  },
  "horizon: a quarantine does not wait for the other replicas": {
    file: "replication/horizon/purge_horizon.ts",
    original: "responses.length < otherIds.length",
    replacement: "false",
    caughtBy: "outdated-store-unaware",
  },
  "horizon: a quarantined replica stays in sync": {
    file: "replication/maintenance.ts",
    original: 'placement.transition("markOutOfSync", ALL_PARTITIONS)',
    replacement: "false",
    caughtBy: "quarantined-replica-abstains",
  },
  "horizon: a quarantine takes the only copy": {
    file: "replication/replica/quarantine.ts",
    original: "partitions: restorable,",
    replacement: "",
    caughtBy: "outdated-sole-replica",
  },
  "horizon: a quarantine takes new writes": {
    file: "replication/replica/quarantine.ts",
    original: "baseTime(version) < cutoff",
    replacement: "true",
    caughtBy: "forgotten-behind-horizon",
  },
  "horizon: a quarantine leaves the updates of old values": {
    file: "store/model/version.ts",
    original: "versionTime(firstStamp(version))",
    replacement: "versionTime(version)",
    caughtBy: "forgotten-behind-horizon",
  },
  "horizon: a quarantine is not reported": {
    file: "replication/replica/quarantine.ts",
    original: "task.done > 0",
    replacement: "false",
    caughtBy: "forgotten-behind-horizon",
  },
};
