/**
 * Mutation testing for the simulator. Each mutant removes one rule that dnd's guarantees depend on.
 * If the simulator does not catch a mutant, it would not catch a regression of that rule either.
 *
 * @module
 */
import { BACKUP_MUTANTS } from "./backup_mutants.ts";
import { CACHE_MUTANTS } from "./cache_mutants.ts";
import { CONSENSUS_MUTANTS } from "./consensus_mutants.ts";
import { DAMAGE_MUTANTS } from "./damage_mutants.ts";
import { DEGRADED_ORDER_MUTANTS } from "./degraded_order_mutants.ts";
import { FILE_COPY_MUTANTS } from "./file_copy_mutants.ts";
import { FOUNDING_MUTANTS } from "./founding_mutants.ts";
import { GROUP_MUTANTS } from "./group_mutants.ts";
import { HORIZON_MUTANTS } from "./horizon_mutants.ts";
import { LINK_MUTANTS } from "./link_mutants.ts";
import { LONG_WORK_MUTANTS } from "./long_work_mutants.ts";
import type { Mutant } from "./mutant.ts";
import { OVERDUE_WRITE_MUTANTS } from "./overdue_write_mutants.ts";
import { PREFER_QUORUM_MUTANTS } from "./prefer_quorum_mutants.ts";
import { QUORUM_MUTANTS } from "./quorum_mutants.ts";
import { READ_MUTANTS } from "./read_mutants.ts";
import { REPEAT_MUTANTS } from "./repeat_mutants.ts";
import { STORAGE_MUTANTS } from "./storage_mutants.ts";
import { PROGRESS_MUTANTS } from "./transactions/progress_mutants.ts";
import { PROTOCOL_MUTANTS } from "./transactions/protocol_mutants.ts";
import { SETTLING_MUTANTS } from "./transactions/settling_mutants.ts";
import { SHRINKING_MUTANTS } from "./transactions/shrinking_mutants.ts";
import { WATCH_MUTANTS } from "./watch_mutants.ts";

/** All mutants, keyed by the faulty behaviour that they introduce. */
export const MUTANTS: Readonly<Record<string, Mutant>> = {
  // Full disks
  "a full disk takes a replica out of the quorums": {
    file: "replication/placement/placement.ts",
    original: 'apply("markLagging", partitions)',
    replacement: 'apply("markOutOfSync", partitions)',
    caughtBy: "all-disks-full",
  },
  "a replica with a full disk stays caught up": {
    file: "replication/replica/write.ts",
    original: "placement.markMissed(refused);",
    replacement: "",
    caughtBy: "one-disk-full",
  },
  "a full disk's refusal counts as an acknowledgement": {
    file: "replication/peers/remote_replica.ts",
    original: "refusedEntries.includes(position)",
    replacement: "false",
    caughtBy: "all-disks-full",
  },
  "a full disk fails all writes of an RPC": {
    file: "replication/peers/remote_replica.ts",
    original: "refusedEntries.includes(position)",
    replacement: "refusedEntries.length > 0",
    caughtBy: "full-disk-mixed-batch",
  },
  "a quorum read returns a value that full disks have refused": {
    file: "replication/coordinator/read.ts",
    original: "refusedVersion = newest.version;",
    replacement: "return { record: newest, isDegraded: false };",
    caughtBy: "full-disk-partial-write",
  },
  "a list from full disks includes deleted keys": {
    file: "replication/coordinator/ranges/list.ts",
    original: "agreedEntry(listed) ??",
    replacement: "listed.find(Boolean) ??",
    caughtBy: "full-disk-missed-delete",
  },
  "a full disk fails an anti-entropy session": {
    file: "replication/anti_entropy/repair.ts",
    original: '!hasCode(error, "storage-full")',
    replacement: "true",
    caughtBy: "full-disk-bootstrap",
  },
  "a handoff relies on a partner with a full disk": {
    file: "replication/anti_entropy/repair.ts",
    original: "session.isPeerFull = true; entries.forEach(",
    replacement: "[].forEach(",
    caughtBy: "full-disk-handoff",
  },

  // Storage and versions
  "the last entry to arrive wins instead of the newest": {
    file: "store/model/entry.ts",
    original: "!supersedes(applyExpiry(incoming, clock.now()), current)",
    replacement: "false",
    caughtBy: "late-older-entry",
  },
  "an update's TTL ends too early": {
    file: "replication/atomic/operations.ts",
    original: "Math.ceil(ttlMs)",
    replacement: "Math.ceil(ttlMs / 100)",
    caughtBy: "transaction-race-filling-disks",
  },
  "tombstones are not replicated": {
    file: "store/storage/record_reader.ts",
    original: "{ record: indexed && tombstoneOf(indexed) }",
    replacement: "{ record: undefined }",
    caughtBy: "read-after-missed-delete",
  },
  "a crash loses writes that the disk has acknowledged": {
    file: "simulation/cluster/disk.ts",
    original: "return this.copy();",
    replacement: "return new SimulatedDisk();",
    caughtBy: "forgotten-replicas-return",
  },
  "a replica stays in sync after it detects corruption": {
    file: "replication/replica/suspect_values.ts",
    original: 'map.on("corruption"',
    replacement: 'map.on("never"',
    caughtBy: "corrupted-read",
  },

  // Clocks
  "a node goes by its own clock instead of the median": {
    file: "store/model/clock.ts",
    original: "Math.trunc(agreedOffsetMs - ownOffsetMs)",
    replacement: "0",
    caughtBy: "clock-steps",
  },
  "values are discarded by unconfirmed time": {
    file: "store/storage/garbage_collector.ts",
    original: "mustFreeSpace ? clock.earliest() : confirmedTime",
    replacement: "clock.earliest()",
    caughtBy: "unconfirmed-expiry",
  },
  "a standalone node discards the values that expired while it was down": {
    file: "store/storage/garbage_collector.ts",
    original: "this.#mayKeepValues && mayBeUnexpired(current, this.#options.clock)",
    replacement: "false",
    caughtBy: "standalone-starts-1d-ahead",
  },
  "an update goes by the faster of two clocks": {
    file: "store/model/tombstone.ts",
    original: "predatesDoubt ? time.confirmed : time.earliest",
    replacement: "time.latest",
    caughtBy: "two-clocks-disagree",
  },
  "the grace period of a backdated delete is not restarted": {
    file: "store/model/entry.ts",
    original: "restartGraceIfLate(entry, clock.now())",
    replacement: "entry",
    caughtBy: "backdated-delete",
  },
  "a scrub does not start after a jump in time": {
    file: "store/storage/integrity/scrubber.ts",
    original: "isClearlyAhead(this.#progress.latestExpiry, clock)",
    replacement: "false",
    caughtBy: "early-expiry",
  },
  "a replica stays in sync after it has expired a value too early": {
    file: "replication/components.ts",
    original: 'map.on("earlyExpiry"',
    replacement: 'map.on("never"',
    caughtBy: "early-expiry",
  },
  "the first requests do not wait for the peers' times": {
    file: "replication/gate/startup_barrier.ts",
    original: " && this.#progress.isClockSettled()",
    replacement: "",
    caughtBy: "restart-with-wrong-clock",
  },
  "a member is replaced although the time is unconfirmed": {
    file: "replication/rebalance/replacement.ts",
    original: "!this.#context.map.clock.isConfirmed",
    replacement: "false",
    caughtBy: "replacement-with-unconfirmed-time",
  },

  // Failing links
  "health: a small write vouches for large ones": {
    file: "replication/heartbeat/link_monitor.ts",
    original: "sentBytes >= lostBytes",
    replacement: "true",
    caughtBy: "failing-link-writes",
  },
  "health: a rebuild of the digests counts as a failing link": {
    file: "replication/heartbeat/link_monitor.ts",
    original: '"unavailable", ',
    replacement: "",
    caughtBy: "rebuild-is-not-failing",
  },
  "health: an unreadable key counts as a failing link": {
    file: "replication/heartbeat/link_monitor.ts",
    original: "!isUnreadableKey",
    replacement: "true",
    caughtBy: "unreadable-key-is-not-failing",
  },
  "health: failed sessions are ignored": {
    file: "replication/heartbeat/link_monitor.ts",
    original: 'this.#recordFailure(peer, "sessions", error)',
    replacement: "void 0",
    caughtBy: "failing-link-sessions",
  },
  "health: an outage counts as a failing link": {
    file: "replication/heartbeat/link_monitor.ts",
    original: "isOutage || ",
    replacement: "",
    caughtBy: "cut-link-is-not-failing",
  },
  "health: reports omit a failing link": {
    file: "replication/heartbeat/heartbeats.ts",
    original: "this.links.failureOf(peer) !== undefined",
    replacement: "false",
    caughtBy: "failing-link-one-way",
  },
  "health: a replica that gets no writes counts as a copy": {
    file: "replication/status/health.ts",
    original: "!cutOffIds.includes(id)",
    replacement: "true",
    caughtBy: "failing-link-one-way",
  },

  // Slow replicas
  "latency: a quorum read prefers a slow replica": {
    file: "replication/coordinator/exchange/first_choice.ts",
    original: 'health === "healthy"',
    replacement: 'health === "healthy" || health === "slow"',
    caughtBy: "slow-replica",
  },
  "latency: a plain request prefers a slow replica": {
    file: "replication/peers/peer_table.ts",
    original: 'first("healthy") ?? first("slow")',
    replacement: "peers.find((peer) => this.to(peer).isResponsive)",
    caughtBy: "slow-preferred-replica",
  },

  // Silent loss of data
  "data loss: a store that is behind its witness counts as complete": {
    file: "store/leveldb/recovery/witness.ts",
    original: "commit < witnessed.commit",
    replacement: "false",
    caughtBy: "lost-last-commits",
  },
  "data loss: the witness is more than 100 ms behind": {
    file: "store/leveldb/recovery/witness.ts",
    original: "SAVE_DELAY_MS = 50",
    replacement: "SAVE_DELAY_MS = 1000",
    caughtBy: "lost-last-commits",
  },
  "data loss: a gap between commits goes unnoticed": {
    file: "store/leveldb/recovery/witness.ts",
    original: "this.#commitRows.length > 1",
    replacement: "false",
    caughtBy: "lost-earlier-commit",
  },
  "data loss: a store that has lost data keeps its id": {
    file: "store/leveldb/recovery/witness.ts",
    original: "this.#record.id = createId(",
    replacement: "this.#record.id ||= createId(",
    caughtBy: "lost-commits-and-crash",
  },
  "data loss: a saved placement is believed whichever store it describes": {
    file: "replication/placement/placement_seal.ts",
    original: "sealed.storeId === id && ",
    replacement: "",
    caughtBy: "lost-commits-and-crash",
  },
  "data loss: a saved placement is believed although the store is an older copy": {
    file: "replication/placement/placement_seal.ts",
    original: " && sealed.storeCommit <= commit",
    replacement: "",
    caughtBy: "lost-newer-store",
  },
  "data loss: an older copy of a saved placement is believed": {
    file: "replication/placement/placement_seal.ts",
    original: "sealed.sequence < latestSequence",
    replacement: "false",
    caughtBy: "outdated-placement",
  },
  "data loss: the checksum of a saved placement is ignored": {
    file: "replication/placement/placement_seal.ts",
    original: "verifyChecksum(Buffer.from(options.savedPlacement))",
    replacement: "options.savedPlacement.subarray(4)",
    caughtBy: "corrupted-placement",
  },
  "data loss: a damaged replica serves reads on its own": {
    file: "replication/coordinator/lookup.ts",
    original: "placement.states.isDamaged(partition)",
    replacement: "false",
    caughtBy: "damaged-replica-alone",
  },
  "data loss: a partition is initialized without merging the survivors": {
    file: "replication/rebalance/transfer.ts",
    original: "&& hasMergedSurvivors",
    replacement: "",
    caughtBy: "all-replicas-damaged",
  },

  // Quorums
  "a coordinator waits for a quorum that is impossible": {
    file: "replication/coordinator/exchange/verdict.ts",
    original: 'isLost ? "fail" : "ask"',
    replacement: '"ask"',
    caughtBy: "impossible-quorum",
  },
  "a starting node takes its peers as down": {
    file: "replication/gate/startup_barrier.ts",
    original: " || mayGetQuorum",
    replacement: "",
    caughtBy: "quorum-during-restart",
  },
  "a coordinator ignores routing table changes in responses": {
    file: "replication/peers/remote_replica.ts",
    original: "status.routingDigest !== placement.routingTable.digest",
    replacement: "false",
    caughtBy: "routing-table-in-responses",
  },
  "a quorum write does not read the current version from a quorum": {
    file: "replication/coordinator/write.ts",
    original: 'lookUp(context, run[0].key, "version", permit)',
    replacement:
      'context.map.reader.read(run[0].key, "header").then((record) => ({ record, isDegraded: false }))',
    caughtBy: "write-after-fast-clock",
  },
  "a quorum read skips the write-back": {
    file: "replication/coordinator/read.ts",
    original: "return needsRepair(found) ?",
    replacement: "return false ?",
    caughtBy: "monotonic-quorum-reads",
  },

  // Plain reads and sloppy writes
  "no fallback stores a write while the replicas are down": {
    file: "replication/coordinator/fallbacks.ts",
    original: "of rankFallbacks(context, partition)",
    replacement: "of []",
    caughtBy: "sloppy-write",
  },
  "a read does not consult the fallback": {
    file: "replication/coordinator/fallbacks.ts",
    original: "peer && keyRead.from(rpc.to(peer))",
    replacement: "undefined",
    caughtBy: "sloppy-write",
  },
  "a key is reported as absent without an in-sync replica": {
    file: "replication/coordinator/lookup.ts",
    original: "isUnchecked || !isLive(newestResponse(context, responses).record, map.clock.now())",
    replacement: "isUnchecked",
    caughtBy: "unreachable-replica",
  },
  "export: one replica decides at quorum": {
    file: "replication/coordinator/ranges/cover.ts",
    original: "!this.#suffice(partition, pages)",
    replacement: "pages.length === 0",
    caughtBy: "export-through-outdated-replica",
  },
  "export: a key that any replica lists is returned": {
    file: "replication/coordinator/ranges/list.ts",
    original: "entry !== undefined && entry.version === first?.version",
    replacement: "entry === undefined || entry.version === (first ?? entry).version",
    caughtBy: "export-through-outdated-replica",
  },
  "export: the versions of a key are not compared": {
    file: "replication/coordinator/ranges/list.ts",
    original: " && entry.version === first?.version",
    replacement: "",
    caughtBy: "export-through-outdated-replica",
  },
  "export: every replica sends its values": {
    file: "replication/coordinator/ranges/list.ts",
    original: "includeValues: false",
    replacement: "includeValues: true",
    caughtBy: "export-traffic",
  },
  "prefix delete: a majority decides at all": {
    file: "replication/coordinator/ranges/cover.ts",
    original: "this.#consistency.level, partition)",
    replacement: '"quorum", partition)',
    caughtBy: "list-at-all",
  },
  "prefix delete: a partial delete is not repaired": {
    file: "replication/coordinator/ranges/disputed.ts",
    original: "repairsDeletes === true",
    replacement: "false",
    caughtBy: "list-after-partial-delete",
  },
  "prefix delete: a partial delete is repaired only on a majority at all": {
    file: "replication/coordinator/ranges/disputed.ts",
    original: '"as-a-write"',
    replacement: '"majority"',
    caughtBy: "list-after-partial-delete",
  },
  "count: a caught-up replica is not preferred": {
    file: "replication/coordinator/ranges/count.ts",
    original: " || rankOf(a) - rankOf(b)",
    replacement: "",
    caughtBy: "count-through-outdated-replica",
  },
  "count: a partition that has been handed off is counted": {
    file: "replication/coordinator/ranges/count.ts",
    original: "lost !== undefined",
    replacement: "false",
    caughtBy: "count-during-rebalancing",
  },
  "scan: a key that any replica lists is returned": {
    file: "replication/coordinator/ranges/scan.ts",
    original: "listings.get(key) !== coverage.pagesOf(partitionOf(key)).length",
    replacement: "false",
    caughtBy: "scan-through-outdated-replica",
  },

  // Runs
  "a run of updates continues after a failure": {
    file: "replication/atomic/update.ts",
    original: "withdraw();",
    replacement: "",
    caughtBy: "refused-update-in-run",
  },
  "each write of a run reports on the stored value": {
    file: "replication/coordinator/write.ts",
    original: "at === 0",
    replacement: "true",
    caughtBy: "run-of-writes",
  },

  // Updates
  "update: a skew is mistaken for a reservation": {
    file: "replication/paxos/ballots.ts",
    original: "latest - earliest",
    replacement: "0",
    caughtBy: "updates-with-partial-clocks",
  },
  "update: an Accept is sent although most disks are full": {
    file: "replication/atomic/proposer.ts",
    original: "!this.#replicas.hasSpace(key, votes)",
    replacement: "false",
    caughtBy: "full-disk-update",
  },
  "update: a delete skips an expired value": {
    file: "replication/atomic/change.ts",
    original: "state?.expiresAt !== undefined",
    replacement: "false",
    caughtBy: "delete-after-expiry",
  },
  "update: any update deletes an expired value": {
    file: "replication/atomic/change.ts",
    original: 'return { outcome: { status: "rejected", reason }',
    replacement:
      'return { next: !current && state?.expiresAt ? null : undefined, outcome: { status: "rejected", reason }',
    caughtBy: "failed-touch-after-expiry",
  },
  "update: every TTL leaves a short tombstone": {
    file: "replication/atomic/key_state.ts",
    original: "request.mayLeaveShortTombstone === true &&",
    replacement: "",
    caughtBy: "fencing-after-absence",
  },
  "update: a conflict lengthens a rate limiter's tombstone": {
    file: "replication/atomic/key_state.ts",
    original: 'ballotOf(state.version) !== ""',
    replacement: "false",
    caughtBy: "rate-limiter-tombstones",
  },
  "update: ballots are dated by the local one of two clocks": {
    file: "replication/atomic/ballots.ts",
    original: "this.#clock.earliest() + this.#leadMs",
    replacement: "this.#clock.now() + this.#leadMs",
    caughtBy: "updates-with-skew-2",
  },
  "update: a ballot competes with the stamp of an unconditional write": {
    file: "replication/paxos/ballots.ts",
    original: 'secondStamp(entry?.version ?? "")',
    replacement: 'later(secondStamp(entry?.version ?? ""), entry?.version.slice(0, 19))',
    caughtBy: "updates-with-skew-2",
  },
  "update: expiry is judged as by a read": {
    file: "store/model/tombstone.ts",
    original: "predatesDoubt ? time.confirmed :",
    replacement: "",
    caughtBy: "standalone-step-30s",
  },
  "update: a reused key counts as written before a step": {
    file: "store/model/tombstone.ts",
    original: "versionTime(record.version)",
    replacement: "versionTime(record.version.slice(0, 19))",
    caughtBy: "standalone-step-30s",
  },
  "update: a value counts as written before a step once the confirmed time has passed it": {
    file: "store/model/tombstone.ts",
    original: "time.lastConfirmedAt",
    replacement: "time.confirmed",
    caughtBy: "standalone-step-30s",
  },
  "a read-modify-write is versioned like an unconditional write": {
    file: "store/model/version.ts",
    original: "firstStamp(base) + ballotOf(base) + stampAfter",
    replacement: "stampAfter",
    caughtBy: "touch-after-missed-delete",
  },

  ...CONSENSUS_MUTANTS,
  ...REPEAT_MUTANTS,
  ...OVERDUE_WRITE_MUTANTS,
  ...FOUNDING_MUTANTS,
  ...GROUP_MUTANTS,
  ...BACKUP_MUTANTS,
  ...FILE_COPY_MUTANTS,
  ...HORIZON_MUTANTS,
  ...STORAGE_MUTANTS,
  ...WATCH_MUTANTS,
  ...CACHE_MUTANTS,
  ...DAMAGE_MUTANTS,
  ...PREFER_QUORUM_MUTANTS,
  ...DEGRADED_ORDER_MUTANTS,
  ...QUORUM_MUTANTS,
  ...READ_MUTANTS,
  ...PROTOCOL_MUTANTS,
  ...SETTLING_MUTANTS,
  ...SHRINKING_MUTANTS,
  ...PROGRESS_MUTANTS,
  ...LONG_WORK_MUTANTS,
  ...LINK_MUTANTS,

  // Startup
  "a restart discards the saved placement": {
    file: "replication/placement/placement.ts",
    original: "options.savedPlacement !== undefined",
    replacement: "false",
    caughtBy: "bootstrap-from-minority",
  },
  "a node skips the discovery period": {
    file: "replication/rebalance/discovery.ts",
    original: "DISCOVERY_PERIOD_MS = 7_000",
    replacement: "DISCOVERY_PERIOD_MS = 0",
    caughtBy: "isolated-restart",
  },
  "a partition without an in-sync replica is never initialized": {
    file: "replication/rebalance/transfer.ts",
    original: "hasNoInSyncReplica && isMajorityAlive && isFirstLiveMember",
    replacement: "false",
    caughtBy: "all-replicas-removed",
  },
  "a partition is initialized without waiting for discovery or for peers": {
    file: "replication/rebalance/transfer.ts",
    original: "hasHeardFromAllPeers &&",
    replacement: "",
    caughtBy: "silent-live-peers",
  },
  "a partition is initialized although a live peer has not responded": {
    file: "replication/maintenance.ts",
    original: " && this.#antiEntropy.hasReachedAllLivePeers",
    replacement: "",
    caughtBy: "silent-live-peers",
  },

  // Bootstrap and handoff
  "a bootstrap finishes after syncing with a single replica": {
    file: "replication/rebalance/transfer.ts",
    original: 'isMajority(transfer, ["synced", "draining", "full"])',
    replacement: 'count(transfer, ["synced"]) > 0',
    caughtBy: "bootstrap-from-minority",
  },
  "handoffs drain in a fixed rhythm": {
    file: "replication/rebalance/rebalancer.ts",
    original: "Math.random() >= DRAIN_AGAIN_PROBABILITY",
    replacement: "true",
    caughtBy: "alternating-handoffs-1",
  },
  "a handoff does not wait for a majority of the old replicas": {
    file: "replication/rebalance/transfer.ts",
    original: "reachedAllLiveAssigned && hasDeliveredToMajority(transfer)",
    replacement: "reachedAllLiveAssigned",
    caughtBy: "handoff-past-outdated-replicas",
  },
  "a handoff does not wait for a majority of the assigned members": {
    file: "replication/rebalance/transfer.ts",
    original: "reachedMostAssigned && ",
    replacement: "",
    caughtBy: "decommission-to-unreachable-node",
  },
  "a handoff relies on an assigned member that is draining": {
    file: "replication/rebalance/attempt.ts",
    original: "outcome.isPeerDraining",
    replacement: "false",
    caughtBy: "decommissions-ahead-of-gossip",
  },
  "a transfer is attempted although it has to wait": {
    file: "replication/rebalance/transfer_scheduler.ts",
    original: "syncWith(forecast, isUnknown);",
    replacement: "syncWith(forecast, () => true);",
    caughtBy: "waiting-handoffs",
  },
  "the timeouts of a session do not grow": {
    file: "replication/anti_entropy/peer_state.ts",
    original: "2 * state.timeoutMs",
    replacement: "state.timeoutMs",
    caughtBy: "growth-with-slow-disks",
  },
  "a slow response to a probe does not close the circuit": {
    file: "replication/link/link.ts",
    original: "new Uint8Array(), false, {}",
    replacement: "new Uint8Array(), false, { timeoutMs: 2_000 - this.#latency.connectMs }",
    caughtBy: "growth-with-slow-peer",
  },
  "a handoff accepts writes between its last sync and the release": {
    file: "replication/rebalance/rebalancer.ts",
    original: "handedOff.push(partition);",
    replacement: "handedOff.push(partition); placement.states.stopDraining([partition]);",
    caughtBy: "write-during-handoff",
  },
  "a handoff does not wait for every live assigned member": {
    file: "replication/rebalance/transfer.ts",
    original: "reachedAllLiveAssigned && ",
    replacement: "",
    caughtBy: "decommission-keeps-replicas",
  },
  "a handoff releases a partition without checking for new writes": {
    file: "replication/rebalance/transfer.ts",
    original: 'none: "drain"',
    replacement: 'none: "release"',
    caughtBy: "write-during-handoff",
  },
  "an old replica does not forward writes during a handoff": {
    file: "replication/replica/write.ts",
    original: "!placement.shouldReplicate(partition)",
    replacement: "false",
    caughtBy: "forwarding-during-handoff",
  },
  "a draining partition accepts writes": {
    file: "replication/replica/replica.ts",
    original: "!states.isDraining(partitionOf(key))",
    replacement: "true",
    caughtBy: "sloppy-write-during-withdrawal",
  },
  "a refused entry is acknowledged if its partition stops draining": {
    file: "replication/replica/write.ts",
    original: "dropped.concat(draining)",
    replacement: "draining",
    caughtBy: "refusal-while-draining",
  },

  // Postponed handoffs
  "no replica postpones its handoff while an assigned member is down": {
    file: "replication/placement/placement.ts",
    original: "canPostpone && this",
    replacement: "false && this",
    caughtBy: "postponed-handoff",
  },
  "a leaving node postpones its handoff": {
    file: "replication/placement/placement.ts",
    original: "!this.#isLeaving && ",
    replacement: "",
    caughtBy: "postponed-handoff",
  },
  "a node that is not in sync postpones its handoff": {
    file: "replication/placement/placement.ts",
    original: " && this.#states.isInSync(partition)",
    replacement: "",
    caughtBy: "postponed-handoff",
  },

  // Automatic re-replication
  "a member is replaced without a delay": {
    file: "replication/rebalance/replacement.ts",
    original: "performance.now() - (this.#options?.afterMs ?? Infinity)",
    replacement: "Infinity",
    caughtBy: "flapping-node",
  },
  "the replacement delay continues when a member returns": {
    file: "replication/rebalance/replacement.ts",
    original: "this.#downSince.delete(id);",
    replacement: "",
    caughtBy: "flapping-node",
  },
  "the replacement delay continues when the majority returns": {
    file: "replication/rebalance/replacement.ts",
    original: "hasMajority && !this.#hadMajority",
    replacement: "false",
    caughtBy: "even-split",
  },
  "a member is replaced without a majority of the members": {
    file: "replication/rebalance/replacement.ts",
    original: "census.size <= memberCount / 2",
    replacement: "false",
    caughtBy: "even-split",
  },
  "members that have shut down count towards the majority": {
    file: "replication/rebalance/replacement.ts",
    original: "isStopped !== true",
    replacement: "true",
    caughtBy: "stopped-newcomers",
  },
  "a member is replaced although too few members remain": {
    file: "replication/rebalance/replacement.ts",
    original: "availableCount < replicationFactor",
    replacement: "false",
    caughtBy: "successive-deaths",
  },
  "a member is replaced although every member has every partition": {
    file: "replication/rebalance/replacement.ts",
    original: 'replicationFactor === "all"',
    replacement: "false",
    caughtBy: "successive-deaths",
  },
  "a member is replaced without an in-sync majority of its partitions": {
    file: "replication/rebalance/replacement.ts",
    original: "inSync > silent",
    replacement: "inSync > 0",
    caughtBy: "simultaneous-deaths",
  },
  "a replaced member rejoins with its old partitions": {
    file: "replication/membership.ts",
    original: "this.memberRemoved(this.#context.placement.self.id)",
    replacement: "Promise.resolve()",
    caughtBy: "return-with-newer-registration",
  },
  "an orphaned registration is never cleared": {
    file: "replication/maintenance.ts",
    original: "await this.replacement.clearOrphanedRegistrations();",
    replacement: "",
    caughtBy: "orphaned-registrations",
  },

  // Quarantine
  "a member merges its data however long it was absent": {
    file: "replication/replica/quarantine.ts",
    original: "absentMs >= TOMBSTONE_GRACE_MS - MERGE_MARGIN_MS",
    replacement: "false",
    caughtBy: "return-after-grace-period",
  },
  "a member quarantines its data however briefly it was absent": {
    file: "replication/replica/quarantine.ts",
    original: "absentMs >= TOMBSTONE_GRACE_MS - MERGE_MARGIN_MS",
    replacement: "true",
    caughtBy: "forgotten-replicas-return",
  },
  "the RPCs of a departed member are accepted": {
    file: "replication/replica/quarantine.ts",
    original: "this.#options.hasDeparted?.(senderId) === true",
    replacement: "false",
    caughtBy: "return-after-grace-period",
  },

  // Withdrawal
  "a stopping node does not withdraw from unfinished bootstraps": {
    file: "replication/rebalance/withdrawal.ts",
    original: ' || states.stateOf(partition) === "bootstrapping"',
    replacement: "",
    caughtBy: "short-lived-newcomers",
  },
  "a stopping newcomer does not withdraw from finished bootstraps": {
    file: "replication/rebalance/withdrawal.ts",
    original: "isNewcomer && replicaCount",
    replacement: "false && replicaCount",
    caughtBy: "short-lived-newcomers",
  },
  "a node withdraws without pushing the writes that it accepted": {
    file: "replication/rebalance/withdrawal.ts",
    original: "isRepairDue: true",
    replacement: "isRepairDue: false",
    caughtBy: "short-lived-newcomers",
  },
  "a newcomer withdraws and leaves although its push has failed": {
    file: "replication/rebalance/withdrawal.ts",
    original: "attempts.every(isHandedOff)",
    replacement: "true",
    caughtBy: "withdrawal-without-push",
  },
  "a newcomer remains a fallback while it withdraws": {
    file: "replication/rebalance/withdrawal.ts",
    original: "mayBeFallback ||",
    replacement: "",
    caughtBy: "sloppy-write-during-withdrawal",
  },
  "a node withdraws although no peer confirms that it is in sync": {
    file: "replication/rebalance/withdrawal.ts",
    original: "peersInSync.some((inSync) => inSync.has(attempt.partition))",
    replacement: "true",
    caughtBy: "withdrawal-without-peers",
  },
  "a newcomer withdraws although too few replicas remain": {
    file: "replication/rebalance/transfer.ts",
    original: "hasEnoughReplicas && ",
    replacement: "",
    caughtBy: "withdrawal-after-handoff",
  },
  "a newcomer withdraws in favour of replicas that are handing off": {
    file: "replication/rebalance/transfer.ts",
    original: "hasPermanentReplica && ",
    replacement: "",
    caughtBy: "withdrawal-of-only-replica",
  },
  "a newcomer withdraws in favour of an assigned member that is draining": {
    file: "replication/rebalance/transfer.ts",
    original: "|| isDown(id)",
    replacement: '|| partners.get(id) === "draining" || isDown(id)',
    caughtBy: "withdrawal-beside-decommission",
  },
  "a newcomer withdraws without syncing with a majority": {
    file: "replication/rebalance/transfer.ts",
    original: "hasPermanentReplica && hasDeliveredToMajority(transfer)",
    replacement: "hasPermanentReplica",
    caughtBy: "withdrawal-of-quorum",
  },

  // Hinted handoff
  "hints: a plain write leaves no hint for a replica that is down": {
    file: "replication/coordinator/one.ts",
    original: "hints.addForDownReplicas(entry.key);",
    replacement: "",
    caughtBy: "hints-after-restart",
  },
  "hints: a quorum write leaves no hint for a replica that is down": {
    file: "replication/coordinator/replicate.ts",
    original: "context.hints.addForDownReplicas(entry.key);",
    replacement: "",
    caughtBy: "hints-after-restart",
  },
  "hints: a register leaves no hint for a replica that is down": {
    file: "replication/coordinator/strict_replicas.ts",
    original: "hints.addForDownReplicas(registerKey(message));",
    replacement: "",
    caughtBy: "hints-after-restart",
  },
  "hints: a failed write leaves no hint": {
    file: "replication/peers/remote_replica.ts",
    original: "=> this.#node.hints.add(this.#link.peer.id, key)",
    replacement: "=> key",
    caughtBy: "hints-after-failed-rpcs",
  },
  "hints: a failed vote leaves no hint": {
    file: "replication/peers/remote_replica.ts",
    original: "this.#node.hints.add(this.#link.peer.id, registerKey(message));",
    replacement: "",
    caughtBy: "hints-after-failed-rpcs",
  },
  "hints: a coordinator that is no replica reads its own store": {
    file: "replication/hints/hint_delivery.ts",
    original: "placement.states.isInSync(partition)",
    replacement: "true",
    caughtBy: "hints-after-restart",
  },
  "hints: anti-entropy scans while hints are on their way": {
    file: "replication/hints/hint_delivery.ts",
    original: "answers.includes(true)",
    replacement: "false",
    caughtBy: "hints-after-restart",
  },
  "hints: anti-entropy waits for a delivery that makes no progress": {
    file: "replication/hints/hint_delivery.ts",
    original: "now - wait.lastProgressAt < MAX_STALL_MS",
    replacement: "true",
    caughtBy: "undeliverable-hints",
  },
  "hints: the hints for a removed member are kept": {
    file: "replication/hints/hint_delivery.ts",
    original: "hints.dropObsolete();",
    replacement: "",
    caughtBy: "undeliverable-hints",
  },

  // Heartbeats
  "heartbeats: a difference in the replicas goes unnoticed": {
    file: "replication/anti_entropy/peer_state.ts",
    original: 'finding === "different" && state.agreement === "settled"',
    replacement: "false",
    caughtBy: "scan-without-hints",
  },
  "heartbeats: a scan asks every member for hints": {
    file: "replication/hints/hint_delivery.ts",
    original: "reports.mayHaveHints(member.id, memberIds)",
    replacement: "true",
    caughtBy: "scan-without-hints",
  },
  "heartbeats: a scan waits for no other member's hints": {
    file: "replication/hints/hint_delivery.ts",
    original: "reports.mayHaveHints(member.id, memberIds)",
    replacement: "false",
    caughtBy: "hints-after-short-outage",
  },
  "a peer that reset a connection waits behind the probes of silent peers": {
    file: "replication/link/circuit_breaker.ts",
    original: "isSilent ? this.#probeSlots",
    replacement: "true ? this.#probeSlots",
    caughtBy: "recovery-beside-silent-peers",
  },
  "heartbeats: one peer is called per second at any cluster size": {
    file: "replication/heartbeat/heartbeats.ts",
    original: "Math.ceil(this.#contacts.size / turnsForAllPeers)",
    replacement: "1",
    caughtBy: "broken-links-12",
  },
  "heartbeats: members without shared partitions report sessions": {
    file: "replication/anti_entropy/scheduler.ts",
    original: "!shared.isEmpty",
    replacement: "true",
    caughtBy: "stalled-anti-entropy",
  },
  "heartbeats: a blocked replacement keeps asking every member": {
    file: "replication/rebalance/replacement.ts",
    original: "this.#findReplaceable(this.#heartbeats.reachableMembers()) === undefined",
    replacement: "false",
    caughtBy: "blocked-replacement-is-quiet",
  },
  "heartbeats: a confirmed time is not kept up to date": {
    file: "replication/components.ts",
    original: "clockSync.recordHeartbeat(result)",
    replacement: "result",
    caughtBy: "two-clocks-disagree",
  },
  "heartbeats: writes in flight count as a backlog": {
    file: "replication/anti_entropy/scheduler.ts",
    original: "plan?.isRepairDue === true",
    replacement: "true",
    caughtBy: "writes-in-flight",
  },

  // Version paging
  "a page of versions has no size limit": {
    file: "replication/replica/version_pages.ts",
    original: "const headers = scanned.slice(0, MAX_VERSIONS_PER_PAGE);",
    replacement:
      "const headers = []; for await (const page of scanBuckets(map, buckets, { after })) headers.push(...page);",
    caughtBy: "paged-repair",
  },
  "the cursor of a page skips a version": {
    file: "replication/replica/version_pages.ts",
    original: "headers.at(-1)?.key",
    replacement: "headers.pop()?.key",
    caughtBy: "paged-repair",
  },
  "a session ends after the first page of versions": {
    file: "replication/anti_entropy/repair.ts",
    original: "if (nextCursor === undefined)",
    replacement: "if (true)",
    caughtBy: "paged-repair",
  },
  "a page is compared with local versions beyond its end": {
    file: "replication/anti_entropy/repair.ts",
    original: "upTo: response.nextCursor",
    replacement: "upTo: undefined",
    caughtBy: "paged-repair",
  },
};
