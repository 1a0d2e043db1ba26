/**
 * Mutation testing for the simulator. Each mutant removes one rule that dnd's guarantees depend on.
 * If the simulator does not catch a mutant, it would not catch a regression of that rule either.
 *
 * @module
 */

/** A deliberate bug: one textual replacement in a compiled file. */
export interface Mutant {
  /** The path of the file, relative to `packages/`. */
  file: string;
  /** The code to replace. It must occur exactly once in the file. */
  original: string;
  replacement: string;
  /**
   * The id of the scenario that catches the mutant, or `seed <number>` for a random run. It is
   * tried first, and the rest of the suite only if it passes.
   */
  caughtBy: string;
}

/** All mutants, keyed by the faulty behaviour that they introduce. */
export const MUTANTS: Readonly<Record<string, Mutant>> = {
  // Storage and versions
  "the last entry to arrive wins instead of the newest": {
    file: "store/dist/model/entry.js",
    original: "!supersedes(applyExpiry(incoming, clock.now()), current)",
    replacement: "false",
    caughtBy: "seed 1",
  },
  "tombstones are not replicated": {
    file: "store/dist/storage/record_reader.js",
    original: "if (omitValue || indexed?.value === undefined)",
    replacement: "if (indexed?.value === undefined) return undefined; if (omitValue)",
    caughtBy: "seed 1",
  },
  "a crash loses writes that the disk has acknowledged": {
    file: "simulation/dist/cluster/disk.js",
    original: "return this.copy();",
    replacement: "return new SimulatedDisk();",
    caughtBy: "forgotten-replicas-return",
  },
  "a replica stays in sync after it detects corruption": {
    file: "replication/dist/replicator.js",
    original: 'map.on("corruption"',
    replacement: 'map.on("never"',
    caughtBy: "corrupted-read",
  },

  // Clocks
  "a node goes by its own clock instead of the median": {
    file: "store/dist/model/clock.js",
    original: "unlessNegligible(agreedOffsetMs - ownOffsetMs)",
    replacement: "0",
    caughtBy: "clock-steps",
  },
  "values are discarded by unconfirmed time": {
    file: "store/dist/storage/garbage_collector.js",
    original: "cannotWait ? clock.earliest() : confirmedTime",
    replacement: "clock.earliest()",
    caughtBy: "unconfirmed-expiry",
  },
  "an update goes by the faster of two clocks": {
    file: "store/dist/versioned_map.js",
    original: "predatesDoubt ? confirmedTime : this.#clock.earliest()",
    replacement: "this.#clock.now()",
    caughtBy: "two-clocks-disagree",
  },
  "the grace period of a backdated delete is not restarted": {
    file: "store/dist/model/entry.js",
    original: "restartGraceIfLate(entry, clock.now())",
    replacement: "entry",
    caughtBy: "backdated-delete",
  },
  "a scrub does not start after a jump in time": {
    file: "store/dist/recovery/scrubber.js",
    original: "clock.settledAt !== this.#clockSettledAt",
    replacement: "false",
    caughtBy: "early-expiry",
  },
  "a replica stays in sync after it has expired a value too early": {
    file: "replication/dist/replicator.js",
    original: 'map.on("earlyExpiry"',
    replacement: 'map.on("never"',
    caughtBy: "early-expiry",
  },
  "the first requests do not wait for the peers' times": {
    file: "replication/dist/coordinator/startup_gate.js",
    original: " && this.#progress.isClockSettled()",
    replacement: "",
    caughtBy: "restart-with-wrong-clock",
  },
  "a member is replaced although the time is unconfirmed": {
    file: "replication/dist/rebalance/replacement.js",
    original: "!this.#context.map.replica.clock.isConfirmed",
    replacement: "false",
    caughtBy: "replacement-with-unconfirmed-time",
  },

  // Silent loss of data
  "data loss: a store that is behind its witness counts as complete": {
    file: "store/dist/recovery/witness.js",
    original: "commit < witnessed.commit",
    replacement: "false",
    caughtBy: "lost-last-commits",
  },
  "data loss: a gap between commits goes unnoticed": {
    file: "store/dist/recovery/witness.js",
    original: "this.#commitRows.length > 1",
    replacement: "false",
    caughtBy: "lost-earlier-commit",
  },
  "data loss: a store that has lost data keeps its id": {
    file: "store/dist/recovery/witness.js",
    original: "this.#record.id = `",
    replacement: "this.#record.id ||= `",
    caughtBy: "lost-commits-and-crash",
  },
  "data loss: a snapshot is believed whichever store it describes": {
    file: "replication/dist/placement/snapshot_seal.js",
    original: "sealed.storeId === id && ",
    replacement: "",
    caughtBy: "lost-commits-and-crash",
  },
  "data loss: a snapshot is believed although the store is an older copy": {
    file: "replication/dist/placement/snapshot_seal.js",
    original: " && sealed.storeCommit <= commit",
    replacement: "",
    caughtBy: "lost-newer-store",
  },
  "data loss: an older copy of a snapshot is believed": {
    file: "replication/dist/placement/snapshot_seal.js",
    original: "sealed.sequence < snapshot",
    replacement: "false",
    caughtBy: "outdated-snapshot",
  },
  "data loss: the checksum of a snapshot is ignored": {
    file: "replication/dist/placement/snapshot_seal.js",
    original: "verifyChecksum(Buffer.from(options.snapshot))",
    replacement: "options.snapshot.subarray(4)",
    caughtBy: "corrupted-snapshot",
  },
  "data loss: a damaged replica serves plain reads on its own": {
    file: "replication/dist/coordinator/read.js",
    original: "placement.states.isDamaged(partition)",
    replacement: "false",
    caughtBy: "damaged-replica-alone",
  },
  "data loss: a partition is initialized without merging the survivors": {
    file: "replication/dist/rebalance/rebalancer.js",
    original: "hasMergedSurvivors(placement, transfer)",
    replacement: "true",
    caughtBy: "all-replicas-damaged",
  },

  // Quorums
  "a coordinator waits for a quorum that is impossible": {
    file: "replication/dist/coordinator/quorum.js",
    original: "canJudge && isHopeless(context, request, tally)",
    replacement: "false",
    caughtBy: "impossible-quorum",
  },
  "a starting node takes its peers as down": {
    file: "replication/dist/coordinator/startup_gate.js",
    original: " || mayGetQuorum",
    replacement: "",
    caughtBy: "quorum-during-restart",
  },
  "a coordinator ignores routing table changes in responses": {
    file: "replication/dist/rpc/peer_channel.js",
    original: "status.routingDigest !== this.#placement.routingTable.digest",
    replacement: "false",
    caughtBy: "seed 1",
  },
  "a quorum write does not read the current version from a quorum": {
    file: "replication/dist/coordinator/write.js",
    original: "(await queryQuorum(context, key, { required, signal, omitValue: true })).newest",
    replacement: "await map.replica.getRecord(key)",
    caughtBy: "seed 1",
  },
  "a quorum read skips the write-back": {
    file: "replication/dist/coordinator/read.js",
    original: "newest !== undefined && !isUnanimous",
    replacement: "false",
    caughtBy: "monotonic-quorum-reads",
  },

  // Plain reads and sloppy writes
  "no fallback stores a write while the replicas are down": {
    file: "replication/dist/coordinator/sloppy_write.js",
    original: "acks.length === 0",
    replacement: "false",
    caughtBy: "sloppy-write",
  },
  "a read does not consult the fallback": {
    file: "replication/dist/coordinator/read.js",
    original: "fallback === undefined ? replicas : [...replicas, fallback]",
    replacement: "replicas",
    caughtBy: "sloppy-write",
  },
  "a key is reported as absent without an in-sync replica": {
    file: "replication/dist/coordinator/read.js",
    original: "!isInSync && live === undefined",
    replacement: "false",
    caughtBy: "unreachable-replica",
  },

  // Read-modify-write
  "a coordinator assumes that the first replica acts as the primary": {
    file: "replication/dist/atomic/newest_known.js",
    original: "placement.liveReplicas(partitionOf(key))",
    replacement: "placement.liveReplicas(partitionOf(key)).slice(1)",
    caughtBy: "update-past-stale-primary",
  },
  "a read-modify-write is versioned like a plain write": {
    file: "store/dist/model/version.js",
    original: "firstStamp(base) + stampAfter",
    replacement: "stampAfter",
    caughtBy: "touch-after-missed-delete",
  },
  "a late read-modify-write is versioned when it executes": {
    file: "replication/dist/atomic/primary.js",
    original: "modify, { requestedAt, valueBytes })",
    replacement: "modify, { valueBytes })",
    caughtBy: "late-create-after-missed-delete",
  },
  "the primary applies an abandoned operation over a later write": {
    file: "replication/dist/atomic/primary.js",
    original: "modifiedAt > operation.supersededAfter",
    replacement: "false",
    caughtBy: "late-create-after-seen-delete",
  },
  "a new primary applies quorum operations without claiming the key": {
    file: "replication/dist/atomic/read_modify_write.js",
    original: "requiresClaim: needsQuorum(w)",
    replacement: "requiresClaim: false",
    caughtBy: "increments-while-primary-returns",
  },

  // Startup
  "a stale replica serves plain reads alone": {
    file: "replication/dist/placement/partition_state.js",
    original: 'this.stateOf(partition) === "serving"',
    replacement: "this.isInSync(partition)",
    caughtBy: "stale-primary",
  },
  "a stale replica tells a coordinator that it has caught up": {
    file: "replication/dist/rpc/handlers.js",
    original: "requireCaughtUp ? states.readable : states.inSync",
    replacement: "states.inSync",
    caughtBy: "stale-primary",
  },
  "a restart discards the placement snapshot": {
    file: "replication/dist/placement/placement.js",
    original: "options.snapshot !== undefined",
    replacement: "false",
    caughtBy: "bootstrap-from-minority",
  },
  "a node skips the discovery period": {
    file: "replication/dist/rebalance/discovery.js",
    original: "DISCOVERY_PERIOD_MS = 7_000",
    replacement: "DISCOVERY_PERIOD_MS = 0",
    caughtBy: "isolated-join",
  },
  "a partition without an in-sync replica is never initialized": {
    file: "replication/dist/rebalance/transfer.js",
    original: "hasNoInSyncReplica && isMajorityAlive && isFirstLiveMember",
    replacement: "false",
    caughtBy: "monotonic-quorum-reads",
  },
  "a partition is initialized without waiting for discovery or for peers": {
    file: "replication/dist/rebalance/rebalancer.js",
    original: "hasHeardFromAllPeers && canInitialize",
    replacement: "canInitialize",
    caughtBy: "silent-live-peers",
  },
  "a partition is initialized although a live peer has not responded": {
    file: "replication/dist/maintenance.js",
    original: " && this.#antiEntropy.hasReachedAllLivePeers",
    replacement: "",
    caughtBy: "silent-live-peers",
  },

  // Bootstrap and handoff
  "a bootstrap finishes after syncing with a single replica": {
    file: "replication/dist/rebalance/rebalancer.js",
    original: "hasSyncedWithMajority(placement, transfer)",
    replacement: "transfer.synced.size > 0",
    caughtBy: "bootstrap-from-minority",
  },
  "a handoff does not wait for a majority of the old replicas": {
    file: "replication/dist/rebalance/transfer.js",
    original: " && hasSyncedWithMajority(placement, transfer)",
    replacement: "",
    caughtBy: "handoff-past-outdated-replicas",
  },
  "a handoff does not wait for a majority of the assigned members": {
    file: "replication/dist/rebalance/transfer.js",
    original: "reachedMostAssigned && ",
    replacement: "",
    caughtBy: "decommission-to-unreachable-node",
  },
  "a handoff does not wait for every live assigned member": {
    file: "replication/dist/rebalance/transfer.js",
    original: "reachedAllLiveAssigned && ",
    replacement: "",
    caughtBy: "decommission-keeps-replicas",
  },
  "a handoff releases a partition without checking for new writes": {
    file: "replication/dist/rebalance/rebalancer.js",
    original: "placement.states.startDraining([partition])",
    replacement: "handedOff.push(partition)",
    caughtBy: "write-during-handoff",
  },
  "an old replica does not forward writes during a handoff": {
    file: "replication/dist/rpc/handlers.js",
    original: "!placement.shouldReplicate(partitionOf(entry.key))",
    replacement: "false",
    caughtBy: "forwarding-during-handoff",
  },
  "a draining partition accepts writes": {
    file: "replication/dist/rpc/handlers.js",
    original: "!placement.states.isDraining(partitionOf(key))",
    replacement: "true",
    caughtBy: "refusal-while-draining",
  },
  "a refused entry is acknowledged if its partition stops draining": {
    file: "replication/dist/rpc/handlers.js",
    original: "[...refused, ...placement.states.draining]",
    replacement: "placement.states.draining",
    caughtBy: "refusal-while-draining",
  },

  // Stand-in replicas
  "no replica stands in for an assigned member that is down": {
    file: "replication/dist/placement/placement.js",
    original: "canStandIn && this",
    replacement: "false && this",
    caughtBy: "stand-in-replicas",
  },
  "a leaving node stands in for a member that is down": {
    file: "replication/dist/placement/placement.js",
    original: "!this.#isLeaving && ",
    replacement: "",
    caughtBy: "stand-in-replicas",
  },
  "a node that is not in sync stands in for a member that is down": {
    file: "replication/dist/placement/placement.js",
    original: " && this.#states.isInSync(partition)",
    replacement: "",
    caughtBy: "stand-in-replicas",
  },

  // Automatic re-replication
  "a member is replaced without a delay": {
    file: "replication/dist/rebalance/replacement.js",
    original: "performance.now() - (this.#options?.afterMs ?? Infinity)",
    replacement: "Infinity",
    caughtBy: "flapping-node",
  },
  "the replacement delay continues when a member returns": {
    file: "replication/dist/rebalance/replacement.js",
    original: "this.#downSince.delete(id);",
    replacement: "",
    caughtBy: "flapping-node",
  },
  "the replacement delay continues when the majority returns": {
    file: "replication/dist/rebalance/replacement.js",
    original: "hasMajority && !this.#hadMajority",
    replacement: "false",
    caughtBy: "even-split",
  },
  "a member is replaced without a majority of the members": {
    file: "replication/dist/rebalance/replacement.js",
    original: "census.size <= memberCount / 2",
    replacement: "false",
    caughtBy: "even-split",
  },
  "members that have shut down count towards the majority": {
    file: "replication/dist/rebalance/replacement.js",
    original: "isStopped !== true",
    replacement: "true",
    caughtBy: "stopped-newcomers",
  },
  "a member is replaced although too few members remain": {
    file: "replication/dist/rebalance/replacement.js",
    original: "availableCount < replicationFactor",
    replacement: "false",
    caughtBy: "successive-deaths",
  },
  "a member is replaced although every member has every partition": {
    file: "replication/dist/rebalance/replacement.js",
    original: 'replicationFactor === "all"',
    replacement: "false",
    caughtBy: "successive-deaths",
  },
  "a member is replaced without an in-sync majority of its partitions": {
    file: "replication/dist/rebalance/replacement.js",
    original: "inSync > silent",
    replacement: "inSync > 0",
    caughtBy: "simultaneous-deaths",
  },
  "a replaced member rejoins with its old partitions": {
    file: "replication/dist/replicator.js",
    original: "this.memberRemoved(this.#context.placement.self.id)",
    replacement: "Promise.resolve()",
    caughtBy: "return-with-newer-route",
  },
  "an orphaned route is never cleared": {
    file: "replication/dist/maintenance.js",
    original: "await this.#replacement.clearOrphanedRoutes();",
    replacement: "",
    caughtBy: "orphaned-routes",
  },

  // Withdrawal
  "a stopping node does not withdraw from unfinished bootstraps": {
    file: "replication/dist/rebalance/withdrawal.js",
    original: ' || states.stateOf(partition) === "bootstrapping"',
    replacement: "",
    caughtBy: "short-lived-newcomers",
  },
  "a stopping newcomer does not withdraw from finished bootstraps": {
    file: "replication/dist/rebalance/withdrawal.js",
    original: "isNewcomer && replicaCount",
    replacement: "false && replicaCount",
    caughtBy: "short-lived-newcomers",
  },
  "a node withdraws without pushing the writes that it accepted": {
    file: "replication/dist/rebalance/withdrawal.js",
    original: "shouldRepair: () => true",
    replacement: "shouldRepair: () => false",
    caughtBy: "short-lived-newcomers",
  },
  "a node withdraws although no peer confirms that it is in sync": {
    file: "replication/dist/rebalance/withdrawal.js",
    original: "peersInSync.some((inSync) => inSync.has(transfer.partition))",
    replacement: "true",
    caughtBy: "withdrawal-without-peers",
  },
  "a newcomer withdraws although too few replicas remain": {
    file: "replication/dist/rebalance/withdrawal.js",
    original: "hasEnoughReplicas && ",
    replacement: "",
    caughtBy: "withdrawal-after-handoff",
  },
  "a newcomer withdraws in favour of replicas that are handing off": {
    file: "replication/dist/rebalance/withdrawal.js",
    original: "hasPermanentReplica && ",
    replacement: "",
    caughtBy: "withdrawal-of-only-replica",
  },
  "a newcomer withdraws without syncing with a majority": {
    file: "replication/dist/rebalance/withdrawal.js",
    original: " && hasSyncedWithMajority(placement, transfer)",
    replacement: "",
    caughtBy: "withdrawal-of-quorum",
  },

  // Version paging
  "a page of versions has no size limit": {
    file: "replication/dist/anti_entropy/version_pages.js",
    original: "versions.length === MAX_VERSIONS_PER_PAGE",
    replacement: "false",
    caughtBy: "paged-repair",
  },
  "the cursor of a page skips a version": {
    file: "replication/dist/anti_entropy/version_pages.js",
    original: "versions.at(-1)?.key",
    replacement: "key",
    caughtBy: "paged-repair",
  },
  "a session ends after the first page of versions": {
    file: "replication/dist/anti_entropy/sync.js",
    original: "if (nextCursor === undefined)",
    replacement: "if (true)",
    caughtBy: "paged-repair",
  },
  "a page is compared with local versions beyond its end": {
    file: "replication/dist/anti_entropy/sync.js",
    original: "upTo: response.nextCursor",
    replacement: "upTo: undefined",
    caughtBy: "paged-repair",
  },
};
