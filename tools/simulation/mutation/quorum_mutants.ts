import type { Mutant } from "./mutant.ts";

/** Bugs in counting a quorum while the replicas of its partition change. */
export const QUORUM_MUTANTS: Record<string, Mutant> = {
  "quorum: a read from before a handoff counts": {
    file: "replication/coordinator/exchange/exchange.ts",
    original: "this.#startOver();",
    replacement: "",
    caughtBy: "read-across-handoff",
  },
  "quorum: a vote from before a handoff counts": {
    file: "replication/coordinator/strict_replicas.ts",
    original: 'kind: "query"',
    replacement: 'kind: "write"',
    caughtBy: "update-across-handoff",
  },
  "quorum: a list from before a handoff counts": {
    file: "replication/coordinator/ranges/cover.ts",
    original: "!routingTable.wasReleasedSince(partition, page.askedAt)",
    replacement: "true",
    caughtBy: "list-across-handoff",
  },
  "quorum: new replicas never count": {
    file: "replication/coordinator/exchange/tally.ts",
    original: "isForOneKey && isQuorumOfAll(",
    replacement: "false && isQuorumOfAll(",
    caughtBy: "slow-growth-to-2",
  },
  "quorum: new replicas count beside a silent one": {
    file: "replication/coordinator/exchange/tally.ts",
    original: "registered.every((id) => tally.responseOf(id) !== undefined)",
    replacement: "registered.filter((id) => tally.responseOf(id)).length >= required",
    caughtBy: "new-replicas-beside-silent-ones",
  },
  "quorum: no replica has to be in sync": {
    file: "replication/coordinator/exchange/tally.ts",
    original: "tally.responseOf(id)?.isInSync === true",
    replacement: "true",
    caughtBy: "only-new-replicas",
  },
  "quorum: all replicas suffice, however few they are": {
    file: "replication/coordinator/exchange/tally.ts",
    original: "registered.length >= required",
    replacement: "true",
    caughtBy: "write-before-registration",
  },
  "quorum: a write reports fewer replicas than it required": {
    file: "replication/coordinator/replicate.ts",
    original: "Math.max(acked, required)",
    replacement: "acked",
    caughtBy: "write-before-registration",
  },
  "quorum: new replicas count in a scan": {
    file: "replication/coordinator/ranges/cover.ts",
    original: 'kind: "page"',
    replacement: 'kind: "query"',
    caughtBy: "listing-with-new-replicas",
  },
  "quorum: the health ignores new replicas": {
    file: "replication/status/health.ts",
    original: "failedCount === 0",
    replacement: "false",
    caughtBy: "slow-growth-to-2",
  },
  "a lagging replica waits to catch up from bootstrapping ones": {
    file: "replication/maintenance.ts",
    original: "=> isBootstrapping(id, partition)",
    replacement: "=> false",
    caughtBy: "restart-with-new-replicas",
  },
};
