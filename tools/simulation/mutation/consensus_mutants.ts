import type { Mutant } from "./mutant.ts";

/** The mutants of single-key Paxos. */
export const CONSENSUS_MUTANTS: Readonly<Record<string, Mutant>> = {
  // Updates that change nothing
  "read-only update: a refusal takes a round": {
    file: "replication/atomic/round.ts",
    original: "decided !== undefined",
    replacement: "false",
    caughtBy: "refusals-write-nothing",
  },
  "read-only update: the read needs no prediction": {
    file: "replication/atomic/read_only_update.ts",
    original: "predicted === undefined ||",
    replacement: "",
    caughtBy: "change-without-read",
  },
  "read-only update: the prediction decides": {
    file: "replication/atomic/read_only_update.ts",
    original: "isAsPredicted ? predicted",
    replacement: "true ? predicted",
    caughtBy: "refusal-from-stale-copy",
  },
  "read-only update: the read asks one replica": {
    file: "replication/atomic/read_only_update.ts",
    original: 'await replicas.read(key, "value")',
    replacement: "(await replicas.peek(key)) ?? {}",
    caughtBy: "refusal-from-stale-copy",
  },
  "read-only update: the record is not repaired": {
    file: "replication/atomic/read_only_update.ts",
    original: 'replicas.read(key, "value")',
    replacement: 'replicas.lookUp(key, "value")',
    caughtBy: "refusal-from-partial-delete",
  },
  "read-only update: only the first command counts": {
    file: "replication/atomic/read_only_update.ts",
    original: "results.some(isApplied)",
    replacement: "isApplied(results[0])",
    caughtBy: "change-behind-refusal",
  },
  "read-only update: a local proposal is ignored": {
    file: "replication/atomic/read_only_update.ts",
    original: "!isCovered(proposed, committed)",
    replacement: "false",
    caughtBy: "refusal-with-local-proposal",
  },
  "read-only update: an expired value needs no round": {
    file: "replication/atomic/read_only_update.ts",
    original: "hasExpired(record, clock) ? undefined : decided",
    replacement: "decided",
    caughtBy: "refusal-of-expired-value",
  },

  // The steps of a round
  "consensus: a create gets a fresh stamp": {
    file: "replication/atomic/key_state.ts",
    original: "derivedVersion(this.clock.earliest(), this.#entry.version)",
    replacement:
      "state?.value ? derivedVersion(this.clock.earliest(), this.#entry.version) : withBallot(ballotOf(this.#entry.version), ballotOf(this.#entry.version))",
    caughtBy: "write-during-create-deleted",
  },
  "consensus: a result is reported before its commit": {
    file: "replication/atomic/proposer.ts",
    original: "await replicas.ignoringIntents().store(entry)",
    replacement: "(replicas.store(entry).catch(() => {}), { acked: 2 })",
    caughtBy: "slow-commit",
  },
  "consensus: an accepted proposal is not adopted": {
    file: "replication/paxos/current_state.ts",
    original: "hasStoredBase, entry: proposed",
    replacement: "hasStoredBase",
    caughtBy: "timeout-after-accept",
  },
  "consensus: a retry does not look for its own attempt": {
    file: "replication/paxos/proposer.ts",
    original: "ownAttempt && ownAttempts.get(ownAttempt.ballot)",
    replacement: "undefined",
    caughtBy: "contention",
  },
  "consensus: a proposal is stored as an entry": {
    file: "replication/replica/acceptor.ts",
    original: "admitted.map(toRegister)",
    replacement: "admitted.flatMap((m) => [toRegister(m), m.proposal?.entry ?? []].flat())",
    caughtBy: "losing-proposal",
  },
  "consensus: a refusal does not write its entry back": {
    file: "replication/atomic/proposer.ts",
    original: 'current.kind === "committed"',
    replacement: "false",
    caughtBy: "refusal-from-partial-commit",
  },
  "consensus: a proposal does not write its entry back": {
    file: "replication/atomic/proposer.ts",
    original: 'kind === "written"',
    replacement: "false",
    caughtBy: "proposal-on-partial-write-returns",
  },
  "consensus: a state keeps its version when it is proposed again": {
    file: "replication/atomic/key_state.ts",
    original: "withBallot(state.version, ballot)",
    replacement: "state.version",
    caughtBy: "overruled-proposal-returns",
  },
  "consensus: an uncovered proposal is removed": {
    file: "replication/replica/register_expiry.ts",
    original: "return isCovered(proposed, committed);",
    replacement: "return true;",
    caughtBy: "idle-registers",
  },
  "consensus: a young register is removed": {
    file: "replication/paxos/registers.ts",
    original: "BALLOT_LIFETIME_MS) - 2)",
    replacement: "BALLOT_LIFETIME_MS) + 1)",
    caughtBy: "accept-after-sweep",
  },
  "consensus: a refusal is reported without an Accept": {
    file: "replication/paxos/proposer.ts",
    original: "needsDecision || hasOpenProposal(current)",
    replacement: "needsDecision",
    caughtBy: "unfinished-proposal",
  },
  "consensus: a retry that changes nothing returns without an Accept": {
    file: "replication/paxos/proposer.ts",
    original: " || ownAttempts.size > 0",
    replacement: "",
    caughtBy: "refusal-after-own-attempt",
  },

  // Proposers
  "consensus: the proposal with the lowest ballot is adopted": {
    file: "replication/paxos/current_state.ts",
    original: "b.acceptedBallot > a.acceptedBallot",
    replacement: "b.acceptedBallot < a.acceptedBallot",
    caughtBy: "contention",
  },
  "consensus: a proposal is adopted although a later write covers it": {
    file: "replication/paxos/current_state.ts",
    original: " && isOpen(proposed)",
    replacement: "",
    caughtBy: "contention",
  },
  "consensus: an overruled proposal is judged by its version alone": {
    file: "replication/paxos/registers.ts",
    original: " || ballotOf(version) > ballotOf(proposed.version)",
    replacement: "",
    caughtBy: "overruled-proposal-returns",
  },
  "consensus: a refused Accept is committed": {
    file: "replication/atomic/proposer.ts",
    original: "this.#ballots.isOutbid(await replicas.poll({ key, ballot, proposal }))",
    replacement: "(await replicas.poll({ key, ballot, proposal }), false)",
    caughtBy: "contention",
  },
  "consensus: a proposal does not list the attempts that it builds on": {
    file: "replication/paxos/proposer.ts",
    original: "!isForgotten(attempt.ballot, ballot)",
    replacement: "false",
    caughtBy: "contention",
  },
  "consensus: a proposal lists a member's earlier attempts too": {
    file: "replication/paxos/proposer.ts",
    original: "memberId !== selfId",
    replacement: "true",
    caughtBy: "contention",
  },
  "consensus: a proposer retries although its attempt may be forgotten": {
    file: "replication/paxos/proposer.ts",
    original: "isForgotten(firstAttempt, ballot)",
    replacement: "false",
    caughtBy: "forgotten-attempt",
  },
  "consensus: a ballot need not exceed the stamps of the entry": {
    file: "replication/paxos/ballots.ts",
    original: 'secondStamp(entry?.version ?? "")',
    replacement: '""',
    caughtBy: "state-from-the-future",
  },
  "consensus: ballots go by a clock that is slightly behind": {
    file: "store/model/clock.ts",
    original: "Math.trunc(lower - ownOffsetMs)",
    replacement:
      "Math.abs(lower - ownOffsetMs) > RESOLUTION_MS ? Math.trunc(lower - ownOffsetMs) : 0",
    caughtBy: "updates-with-skew-3",
  },
  "consensus: proposers neither back off nor reserve": {
    file: "replication/atomic/ballots.ts",
    original: "Math.max(1, performance.now() - this.#startedAt)",
    replacement: "0",
    caughtBy: "hot-key",
  },
  "consensus: a proposed command is reported as not applied": {
    file: "replication/atomic/proposer.ts",
    original: "this.#proposed.push(results);",
    replacement: "",
    caughtBy: "timeout-after-accept",
  },
  "consensus: a command that was never proposed is reported as unknown": {
    file: "replication/atomic/update_queue.ts",
    original: "proposer?.mayTakeEffect(command) === true",
    replacement: "true",
    caughtBy: "abandoned-command",
  },
  "consensus: an abandoned command is evaluated": {
    file: "replication/atomic/evaluate.ts",
    original: "signal.aborted || ",
    replacement: "",
    caughtBy: "abandoned-command",
  },
  "consensus: a batch ends when its first client gives up": {
    file: "replication/atomic/key_queues.ts",
    original: "batch.members.every(({ item }) => item.signal.aborted)",
    replacement: "true",
    caughtBy: "abandoned-command",
  },
  "consensus: the commands of a batch see the same state": {
    file: "replication/atomic/key_state.ts",
    original: "stateForUpdate(state.#replaced, time)",
    replacement: "stateForUpdate(state.#initial, time)",
    caughtBy: "rolling-restart",
  },
  "consensus: a precondition compares the ballot too": {
    file: "replication/atomic/change.ts",
    original: "withoutBallot(version)",
    replacement: "version",
    caughtBy: "match-after-update",
  },
  "consensus: a proposal is finished although its base has been purged": {
    file: "replication/paxos/current_state.ts",
    original: "return hasLostBase",
    replacement: "return false",
    caughtBy: "proposal-after-expired-write",
  },
  "consensus: a lease begins before the previous one ends": {
    file: "replication/atomic/key_state.ts",
    original: "notBeforeExpiry(Math.max(now, state.#now), state.#visible, time)",
    replacement: "Math.max(now, state.#now)",
    caughtBy: "lease-after-early-expiry",
  },
  "consensus: a proposal inherits a short tombstone": {
    file: "replication/atomic/key_state.ts",
    original: "request.mayLeaveShortTombstone === true &&",
    replacement: "this.#replaced?.shortTombstone &&",
    caughtBy: "proposal-after-expired-touch",
  },
  "consensus: a tombstone that is proposed again keeps its grace period": {
    file: "replication/atomic/key_state.ts",
    original: "isLive(state, ballotTime) ? undefined : ballotTime",
    replacement: "undefined",
    caughtBy: "proposal-older-than-grace",
  },

  // Absent keys
  "consensus: an absent key counts as deleted just now": {
    file: "replication/coordinator/absent_key.ts",
    original: "clock.earliest() - ABSENT_KEY_AGE_MS",
    replacement: "clock.earliest()",
    caughtBy: "write-during-create-absent",
  },
  "consensus: an absent key counts as deleted before a purged tombstone": {
    file: "replication/coordinator/absent_key.ts",
    original: "30 * 60_000",
    replacement: "90 * 60_000",
    caughtBy: "create-after-purge",
  },
  "consensus: an absent key is dated by the faster of two clocks": {
    file: "replication/coordinator/absent_key.ts",
    original: "clock.earliest()",
    replacement: "clock.now()",
    caughtBy: "write-during-create-fast-proposer",
  },
  "consensus: a first write is dated by the slower of two clocks": {
    file: "replication/coordinator/absent_key.ts",
    original: "clock.latest()",
    replacement: "clock.now()",
    caughtBy: "write-during-create-slow-writer",
  },
  "consensus: a first write does not wait for a second clock": {
    file: "replication/coordinator/lookup.ts",
    original: "await awaitSecondClock(context, keyRead.signal);",
    replacement: "",
    caughtBy: "write-during-create-slow-writer",
  },
  "consensus: an update does not wait for a second clock": {
    file: "replication/atomic/update.ts",
    original: "await awaitSecondClock(context, signal);",
    replacement: "",
    caughtBy: "expiry-by-fast-proposer",
  },

  // Acceptors
  "consensus: an acceptor reads its promise before it stores a proposal": {
    file: "replication/replica/acceptor.ts",
    original: "await map.merge(admitted.map(toRegister), mergeOptions);",
    replacement: `
      const before = await reader.readAll(admitted.map((m) => promiseKey(m.key)), "header");
      await map.merge(admitted.map(toRegister));
      for (const m of admitted.filter((m, i) => m.proposal && before[i]?.version === m.ballot)) {
        votes.set(m, EMPTY_VOTE);
        admitted.splice(admitted.indexOf(m), 1);
      }`,
    caughtBy: "hot-key",
  },
  "consensus: an acceptor takes an expired ballot": {
    file: "replication/paxos/acceptor.ts",
    original: "now - BALLOT_LIFETIME_MS",
    replacement: "0",
    caughtBy: "accept-after-expiry",
  },
  "consensus: an acceptor judges ballots by the faster of two clocks": {
    file: "replication/replica/acceptor.ts",
    original: "const now = clock.earliest()",
    replacement: "const now = clock.now()",
    caughtBy: "two-clocks-disagree",
  },
  "consensus: a draining partition votes": {
    file: "replication/replica/acceptor.ts",
    original: "!isWritable(placement, key)",
    replacement: "false",
    caughtBy: "votes-while-draining",
  },
  "consensus: a proposer counts its own vote although it is not in sync": {
    file: "replication/replica/local_replica.ts",
    original: "covered.has(partitionOf(message.key))",
    replacement: "true",
    caughtBy: "lost-registers",
  },
  "consensus: a proposer counts the vote of a peer that is not in sync": {
    file: "replication/peers/remote_replica.ts",
    original: "{ vote, isInSync }",
    replacement: "{ vote, isInSync: true }",
    caughtBy: "lost-registers",
  },
  "consensus: a local vote counts if the replica is in sync only afterwards": {
    file: "replication/replica/replica.ts",
    original: "before.intersection(states.inSync)",
    replacement: "states.inSync",
    caughtBy: "in-sync-during-local-vote",
  },
  "consensus: a remote vote counts if the replica is in sync only afterwards": {
    file: "replication/handlers.ts",
    original: "sent, status: replicaStatus(context.placement, covered)",
    replacement: "sent, status: replicaStatus(context.placement)",
    caughtBy: "in-sync-during-remote-vote",
  },

  // Registers
  "consensus: registers do not move with their partition": {
    file: "replication/replica/register_expiry.ts",
    original: " || !(await isObsolete(map, entry))",
    replacement: "",
    caughtBy: "proposal-during-rebalancing",
  },
  "consensus: anti-entropy brings removed registers back": {
    file: "replication/replica/register_expiry.ts",
    original: "!(await isObsolete(map, entry))",
    replacement: "true",
    caughtBy: "idle-registers",
  },
  "consensus: registers are never removed": {
    file: "replication/atomic/register_sweeper.ts",
    original: "await map.purge(expired.filter((_, position) => areObsolete[position]));",
    replacement: "",
    caughtBy: "idle-registers",
  },
  "consensus: a sweep does not finish an abandoned proposal": {
    file: "replication/atomic/register_sweeper.ts",
    original: "finishProposal(this.#context, owner, signal)",
    replacement: "Promise.resolve()",
    caughtBy: "idle-registers",
  },
  "consensus: registers expire by an unconfirmed time": {
    file: "replication/replica/register_expiry.ts",
    original: "clock.confirmed()",
    replacement: "clock.now()",
    caughtBy: "unconfirmed-sweep",
  },
  "consensus: a sweep removes a register that has changed since": {
    file: "store/versioned_map.ts",
    original: 'current?.version === version ? "purge"',
    replacement: 'current ? "purge"',
    caughtBy: "promise-during-sweep",
  },
  "consensus: a read shows a ballot": {
    file: "replication/coordinator/read.ts",
    original: "record && toClientEntry(toEntry(record))",
    replacement: "record",
    caughtBy: "invisible-registers",
  },
  "consensus: a list shows a ballot": {
    file: "replication/replica/list_page.ts",
    original: "withoutBallot(version)",
    replacement: "version",
    caughtBy: "invisible-registers",
  },
  "consensus: the change feed shows a ballot": {
    file: "replication/changes/key_change.ts",
    original: "withoutBallot(report.version)",
    replacement: "report.version",
    caughtBy: "invisible-registers",
  },
  "consensus: registers count as keys": {
    file: "store/model/header.ts",
    original: "isInternalKey(record.key)",
    replacement: "false",
    caughtBy: "invisible-registers",
  },
};
