// The acceptor's I/O, for a batch of messages: it stores them, reads the registers, and answers by
// the rules of paxos/acceptor.ts, which explains why that order needs no lock.
import {
  type Entry,
  isInternalKey,
  type Intent,
  ownerOf,
  type PaxosMessage,
  type Vote,
} from "@dnd/protocol";
import { assertInvariant } from "@dnd/store/replica";
import { accept, EMPTY_VOTE, isTooOld, prepare, promise } from "../paxos/acceptor.ts";
import { promiseKey, proposalKey, toRegister } from "../paxos/registers.ts";
import { decodeDecision, entriesOf, isPending } from "../paxos/transaction.ts";
import type { PartitionSet } from "../placement/partition_set.ts";
import { MAX_MESSAGE_BYTES } from "../rpc/transport.ts";
import { isWritable, type ReplicaContext, trackCoverage } from "./replica.ts";
import { trackSuspects } from "./suspect_values.ts";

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
 * @param messages must have passed `checkMessage`
 * @throws {DndError} if the store fails
 */
export async function voteOnAll(
  context: ReplicaContext,
  messages: PaxosMessage[],
): Promise<{ votes: Vote[]; covered: PartitionSet }> {
  const { map, placement } = context;
  const { reader, clock } = map;
  const covered = trackCoverage(placement);
  context.voteTimes.record(messages);
  const isDiskFull = (await map.disk.availableBytes({ allowsRecent: true })) === 0;
  const votes = new Map<PaxosMessage, Vote>();

  const admitted: PaxosMessage[] = [];
  const arrivedAt = clock.earliest();
  for (const message of messages) {
    const { key, ballot } = message;
    if (isTooOld(ballot, arrivedAt)) {
      // Do not even store it. Its register would outlive the sweep that has passed it, and if it is
      // a decision, the tombstone of the abort that has overruled it may have been purged.
      votes.set(message, accept(ballot, undefined, arrivedAt));
    } else if (isDiskFull && needsSpace(message)) {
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

  // Read the clock after the promises, or a pause of this process could hide that a ballot has
  // expired meanwhile. If the members' clocks disagree, use the earlier time, so that a fast clock
  // does not reject a valid ballot.
  const now = clock.earliest();
  const promised: PaxosMessage[] = [];
  const intents: PaxosMessage[] = [];
  admitted.forEach((message, position) => {
    const rule = message.proposal === undefined ? prepare : accept;
    const answer = rule(message.ballot, promises[position]?.version, now);
    if (answer === "promise") {
      promised.push(message);
    } else {
      votes.set(message, answer);
    }
    if (message.proposal?.lock !== undefined) {
      intents.push(message);
    }
  });
  if (intents.length > 0) {
    placement.recordIntent(clock.latest());
    await addNewerEntries(context, intents, votes, onUnreadable);
  }

  const answers =
    promised.length === 0 ? [] : await answerPrepares(context, promised, isDiskFull, onUnreadable);
  promised.forEach((message, position) => votes.set(message, answers[position] ?? DEFERRED_VOTE));

  // Abstain for every key with an unreadable record. The votes above treat such a record as absent,
  // which could hide a promise or a decided value.
  const voteOn = (message: PaxosMessage) => {
    const vote = votes.get(message);
    assertInvariant(vote !== undefined, "an acceptor answers every message");
    return unreadable.has(message.key) ? UNREADABLE_VOTE : vote;
  };
  return { votes: messages.map(voteOn), covered: covered() };
}

function needsSpace({ proposal }: PaxosMessage): boolean {
  const decided = proposal?.decision && entriesOf(decodeDecision(proposal.decision));
  return [proposal?.entry, ...(decided ?? [])].some((entry) => entry?.value !== undefined);
}

/**
 * Adds its key's entry to each vote on an intent, if that is newer than the base, or else defers
 * it.
 */
async function addNewerEntries(
  context: Pick<ReplicaContext, "map" | "placement">,
  intents: readonly PaxosMessage[],
  votes: Map<PaxosMessage, Vote>,
  onUnreadable: (key: string) => void,
): Promise<void> {
  const { reader } = context.map;
  const isSuspect = trackSuspects(context);
  const keys = intents.map(({ key }) => key);
  const headers = await reader.readAll(keys, "header", onUnreadable);

  let bytes = 0;
  for (const [position, message] of intents.entries()) {
    const header = headers[position];
    if (!isPending(message.proposal?.lock as Intent, header?.version)) {
      continue;
    }
    if (bytes > MAX_MESSAGE_BYTES) {
      votes.set(message, DEFERRED_VOTE);
      continue;
    }
    bytes += header?.size ?? 0;
    const [entry] = await reader.readAll([message.key], "entry", onUnreadable);
    votes.set(message, {
      ...(votes.get(message) as Vote),
      entry: isSuspect(entry) ? undefined : entry,
    });
  }
}

/** Returns the votes for as many promised Prepares as fit into a response, and at least one. */
async function answerPrepares(
  context: ReplicaContext,
  prepares: readonly PaxosMessage[],
  isDiskFull: boolean,
  onUnreadable: (key: string) => void,
): Promise<Vote[]> {
  const { reader } = context.map;
  const isSuspect = trackSuspects(context);
  const unlessSuspect = (entry: Entry | undefined) => (isSuspect(entry) ? undefined : entry);

  // Read the headers first. Their sizes show how many votes fit into the response, and the reads
  // below can then skip the values that do not exist.
  const keys = prepares.map(({ key }) => key);
  const proposalKeys = keys.map(proposalKey);
  const headers = await reader.readAll(keys.concat(proposalKeys), "header", onUnreadable);

  let count = 0;
  for (let bytes = 0; count < keys.length && bytes <= MAX_MESSAGE_BYTES; count++) {
    bytes += (headers[count]?.size ?? 0) + (headers[keys.length + count]?.size ?? 0);
  }

  // Read the proposal before the entry. A proposal may be removed as soon as the entry covers it,
  // so in the other order a vote could have the old entry and no proposal, and miss the result.
  const proposals = await reader.readAll(proposalKeys.slice(0, count), "entry", onUnreadable);
  const entries = await reader.readAll(keys.slice(0, count), "entry", onUnreadable);

  // Look for an intent that has arrived between those reads, whose ballot then refuses the Prepare.
  // The entry may be pending, and a round that changes nothing would report it without waiting.
  const intentKeys = keys.slice(0, count).filter((key) => context.intents.mayHave(key));
  const intents =
    intentKeys.length === 0
      ? []
      : await reader.readAll(intentKeys.map(proposalKey), "header", onUnreadable);

  return proposals.map(unlessSuspect).map((accepted, position) => {
    const message = prepares[position] as PaxosMessage;
    const entry = unlessSuspect(entries[position]);
    const intentBallot = intents[intentKeys.indexOf(message.key)]?.version;
    return promise(message, { accepted, entry, intentBallot, isDiskFull });
  });
}
