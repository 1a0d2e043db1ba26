// Quorums (Dynamo, section 4.5).
//
// Unlike Dynamo's sloppy quorums, these are strict: only in-sync replicas count, so any two quorums
// of a partition intersect. That also holds during rebalancing, because a quorum is a majority of
// all members that the routing table lists for the partition, old and new. rebalance/transfer.ts
// has the other half of the argument.
import { offAbort, onAbort } from "@dnd/store/internal";
import { sleep } from "../_async.ts";
import { ReplicationError } from "../errors.ts";
import type { Member } from "../member.ts";
import type { Placement } from "../placement/placement.ts";
import type { ReplicaResponse } from "../rpc/peer_channel.ts";

/**
 * How many replicas must respond to a request (Dynamo's R and W): `one`, a majority (`quorum`),
 * `all`, or a number. Every level above one also waits for a majority.
 */
export type ConsistencyLevel = number | "one" | "quorum" | "all";

export interface QuorumOptions {
  /** How many in-sync replicas must respond. */
  required: number;
  signal: AbortSignal;
}

export interface QuorumResult {
  responses: ReplicaResponse[];
  reachedQuorum: boolean;
}

interface QuorumRequest extends QuorumOptions {
  partition: number;
  /** Executes the request on this node. */
  local: () => Promise<ReplicaResponse>;
  /** Sends the request to a peer. It may be repeated, so it must be idempotent. */
  remote: (peer: Member) => Promise<ReplicaResponse>;
  /** Contacts only as many replicas as needed, at first. Default: all of them at once. */
  hedging?: Hedging;
}

/** Hedged requests (Dean and Barroso, "The Tail at Scale", 2013). */
interface Hedging {
  /** The remaining replicas are contacted after this delay, or when one of the first has failed. */
  delayMs: number;
  isResponsive: (peer: Member) => boolean;
}

interface ConsistencyRequest {
  level: ConsistencyLevel;
  partition: number;
  signal: AbortSignal;
}

const RETRY_DELAY_MS = 200;
const JOIN_POLL_INTERVAL_MS = 20;

/**
 * Whether a level needs a quorum. `quorum` does so even with a replication factor of one, because
 * previous replicas may not have handed the partition off yet.
 */
export function needsQuorum(level: ConsistencyLevel): boolean {
  return level !== "one" && level !== 1;
}

/**
 * Converts a consistency level to a number of replicas. A new node first waits until it has learned
 * the replication factor.
 *
 * @throws {ReplicationError} `invalid-argument`; `quorum-unavailable` if the node has not joined
 */
export async function requiredResponses(
  placement: Placement,
  { level, partition, signal }: ConsistencyRequest,
): Promise<number> {
  if (!needsQuorum(level)) {
    return 1;
  }

  const isPositiveInteger = Number.isInteger(Number(level)) && Number(level) >= 1;
  if (level !== "quorum" && level !== "all" && !isPositiveInteger) {
    const remedy = "use one, quorum, all, or an integer from 1";
    const message = `Cannot use the consistency level ${String(level)}: ${remedy}`;
    throw new ReplicationError("invalid-argument", message);
  }

  await awaitJoined(placement, signal);

  const replicaCount = placement.preferenceList(partition).length;
  if (level === "all") {
    return replicaCount;
  }
  if (level === "quorum") {
    return Math.floor(replicaCount / 2) + 1;
  }
  if (Number(level) > replicaCount) {
    const message = `Cannot require ${level} replicas: the key has only ${replicaCount}`;
    throw new ReplicationError("invalid-argument", message);
  }
  return Number(level);
}

/**
 * Sends a request to the replicas of a partition, and waits until a quorum has responded or the
 * signal aborts. Replicas that fail or are not in sync yet are retried, and replicas that enter the
 * routing table in the meantime are included.
 */
export async function awaitQuorum(
  placement: Placement,
  request: QuorumRequest,
): Promise<QuorumResult> {
  const { partition, required, signal, hedging } = request;
  const responses = new Map<string, ReplicaResponse>();
  /** When each replica may be contacted again. That is never while its request is outstanding. */
  const retryAt = new Map<string, number>();
  let outstanding = 0;
  let isFinished = false;
  let wakeUp = (): void => {};

  const replicaIds = () => placement.routingTable.replicasOf(partition);
  const reachedQuorum = () => isQuorum(responses, { replicaIds: replicaIds(), required });

  /** The replicas to contact first. Undefined once the request goes to all of them. */
  let firstChoice = hedging && chooseQuorum(placement, { ...hedging, partition, required });

  const contact = async (id: string) => {
    retryAt.set(id, Infinity);
    outstanding++;
    const response = await sendTo(id, { placement, request });
    outstanding--;
    if (isFinished) {
      return;
    }

    if (response !== undefined) {
      responses.set(id, response);
    }
    if (response?.isInSync !== true) {
      retryAt.set(id, performance.now() + RETRY_DELAY_MS);
    }
    if (response?.isInSync !== true || outstanding === 0) {
      firstChoice = undefined;
    }
    wakeUp();
  };

  // The timer also covers retries, and a routing table that changes while nothing is outstanding.
  const recheck = () => {
    firstChoice = undefined;
    wakeUp();
  };
  const recheckTimer = setInterval(recheck, hedging?.delayMs ?? RETRY_DELAY_MS / 2);
  onAbort(signal, recheck);

  while (!reachedQuorum() && !signal.aborted) {
    for (const id of firstChoice ?? replicaIds()) {
      const dueAt = retryAt.get(id);
      if (dueAt === undefined || (dueAt !== Infinity && dueAt <= performance.now())) {
        void contact(id);
      }
    }
    await new Promise<void>((resolve) => {
      wakeUp = resolve;
    });
  }

  clearInterval(recheckTimer);
  offAbort(signal, recheck);
  const result = { responses: [...responses.values()], reachedQuorum: reachedQuorum() };

  // A request to a slow replica outlives this call, and must not keep the values in memory.
  isFinished = true;
  responses.clear();
  return result;
}

/**
 * Chooses just enough replicas for a quorum: this node, then the responsive peers that follow it in
 * the order of ids. That spreads the load evenly, but lets a coordinator's reads share few RPCs.
 *
 * @returns undefined if too few replicas are responsive
 */
function chooseQuorum(
  placement: Placement,
  { partition, required, isResponsive }: Hedging & { partition: number; required: number },
): string[] | undefined {
  const selfId = placement.self.id;
  const ids = placement.routingTable.replicasOf(partition).sort();
  const rotated = [...ids.filter((id) => id >= selfId), ...ids.filter((id) => id < selfId)];

  const candidates = rotated.filter((id) => {
    const peer = placement.findPeer(id);
    return id === selfId || (peer?.isAlive === true && isResponsive(peer));
  });
  const size = Math.max(required, Math.floor(ids.length / 2) + 1);
  return candidates.length < size ? undefined : candidates.slice(0, size);
}

export function countInSync(responses: readonly ReplicaResponse[]): number {
  return responses.filter(({ isInSync }) => isInSync).length;
}

/**
 * Returns undefined if the member is unknown, is down, or fails. Such a member still counts in the
 * size of the quorum, and is retried.
 */
async function sendTo(
  id: string,
  { placement, request }: { placement: Placement; request: QuorumRequest },
): Promise<ReplicaResponse | undefined> {
  try {
    if (id === placement.self.id) {
      return await request.local();
    }
    const peer = placement.findPeer(id);
    return peer?.isAlive === true ? await request.remote(peer) : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Whether the in-sync responses are a majority of the replicas that may be in sync. A replica that
 * has not responded may be, so it stays in the denominator. A response from a member that has
 * released the partition since is ignored.
 */
function isQuorum(
  responses: ReadonlyMap<string, ReplicaResponse>,
  { replicaIds, required }: { replicaIds: string[]; required: number },
): boolean {
  const inSync = replicaIds.filter((id) => responses.get(id)?.isInSync === true).length;
  const notInSync = replicaIds.filter((id) => responses.get(id)?.isInSync === false).length;
  const possiblyInSync = replicaIds.length - notInSync;
  return inSync >= required && inSync > possiblyInSync / 2;
}

async function awaitJoined(placement: Placement, signal: AbortSignal): Promise<void> {
  const hasJoined = () => placement.isInitialized && !placement.awaitsFirstPeer;
  while (!hasJoined() && !placement.isProvisional && !signal.aborted) {
    await sleep(JOIN_POLL_INTERVAL_MS);
  }

  if (!hasJoined()) {
    const message = "Cannot reach a quorum: this node has not joined its cluster. Check its seeds";
    throw new ReplicationError("quorum-unavailable", message);
  }
}
