import type { Mutant } from "./mutant.ts";

/** Bugs in bulk copies, purges and pacing. */
export const LONG_WORK_MUTANTS: Record<string, Mutant> = {
  "sessions do not wait for a bulk copy": {
    file: "replication/rebalance/rebalancer.ts",
    original: "this.#copy.delaysSessionsOf(attempt.partition)",
    replacement: "false",
    caughtBy: "copy-on-join",
  },
  "a takeover is estimated from the sizes of the stores alone": {
    file: "replication/anti_entropy/size_estimate.ts",
    original: "Math.max(bySize, byBuckets, 0)",
    replacement: "Math.max(bySize, 0)",
    caughtBy: "copy-from-removed-member",
  },
  "the filter of a bulk load misses concurrent writes": {
    file: "store/storage/group_commit.ts",
    original: "this.#index.recordWrite(change.key);",
    replacement: "",
    caughtBy: "deletes-during-copy",
  },
  "the filter of a bulk load misses the existing keys": {
    file: "store/storage/index_lookup.ts",
    original: "filter.add(keyOfRow(name))",
    replacement: "name",
    caughtBy: "copy-receiver-crashes",
  },
  "a few keys are worth a bulk copy": {
    file: "replication/rebalance/bulk_copy.ts",
    original: "MIN_MISSING_KEYS = 1_000",
    replacement: "MIN_MISSING_KEYS = 0",
    caughtBy: "no-copy-of-few-keys",
  },
  "a small part of the source is worth a bulk copy": {
    file: "replication/rebalance/bulk_copy.ts",
    original: "MIN_PART_OF_SOURCE * size.peerKeys",
    replacement: "0",
    caughtBy: "no-copy-of-small-part",
  },
  "a bulk copy starts without a quorum": {
    file: "replication/rebalance/bulk_copy.ts",
    original: "inSync.length >",
    replacement: "inSync.length >=",
    caughtBy: "no-copy-without-quorum",
  },
  "an interrupted bulk copy starts over": {
    file: "replication/rebalance/bulk_copy.ts",
    original: "this.#cursors.set(partition, after)",
    replacement: "this.#cursors.set(partition, undefined)",
    caughtBy: "copy-source-crashes",
  },
  "a bulk copy keeps to a source that has failed": {
    file: "replication/rebalance/bulk_copy.ts",
    original: "this.#failedSourceId = pass.source.id;",
    replacement: "",
    caughtBy: "copy-source-hangs",
  },
  "a bulk copy finishes the bootstrap": {
    file: "replication/rebalance/bulk_copy.ts",
    original: "partitions.forEach((partition) => this.#copied.add(partition));",
    replacement: 'this.#context.placement.transition("finishBootstrap", partitions);',
    caughtBy: "copy-receiver-crashes",
  },
  "a bulk copy goes on with reassigned partitions": {
    file: "replication/rebalance/bulk_copy.ts",
    original: "covered.has(partition) && this.#isWanted(partition)",
    replacement: "covered.has(partition)",
    caughtBy: "reassignment-during-copy",
  },
  "a bulk copy is retried on a full disk": {
    file: "replication/rebalance/rebalancer.ts",
    original: "plan.canPull &&",
    replacement: "",
    caughtBy: "full-disks-during-copy",
  },
  "a write is forwarded despite equal routing tables": {
    file: "replication/replica/write.ts",
    original: "!isSentToAll &&",
    replacement: "",
    caughtBy: "forwarding-during-copy",
  },
  "a write counts as sent to a replica that gossip has not reported": {
    file: "replication/peers/peer_channel.ts",
    original: "replicaIds.every(isLive)",
    replacement: "true",
    caughtBy: "forwarding-during-copy",
  },
  "a partition accepts writes during its purge": {
    file: "replication/placement/partition_state.ts",
    original: "|| this.isPurging(partition)",
    replacement: "",
    caughtBy: "late-write-during-purge",
  },
  "a purge keeps an isolated node from accepting writes": {
    file: "replication/coordinator/sloppy_write.ts",
    original: "placement.states.stopPurging([partition]);",
    replacement: "",
    caughtBy: "sloppy-write-during-purge",
  },
  "a cancelled purge deletes what it has scanned": {
    file: "replication/rebalance/purger.ts",
    original: "placement.states.isPurging(partition)",
    replacement: "true",
    caughtBy: "reassignment-during-purge",
  },
  "a bootstrap does not wait for the last slice of a purge": {
    file: "replication/rebalance/purger.ts",
    original: "await Promise.allSettled([this.#lastSlice.committed]);",
    replacement: "",
    caughtBy: "reassignment-during-purge-commit",
  },
  "a purge blocks the maintenance loop": {
    file: "replication/rebalance/rebalancer.ts",
    original: "this.#purger.add(partitions, signal);",
    replacement: "this.#purger.add(partitions, signal); await this.#purger.idle();",
    caughtBy: "repairs-during-purge",
  },
  "the last sync waits for its own pacer": {
    file: "replication/anti_entropy/sync.ts",
    original: "isUrgent === true ? slice()",
    replacement: "false ? slice()",
    caughtBy: "unpaced-last-sync",
  },
  "the last sync waits for the peer's pacer": {
    file: "replication/rpc/transport.ts",
    original: "flags.isUrgent !== true",
    replacement: "true",
    caughtBy: "unpaced-last-sync",
  },
  "routine repair ignores the peer's sweep": {
    file: "replication/anti_entropy/sync.ts",
    original: "response.isSweeping === true ||",
    replacement: "",
    caughtBy: "repair-during-sweep",
  },
  "a sweep defers bootstraps": {
    file: "replication/anti_entropy/sync.ts",
    original: "isRoutine === true &&",
    replacement: "",
    caughtBy: "repair-during-sweep",
  },
  "a sweep defers repair without a limit": {
    file: "replication/replica/registers.ts",
    original: "&& startedAt > earliestStart",
    replacement: "",
    caughtBy: "repair-during-sweep",
  },
};
