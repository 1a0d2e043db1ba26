import type { Mutant } from "./mutant.ts";

/** The order of degraded writes and updates. */
export const DEGRADED_ORDER_MUTANTS: Readonly<Record<string, Mutant>> = {
  "order: a degraded write is not marked": {
    file: "store/model/entry.ts",
    original: "isDegraded ? markDegraded(stamp) : stamp",
    replacement: "stamp",
    caughtBy: "updates-after-degraded-writes",
  },
  "order: a write that degrades once it is sent is not demoted": {
    file: "replication/coordinator/replicate.ts",
    original: "{ isDemoted: true }",
    replacement: "{}",
    caughtBy: "link-fails-between-round-trips-of-3",
  },
  "order: a replica stores a write after its deadline, although it has voted since": {
    file: "replication/replica/write.ts",
    original: "deadline > 0 &&",
    replacement: "false &&",
    caughtBy: "link-fails-between-round-trips-of-5",
  },
  "order: a write that was late keeps its deadline": {
    file: "replication/replica/late_writes.ts",
    original: "Math.max(this.time, refusedAt + this.#allowanceMs)",
    replacement: "this.time",
    caughtBy: "slow-write-beside-updates",
  },
  "order: versions compare as strings": {
    file: "store/model/version.ts",
    original: "isMarkedDegraded(a) === isMarkedDegraded(b)",
    replacement: "true",
    caughtBy: "updates-after-degraded-writes",
  },
  "order: a degraded write loses to an earlier update": {
    file: "store/model/version.ts",
    original: "compareStrings(lastStamp(a), lastStamp(b)) ||",
    replacement: "",
    caughtBy: "updates-after-degraded-writes",
  },
  "order: a marked write supersedes its unmarked twin": {
    file: "store/model/version.ts",
    original: "isMarkedDegraded(a) ? -1 : 1",
    replacement: "isMarkedDegraded(a) ? 1 : -1",
    caughtBy: "repeat-of-degraded-write",
  },
  "order: a degraded write exceeds only the first stamp of an update": {
    file: "store/model/entry.ts",
    original: "lastStamp(replaces.version)",
    replacement: "replaces.version",
    caughtBy: "degraded-write-after-fast-clock",
  },
  "order: a degraded write is acknowledged although its timestamp precedes an update": {
    file: "replication/coordinator/new_entries.ts",
    original: "compareVersions(stored.version, version) > 0",
    replacement: "firstStamp(stored.version) > version",
    caughtBy: "degraded-write-after-fast-clock",
  },
  "order: the repeat of a degraded write is refused after an update": {
    file: "replication/coordinator/new_entries.ts",
    original: "firstStamp(version)",
    replacement: "version",
    caughtBy: "repeat-of-degraded-write",
  },
  "order: a client sees the mark": {
    file: "replication/coordinator/write.ts",
    original: "toClientEntry(entry)",
    replacement: "entry",
    caughtBy: "repeat-of-degraded-write",
  },
  "order: anti-entropy compares strings": {
    file: "replication/anti_entropy/repair.ts",
    original: 'compareVersions(version, newerOnPeer.get(key) ?? "")',
    replacement: 'version.localeCompare(newerOnPeer.get(key) ?? "")',
    caughtBy: "repair-of-degraded-write",
  },
  "order: an offer compares strings": {
    file: "replication/replica/inbound_values.ts",
    original: 'compareVersions(version, headers[index]?.version ?? "") <= 0',
    replacement: 'version <= (headers[index]?.version ?? "")',
    caughtBy: "repair-of-degraded-write",
  },
  "order: a round builds on a degraded write instead of a later proposal": {
    file: "replication/paxos/current_state.ts",
    original: "!hasExpired && overrulesDegradedWrite(entry, newest)",
    replacement: "false",
    caughtBy: "degraded-write-before-commit",
  },
  "order: an expired proposal overrules a degraded write": {
    file: "replication/paxos/current_state.ts",
    original: "!hasExpired && overrulesDegradedWrite",
    replacement: "overrulesDegradedWrite",
    caughtBy: "degraded-delete-before-sweep",
  },
  "order: a degraded write covers no later proposal": {
    file: "replication/paxos/registers.ts",
    original: "version >= proposed.version",
    replacement: "version.slice(-19) >= proposed.version.slice(-19)",
    caughtBy: "degraded-delete-before-sweep",
  },
};
