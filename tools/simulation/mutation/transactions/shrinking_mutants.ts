import type { Mutant } from "../mutant.ts";

const RULES = "replication/paxos/shrinking.ts";
const SHRINKER = "replication/atomic/shrinker.ts";
const COORDINATOR = "replication/atomic/transaction/two_phase_commit.ts";
const JOURNAL = "replication/backup/journal.ts";
const PIN = "replication/backup/pin.ts";

/** Bugs in when a proposal gives up its values, and in what it keeps. */
export const SHRINKING_MUTANTS: Readonly<Record<string, Mutant>> = {
  "shrinking: a coordinator leaves its record as it is": {
    file: COORDINATOR,
    original: "shrinker.shrinkRecord(",
    replacement: "void (",
    caughtBy: "transaction-shrinking-record",
  },
  "shrinking: a settler leaves the record as it is": {
    file: "replication/atomic/transaction/settler.ts",
    original: "this.#shrinker.shrinkRecord(",
    replacement: "void (",
    caughtBy: "transaction-shrinking-settled",
  },
  "shrinking: a record shrinks before its commit": {
    file: COORDINATOR,
    original: "const acks = await",
    replacement:
      "shrinker.shrinkRecord({ record, ballot, receipts: [] }, Infinity); const acks = await",
    caughtBy: "transaction-slow-commit",
  },
  "shrinking: a record becomes an abort": {
    file: RULES,
    original: "outcomeFor(record, ballot, decision)",
    replacement: "outcomeFor(record, ballot)",
    caughtBy: "transaction-shrinking-outcome",
  },
  "shrinking: a record drops its receipts": {
    file: RULES,
    original: "keys: receipts",
    replacement: "keys: []",
    caughtBy: "transaction-shrinking-receipts",
  },
  "shrinking: an update keeps its value": {
    file: "replication/atomic/proposer.ts",
    original: "this.#node.shrinker.shrinkUpdate(",
    replacement: "void (",
    caughtBy: "transaction-shrinking-update",
  },
  "shrinking: an update drops its receipts": {
    file: RULES,
    original: "{ attempts, receipts, unlockedVersion",
    replacement: "{ attempts, unlockedVersion",
    caughtBy: "transaction-shrinking-update",
  },
  "record size: a decision that is too large is proposed": {
    file: "replication/atomic/transaction/decision.ts",
    original: "evaluation.encoded.length <= MAX_DECISION_BYTES",
    replacement: "true",
    caughtBy: "transaction-record-too-large",
  },
  "record size: a transaction is refused for the size of another": {
    file: "replication/atomic/transaction/decision.ts",
    original: "round.commands.length > 1",
    replacement: "false",
    caughtBy: "transaction-shared-record-too-large",
  },
  "shrinking: a pin is ignored": {
    file: SHRINKER,
    original: "await this.#mayBePinned(now)",
    replacement: "false",
    caughtBy: "backup-pins-records",
  },
  "shrinking: a pin is not renewed": {
    file: PIN,
    original: "void renew()",
    replacement: "undefined",
    caughtBy: "backup-pins-records",
  },
  "shrinking: a pin outlasts its backup": {
    file: JOURNAL,
    original: "ended.pin?.release();",
    replacement: "",
    caughtBy: "backup-pins-records",
  },
  "shrinking: a pin ends with a partial copy": {
    file: JOURNAL,
    original: "await ended.pin.extend(startedAt + JOURNAL_SPAN_MS);",
    replacement: "",
    caughtBy: "backup-pins-between-files",
  },
  "shrinking: a journal does without a record that has shrunk": {
    file: RULES,
    original: "shrunkAt - PIN_MARGIN_MS",
    replacement: "0",
    caughtBy: "backup-loses-pin",
  },
  "shrinking: a journal does without a pin": {
    file: JOURNAL,
    original: "|| ended.pin === undefined ||",
    replacement: "||",
    caughtBy: "backup-without-pin",
  },
};
