// Sends a Prepare or an Accept, and collects the votes. paxos/proposer.ts has the protocol.
import { DndError } from "@dnd/api";
import { resultWithin } from "@dnd/async";
import { type Entry, partitionOf, type PaxosMessage, type Vote } from "@dnd/protocol";
import { diskFullError } from "@dnd/store/replica";
import type { NodeContext } from "../context.ts";
import { awaitQuorum } from "../coordinator/quorum/call.ts";
import { SILENCE_THRESHOLD_MS } from "../link/circuit_breaker.ts";
import { EMPTY_VOTE } from "../paxos/acceptor.ts";
import { registerKey } from "../paxos/registers.ts";
import { mayHaveData } from "../replica/digests.ts";
import { restoreKnownValues } from "../replica/known_values.ts";
import type { VoteResponse } from "../replica/replica.ts";
import { trackSuspects } from "../replica/suspect_values.ts";
import { TINY_VALUE_BYTES } from "../size_classes.ts";
import { readLocalCopy } from "./local_copy.ts";

export interface PollOptions {
  /**
   * Whether a Prepare briefly waits for the replicas beyond a majority, to find a write at `w=one`
   * that has reached only a minority. Default: false.
   */
  awaitsAllReplicas?: boolean;
}

/** Sends a Prepare or an Accept to all replicas, and returns the votes of at least a quorum. */
export async function pollQuorum(
  context: NodeContext,
  message: PaxosMessage,
  options: PollOptions & { required: number; signal: AbortSignal },
): Promise<Vote[]> {
  const { hints } = context;
  const { required, signal } = options;
  const partition = partitionOf(message.key);
  const isPrepare = message.proposal === undefined;
  const awaitsAll = isPrepare && options.awaitsAllReplicas === true;
  hints.addForDownReplicas(registerKey(message));

  const known = isPrepare ? await readKnownValue(context, message.key) : undefined;
  const request = known === undefined ? message : { ...message, knownVersion: known.version };

  let isOutbid = false;
  const checkVote = (response: VoteResponse) => {
    const { isDiskFull, abstention, highestBallot } = response.vote;
    if (isDiskFull === true && !isPrepare) {
      throw diskFullError();
    }
    if (abstention !== undefined) {
      throw new DndError("unavailable", abstention);
    }
    restoreKnownValues(response.vote, known);
    isOutbid ||= highestBallot > message.ballot;
    return response;
  };

  const search = awaitsAll
    ? await searchSloppyWrites(context, message.key, () => isOutbid)
    : undefined;
  const { responses, reachedQuorum, shortfall, errorCode } = await awaitQuorum(context, {
    kind: "query",
    partition,
    required,
    signal,
    alsoAwaits: search?.alsoAwaits,
    send: (replica) => replica.vote(request).then(checkVote),
  });

  if (!reachedQuorum) {
    const reason = `fewer than ${required} replicas voted (${shortfall})`;
    throw new DndError(errorCode, `No quorum for ${JSON.stringify(message.key)}: ${reason}`);
  }
  return [...responses.map(({ vote }) => vote), ...(search?.extraVotes ?? [])];
}

/**
 * Returns the local entry, whose version the Prepare names so that acceptors can omit that value
 * from their votes. Returns undefined for a tiny value, for which the saving is negligible.
 */
async function readKnownValue(context: NodeContext, key: string): Promise<Entry | undefined> {
  if (context.placement.liveReplicas(partitionOf(key)).length === 0) {
    return undefined;
  }
  const entry = (await readLocalCopy(context, key))?.record;
  return (entry?.value?.length ?? 0) > TINY_VALUE_BYTES ? entry : undefined;
}

/**
 * Extends a Prepare to find writes at `w=one`, which a majority may lack and the update must build
 * on. The Prepare then awaits every replica unless it is outbid. If this node is a fallback for the
 * key, its entry becomes an extra vote, because it may not have been handed off yet.
 */
async function searchSloppyWrites(
  { map, placement }: NodeContext,
  key: string,
  isOutbid: () => boolean,
): Promise<{ alsoAwaits: () => boolean; extraVotes: Vote[] }> {
  const alsoAwaits = () => !isOutbid();
  const partition = partitionOf(key);
  const isFallback =
    placement.states.stateOf(partition) === "absent" && mayHaveData(map, partition);
  if (!isFallback) {
    return { alsoAwaits, extraVotes: [] };
  }

  const isSuspect = trackSuspects({ map, placement });
  const entry = await resultWithin(map.reader.read(key, "entry"), SILENCE_THRESHOLD_MS);
  const extraVotes = entry === undefined || isSuspect(entry) ? [] : [{ ...EMPTY_VOTE, entry }];
  return { alsoAwaits, extraVotes };
}
