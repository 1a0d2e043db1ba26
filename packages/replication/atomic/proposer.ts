// The proposer's I/O: rounds of Prepare, Accept and Commit. paxos/proposer.ts has the rules, and
// the argument for them.
import { DndError, hasCode } from "@dnd/api";
import { partitionOf, type PaxosMessage } from "@dnd/protocol";
import { diskFullError, versionTime } from "@dnd/store/replica";
import type { NodeContext } from "../context.ts";
import { atLevel, requiredResponses } from "../coordinator/levels.ts";
import { readRepair } from "../coordinator/quorum/read_repair.ts";
import { countAcks, replicateToQuorum } from "../coordinator/quorum/write.ts";
import { findCurrentState } from "../paxos/current_state.ts";
import { adoptedResults, mayPrepare, needsAccept, proposalFor } from "../paxos/proposer.ts";
import { Receipts } from "../paxos/receipts.ts";
import { expiryHorizon } from "../replica/register_expiry.ts";
import { purgeHorizonOf } from "../replica/replica.ts";
import { Ballots } from "./ballots.ts";
import {
  type PendingUpdate,
  type Decided,
  evaluateAll,
  isApplied,
  markProposed,
  needsDecision,
  reportsWrite,
} from "./evaluate.ts";
import { type PollOptions, pollQuorum } from "./poll.ts";

/** A key is contended if two nodes propose changes of it within this time. */
const CONTENTION_WINDOW_MS = 250;

interface ProposeOptions extends PollOptions {
  /** Is called after each round that a competitor has outbid. */
  onRetry?: () => void;
  /** Is called if another node has just changed the key, whether or not their rounds have met. */
  onContention?: () => void;
}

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
  { awaitsOwnVote, onRetry, onContention }: ProposeOptions = {},
): Promise<Decided> {
  const { map, placement } = context;
  const selfId = placement.self.id;
  const required = requiredResponses(placement, "quorum", partitionOf(key));
  const quorum = atLevel("quorum", signal);
  const poll = (message: PaxosMessage) =>
    pollQuorum(context, message, { required, signal, awaitsOwnVote });

  const ballots = new Ballots(map.clock, signal, onRetry);
  const ownAttempts = new Map<string, Decided["results"]>();

  while (!signal.aborted) {
    const ballot = ballots.next();
    const round = { selfId, ballot, ownAttempts };
    if (!mayPrepare(round)) {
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
    const { kind, partialWrite, attempts } = current;
    const recentSince = versionTime(ballot) - CONTENTION_WINDOW_MS;
    if (
      attempts.some((each) => each.memberId !== selfId && versionTime(each.ballot) > recentSince)
    ) {
      onContention?.();
    }
    const writeBack = async () => partialWrite && readRepair(context, partialWrite, quorum);

    // If only some voters have the newest entry, write it back to a majority first. A later quorum
    // could otherwise miss the entry that this round has built on or reported. A committed entry
    // needs no write-back before a new proposal, because a majority has accepted its proposal.
    const writeBackError =
      kind === "written" ? await writeBack().catch((error: Error) => error) : undefined;

    // 2. Evaluate. Do not await anything between here and the Accept. A command could time out
    // during that wait and be reported as `not-applied`, although its result is about to be
    // proposed.
    const earlierResults = adoptedResults(round, current);
    const pending = earlierResults === undefined ? commands : [];
    const receipts = new Receipts(current.receipts, versionTime(ballot));
    const { entry, results } = evaluateAll(key, current.entry, pending, ballot, map.clock, {
      receipts,
    });
    const hasChanges = results.some(isApplied);

    // A failed write-back ends the round, unless the disks are full and the result is a delete.
    // Clients must still be able to delete values in order to free space.
    const isDelete = hasChanges && entry.value === undefined;
    if (writeBackError !== undefined && !(isDelete && hasCode(writeBackError, "storage-full"))) {
      throw writeBackError;
    }

    if (!needsAccept(round, current, results.some(needsDecision))) {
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
    const next = { entry, receipts: receipts.encode(context.maxReceipts) };
    const proposal = proposalFor(round, current, next, hasChanges);
    markProposed(pending, results);
    if (hasChanges) {
      ownAttempts.set(ballot, results);
    }
    if (await ballots.backOffIfOutbid(await poll({ key, ballot, proposal }))) {
      // Do not retry a delete whose write-back has failed. The next Prepare could miss the value,
      // and propose an older state, which would not supersede the proposal that was just sent.
      if (writeBackError !== undefined) {
        throw writeBackError;
      }
      continue;
    }

    // 4. Commit.
    const acks = await replicateToQuorum(context, entry, quorum);
    // The commit has superseded all other attempts, including those that proposed a command which
    // is now refused or deferred.
    const finalResults = earlierResults ?? results;
    commands.forEach((command, at) => (command.wasProposed = reportsWrite(finalResults[at])));
    return { entry, results: finalResults, acked: countAcks(key, acks, required) };
  }

  const message = `Cannot update ${JSON.stringify(key)}: timed out competing with other updates`;
  throw new DndError("timeout", message);
}
