import type { Mutant } from "../mutant.ts";

/** Bugs in how a record gets its outcome, and in what becomes of it. */
export const SETTLING_MUTANTS: Readonly<Record<string, Mutant>> = {
  "transactions: a settler's ballot may be below the record's": {
    file: "replication/atomic/transaction/settler.ts",
    original: "ballots.exceed(ballotOfRecord(record));",
    replacement: "",
    caughtBy: "transaction-abort-from-ahead",
  },
  "transactions: a settler ignores the decision": {
    file: "replication/paxos/transaction.ts",
    original: "highest.accepted?.decision",
    replacement: "undefined",
    caughtBy: "transaction-update-meets-intent",
  },
  "transactions: an abort needs no Accept": {
    file: "replication/atomic/transaction/settler.ts",
    original: "if (ballots.isOutbid(await replicas.poll(",
    replacement: "if (encoded && ballots.isOutbid(await replicas.poll(",
    caughtBy: "transaction-competing-settlers",
  },
  "transactions: a settler does not commit": {
    file: "replication/atomic/transaction/settler.ts",
    original: "if (!hasEnded)",
    replacement: "if (false)",
    caughtBy: "transaction-update-meets-intent",
  },
  "transactions: a settler commits the tombstone first": {
    file: "replication/atomic/transaction/settler.ts",
    original: "if (!hasEnded) {",
    replacement: "await replicas.store(tombstoneFor(record, ballot)); if (!hasEnded) {",
    caughtBy: "transaction-slow-settler",
  },
  "transactions: an abort leaves no tombstone": {
    file: "replication/atomic/transaction/settler.ts",
    original: "await replicas.store(tombstoneFor(record, ballot));",
    replacement: "if (decision) await replicas.store(tombstoneFor(record, ballot));",
    caughtBy: "transaction-aborted-decision-returns",
  },
  "transactions: a settler ignores the record's tombstone": {
    file: "replication/paxos/transaction.ts",
    original: "entry ? [ballotOf(entry.version)] : []",
    replacement: "[]",
    caughtBy: "transaction-aborted-decision-returns",
  },
  "transactions: an expired decision is stored": {
    file: "replication/replica/acceptor.ts",
    original: "isTooOld(ballot, arrivedAt)",
    replacement: "false",
    caughtBy: "transaction-decision-after-purge",
  },
  "transactions: an old intent is swept": {
    file: "replication/replica/register_expiry.ts",
    original: "return intent === undefined;",
    replacement: "return true;",
    caughtBy: "transaction-old-intent",
  },
  "transactions: a replica keeps an intent until somebody meets it": {
    file: "replication/atomic/transaction/intent_watchdog.ts",
    original: "isDue &&",
    replacement: "false &&",
    caughtBy: "transaction-coordinator-dies-6",
  },
  "transactions: a decision counts although a tombstone has overruled it": {
    file: "replication/paxos/transaction.ts",
    original: "isOverruled ? undefined :",
    replacement: "",
    caughtBy: "transaction-pause-over-swept-abort",
  },
  "transactions: a settler commits a transaction that has ended": {
    file: "replication/paxos/transaction.ts",
    original: "endings.length > 0",
    replacement: "false",
    caughtBy: "transaction-ended-without-resolution",
  },
  "transactions: a coordinator starts again after its decision was swept": {
    file: "replication/atomic/transaction/two_phase_commit.ts",
    original: "ownAttempts: this.#ownAttempts",
    replacement: "ownAttempts: new Map()",
    caughtBy: "transaction-pause-over-swept-commit",
  },
  "transactions: a resolution supersedes later proposals": {
    file: "replication/paxos/transaction.ts",
    original: "ballot: ballot + ballot",
    replacement: 'ballot: ballot.slice(0, 6).padEnd(ballot.length, "z")',
    caughtBy: "transaction-late-resolution",
  },
  "transactions: a sweep does not settle a record": {
    file: "replication/atomic/register_sweeper.ts",
    original: "this.#context.settler.settle(owner, signal)",
    replacement: "Promise.resolve()",
    caughtBy: "transaction-decision-without-intents",
  },
  "transactions: a quarantine judges a decision by its ballot": {
    file: "replication/paxos/registers.ts",
    original: "[entry, ...decided.map((each) => each.entry)]",
    replacement: "[entry]",
    caughtBy: "transaction-of-forgotten-quorum",
  },
  "transactions: an acceptor does not check a decision": {
    file: "replication/paxos/acceptor.ts",
    original: "decodeDecision(decision);",
    replacement: "",
    caughtBy: "transaction-invalid-decision",
  },
  "transactions: a decision may have an invalid entry": {
    file: "replication/paxos/transaction.ts",
    original: "checkEntry(entry);",
    replacement: "",
    caughtBy: "transaction-invalid-decision",
  },
  "transactions: a decision may write a register": {
    file: "replication/paxos/transaction.ts",
    original: "checkKey(entry.key);",
    replacement: "",
    caughtBy: "transaction-invalid-decision",
  },
  "transactions: a full disk stores a decision": {
    file: "replication/replica/acceptor.ts",
    original: "...(decided ?? [])",
    replacement: "",
    caughtBy: "transaction-full-before-decision",
  },
  "transactions: the default level fails if an intent cannot be settled": {
    file: "replication/coordinator/exchange/pending.ts",
    original: 'level === "prefer-quorum" && isUnavailable',
    replacement: "false",
    caughtBy: "transaction-record-out-of-reach",
  },
  "transactions: a coordinator's error names another key": {
    file: "replication/atomic/transaction/two_phase_commit.ts",
    original: ".catch(hideKeys)",
    replacement: "",
    caughtBy: "transaction-unavailable-commit",
  },
  "transactions: a settler's error names another key": {
    file: "replication/atomic/transaction/settler.ts",
    original: ".catch(hideKeys)",
    replacement: "",
    caughtBy: "transaction-unavailable-commit",
  },
};
