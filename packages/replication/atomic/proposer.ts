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
// again (see ballots.ts).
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
//
// Why a late request cannot recreate a key that its client has deleted since: a request is never
// forwarded, so it is evaluated only where its timeout is known, and only before that has passed.
//
// Why a failed precondition is final: if the proposer has sent any Accept, or the current state is
// only a proposal, it commits that state under its own ballot first. Versions include the ballot,
// so this supersedes whatever earlier attempts have left on a minority.
import { DndError, hasCode } from "@dnd/api";
import { partitionOf, type PaxosMessage } from "@dnd/protocol";
import { diskFullError, versionTime } from "@dnd/store/replica";
import type { NodeContext } from "../context.ts";
import { requiredResponses } from "../coordinator/quorum.ts";
import { readRepair } from "../coordinator/read_repair.ts";
import { commitToQuorum } from "../coordinator/replicate.ts";
import { countAcks } from "../coordinator/write.ts";
import { BALLOT_LIFETIME_MS, expiryHorizon } from "../replica/registers.ts";
import { purgeHorizonOf } from "../replica/replica.ts";
import { Ballots } from "./ballots.ts";
import { findCurrentState } from "./current_state.ts";
import {
  type PendingUpdate,
  type Decided,
  evaluateAll,
  isApplied,
  markProposed,
} from "./evaluate.ts";
import { type PollOptions, pollQuorum } from "./poll.ts";

/**
 * Applies commands to a key, in order and atomically. Without commands, it only finishes a proposal
 * that was left unfinished. Calls with commands must not overlap for one key on one node.
 *
 * @throws {DndError} `quorum-unavailable`, `storage-full` or `timeout`. A command may then still
 *   take effect if, and only if, it is marked `wasProposed`.
 */
export async function propose(
  context: NodeContext,
  key: string,
  commands: readonly PendingUpdate[],
  signal: AbortSignal,
  { awaitsAllReplicas, onNoMajority }: PollOptions = {},
): Promise<Decided> {
  const { map, placement } = context;
  const selfId = placement.self.id;
  const required = requiredResponses(placement, "quorum", partitionOf(key));
  const poll = (message: PaxosMessage) =>
    pollQuorum(context, message, { required, signal, awaitsAllReplicas, onNoMajority });

  const ballots = new Ballots(map.clock, signal);
  /** The results of each attempt whose Accept was sent, by ballot, the oldest first. */
  const ownAttempts = new Map<string, Decided["results"]>();

  while (!signal.aborted) {
    const ballot = ballots.next();
    const [firstAttempt = ballot] = ownAttempts.keys();
    if (isForgotten(firstAttempt, ballot)) {
      break;
    }

    // 1. Prepare.
    const votes = await poll({ key, ballot });
    if (await ballots.backOffIfOutbid(votes)) {
      continue;
    }
    const times = {
      confirmedTime: map.clock.confirmed(),
      expiryHorizon: expiryHorizon(map),
      purgeHorizon: purgeHorizonOf(context),
    };
    const current = findCurrentState(votes, times);
    const { kind, attempts, hasStoredBase, partialWrite } = current;
    const writeBack = async () =>
      partialWrite && readRepair(context, partialWrite, signal, { onNoMajority });

    // If only some voters have the newest entry, write it back to a majority first. A later quorum
    // could otherwise miss the entry that this round has built on or reported. A committed entry
    // needs no write-back before a new proposal, because a majority has accepted its proposal.
    const writeBackError =
      kind === "written" ? await writeBack().catch((error: Error) => error) : undefined;

    // 2. Evaluate. Nothing is awaited between this and the Accept, or a client could give up on a
    // command that has been evaluated, and be told that it was not applied.
    const ownAttempt = attempts.find(({ memberId }) => memberId === selfId);
    const earlierResults = ownAttempt && ownAttempts.get(ownAttempt.ballot);
    const pending = earlierResults === undefined ? commands : [];
    const { entry, results } = evaluateAll(key, current.entry, pending, ballot, map.clock);
    const hasChanges = results.some(isApplied);

    // Full disks refuse the write-back of a value, but must still allow its deletion.
    const isDelete = hasChanges && entry.value === undefined;
    if (writeBackError !== undefined && !(isDelete && hasCode(writeBackError, "storage-full"))) {
      throw writeBackError;
    }

    const hasOpenProposal = kind === "unfinished" || kind === "orphaned";
    if (!hasChanges && !hasOpenProposal && ownAttempts.size === 0) {
      if (kind === "committed") {
        await writeBack();
      }
      return { entry, results, acked: 0 };
    }

    // If too many disks are full for a quorum, fail before the Accept. The replicas with space
    // would store the proposal, and a round could finish it long after the client has seen the
    // error.
    const spareCount = placement.routingTable.replicasOf(partitionOf(key)).length - required;
    if (
      entry.value !== undefined &&
      votes.filter(({ isDiskFull }) => isDiskFull).length > spareCount
    ) {
      throw diskFullError();
    }

    // 3. Accept.
    let included = attempts.filter((attempt) => !isForgotten(attempt.ballot, ballot));
    if (hasChanges) {
      included = included.filter(({ memberId }) => memberId !== selfId);
      included.push({ memberId: selfId, ballot });
      ownAttempts.set(ballot, results);
      markProposed(commands, results);
    }
    const proposal = { entry, attempts: included, hasStoredBase };
    if (await ballots.backOffIfOutbid(await poll({ key, ballot, proposal }))) {
      // Do not retry a delete whose write-back has failed. The next Prepare could miss the value,
      // and propose an older state, which would not supersede the proposal that was just sent.
      if (writeBackError !== undefined) {
        throw writeBackError;
      }
      continue;
    }

    // 4. Commit.
    const acks = await commitToQuorum(context, entry, required, signal, { onNoMajority });
    return { entry, results: earlierResults ?? results, acked: countAcks(key, acks, required) };
  }

  const message = `Cannot update ${JSON.stringify(key)}: timed out competing with other updates`;
  throw new DndError("timeout", message);
}

/**
 * Whether an attempt is so much older than `ballot` that proposals may have stopped listing it. Its
 * proposer then cannot tell whether it was applied, and must not retry.
 */
function isForgotten(attempt: string, ballot: string): boolean {
  return versionTime(ballot) - versionTime(attempt) > BALLOT_LIFETIME_MS;
}
