import type { Mutant } from "./mutant.ts";

/** Bugs in counting a quorum while the replicas of its partition change. */
export const QUORUM_MUTANTS: Record<string, Mutant> = {
  "quorum: a read from before a handoff counts": {
    file: "replication/coordinator/quorum.ts",
    original: "this.#startOver();",
    replacement: "",
    caughtBy: "read-across-handoff",
  },
  "quorum: a vote from before a handoff counts": {
    file: "replication/atomic/poll.ts",
    original: 'kind: "query"',
    replacement: 'kind: "write"',
    caughtBy: "update-across-handoff",
  },
  "quorum: a list from before a handoff counts": {
    file: "replication/coordinator/quorum_list.ts",
    original: "askedAt = placement.routingTable.changeCount",
    replacement: "askedAt = Infinity",
    caughtBy: "list-across-handoff",
  },
  "quorum: a scan from before a handoff counts": {
    file: "replication/coordinator/quorum.ts",
    original: "!routingTable.wasReleasedSince(partition, askedAt)",
    replacement: "true",
    caughtBy: "scan-across-handoff",
  },
};
