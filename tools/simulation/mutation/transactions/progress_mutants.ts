import type { Mutant } from "../mutant.ts";

/** Bugs that starve a transaction, or multiply its work. */
export const PROGRESS_MUTANTS: Readonly<Record<string, Mutant>> = {
  "transactions: each transaction on a counter has a round of its own": {
    file: "replication/atomic/key_queues.ts",
    original: "items: 500",
    replacement: "items: 1",
    caughtBy: "transaction-shared-counter",
  },
  "transactions: an outbid attempt keeps its intents": {
    file: "replication/atomic/transaction/two_phase_commit.ts",
    original: "finally { if (evaluation === undefined)",
    replacement: "finally { if (false)",
    caughtBy: "transaction-clean-end",
  },
  "transactions: a coordinator leaves the record's tombstone to the sweep": {
    file: "replication/atomic/transaction/settler.ts",
    original: "() => replicas.store(tombstone)",
    replacement: "() => undefined",
    caughtBy: "transaction-clean-end",
  },
  "transactions: the rest of a shared round joins the next one if a key fails": {
    file: "replication/atomic/round.ts",
    original: "this.#decideRest(commands, failuresOf(commands, error), signal)",
    replacement: "failuresOf(commands, error).map((failure) => failure ?? DEFERRED)",
    caughtBy: "transaction-stream-of-unavailable-keys",
  },
  "transactions: a shared round finds one failed key at a time": {
    file: "replication/atomic/transaction/in_chunks.ts",
    original: "void failures.set(item.key, error)",
    replacement: "Promise.reject(new KeyError(new Map([[item.key, error]])))",
    caughtBy: "transaction-stream-of-unavailable-keys",
  },
  "transactions: each intent settles its record again": {
    file: "replication/atomic/transaction/settler.ts",
    original: "this.#settledReceipts.has(record)",
    replacement: "false",
    caughtBy: "transaction-with-many-abandoned-intents",
  },
  "transactions: a settler forgets the receipts of a record that it has settled": {
    file: "replication/atomic/transaction/settler.ts",
    original: "this.#settledReceipts.get(record) ??",
    replacement: "",
    caughtBy: "transaction-repeat-after-lost-write",
  },
  "transactions: the intents of a record do not share its settling": {
    file: "replication/atomic/transaction/settler.ts",
    original: "running.get(record) ??",
    replacement: "",
    caughtBy: "transaction-with-many-abandoned-intents",
  },
  "transactions: an intent asks for no time to store large values": {
    file: "replication/paxos/transaction.ts",
    original: "PATIENCE_BYTES_PER_MS = 1_500",
    replacement: "PATIENCE_BYTES_PER_MS = Infinity",
    caughtBy: "transaction-large-values",
  },
  "transactions: a shared round takes more keys than it can decide": {
    file: "replication/atomic/round.ts",
    original: "keys.length > MAX_SMALL_ROUND_KEYS",
    replacement: "false",
    caughtBy: "transaction-shared-round-of-large-values",
  },
  "transactions: a refused intent does not wait for a slow competitor": {
    file: "replication/atomic/transaction/two_phase_commit.ts",
    original: "this.#ballots.recordPrepare();",
    replacement: "",
    caughtBy: "transaction-slow-prepares",
  },
  "transactions: a wait for an intent is no conflict": {
    file: "replication/atomic/ballots.ts",
    original: "this.#recordConflict(this.#current);",
    replacement: "",
    caughtBy: "transaction-update-among-transactions",
  },
  "transactions: the first of many intents is watched as late as the others": {
    file: "replication/atomic/transaction/intent_watchdog.ts",
    original: "isFirst || held.size",
    replacement: "held.size",
    caughtBy: "transaction-wide-coordinator-crashes",
  },
  "transactions: a settler does not probe the coordinator": {
    file: "replication/atomic/transaction/settler.ts",
    original: "isAbandoned || performance.now() >= forcedAt",
    replacement: "performance.now() >= forcedAt",
    caughtBy: "transaction-large-coordinator-crashes",
  },
  "transactions: a settler waits for a probe as long as for the intent": {
    file: "replication/atomic/transaction/settler.ts",
    original: "Math.min(silenceMs, remainingMs)",
    replacement: "remainingMs",
    caughtBy: "transaction-slow-coordinator-hangs",
  },
  "transactions: a coordinator confirms every record": {
    file: "replication/handlers.ts",
    original: "isRunning: settler.isRunning(record)",
    replacement: "isRunning: true",
    caughtBy: "transaction-slow-coordinator-restarts",
  },
  "transactions: a coordinator confirms no record": {
    file: "replication/handlers.ts",
    original: "isRunning: settler.isRunning(record)",
    replacement: "isRunning: false",
    caughtBy: "transaction-slow-coordinator-lives",
  },
  "transactions: the time for a probe does not grow": {
    file: "replication/paxos/transaction.ts",
    original: "silenceMs = grow(Math.max(",
    replacement: "silenceMs = Math.ceil(Math.max(",
    caughtBy: "transaction-large-coordinator-is-silent",
  },
};
