// The acceptor of single-key Paxos. atomic/proposer.ts has the protocol, and the argument for it.
//
// An acceptor handles a Prepare and an Accept alike: it stores the message in its register, and
// *then* reads the other one. Of a Prepare and an Accept that race, at least one therefore sees
// the other, without any lock (Gafni and Lamport, "Disk Paxos", 2003). A proposal that arrives
// after a higher promise is stored all the same. That is harmless, because a stored proposal is not
// a vote: the response shows the higher ballot, and the proposer counts it as a refusal.
import { DndError } from "@dnd/api";
import type { PaxosMessage, Vote } from "@dnd/protocol";
import { checkEntry, checkKey, versionTime } from "@dnd/store/replica";
import type { PartitionSet } from "../placement/partition_set.ts";
import { MAX_MESSAGE_BYTES } from "../rpc/transport.ts";
import {
  BALLOT_LIFETIME_MS,
  promiseKey,
  proposalIn,
  proposalKey,
  toRegister,
} from "./registers.ts";
import { isWritable, type ReplicaContext, trackCoverage } from "./replica.ts";

export const EMPTY_VOTE: Vote = { highestBallot: "", acceptedBallot: "", isDeferred: false };

/**
 * Votes on each message. Once the values that answer Prepares fill a response, the remaining ones
 * are deferred.
 *
 * @throws {DndError} if a message is invalid, or the store fails
 */
export async function voteOnAll(
  context: ReplicaContext,
  messages: PaxosMessage[],
): Promise<{ votes: Vote[]; covered: PartitionSet }> {
  messages.forEach(checkMessage);

  const covered = trackCoverage(context.placement);
  const isDiskFull = (await context.map.disk.availableBytes({ allowsRecent: true })) === 0;
  const response = { bytes: 0 };
  const pending = messages.map((message) => vote(context, message, response, isDiskFull));
  const votes = await Promise.all(pending);
  return { votes, covered: covered() };
}

async function vote(
  { map, placement }: ReplicaContext,
  message: PaxosMessage,
  response: { bytes: number },
  isDiskFull: boolean,
): Promise<Vote> {
  const { key, ballot } = message;
  const { reader, clock } = map;
  const needsSpace = message.proposal?.entry?.value !== undefined;
  if (needsSpace && isDiskFull) {
    return { ...EMPTY_VOTE, isDiskFull };
  }
  if (!isWritable(placement, key)) {
    return { ...EMPTY_VOTE, abstention: "the partition is draining" };
  }

  await map.merge([toRegister(message)]);
  const promise = await reader.read(promiseKey(key), "header");

  // Refuse an old ballot, because the higher promise that should block it may have expired and been
  // removed. The check follows the read, in case the process paused before it. It uses the
  // earlier of two disputed clocks, as the removal does, so that a fast clock refuses no valid
  // ballot.
  if (versionTime(ballot) < clock.earliest() - BALLOT_LIFETIME_MS) {
    return { ...EMPTY_VOTE, abstention: "the ballot has expired; check the members' clocks" };
  }

  // Only a promise can refuse an Accept. A higher proposal need not, because a quorum has promised
  // its ballot, and that quorum intersects the one that this Accept needs.
  const highestBallot = later(ballot, promise?.version);
  if (message.proposal !== undefined || highestBallot !== ballot) {
    return { ...EMPTY_VOTE, highestBallot };
  }

  const [proposal, header] = await Promise.all([
    reader.read(proposalKey(key), "header"),
    reader.read(key, "header"),
  ]);
  if (response.bytes > MAX_MESSAGE_BYTES) {
    return { ...EMPTY_VOTE, isDeferred: true };
  }
  response.bytes += (header?.size ?? 0) + (proposal?.size ?? 0);

  // Read the proposal before the entry. A proposal may be removed as soon as the entry covers it,
  // so in the other order a vote could have the old entry and no proposal, and miss the result.
  const accepted = proposal && (await reader.read(proposalKey(key), "entry"));
  return {
    ...EMPTY_VOTE,
    highestBallot: later(ballot, accepted?.version),
    acceptedBallot: accepted?.version ?? "",
    accepted: accepted && proposalIn(accepted),
    entry: await reader.read(key, "entry"),
    isDiskFull,
  };
}

function later(ballot = "", other = ""): string {
  return ballot > other ? ballot : other;
}

/**
 * Refuses a proposal with an invalid entry. Every later round would adopt it and fail to commit it,
 * which would block the key for good.
 */
function checkMessage({ key, proposal }: PaxosMessage): void {
  checkKey(key);
  if (proposal === undefined) {
    return;
  }

  if (proposal.entry?.key !== key) {
    throw new DndError("invalid-request", "A proposal lacks an entry of its key");
  }
  checkEntry(proposal.entry);
}
