// The acceptor of single-key Paxos. atomic/proposer.ts has the protocol, and the argument for it.
//
// An acceptor handles a Prepare and an Accept alike: it stores the message in its register, and
// *then* reads the other one. Of a Prepare and an Accept that race, at least one therefore sees
// the other, without any lock (Gafni and Lamport, "Disk Paxos", 2003). A proposal that arrives
// after a higher promise is stored all the same. That is harmless, because a stored proposal is not
// a vote: the response shows the higher ballot, and the proposer counts it as a refusal.
import { DndError } from "@dnd/api";
import { type Entry, isInternalKey, ownerOf, type PaxosMessage, type Vote } from "@dnd/protocol";
import type { VersionedMap } from "@dnd/store";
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
import { trackSuspects } from "./suspect_values.ts";

export const EMPTY_VOTE: Vote = { highestBallot: "", acceptedBallot: "", isDeferred: false };
const DEFERRED_VOTE: Vote = { ...EMPTY_VOTE, isDeferred: true };
const UNREADABLE_VOTE: Vote = {
  ...EMPTY_VOTE,
  abstention: "the key cannot be read; check the log and the disk",
};

/**
 * Votes on each message, with one write for all of them. Once the values that answer Prepares fill
 * a response, the remaining ones are deferred. The acceptor abstains for a key if it cannot read
 * its entry or a register.
 *
 * @param messages must have passed {@linkcode checkMessage}
 * @throws {DndError} if the store fails
 */
export async function voteOnAll(
  { map, placement }: ReplicaContext,
  messages: PaxosMessage[],
): Promise<{ votes: Vote[]; covered: PartitionSet }> {
  const { reader, clock } = map;
  const covered = trackCoverage(placement);
  const preparedKeys = messages
    .filter(({ proposal }) => proposal === undefined)
    .map(({ key }) => key);
  await prefetchForPrepares(map, preparedKeys);
  const isDiskFull = (await map.disk.availableBytes({ allowsRecent: true })) === 0;
  const votes = new Map<PaxosMessage, Vote>();

  const admitted: PaxosMessage[] = [];
  for (const message of messages) {
    const { key, proposal } = message;
    const needsSpace = proposal?.entry?.value !== undefined;
    if (needsSpace && isDiskFull) {
      votes.set(message, { ...EMPTY_VOTE, isDiskFull });
    } else if (!isWritable(placement, key)) {
      votes.set(message, { ...EMPTY_VOTE, abstention: "the partition is draining" });
    } else {
      admitted.push(message);
    }
  }

  const unreadable = new Set<string>();
  const onUnreadable = (key: string) => unreadable.add(isInternalKey(key) ? ownerOf(key) : key);
  const mergeOptions = { onUnreadable: ({ key }: Entry) => onUnreadable(key) };

  await map.merge(admitted.map(toRegister), mergeOptions);
  const promiseKeys = admitted.map(({ key }) => promiseKey(key));
  const promises = await reader.readAll(promiseKeys, "header", onUnreadable);

  // Refuse an old ballot, because the higher promise that should block it may have expired and been
  // removed. The check follows the read, in case the process paused before it. It uses the
  // earlier of two disputed clocks, as the removal does, so that a fast clock refuses no valid
  // ballot.
  const oldestValidTime = clock.earliest() - BALLOT_LIFETIME_MS;
  const promised: PaxosMessage[] = [];
  admitted.forEach((message, position) => {
    // Only a promise can refuse an Accept. A higher proposal need not, because a quorum has
    // promised its ballot, and that quorum intersects the one that this Accept needs.
    const highestBallot = later(message.ballot, promises[position]?.version);
    if (versionTime(message.ballot) < oldestValidTime) {
      const abstention = "the ballot has expired; check the members' clocks";
      votes.set(message, { ...EMPTY_VOTE, abstention });
    } else if (message.proposal !== undefined || highestBallot !== message.ballot) {
      votes.set(message, { ...EMPTY_VOTE, highestBallot });
    } else {
      promised.push(message);
    }
  });

  const answers =
    promised.length === 0
      ? []
      : await answerPrepares({ map, placement }, promised, isDiskFull, onUnreadable);
  promised.forEach((message, position) => votes.set(message, answers[position] ?? DEFERRED_VOTE));

  // The votes above take an unreadable record for absent, which could hide a promise or a decision.
  const voteOn = (message: PaxosMessage) =>
    unreadable.has(message.key) ? UNREADABLE_VOTE : (votes.get(message) as Vote);
  return { votes: messages.map(voteOn), covered: covered() };
}

/**
 * Brings the rows that Prepares need into the cache, with one trip to the disk instead of one for
 * each step. The reads that count still follow the stored promise.
 */
export function prefetchForPrepares(
  { reader }: VersionedMap,
  keys: readonly string[],
): Promise<void> {
  // Most keys have no proposal, so its value is wanted only if the cache knows of one.
  const knownProposalKeys = keys
    .map(proposalKey)
    .filter((key) => reader.peekVersion(key) !== undefined);
  return reader.prefetch({
    header: keys.flatMap((key) => [key, proposalKey(key), promiseKey(key)]),
    entry: [...keys, ...knownProposalKeys],
  });
}

/** Returns the votes for as many promised Prepares as fit into a response, and at least one. */
async function answerPrepares(
  context: Pick<ReplicaContext, "map" | "placement">,
  prepares: readonly PaxosMessage[],
  isDiskFull: boolean,
  onUnreadable: (key: string) => void,
): Promise<Vote[]> {
  const { reader } = context.map;
  const isSuspect = trackSuspects(context);
  const unlessSuspect = (entry: Entry | undefined) => (isSuspect(entry) ? undefined : entry);

  // The headers give the sizes, and save looking for the values that do not exist.
  const keys = prepares.map(({ key }) => key);
  const proposalKeys = keys.map(proposalKey);
  const headers = await reader.readAll([...keys, ...proposalKeys], "header", onUnreadable);

  let count = 0;
  for (let bytes = 0; count < keys.length && bytes <= MAX_MESSAGE_BYTES; count++) {
    bytes += (headers[count]?.size ?? 0) + (headers[keys.length + count]?.size ?? 0);
  }

  // Read the proposal before the entry. A proposal may be removed as soon as the entry covers it,
  // so in the other order a vote could have the old entry and no proposal, and miss the result.
  const proposals = await reader.readAll(proposalKeys.slice(0, count), "entry", onUnreadable);
  const entries = await reader.readAll(keys.slice(0, count), "entry", onUnreadable);

  return proposals.map(unlessSuspect).map((accepted, position) => ({
    highestBallot: later(prepares[position]?.ballot, accepted?.version),
    acceptedBallot: accepted?.version ?? "",
    accepted: accepted && proposalIn(accepted),
    entry: unlessSuspect(entries[position]),
    isDeferred: false,
    isDiskFull,
  }));
}

function later(ballot = "", other = ""): string {
  return ballot > other ? ballot : other;
}

/**
 * Refuses a proposal with an invalid entry. Every later round would adopt it and fail to commit it,
 * which would block the key for good.
 */
export function checkMessage({ key, proposal }: PaxosMessage): void {
  checkKey(key);
  if (proposal === undefined) {
    return;
  }

  if (proposal.entry?.key !== key) {
    throw new DndError("invalid-request", "A proposal lacks an entry of its key");
  }
  checkEntry(proposal.entry);
}
