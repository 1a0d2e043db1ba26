// Quorums (Dynamo, section 4.5).
//
// Unlike Dynamo's sloppy quorums, these are strict: only in-sync replicas count, so any two quorums
// of a partition intersect. That also holds during rebalancing, because a quorum is a majority of
// all members that the routing table lists for the partition, old and new. rebalance/transfer.ts
// has the other half of the argument.
//
// A coordinator waits only while a quorum may still form: for a response, for a transfer, or to
// learn the state of a member. Once too many replicas are known to have failed, it gives up.
import { type ConsistencyLevel, DndError, hasCode } from "@dnd/api";
import { offAbort, onAbort, sleep } from "@dnd/async";
import type { NodeContext } from "../context.ts";
import { displayName, type Peer } from "../peer.ts";
import type { PartitionSet } from "../placement/partition_set.ts";
import type { Placement } from "../placement/placement.ts";
import { SILENCE_THRESHOLD_MS } from "../rpc/circuit_breaker.ts";
import type { ReplicaResponse } from "../rpc/peer_channel.ts";
import { isOverload, isRpcError } from "../rpc/transport.ts";

export interface QuorumResult<T = ReplicaResponse> {
  responses: T[];
  reachedQuorum: boolean;
  /** Whether one of the responses is from this node. */
  includesSelf: boolean;
  /** Names the replicas that did not count, each with the reason. Empty if there is a quorum. */
  shortfall: string;
  /** The code with which to report a missed quorum. */
  errorCode: "quorum-unavailable" | "storage-full";
}

/** What has become of the request on each replica, by member id. */
interface Tally {
  responses: Map<string, ReplicaResponse>;
  /** The error of the latest attempt, if that has failed. */
  errors: Map<string, Error>;
}

/** How an update varies the wait for a quorum. */
export interface QuorumHooks {
  /** Selects the replicas that get up to 250 ms more after the quorum, if they are responsive. */
  alsoAwaits?: ((memberId: string) => boolean) | undefined;
  /** Called, possibly many times, while the responsive in-sync replicas are no majority. */
  onNoMajority?: (() => void) | undefined;
}

interface QuorumRequest<T = ReplicaResponse> extends QuorumHooks {
  partition: number;
  /** How many in-sync replicas must respond. */
  required: number;
  signal: AbortSignal;
  /** Executes the request on this node. */
  local: () => Promise<T>;
  /** Sends the request to a peer. It may be repeated, so it must be idempotent. */
  remote: (peer: Peer) => Promise<T>;
  /**
   * Contacts only as many replicas as needed at first, and the rest after this delay or a failure
   * (Dean and Barroso, "The Tail at Scale", 2013). Default: all of them at once.
   */
  hedgeDelayMs?: number;
}

/**
 * If no replica is caught up, as when all disks are full, a quorum of stale ones answers a plain
 * read. One alone may not, because a fallback member may have accepted writes in its absence.
 */
export const MIN_STALE_REPLICAS = 2;

const RETRY_DELAY_MS = 200;
const JOIN_POLL_INTERVAL_MS = 20;

const NOT_CONTACTED = new Error("down");

/**
 * Whether a level needs a quorum. `quorum` does so even with a replication factor of one, because
 * previous replicas may not have handed the partition off yet.
 */
export function needsQuorum(level: ConsistencyLevel): boolean {
  return level !== "one" && level !== 1;
}

export function majorityOf(replicaCount: number): number {
  return Math.floor(replicaCount / 2) + 1;
}

/**
 * Converts a consistency level to a number of replicas. A new node first waits until it has learned
 * the replication factor.
 *
 * @throws {DndError} `invalid-argument`; `quorum-unavailable` if the node has not joined
 */
export async function requiredResponses(
  placement: Placement,
  level: ConsistencyLevel,
  partition: number,
  signal: AbortSignal,
): Promise<number> {
  if (!needsQuorum(level)) {
    return 1;
  }

  const isPositiveInteger = Number.isInteger(Number(level)) && Number(level) >= 1;
  if (level !== "quorum" && level !== "all" && !isPositiveInteger) {
    const remedy = "use one, quorum, all, or an integer from 1";
    const message = `Cannot use the consistency level ${String(level)}: ${remedy}`;
    throw new DndError("invalid-argument", message);
  }

  if (!hasJoined(placement)) {
    await awaitJoined(placement, signal);
  }

  const replicaCount = placement.preferenceList(partition).length;
  if (level === "all") {
    return replicaCount;
  }
  if (level === "quorum") {
    return majorityOf(replicaCount);
  }
  if (Number(level) > replicaCount) {
    const message = `Cannot require ${level} replicas: the key has only ${replicaCount}`;
    throw new DndError("invalid-argument", message);
  }
  return Number(level);
}

/**
 * Sends a request to the replicas of a partition, and waits until a quorum has responded, a quorum
 * has become impossible, or the signal aborts. Replicas that fail or are not in sync yet are
 * retried, and replicas that enter the routing table in the meantime are included.
 */
export async function awaitQuorum<T extends ReplicaResponse>(
  context: NodeContext,
  request: QuorumRequest<T>,
): Promise<QuorumResult<T>> {
  const { placement } = context;
  const { partition, required, signal, hedgeDelayMs, alsoAwaits, onNoMajority } = request;
  const responses = new Map<string, T>();
  const errors = new Map<string, Error>();
  const tally = { responses, errors };
  /** When each replica may be contacted again. That is never while its request is outstanding. */
  const retryAt = new Map<string, number>();
  let outstanding = 0;
  let isOverdue = false;
  let isFinished = false;
  let wakeUp = (): void => {};

  const replicaIds = () => placement.routingTable.replicasOf(partition);
  const reachedQuorum = () => isQuorum(responses, replicaIds(), required);

  /** The replicas to contact first. Undefined once the request goes to all of them. */
  let firstChoice =
    hedgeDelayMs === undefined ? undefined : chooseQuorum(context, partition, required);

  const contact = async (id: string) => {
    retryAt.set(id, Infinity);
    outstanding++;
    const outcome = await sendTo(placement, id, request);
    outstanding--;
    if (isFinished) {
      return;
    }

    if (outcome instanceof Error) {
      errors.set(id, outcome);
    } else {
      errors.delete(id);
      responses.set(id, outcome);
    }

    const counts = !(outcome instanceof Error) && outcome.isInSync;
    if (!counts) {
      retryAt.set(id, performance.now() + RETRY_DELAY_MS);
    }
    if (!counts || outstanding === 0) {
      firstChoice = undefined;
    }
    wakeUp();
  };

  // The timer also covers retries, and a routing table that changes while nothing is outstanding.
  const recheck = () => {
    isOverdue = true;
    firstChoice = undefined;
    wakeUp();
  };
  const recheckTimer = setInterval(recheck, hedgeDelayMs ?? RETRY_DELAY_MS / 2);
  onAbort(signal, recheck);

  let graceTimer: NodeJS.Timeout | undefined;
  let hasGraceEnded = false;
  const isStraggler = (id: string) =>
    alsoAwaits?.(id) === true && !responses.has(id) && !errors.has(id) && isResponsive(context, id);
  const awaitsStragglers = () =>
    alsoAwaits !== undefined && !hasGraceEnded && replicaIds().some(isStraggler);

  while (!signal.aborted) {
    if (reachedQuorum()) {
      if (!awaitsStragglers()) {
        break;
      }
      graceTimer ??= setTimeout(() => {
        hasGraceEnded = true;
        wakeUp();
      }, SILENCE_THRESHOLD_MS);
    }

    for (const id of firstChoice ?? replicaIds()) {
      const dueAt = retryAt.get(id);
      if (dueAt === undefined || (dueAt !== Infinity && dueAt <= performance.now())) {
        void contact(id);
      }
    }
    await new Promise<void>((resolve) => {
      wakeUp = resolve;
    });

    if (onNoMajority !== undefined && !hasResponsiveMajority(context, partition, tally)) {
      onNoMajority();
    }

    // Responses that are on their way get a moment, so that the error blames no healthy replica.
    const canJudge = isOverdue || (errors.size > 0 && outstanding === 0);
    if (canJudge && isHopeless(context, request, tally)) {
      break;
    }
  }

  clearInterval(recheckTimer);
  clearTimeout(graceTimer);
  offAbort(signal, recheck);
  const result: QuorumResult<T> = {
    responses: [...responses.values()],
    reachedQuorum: reachedQuorum(),
    includesSelf: responses.has(placement.self.id),
    shortfall: "",
    errorCode: "quorum-unavailable",
  };
  if (!result.reachedQuorum) {
    result.shortfall = describeShortfall(context, partition, tally);
    if ([...errors.values()].some((error) => hasCode(error, "storage-full"))) {
      result.errorCode = "storage-full";
    }
  }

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
  context: NodeContext,
  partition: number,
  required: number,
): string[] | undefined {
  const { placement } = context;
  const selfId = placement.self.id;
  const ids = placement.routingTable.replicasOf(partition);
  const size = Math.max(required, majorityOf(ids.length));
  const start = Math.max(
    0,
    ids.findIndex((id) => id >= selfId),
  );

  const chosen: string[] = [];
  for (let offset = 0; offset < ids.length && chosen.length < size; offset++) {
    const id = ids[(start + offset) % ids.length] as string;
    if (isResponsive(context, id)) {
      chosen.push(id);
    }
  }
  return chosen.length < size ? undefined : chosen;
}

/** Whether a member, which may be this node, can be expected to respond promptly. */
function isResponsive({ map, placement, rpc }: NodeContext, id: string): boolean {
  if (id === placement.self.id) {
    return !map.writer.isStalled;
  }
  const peer = placement.findPeer(id);
  return peer?.isAlive === true && rpc.to(peer).isResponsive;
}

/**
 * Whether there will be a majority if the responsive replicas that have yet to answer are in sync.
 */
export function hasResponsiveMajority(
  context: NodeContext,
  partition: number,
  tally?: Tally,
): boolean {
  const { placement } = context;
  const replicaIds = placement.routingTable.replicasOf(partition);
  // If this node is the only replica, giving up on its stalled disk would gain nothing.
  const isSoleReplica = replicaIds.every((id) => id === placement.self.id);
  const expected = new Map(tally?.responses);
  for (const id of replicaIds) {
    if (
      !expected.has(id) &&
      tally?.errors.has(id) !== true &&
      (isSoleReplica || isResponsive(context, id))
    ) {
      expected.set(id, { isInSync: true });
    }
  }
  return isQuorum(expected, replicaIds, majorityOf(placement.preferenceList(partition).length));
}

export function countInSync(responses: readonly ReplicaResponse[]): number {
  return responses.filter(({ isInSync }) => isInSync).length;
}

/** A member that fails still counts in the size of the quorum, and is retried. Never rejects. */
async function sendTo<T>(
  placement: Placement,
  id: string,
  request: QuorumRequest<T>,
): Promise<T | Error> {
  try {
    if (id === placement.self.id) {
      return await request.local();
    }
    const peer = placement.findPeer(id);
    return peer?.isAlive === true ? await request.remote(peer) : NOT_CONTACTED;
  } catch (error) {
    return error as Error;
  }
}

/**
 * Whether the in-sync responses are a majority of the replicas that may be in sync. A replica that
 * has not responded may be, so it stays in the denominator. A response from a member that has
 * released the partition since is ignored.
 */
export function isQuorum(
  responses: ReadonlyMap<string, ReplicaResponse>,
  replicaIds: readonly string[],
  required: number,
): boolean {
  if (responses.size < required) {
    return false;
  }

  const inSync = replicaIds.filter((id) => responses.get(id)?.isInSync === true).length;
  const notInSync = replicaIds.filter((id) => responses.get(id)?.isInSync === false).length;
  const possiblyInSync = replicaIds.length - notInSync;
  return inSync >= required && inSync > possiblyInSync / 2;
}

/** Like {@linkcode isQuorum}, for the pages of a list or a scan, which cover many partitions. */
export function isCoveredByQuorum(
  { routingTable }: Placement,
  pages: ReadonlyMap<string, { covered: PartitionSet }>,
  partition: number,
  required: number,
): boolean {
  const responses = new Map(
    [...pages].map(([id, { covered }]) => [id, { isInSync: covered.has(partition) }]),
  );
  return isQuorum(responses, routingTable.replicasOf(partition), required);
}

/**
 * Whether there can be no quorum, even if all replicas respond that have not failed. A bootstrap
 * cannot help if half of the replicas that may be in sync have failed, as it needs a majority too.
 */
function isHopeless(
  context: NodeContext,
  { partition, required }: QuorumRequest,
  tally: Tally,
): boolean {
  const { placement, rpc } = context;
  if (rpc.isClosed) {
    return true;
  }

  const registered = placement.routingTable.replicasOf(partition);
  const candidates = [...new Set([...registered, ...placement.preferenceList(partition)])];
  const failed = candidates.filter((id) => hasFailed(context, id, tally));
  if (failed.length === 0) {
    return false;
  }

  const possiblyInSync = registered.filter((id) => tally.responses.get(id)?.isInSync !== false);
  const lost = possiblyInSync.filter((id) => failed.includes(id));
  const isMajorityLost = lost.length > 0 && lost.length >= possiblyInSync.length / 2;
  return isMajorityLost || candidates.length - failed.length < required;
}

/** Whether it is pointless to wait for a replica. Overload and transfers pass, so they are not. */
function hasFailed({ placement, rpc }: NodeContext, id: string, tally: Tally): boolean {
  if (tally.responses.get(id)?.isInSync === true) {
    return false;
  }

  const peer = placement.findPeer(id);
  if (peer !== undefined && rpc.to(peer).isKnownUnreachable) {
    return true;
  }

  const error = tally.errors.get(id);
  if (isRpcError(error)) {
    return error.code === "internal" || error.code === "storage-full";
  }
  return id === placement.self.id && error !== undefined && !isOverload(error);
}

function describeShortfall({ placement }: NodeContext, partition: number, tally: Tally): string {
  const describe = (id: string) => {
    const peer = placement.findPeer(id);
    if (peer === undefined && id !== placement.self.id) {
      return `member ${id}: not discovered yet`;
    }

    const name = peer === undefined ? "this node" : displayName(peer);
    const status = tally.responses.has(id) ? "not in sync" : "no response";
    return `${name}: ${peer?.isAlive === false ? "down" : (tally.errors.get(id)?.message ?? status)}`;
  };

  const registered = placement.routingTable.replicasOf(partition);
  const candidates = new Set([...registered, ...placement.preferenceList(partition)]);
  const missing = [...candidates].filter((id) => tally.responses.get(id)?.isInSync !== true);
  return missing.map(describe).join("; ");
}

/** Whether this node may coordinate quorum requests. */
export function hasJoined(placement: Placement): boolean {
  return placement.isInitialized && !placement.awaitsFirstPeer;
}

async function awaitJoined(placement: Placement, signal: AbortSignal): Promise<void> {
  while (!hasJoined(placement) && !placement.isProvisional && !signal.aborted) {
    await sleep(JOIN_POLL_INTERVAL_MS);
  }

  if (!hasJoined(placement)) {
    const message = "Cannot reach a quorum: this node has not joined its cluster. Check its seeds";
    throw new DndError("quorum-unavailable", message);
  }
}
