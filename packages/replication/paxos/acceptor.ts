// The acceptor of single-key Paxos. proposer.ts has the protocol, and the argument for it.
//
// An acceptor handles a Prepare and an Accept alike: it stores the message in its register, and
// *then* reads the other one. Of a Prepare and an Accept that race, at least one therefore sees the
// other, without any lock (Gafni and Lamport, "Disk Paxos", 2003). A proposal that arrives after a
// higher promise is still stored. That is harmless, because a stored proposal is not a vote: the
// response shows the higher ballot, and the proposer counts it as a refusal.
import { DndError } from "@dnd/api";
import { type Entry, isRecordKey, type PaxosMessage, type Vote } from "@dnd/protocol";
import { assertInvariant, checkEntry, checkKey, versionTime } from "@dnd/store/replica";
import { later } from "./ballots.ts";
import { BALLOT_LIFETIME_MS, proposalIn } from "./registers.ts";
import { decodeDecision } from "./transaction.ts";

export const EMPTY_VOTE: Vote = { highestBallot: "", acceptedBallot: "", isDeferred: false };
const EXPIRED = "the ballot has expired; check the members' clocks";

/** What an acceptor has read after storing a promise. */
interface AcceptorState {
  /** The proposal register. */
  accepted: Entry | undefined;
  entry: Entry | undefined;
  /** The ballot of the key's intent, if it has one once the entry has been read. */
  intentBallot?: string | undefined;
  isDiskFull: boolean;
}

/**
 * Returns the vote that refuses a Prepare, or "promise" if {@linkcode promise} must answer it.
 *
 * @param promised the ballot in the promise register, read after the Prepare was stored
 */
export function prepare(
  ballot: string,
  promised: string | undefined,
  now: number,
): Vote | "promise" {
  if (isTooOld(ballot, now)) {
    return { ...EMPTY_VOTE, abstention: EXPIRED };
  }
  const highestBallot = later(ballot, promised);
  return highestBallot === ballot ? "promise" : { ...EMPTY_VOTE, highestBallot };
}

/** Phase 1b: answers a Prepare with the highest proposal that the acceptor has accepted. */
export function promise(
  { ballot, proposal }: PaxosMessage,
  { accepted, entry, intentBallot, isDiskFull }: AcceptorState,
): Vote {
  assertInvariant(proposal === undefined, "only a Prepare is answered with a promise");
  return {
    highestBallot: later(later(ballot, accepted?.version), intentBallot),
    acceptedBallot: accepted?.version ?? "",
    accepted: accepted && proposalIn(accepted),
    entry,
    isDeferred: false,
    isDiskFull,
  };
}

/**
 * Phase 2b: answers an Accept, which is refused if the acceptor has promised a higher ballot. The
 * proposal register needs no check: a quorum has promised the ballot of any higher proposal, so
 * every quorum for this Accept includes an acceptor that has made that promise.
 *
 * @param promised the ballot in the promise register, read after the proposal was stored
 */
export function accept(ballot: string, promised: string | undefined, now: number): Vote {
  return isTooOld(ballot, now)
    ? { ...EMPTY_VOTE, abstention: EXPIRED }
    : { ...EMPTY_VOTE, highestBallot: later(ballot, promised) };
}

/**
 * Whether a ballot is too old to vote on. The acceptor may already have removed a higher promise
 * that would have blocked it.
 */
export function isTooOld(ballot: string, now: number): boolean {
  return versionTime(ballot) < now - BALLOT_LIFETIME_MS;
}

/**
 * Refuses a proposal with an invalid entry. Every later round would adopt it and fail to commit it,
 * which would block the key for good.
 */
export function checkMessage({ key, proposal }: PaxosMessage): void {
  if (!isRecordKey(key)) {
    checkKey(key);
  }
  if (proposal === undefined) {
    return;
  }

  const { entry, lock: intent, decision } = proposal;
  if (entry === undefined ? isRecordKey(key) : entry.key !== key || intent !== undefined) {
    throw new DndError("invalid-request", "A proposal lacks an entry of its key");
  }
  if (intent !== undefined && !isRecordKey(intent.record)) {
    throw new DndError("invalid-request", "A lock names no record");
  }
  if (entry !== undefined) {
    checkEntry(entry);
  }
  if (decision !== undefined) {
    decodeDecision(decision);
  }
}
