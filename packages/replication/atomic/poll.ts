// Sends a Prepare or an Accept, and collects the votes. paxos/proposer.ts has the protocol.
import { DndError } from "@dnd/api";
import { type Entry, partitionOf, type PaxosMessage, type Vote } from "@dnd/protocol";
import { diskFullError } from "@dnd/store/replica";
import type { NodeContext } from "../context.ts";
import { awaitQuorum } from "../coordinator/quorum/call.ts";
import { registerKey } from "../paxos/registers.ts";
import { restoreKnownValues } from "../replica/known_values.ts";
import type { VoteResponse } from "../replica/replica.ts";
import { TINY_VALUE_BYTES } from "../rpc/size_classes.ts";
import { readLocalCopy } from "./local_copy.ts";

export interface PollOptions {
  /** Whether a Prepare briefly waits for this node's vote after a quorum. Default: false. */
  awaitsOwnVote?: boolean;
}

/** Sends a Prepare or an Accept to all replicas, and returns the votes of at least a quorum. */
export async function pollQuorum(
  context: NodeContext,
  message: PaxosMessage,
  options: PollOptions & { required: number; signal: AbortSignal },
): Promise<Vote[]> {
  const { placement, hints } = context;
  const { required, signal } = options;
  const partition = partitionOf(message.key);
  const isPrepare = message.proposal === undefined;
  const awaitsOwnVote = isPrepare && options.awaitsOwnVote === true;
  hints.addForDownReplicas(registerKey(message));

  const known = isPrepare ? await readKnownValue(context, message.key) : undefined;
  const request = known === undefined ? message : { ...message, knownVersion: known.version };

  // Once one disk is full, wait for all votes. The proposer can then tell whether enough disks have
  // space, and fail before an Accept that would leave the outcome unknown.
  let hasFullDisk = false;
  const alsoAwaits = (id: string) => hasFullDisk || (awaitsOwnVote && id === placement.self.id);

  const checkVote = (response: VoteResponse) => {
    const { isDiskFull, abstention } = response.vote;
    if (isDiskFull === true && !isPrepare) {
      throw diskFullError();
    }
    if (abstention !== undefined) {
      throw new DndError("unavailable", abstention);
    }
    restoreKnownValues(response.vote, known);
    hasFullDisk ||= isDiskFull === true;
    return response;
  };

  const { responses, reachedQuorum, shortfall, errorCode } = await awaitQuorum(context, {
    kind: "query",
    partition,
    required,
    signal,
    alsoAwaits,
    send: (replica) => replica.vote(request).then(checkVote),
  });

  if (!reachedQuorum) {
    const reason = `fewer than ${required} replicas voted (${shortfall})`;
    throw new DndError(errorCode, `No quorum for ${JSON.stringify(message.key)}: ${reason}`);
  }
  return responses.map(({ vote }) => vote);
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
