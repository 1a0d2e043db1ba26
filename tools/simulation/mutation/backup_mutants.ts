import type { Mutant } from "./mutant.ts";

const file = "replication/anti_entropy/backup_sync.ts";
const EXPORT = "replication/backup/export_journal.ts";
const JOURNAL = "replication/backup/journal.ts";
const ROLL_FORWARD = "replication/backup/roll_forward.ts";

/** Bugs in bringing a store up to date for a backup, and in keeping its transactions whole. */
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
    original:
      "isQuorum(countReplicas({ registered, responseOf: (id) => responses.get(id) }), required)",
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
  "backup: a restore adds nothing": {
    file: ROLL_FORWARD,
    original: "shown.push(shortfall);",
    replacement: "",
    caughtBy: "backup-transfers-in-groups",
  },
  "backup: a restore adds all of a journal": {
    file: ROLL_FORWARD,
    original: "withPredecessors(shown, all)",
    replacement: "all",
    caughtBy: "backup-chains",
  },
  "backup: a restore leaves out what a transaction builds on": {
    file: ROLL_FORWARD,
    original: "[...written, ...read]",
    replacement: "read",
    caughtBy: "backup-chains",
  },
  "backup: a restore leaves out what a transaction has read": {
    file: ROLL_FORWARD,
    original: "[...written, ...read]",
    replacement: "written",
    caughtBy: "backup-chains",
  },
  "backup: a restore ignores an overwritten transaction": {
    file: ROLL_FORWARD,
    original: "(isDerived || hadBegun)",
    replacement: "isDerived",
    caughtBy: "backup-chains",
  },
  "backup: a failed write shows a later transaction": {
    file: ROLL_FORWARD,
    original: "(isDerived || hadBegun)",
    replacement: "true",
    caughtBy: "backup-chains",
  },
  "backup: a restore dates a transaction by its clock": {
    file: ROLL_FORWARD,
    original: "(isDerived || hadBegun)",
    replacement: "hadBegun",
    caughtBy: "backup-fast-clock",
  },
  "backup: a journal trusts a stored decision": {
    file: JOURNAL,
    original: "const register = found && toEntry(found);",
    replacement: `const register = await context.map.reader.read(proposalKey(record), "entry");
      const stored = register && proposalIn(register).decision;
      if (stored) return decodeDecision(stored);`,
    caughtBy: "backup-aborted-decision",
  },
  "backup: a journal skips a transaction that has not ended": {
    file: JOURNAL,
    original: "return context.settler.settle(record, signal);",
    replacement: "return undefined;",
    caughtBy: "backup-mid-commit",
  },
  "backup: a full journal reads the transactions that had ended": {
    file: JOURNAL,
    original: "isPartial || !ended.has(record)",
    replacement: "true",
    caughtBy: "backup-skips-ended",
  },
  "backup: a partial journal skips the transactions that had ended": {
    file: JOURNAL,
    original: "isPartial || !ended.has(record)",
    replacement: "!ended.has(record)",
    caughtBy: "backup-ended-between-files",
  },
  "backup: a journal ends with its longest listing": {
    file: JOURNAL,
    original: "nextCursor ?? []).sort();",
    replacement: "nextCursor ?? []).sort().reverse();",
    caughtBy: "backup-long-journal",
  },
  "backup: a journal may begin after its backup": {
    file: JOURNAL,
    original: "if (gapUntil > startedAt)",
    replacement: "if (false)",
    caughtBy: "backup-outlasts-records",
  },
  "backup: a journal does without a group that is down": {
    file: JOURNAL,
    original: "needsQuorum(r) && locksUntil > startedAt",
    replacement: "false",
    caughtBy: "backup-without-group",
  },
  "backup: a restart forgets that there were transactions": {
    file: "replication/placement/placement.ts",
    original: "this.#locksUntil = locksUntil;",
    replacement: "",
    caughtBy: "backup-outlasts-records",
  },
  "export: a changed key is not read again": {
    file: EXPORT,
    original: "yield* this.#readChangedKeys();",
    replacement: "",
    caughtBy: "export-transfers",
  },
  "export: the keys that are read again may show part of a transaction": {
    file: EXPORT,
    original: "entries.filter(isRecent)",
    replacement: "entries.slice(0, 0)",
    caughtBy: "export-transfers",
  },
  "export: a long one reads the journal only at its end": {
    file: EXPORT,
    original: "earlier.startedAt > FOLLOW_INTERVAL_MS",
    replacement: "earlier.startedAt > Infinity",
    caughtBy: "export-transfers",
  },
  "export: earlier transactions count as changes": {
    file: EXPORT,
    original: "this.#changedKeys.clear();",
    replacement: "",
    caughtBy: "export-transfers",
  },
};
