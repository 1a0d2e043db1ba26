import type { Mutant } from "./mutant.ts";

const file = "replication/anti_entropy/backup_sync.ts";

/** Bugs in bringing a store up to date for a backup. */
export const BACKUP_MUTANTS: Record<string, Mutant> = {
  "backup: a session only pushes": {
    file,
    original: 'mode: "exchange"',
    replacement: 'mode: "push"',
    caughtBy: "backup-3-of-3",
  },
  "backup: a session only compares": {
    file,
    original: "isRepairDue: true",
    replacement: "isRepairDue: false",
    caughtBy: "backup-unfinished-partition",
  },
  "backup: equal values are enough during a sweep": {
    file,
    original: "isRepairDue: true",
    replacement: "isRepairDue: true, yieldsToSweep: true",
    caughtBy: "backup-during-sweep",
  },
  "backup: a bootstrap that ends later is covered": {
    file,
    original: "states.inSync.toArray()",
    replacement: "states.registered.toArray()",
    caughtBy: "backup-during-join",
  },
  "backup: an outdated node does not refuse": {
    file,
    original: "quarantine.isOutdated ||",
    replacement: "",
    caughtBy: "backup-outdated",
  },
  "backup: a forgotten node does not refuse": {
    file,
    original: "|| quarantine.isRejoining",
    replacement: "",
    caughtBy: "backup-outdated",
  },
  "backup: a change of the epoch is ignored": {
    file,
    original: "map.epoch !== this.#epoch",
    replacement: "false",
    caughtBy: "backup-loses-data",
  },
  "backup: a released partition stays covered": {
    file,
    original: "!placement.states.isInSync(partition)",
    replacement: "false",
    caughtBy: "backup-loses-data",
  },
  "backup: r=one needs peers": {
    file,
    original: "while (needsQuorum(r))",
    replacement: "while (true)",
    caughtBy: "backup-out-of-sync-peer",
  },
  "backup: r=all needs only a majority": {
    file,
    original: "requiredResponses(placement, r, partition)",
    replacement: "1",
    caughtBy: "backup-during-join",
  },
  "backup: one peer is enough": {
    file,
    original: "isQuorum(countReplicas(responses, replicaIds), required)",
    replacement: "responses.size > 1",
    caughtBy: "backup-5-of-5",
  },
  "backup: a pull waits for dead replicas": {
    file,
    original: "sources.length === 0 ||",
    replacement: "",
    caughtBy: "backup-out-of-sync-peer",
  },
  "backup: a failing peer is asked again first": {
    file,
    original: "triedIds.add(peer.id);",
    replacement: "await sleep(RETRY_DELAY_MS, signal);",
    caughtBy: "backup-unfinished-partition",
  },
  "backup: each peer is asked only once": {
    file,
    original: "triedIds.clear();",
    replacement: "",
    caughtBy: "backup-unfinished-partition",
  },
  "backup: an unfinished partition counts": {
    file,
    original: "isSettled(outcome) ||",
    replacement: "true ||",
    caughtBy: "backup-unfinished-partition",
  },
  "backup: an out-of-sync peer counts": {
    file,
    original: "isInSync: outcome.isPeerInSync",
    replacement: "isInSync: true",
    caughtBy: "backup-out-of-sync-peer",
  },
  "backup: an out-of-sync peer enlarges the quorum": {
    file,
    original: "|| !outcome.isPeerInSync",
    replacement: "",
    caughtBy: "backup-during-join",
  },
  "backup: a session from before a handoff counts": {
    file,
    original: "this.#discardStaleResponses(partition);",
    replacement: "",
    caughtBy: "backup-during-handoff",
  },
  "backup: a quarantine does not wait for the session": {
    file,
    original: "context.quarantine.guard(() => syncWithPeer(context, peer, plan))",
    replacement: "syncWithPeer(context, peer, plan)",
    caughtBy: "backup-outlasts-quarantine",
  },
  "retries the sessions of a backup without end": {
    file,
    original: "|| hasStalled",
    replacement: "",
    caughtBy: "backup-out-of-sync-peer",
  },
};
