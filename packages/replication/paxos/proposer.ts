// The protocol that decides updates is single-key Paxos, without a leader or a log (Rystsov,
// "CASPaxos", 2018), beside the ordinary quorum reads and writes (Burke, Cheng and Lloyd, "Gryff",
// NSDI 2020). Any node proposes, in four steps:
//
//  1. Prepare. A quorum promises a ballot, and returns its entries and its accepted proposals.
//  2. Evaluate the change functions on the *current state* (see current_state.ts).
//  3. Accept. A quorum stores the result as a proposal, which reads do not see.
//  4. Commit. The result is written as an ordinary entry, and only then reported.
//
// A higher ballot in step 1 or 3 means that another proposer has interfered. The round then starts
// again (see ballots.ts). The papers call those two steps phases 1 and 2, each with a request (a)
// and its response (b).
//
// Why this is linearizable:
//
// - Against other updates. A result is committed only after a quorum has accepted it.
//   That quorum intersects the Prepare of every higher ballot, so every later proposal builds on
//   the result or on something newer. The committed results therefore form a single chain.
// - Against PUT and DELETE, which know nothing of ballots. A result's version derives from the
//   state that it read, even if that was a tombstone, so it sorts directly after that state (see
//   version.ts in @dnd/store). A concurrent PUT that the Prepare has missed sorts after both, as if
//   it had come just later. That is also why no round can skip its Prepare.
// - Against GET. A read sees only entries, and so only results that can no longer be undone. The
//   commit reaches a quorum before the response, and so does every state that is reported.
//
// Why an operation is applied at most once: a proposal that was refused may still be adopted by
// another proposer. Each proposal therefore lists the attempts that its state includes. A proposer
// that finds one of its own there reports that attempt's results instead of evaluating again.
// Receipts do the same for a client that sends the operation to several nodes (see receipts.ts).
//
// Why a late request cannot recreate a key that its client has deleted since: a request is never
// forwarded, so it is evaluated only where its timeout is known, and only before that has passed.
//
// Why a failed precondition is final: if the proposer has sent any Accept, or the current state is
// only a proposal, it commits that state under its own ballot first. Versions include the ballot,
// so this supersedes whatever earlier attempts have left on a minority.
import type { Entry, Proposal } from "@dnd/protocol";
import { assertInvariant, compareVersions, secondStamp, versionTime } from "@dnd/store/replica";
import { type CurrentState, hasOpenProposal } from "./current_state.ts";
import { BALLOT_LIFETIME_MS } from "./registers.ts";

/** What a proposer knows when it starts a round. */
export interface Round<Results = unknown> {
  selfId: string;
  ballot: string;
  /** The results of each attempt whose Accept was sent, by ballot, the oldest first. */
  ownAttempts: ReadonlyMap<string, Results>;
}

/** Phase 1a: whether the proposer may send a Prepare. If not, it must give up. */
export function mayPrepare({ ballot, ownAttempts }: Round): boolean {
  const [firstAttempt = ballot] = ownAttempts.keys();
  assertInvariant(firstAttempt <= ballot, "a proposer's ballots increase");
  return !isForgotten(firstAttempt, ballot);
}

/** Returns the results of the proposer's earlier attempt, if the current state includes one. */
export function adoptedResults<Results>(
  { selfId, ownAttempts }: Round<Results>,
  { attempts }: CurrentState,
): Results | undefined {
  const ownAttempt = attempts.find(({ memberId }) => memberId === selfId);
  return ownAttempt && ownAttempts.get(ownAttempt.ballot);
}

/**
 * Whether the results are final only after phase 2. If not, the Prepare has served as a read.
 *
 * @param needsDecision whether an operation has changed the key, or has left or found a receipt. A
 *   receipt that was found may be on a minority, where a later round would miss it.
 */
export function needsAccept(
  { ownAttempts }: Round,
  current: CurrentState,
  needsDecision: boolean,
): boolean {
  return needsDecision || hasOpenProposal(current) || ownAttempts.size > 0;
}

/**
 * Phase 2a: returns the proposal for the Accept.
 *
 * @param next the result of evaluating the change functions on the current state
 */
export function proposalFor(
  round: Round,
  current: CurrentState,
  next: { entry: Entry; receipts: Uint8Array | undefined },
  hasChanges: boolean,
): Proposal {
  const { entry, receipts } = next;
  const { selfId, ballot, ownAttempts } = round;
  assertInvariant(!ownAttempts.has(ballot), "a ballot has at most one proposal");
  assertInvariant(secondStamp(entry.version) === ballot, "a proposed entry carries its ballot");
  assertInvariant(
    compareVersions(entry.version, current.entry?.version ?? "") >= 0,
    "a proposal never precedes the state that it builds on",
  );

  let attempts = current.attempts.filter((attempt) => !isForgotten(attempt.ballot, ballot));
  if (hasChanges) {
    assertInvariant(
      adoptedResults(round, current) === undefined,
      "an update is applied at most once",
    );
    attempts = attempts.filter(({ memberId }) => memberId !== selfId);
    attempts.push({ memberId: selfId, ballot });
  }
  return { entry, attempts, receipts, hasStoredBase: current.hasStoredBase };
}

/**
 * Whether an attempt is so much older than `ballot` that proposals may have stopped listing it. Its
 * proposer then cannot tell whether it was applied, and must not retry.
 */
function isForgotten(attempt: string, ballot: string): boolean {
  return versionTime(ballot) - versionTime(attempt) > BALLOT_LIFETIME_MS;
}
