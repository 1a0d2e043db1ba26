import type { Mutant } from "../mutant.ts";

/** Bugs in the steps of a transaction, and in the requests that meet its intents. */
export const PROTOCOL_MUTANTS: Readonly<Record<string, Mutant>> = {
  // Pending keys
  "transactions: a remote read reports no intent": {
    file: "replication/replica/read.ts",
    original: "mayHaveIntents.length > 0",
    replacement: "false",
    caughtBy: "transaction-remote-read",
  },
  "transactions: a local read reports no intent": {
    file: "replication/replica/local_replica.ts",
    original: "intents.mayHave(key) ? undefined : map.reader.peek(key, formOf(detail))",
    replacement: "map.reader.peek(key, formOf(detail))",
    caughtBy: "transaction-local-read",
  },
  "transactions: a local read looks for an intent before the entry": {
    file: "replication/replica/local_replica.ts",
    original:
      "const record = await map.reader.read(key, form, signal); const pending = intents.mayHave(key)",
    replacement:
      "const hasIntent = intents.mayHave(key); const record = await map.reader.read(key, form, signal); const pending = hasIntent",
    caughtBy: "transaction-intent-during-local-read",
  },
  "transactions: a remote read looks for an intent before the entry": {
    file: "replication/replica/read.ts",
    original: "const { keys, headerKeys, lookups } = request;",
    replacement: `const { keys, headerKeys, lookups } = request;
      const table = context.intents;
      const before = new Map(table.held);
      const findPending = table.findPending.bind(table);
      const early = { mayHave: (key) => before.has(key), findPending };
      context = Object.create(context, { intents: { value: early } });`,
    caughtBy: "transaction-intent-during-remote-read",
  },
  "transactions: a remote write looks for an intent before it stores the entry": {
    file: "replication/replica/write.ts",
    original: "const entries = update?.entries ?? [];",
    replacement: `const entries = update?.entries ?? [];
      const table = context.intents;
      const before = new Map(table.held);
      const findPending = table.findPending.bind(table);
      const early = { mayHave: (key) => before.has(key), findPending };
      context = Object.create(context, { intents: { value: early } });`,
    caughtBy: "transaction-intent-during-remote-write",
  },
  "transactions: a local write looks for an intent before it stores the entry": {
    file: "replication/replica/local_replica.ts",
    original:
      'await mergeReplicated(this.#context, [entry], "write", isDemoted ? () => true : undefined); const { key } = entry; const pending = intents.mayHave(key)',
    replacement: `const { key } = entry;
      const hasIntent = intents.mayHave(key);
      await mergeReplicated(this.#context, [entry], "write", isDemoted ? () => true : undefined);
      const pending = hasIntent`,
    caughtBy: "transaction-intent-during-local-write",
  },
  "transactions: a vote reads the entry before its intent is stored": {
    file: "replication/replica/acceptor.ts",
    original: "await map.merge(admitted.map(toRegister), mergeOptions);",
    replacement: `const stored = map.merge(admitted.map(toRegister), mergeOptions);
      if (!admitted.some(({ proposal }) => proposal?.lock)) await stored;`,
    caughtBy: "transaction-write-during-intent",
  },
  "transactions: a remote write reports no intent": {
    file: "replication/replica/write.ts",
    original: "mayHaveIntents.length === 0",
    replacement: "true",
    caughtBy: "transaction-remote-read-repair",
  },
  "transactions: a local write reports no intent": {
    file: "replication/replica/local_replica.ts",
    original: "isInSync(partition), pending }",
    replacement: "isInSync(partition) }",
    caughtBy: "transaction-local-read-repair",
  },
  "transactions: a read does not wait for a pending key": {
    file: "replication/coordinator/lookup.ts",
    original: "keyRead.isForWrite || consistency.ignoresIntents === true",
    replacement: "true",
    caughtBy: "transaction-remote-read",
  },
  "transactions: a write does not wait for a pending key": {
    file: "replication/coordinator/exchange/pending.ts",
    original: "return reachedQuorum &&",
    replacement: 'return responses.some((each) => "record" in each) && reachedQuorum &&',
    caughtBy: "transaction-write-after-intent",
  },
  "transactions: a read of the old value waits": {
    file: "replication/paxos/transaction.ts",
    original: 'compareVersions(version ?? "", base) > 0',
    replacement: 'compareVersions(version ?? "", base) >= 0',
    caughtBy: "transaction-old-value",
  },
  "transactions: a round's write-back does not wait": {
    file: "replication/atomic/proposer.ts",
    original: "this.#replicas.writeBack(partialWrite)",
    replacement: "this.#replicas.ignoringIntents().writeBack(partialWrite)",
    caughtBy: "transaction-intent-between-votes",
  },
  "transactions: a vote misses an intent that arrives meanwhile": {
    file: "replication/replica/acceptor.ts",
    original: "intents[intentKeys.indexOf(message.key)]?.version",
    replacement: "undefined",
    caughtBy: "transaction-intent-during-vote",
  },
  "transactions: a pending key is answered although its transaction cannot end": {
    file: "replication/coordinator/exchange/pending.ts",
    original: "return { ...result, reachedQuorum: false, isAccepted, shortfall };",
    replacement: "return result;",
    caughtBy: "transaction-full-after-decision",
  },
  "transactions: the intents from before a start are not loaded": {
    file: "replication/replica/intent_table.ts",
    original: ".forEach((register) => this.#record(register))",
    replacement: "",
    caughtBy: "transaction-intent-after-scan",
  },
  "transactions: no intent is reported until all are loaded": {
    file: "replication/replica/intent_table.ts",
    original: ": !isInternalKey(key)",
    replacement: ": false",
    caughtBy: "transaction-intent-before-scan",
  },
  "transactions: the intent table does not follow the store": {
    file: "replication/replica/intent_table.ts",
    original: "this.#record(entry);",
    replacement: "",
    caughtBy: "transaction-intent-on-new-replica",
  },

  // The coordinator
  "transactions: an intent replaces an unfinished proposal": {
    file: "replication/atomic/transaction/two_phase_commit.ts",
    original: "if (hasOpenProposal(current))",
    replacement: "if (false)",
    caughtBy: "transaction-unfinished-update",
  },
  "transactions: the base is not written back": {
    file: "replication/atomic/transaction/two_phase_commit.ts",
    original: "await this.#ignoringIntents.writeBack(current.partialWrite);",
    replacement: "",
    caughtBy: "transaction-partial-write-at-prepare",
  },
  "transactions: a vote on an intent shows no entry": {
    file: "replication/replica/acceptor.ts",
    original: "if (intents.length > 0)",
    replacement: "if (false)",
    caughtBy: "transaction-write-before-intent",
  },
  "transactions: an entry that is read under the intent is not written back": {
    file: "replication/atomic/transaction/two_phase_commit.ts",
    original: "await this.#ignoringIntents.writeBack(newest);",
    replacement: "",
    caughtBy: "transaction-partial-write-at-intent",
  },
  "transactions: an outbid intent counts": {
    file: "replication/atomic/transaction/two_phase_commit.ts",
    original: "this.#poll(prepared.map((each) => intentFor(each, intent)))",
    replacement: "forEachKey(prepared, (each) => this.#replicas.poll(intentFor(each, intent)))",
    caughtBy: "transaction-outbid-intent",
  },
  "transactions: a refusal is not decided": {
    file: "replication/atomic/transaction/two_phase_commit.ts",
    original: "if (highestStamp(votes) > ballot &&",
    replacement: "if (decision.keys.some(({ entry }) => entry) && highestStamp(votes) > ballot &&",
    caughtBy: "transaction-refusal-after-abort",
  },
  "transactions: an outbid decision counts": {
    file: "replication/atomic/transaction/two_phase_commit.ts",
    original: "highestStamp(votes) > ballot",
    replacement: "false",
    caughtBy: "transaction-abort-from-ahead",
  },
  "transactions: an outbid decision counts as aborted": {
    file: "replication/atomic/transaction/two_phase_commit.ts",
    original: "&& !(await settler.settle(record, this.#signal))",
    replacement: "",
    caughtBy: "transaction-outbid-decision",
  },
  "transactions: the intents are resolved before the commit": {
    file: "replication/atomic/transaction/two_phase_commit.ts",
    original: "const acks = await",
    replacement: "this.#resolveIntents(record, prepared, decision); const acks = await",
    caughtBy: "transaction-slow-commit",
  },
  "transactions: a decision that was sent is reported as not applied": {
    file: "replication/atomic/transaction/two_phase_commit.ts",
    original: "this.#ownAttempts.set(ballot, results);",
    replacement: "",
    caughtBy: "transaction-timeout-after-decision",
  },
  "transactions: a degraded write beats a later transaction": {
    file: "store/model/version.ts",
    original: "compareStrings(lastStamp(a), lastStamp(b)) ||",
    replacement: "compareStrings(a, b) ||",
    caughtBy: "transaction-after-degraded-write",
  },
  "transactions: an update that changes nothing is not committed in a shared round": {
    file: "replication/atomic/transaction/decision.ts",
    original: "|| restated.has(key)",
    replacement: "",
    caughtBy: "transaction-refusal-in-shared-round",
  },
  "transactions: an intent never asks for more time": {
    file: "replication/atomic/transaction/two_phase_commit.ts",
    original: "this.#abortCount++;",
    replacement: "",
    caughtBy: "transaction-slow-coordinator",
  },
  "transactions: the disks of a key are not checked for space": {
    file: "replication/atomic/transaction/decision.ts",
    original: "[{ key, votes }, prepared[0]]",
    replacement: "[prepared[0]]",
    caughtBy: "transaction-full-key",
  },
  "transactions: the disks of the record are not checked for space": {
    file: "replication/atomic/transaction/decision.ts",
    original: "[{ key, votes }, prepared[0]]",
    replacement: "[{ key, votes }]",
    caughtBy: "transaction-full-record",
  },
  "transactions: a wrong clock's ballot reaches all keys": {
    file: "replication/atomic/transaction/key_ballots.ts",
    original: "isFromWrongClock(highest, this.#clock.latest())",
    replacement: "false",
    caughtBy: "transaction-wrong-clock",
  },
  "transactions: one key fails all members of a shared round": {
    file: "replication/atomic/round.ts",
    original: "keys.find((key) => error.causes.has(key))",
    replacement: "[...error.causes.keys()][0]",
    caughtBy: "transaction-shared-round-with-down-key",
  },
  "transactions: a large transaction does not take its contended keys first": {
    file: "replication/atomic/transaction/two_phase_commit.ts",
    original: "busyKeys.size === 0",
    replacement: "true",
    caughtBy: "transaction-many-keys-and-a-busy-one",
  },
  "transactions: a reading transaction does not compare its versions": {
    file: "replication/atomic/transaction/read_only.ts",
    original: "versionOf(found) === versionOf(later[at])",
    replacement: "true",
    caughtBy: "transaction-snapshot-of-returning-absence",
  },
  "transactions: a reading transaction takes a tombstone for no version": {
    file: "replication/atomic/transaction/read_only.ts",
    original: 'found?.record?.version ?? ""',
    replacement:
      '(found?.record?.value ?? found?.record?.size) === undefined ? "" : found.record.version',
    caughtBy: "transaction-snapshot-of-returning-absence",
  },
  "transactions: a reading transaction never places intents": {
    file: "replication/atomic/transaction/read_only.ts",
    original: "attempt < MAX_ATTEMPTS",
    replacement: "true",
    caughtBy: "transaction-snapshot-of-busy-keys",
  },

  // Receipts
  "transactions: the least key gets no receipt": {
    file: "replication/atomic/evaluate.ts",
    original: "[least, first]",
    replacement: "[first]",
    caughtBy: "transaction-repeat-in-another-order",
  },
  "transactions: the first key gets no receipt": {
    file: "replication/atomic/evaluate.ts",
    original: "[least, first]",
    replacement: "[least]",
    caughtBy: "transaction-repeat-in-another-order",
  },
  "transactions: a repeat looks only where it would leave its receipt": {
    file: "replication/atomic/evaluate.ts",
    original: "for (const state of ownStates)",
    replacement: "for (const state of holders)",
    caughtBy: "transaction-repeat-in-another-order",
  },

  // Rounds that meet an intent
  "transactions: a round ignores an intent": {
    file: "replication/atomic/intent_waits.ts",
    original: "if (intent === undefined)",
    replacement: "if (true)",
    caughtBy: "transaction-update-meets-intent",
  },
  "transactions: a round does not prepare again after settling": {
    file: "replication/atomic/intent_waits.ts",
    original: 'this.#endedRecords.add(intent.record); return "prepare-again";',
    replacement: "",
    caughtBy: "transaction-update-meets-intent",
  },
  "transactions: a resolution names no version": {
    file: "replication/paxos/transaction.ts",
    original: "(decision?.entry ?? current.entry)?.version",
    replacement: "undefined",
    caughtBy: "transaction-votes-span-commit",
  },
  "transactions: a round drops the receipts of a decision": {
    file: "replication/atomic/intent_waits.ts",
    original: "withReceipts(current.receipts, ofKey, versionTime(ballot))",
    replacement: "current.receipts",
    caughtBy: "transaction-repeat-after-lost-write",
  },
  "transactions: a resolution drops the receipts of its decision": {
    file: "replication/atomic/transaction/two_phase_commit.ts",
    original: "byKey.get(each.key)",
    replacement: "byKey.has(each.key) ? { ...byKey.get(each.key), receipts: [] } : undefined",
    caughtBy: "transaction-repeat-after-lost-end",
  },
  "transactions: an intent drops the key's receipts": {
    file: "replication/paxos/transaction.ts",
    original: "{ lock: intent, attempts, receipts }",
    replacement: "{ lock: intent, attempts }",
    caughtBy: "transaction-receipt-under-intent",
  },
  "transactions: a resolution drops the key's receipts": {
    file: "replication/paxos/transaction.ts",
    original: "withReceipts(current.receipts, decision,",
    replacement: "withReceipts(undefined, decision,",
    caughtBy: "transaction-receipt-under-resolution",
  },
  "transactions: an intent drops the key's attempts": {
    file: "replication/paxos/transaction.ts",
    original: "{ lock: intent, attempts, receipts }",
    replacement: "{ lock: intent, attempts: [], receipts }",
    caughtBy: "transaction-attempt-under-intent",
  },
  "transactions: a resolution drops the key's attempts": {
    file: "replication/paxos/transaction.ts",
    original: "attempts: current.attempts",
    replacement: "attempts: []",
    caughtBy: "transaction-attempt-under-resolution",
  },
  "transactions: a round that changes nothing leaves the intent": {
    file: "replication/atomic/proposer.ts",
    original: "current.hasIntent &&",
    replacement: "false &&",
    caughtBy: "transaction-full-with-intent",
  },
  "transactions: a wait for an intent times out with a bare error": {
    file: "replication/atomic/key_queues.ts",
    original: "batch.controller.abort(reason);",
    replacement: "batch.controller.abort();",
    caughtBy: "transaction-timeout-behind-intent",
  },
};
