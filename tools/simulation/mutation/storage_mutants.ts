import type { Mutant } from "./mutant.ts";

/** Bugs that take what a store cannot tell for something that it knows. */
export const STORAGE_MUTANTS: Record<string, Mutant> = {
  "a failed rebuild leaves partial digests in use": {
    file: "store/storage/digest_tracker.ts",
    original: 'this.#state = "waiting"; this.#tracked = undefined;',
    replacement: 'this.#state = "complete";',
    caughtBy: "join-without-digests",
  },
  "a failed rebuild is not retried": {
    file: "store/storage/storage_engine.ts",
    original: "this.digestTracker.retry();",
    replacement: "",
    caughtBy: "join-without-digests",
  },
  "a partition without a digest counts as empty": {
    file: "replication/replica/digests.ts",
    original: "digests === undefined || digests.partitions",
    replacement: "digests !== undefined && digests.partitions",
    caughtBy: "standalone-without-digests",
  },
  "a newcomer leaves without digests": {
    file: "replication/rebalance/withdrawal.ts",
    original: "sessions.size > 0 && attempts.every(isHandedOff)",
    replacement: "true",
    caughtBy: "withdrawal-without-digests",
  },
  "a session counts after the store has lost a row": {
    file: "replication/rebalance/attempt.ts",
    original: "session?.epoch !== map.epoch",
    replacement: "false",
    caughtBy: "rot-after-bootstrap-sessions",
  },
  "a release does not wait for queued writes": {
    file: "replication/rebalance/rebalancer.ts",
    original: "await map.writer.flush();",
    replacement: "",
    caughtBy: "slow-commit-during-handoff",
  },
  "an unreadable key fails the reads beside it": {
    file: "store/storage/isolated_read.ts",
    original: "readIsolated([name], read)",
    replacement: "read([name])",
    caughtBy: "unreadable-on-coordinator-reads",
  },
  "a commit takes an unreadable key for absent": {
    file: "store/storage/group_commit.ts",
    original: "readErrors.get(mutation.key) ??",
    replacement: "",
    caughtBy: "unreadable-during-commit",
  },
  "a write of an unreadable key is acknowledged": {
    file: "replication/replica/write.ts",
    original: "refused.push(...unreadable);",
    replacement: "",
    caughtBy: "unreadable-during-commit",
  },
  "a coordinator takes an unreadable key for absent": {
    file: "replication/peers/read_queue.ts",
    original: "unreadableKeys.includes(key)",
    replacement: "false",
    caughtBy: "unreadable-on-peer-reads",
  },
  "an acceptor votes on an unreadable key": {
    file: "replication/replica/acceptor.ts",
    original: "unreadable.has(message.key)",
    replacement: "false",
    caughtBy: "unreadable-on-coordinator-prepares",
  },
  "the hint of an unreadable key is dropped": {
    file: "replication/hints/hint_delivery.ts",
    original: "...unreadableKeys, ...headers",
    replacement: "...headers",
    caughtBy: "unreadable-hint",
  },
  "a partition with an unreadable key counts as synced": {
    file: "replication/anti_entropy/sync.ts",
    original: "session.unreadable.has(partition)",
    replacement: "false",
    caughtBy: "unreadable-on-source-bootstrap",
  },
  "an unreadable key keeps the others from being synced": {
    file: "replication/anti_entropy/repair.ts",
    original: "unreadable.add(partitionOf(key));",
    replacement: "throw new Error(key);",
    caughtBy: "unreadable-on-source-push",
  },
  "partitions with unreadable keys starve the others": {
    file: "replication/anti_entropy/planner.ts",
    original: "history.wasUnreadable === true",
    replacement: "false",
    caughtBy: "many-unreadable-partitions",
  },
  "a corrupted row reads as absent": {
    file: "store/storage/record_reader.ts",
    original: "return record && { record };",
    replacement: "return { record };",
    caughtBy: "corrupted-read",
  },
  "a page is used before its iterator has ended": {
    file: "store/leveldb/scan.ts",
    original: "page = await readRange(level, range, {",
    replacement: "page.excess = []; void ({",
    caughtBy: "list-over-unreadable-rows",
  },
};
