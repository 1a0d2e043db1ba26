import type { Mutant } from "./mutant.ts";

/** Bugs in what makes a write safe to repeat. */
export const REPEAT_MUTANTS: Readonly<Record<string, Mutant>> = {
  // Receipts
  "repeats: a copy leaves no receipt": {
    file: "replication/atomic/evaluate.ts",
    original: "holders.forEach((state) => state.addReceipt(send, response));",
    replacement: "",
    caughtBy: "copies-on-all-nodes",
  },
  "repeats: a receipt is reported without an Accept": {
    file: "replication/atomic/evaluate.ts",
    original: '|| status === "repeated"',
    replacement: "",
    caughtBy: "receipt-on-minority",
  },
  "repeats: a repeat may take the read-only path": {
    file: "replication/atomic/round.ts",
    original: "&& !needsReceipt(request.send)",
    replacement: "",
    caughtBy: "late-copy-after-refusal",
  },
  "repeats: a failed precondition leaves no receipt": {
    file: "replication/atomic/evaluate.ts",
    original: "&& !needsReceipt(send)",
    replacement: "",
    caughtBy: "late-copy-after-refusal",
  },
  "repeats: a forgotten receipt raises no watermark": {
    file: "replication/paxos/receipts.ts",
    original: "state.watermark = Math.max(state.watermark, time);",
    replacement: "",
    caughtBy: "forgotten-receipts",
  },
  "repeats: a first copy ignores the watermark": {
    file: "replication/paxos/receipts.ts",
    original: "isFirst ? unmarkedWatermark : watermark",
    replacement: "isFirst ? 0 : watermark",
    caughtBy: "forgotten-receipts",
  },
  "repeats: a first copy is refused for the receipts of other first copies": {
    file: "replication/paxos/receipts.ts",
    original: "isFirst ? unmarkedWatermark : watermark",
    replacement: "watermark",
    caughtBy: "forgotten-receipts",
  },
  "repeats: a receipt is forgotten while its copies are still accepted": {
    file: "replication/paxos/receipts.ts",
    original: "this.#ballotTime - MAX_TAG_AGE_MS",
    replacement: "this.#ballotTime - MAX_TAG_AGE_MS / 2",
    caughtBy: "slow-repeat",
  },
  "repeats: an update stays in doubt after its attempt was superseded": {
    file: "replication/atomic/proposer.ts",
    original: "this.#proposed = [results];",
    replacement: "",
    caughtBy: "outbid-run",
  },
  "repeats: a forgotten receipt's trace is ignored": {
    file: "replication/paxos/receipts.ts",
    original: "&& !isTraced(idempotencyKey, traces)",
    replacement: "",
    caughtBy: "traces-of-receipts",
  },
  "repeats: a dropped trace raises no watermark": {
    file: "replication/paxos/receipts.ts",
    original: "traceWatermark = Math.max(traceWatermark, timeOf(traces));",
    replacement: "",
    caughtBy: "traces-of-receipts",
  },
  "repeats: a lane keeps all its receipts": {
    file: "replication/paxos/receipts.ts",
    original: "if (hasLane(idempotencyKey))",
    replacement: "if (false)",
    caughtBy: "acknowledged-receipts",
  },
  "repeats: a receipt replaces those of other lanes": {
    file: "replication/paxos/receipts.ts",
    original: "!haveSameEnd(earlier.idempotencyKey, idempotencyKey)",
    replacement: "!hasLane(earlier.idempotencyKey)",
    caughtBy: "acknowledged-receipts",
  },
  "repeats: an acknowledged update counts as new": {
    file: "replication/paxos/receipts.ts",
    original: ': { kind: "acknowledged" }',
    replacement: ': { kind: "new" }',
    caughtBy: "acknowledged-receipts",
  },
  "repeats: the receipt of a first copy replaces an unmarked one": {
    file: "replication/paxos/receipts.ts",
    original: "|| (isFirst && !earlier.isFirst)",
    replacement: "",
    caughtBy: "forgotten-lane",
  },
  "repeats: a trace does not stand for the earlier keys of its lane": {
    file: "replication/paxos/receipts.ts",
    original: "tracedTime >= time",
    replacement: "tracedTime === time",
    caughtBy: "trace-of-lane",
  },
  "repeats: an increment with other bounds passes as a repeat": {
    file: "replication/atomic/recorded_response.ts",
    original: "fields.push(min, max);",
    replacement: "",
    caughtBy: "bounded-increments",
  },
  "repeats: an increment ignores its bounds": {
    file: "replication/atomic/operations.ts",
    original: "if (sum < min || sum > max)",
    replacement: "if (false)",
    caughtBy: "bounded-increments",
  },
  "repeats: a tag may be of any age": {
    file: "replication/paxos/receipts.ts",
    original: "leadMs >= -MAX_TAG_AGE_MS",
    replacement: "true",
    caughtBy: "copy-after-sweep",
  },
  "repeats: a tag may be any time ahead": {
    file: "replication/paxos/receipts.ts",
    original: "leadMs <= MAX_TAG_LEAD_MS",
    replacement: "true",
    caughtBy: "copy-after-sweep",
  },
  "repeats: a receipt counts even if its copy is too old": {
    file: "replication/paxos/receipts.ts",
    original: "if (!isWithinWindow(leadMs))",
    replacement:
      "if (!isWithinWindow(leadMs) && !receipts.some((r) => timeOf(r.idempotencyKey) === time))",
    caughtBy: "old-receipt-returns",
  },
  "repeats: an unconditional write drops the receipts": {
    file: "replication/paxos/current_state.ts",
    original: 'kind: "written", hasStoredBase: true',
    replacement: 'kind: "written", hasStoredBase: true, receipts: undefined',
    caughtBy: "repeat-after-other-writes",
  },
  "repeats: a round without idempotency keys drops the receipts": {
    file: "replication/atomic/proposer.ts",
    original: "new Receipts(current.receipts,",
    replacement:
      "new Receipts(pending.some(({ request }) => !request.send) ? undefined : current.receipts,",
    caughtBy: "repeat-after-other-writes",
  },
  "repeats: a sweep drops the receipts": {
    file: "replication/atomic/proposer.ts",
    original: "new Receipts(current.receipts,",
    replacement: "new Receipts(commands.length === 0 ? undefined : current.receipts,",
    caughtBy: "receipt-in-sweep",
  },
  "repeats: the receipts expire with the value": {
    file: "replication/atomic/proposer.ts",
    original: "new Receipts(current.receipts,",
    replacement:
      "new Receipts(current.entry?.expiresAt < versionTime(ballot) ? undefined : current.receipts,",
    caughtBy: "repeated-lease",
  },
  "repeats: a register that a peer sends loses its proposal and its receipts": {
    file: "replication/replica/write.ts",
    original: "await map.merge(needed,",
    replacement:
      'await map.merge(needed.map((e) => origin === "repair" && isInternalKey(e.key) ? { ...e, value: Buffer.of() } : e),',
    caughtBy: "receipt-after-handoff",
  },
  "repeats: a run goes on after a refusal": {
    file: "replication/atomic/evaluate.ts",
    original: "interrupted.add(signal);",
    replacement: "",
    caughtBy: "refused-copy-in-run",
  },
  "repeats: a first copy leaves no receipt although its run goes on": {
    file: "replication/atomic/recorded_response.ts",
    original: "(!send.isFirst || send.isFollowed)",
    replacement: "!send.isFirst",
    caughtBy: "followed-first-copy",
  },
  "repeats: a first copy leaves no receipt although another run follows": {
    file: "replication/atomic/update.ts",
    original: "|| options.isFollowed === true",
    replacement: "",
    caughtBy: "followed-first-copy",
  },
  "repeats: a repeat at w=all waits only for a majority": {
    file: "replication/atomic/update.ts",
    original: "!reportsWrite(result)",
    replacement: 'status !== "applied"',
    caughtBy: "repeat-at-all",
  },

  // Timestamps
  "repeats: a node raises the version of a superseded copy": {
    file: "replication/coordinator/new_entries.ts",
    original: "const entry = entryFor(operation, permit.issuedAt, { replaces, isDegraded });",
    replacement:
      "let entry = entryFor(operation, permit.issuedAt, { replaces, isDegraded }); if (replaces && firstStamp(replaces.version) > entry.version) { entry = entryFor({ ...operation, timestamp: undefined }, permit.issuedAt, { replaces, isDegraded }); }",
    caughtBy: "late-put",
  },
  "repeats: a superseded copy is acknowledged": {
    file: "replication/coordinator/new_entries.ts",
    original: "compareVersions(stored.version, version) > 0",
    replacement: "false",
    caughtBy: "late-put",
  },
  "repeats: an update of a put supersedes its repeat": {
    file: "replication/coordinator/new_entries.ts",
    original: "firstStamp(stored.version)",
    replacement: "stored.version",
    caughtBy: "late-put",
  },
  "repeats: a first copy takes another client's version for its own": {
    file: "replication/coordinator/new_entries.ts",
    original: "isRepeat ? attempt === 1",
    replacement: "isRepeat ? false",
    caughtBy: "late-put",
  },
  "repeats: a repeat that finds its version is not replicated": {
    file: "replication/coordinator/write.ts",
    original: "replicate(context, entry, permit)",
    replacement:
      "entry.version === found.record?.version ? { acked: 2 } : replicate(context, entry, permit)",
    caughtBy: "repeat-of-partial-put",
  },
  "repeats: a TTL counts from the arrival of each copy": {
    file: "store/model/entry.ts",
    original: "timestamp === undefined ? requestedAt : timestamp / 1000",
    replacement: "requestedAt",
    caughtBy: "repeated-put-with-ttl",
  },
  "repeats: a run is judged by its first timestamp": {
    file: "replication/coordinator/new_entries.ts",
    original: "entries.at(-1) as Entry",
    replacement: "entries[0]",
    caughtBy: "repeated-run-of-writes",
  },
  "repeats: a timestamp may be far from the node's time": {
    file: "replication/coordinator/new_entries.ts",
    original: "!isWithinWindow(leadMs)",
    replacement: "false",
    caughtBy: "doubtful-timestamps",
  },
  "repeats: a node with a doubtful clock accepts a timestamp": {
    file: "replication/coordinator/new_entries.ts",
    original: "if (clock.isInDoubt)",
    replacement: "if (false)",
    caughtBy: "doubtful-timestamps",
  },
  "repeats: clients get the time of a doubtful clock": {
    file: "replication/request_coordinator.ts",
    original: "&& !clock.isInDoubt",
    replacement: "",
    caughtBy: "doubtful-timestamps",
  },

  // Watchers
  "repeats: watchers see a round that only leaves a receipt": {
    file: "replication/replica/write.ts",
    original: "publish(changed, origin);",
    replacement: "publish(stored, origin);",
    caughtBy: "watched-receipts",
  },
  "repeats: watchers see a receipt on an absent key as a delete": {
    file: "store/model/entry.ts",
    original: "return isAbsence ||",
    replacement: "return",
    caughtBy: "watched-receipts",
  },
  "repeats: watchers see a receipt on an expired key as another expiry": {
    file: "store/storage/write_group.ts",
    original: "!isRestatement(entry, current)",
    replacement: "true",
    caughtBy: "watched-receipts",
  },
  "repeats: each copy of a write gets a version of its own": {
    file: "store/model/version.ts",
    original: "toSortableDigits(hash % WRITER_ID_COUNT, WRITER_DIGITS)",
    replacement: "toSortableDigits(++writerId, WRITER_DIGITS)",
    caughtBy: "watched-repeats",
  },
  "repeats: the version of a write does not depend on its value": {
    file: "store/model/entry.ts",
    original: '.update(value ?? "")',
    replacement: "",
    caughtBy: "puts-with-equal-checksums",
  },
  "repeats: the fingerprint of an update does not depend on its value": {
    file: "replication/atomic/recorded_response.ts",
    original: 'op === "put" || op === "patch" ? operation.value : ""',
    replacement: '""',
    caughtBy: "puts-with-equal-checksums",
  },

  // The simulated client
  "repeats: a client trusts a first copy's failed precondition": {
    file: "simulation/history/repeating_client.ts",
    original: 'return find("final");',
    replacement: 'return find("final") ?? find("unchanged");',
    caughtBy: "overtaken-create",
  },
  "repeats: a client trusts a first copy's delete of an absent key": {
    file: "simulation/history/repeating_client.ts",
    original: 'isUnchanged ? kindIfUnchanged : "final"',
    replacement: '"final"',
    caughtBy: "overtaken-delete",
  },
  "repeats: a client takes a superseded repeat for a success": {
    file: "simulation/history/repeating_client.ts",
    original: 'return find("final");',
    replacement:
      'return find("refused")?.result.code === "superseded" ? { kind: "final", result: { entry: { key: "k", version: "z" } } } : find("final");',
    caughtBy: "superseded-beside-lost-copy",
  },
  "repeats: a client falls back when only a repeat is superseded": {
    file: "simulation/history/repeating_client.ts",
    original: 'return find("final");',
    replacement:
      'return find("final") ?? answers.find(({ result }) => result?.code === "superseded");',
    caughtBy: "superseded-beside-applied-copy",
  },
  "repeats: a client falls back when only a repeat is outdated": {
    file: "simulation/history/repeating_client.ts",
    original: 'return find("final");',
    replacement:
      'return find("final") ?? answers.find(({ result }) => result?.code === "outdated");',
    caughtBy: "outdated-beside-applied-copy",
  },
  "repeats: a client repeats its fallback": {
    file: "simulation/history/repeating_client.ts",
    original: "answer = await this.#sendWithoutTag(call, this.#options.nextRoute());",
    replacement:
      'const send = () => this.#sendWithoutTag({ ...call, endsAt: Date.now() + SECOND_MS }, this.#options.nextRoute()); answer = await send(); if (answer.kind === "unknown") { answer = await send(); }',
    caughtBy: "fallback-without-tag",
  },
};
