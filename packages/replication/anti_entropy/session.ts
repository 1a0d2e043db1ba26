// The plan and the state of an anti-entropy session, which sync.ts and repair.ts share.
import type { Priority, Semaphore } from "@dnd/async";
import type { RpcRequest, RpcResponse } from "@dnd/protocol";
import type { CompleteDigests } from "@dnd/store/replica";
import type { NodeContext } from "../context.ts";
import type { HintDelivery } from "../hints/hint_delivery.ts";
import type { Peer } from "../peer.ts";
import { inSyncPartitionsOf } from "../peers/remote_replica.ts";
import type { PartitionSet } from "../placement/partition_set.ts";
import type { SizeEstimate } from "./size_estimate.ts";

/** What a session does if the two replicas of a partition differ. It is fixed for the session. */
export interface PartitionPlan {
  /**
   * `push` only sends entries, as in a handoff. `exchange` also pulls them. `merge` pulls even from
   * a peer that is not in sync.
   */
  mode: "push" | "exchange" | "merge";
  /** If false, the difference is only reported. */
  isRepairDue: boolean;
  /**
   * Whether equal values are enough while either side removes registers or tombstones. Nearly every
   * bucket then differs, and a scan would find only records that are about to go. Default: false.
   */
  yieldsToSweep?: boolean;
  /** Whether the partition's last repair has left out an unreadable key. */
  wasUnreadable?: boolean;
}

/** What the concurrent sessions of a cycle share. */
export interface SharedRepairs {
  /** The partitions that the cycle repairs, with any peer. */
  admitted: Set<number>;
  /** The summed cost of the admitted partitions, which `MAX_PARTITIONS_PER_CYCLE` limits. */
  cost: number;
  /** Lets one session repair at a time. Otherwise each would fetch the same missing entries. */
  mutex: Semaphore;
  /** Whether some partitions have caught up in this cycle, and others are waiting for the next. */
  isCatchingUp: boolean;
  hints: Pick<HintDelivery, "awaitClusterHints">;
}

export interface SessionPlan {
  /** The partitions to compare, in ascending order. */
  partitions: ReadonlyMap<number, PartitionPlan>;
  /** The cycle's state. If absent, the session has no partition limit and waits for no hints. */
  shared?: SharedRepairs;
  /** The priority of the work on this node and on the peer. Default: `paced`. */
  readonly priority?: Priority;
  /** The timeout of each RPC. Default: `RPC_TIMEOUT_MS`. */
  timeoutMs?: number;
  /** Abandons the session. */
  signal: AbortSignal;
}

export interface PartitionOutcome {
  /**
   * - `skipped`: not in the plan, or different because of the peer's bootstrap
   * - `deferred`: different, and left to a later session
   * - `unreadable`: repaired, apart from keys that either side cannot read
   * - `identical`: the digests were equal
   * - `reconciled`: repaired, apart from concurrent writes
   * - `refused`: reconciled, but the peer still lacks values, because its disk is full
   */
  status: "skipped" | "deferred" | "unreadable" | "identical" | "reconciled" | "refused";
  /** Whether only values were compared, because of a sweep. Tombstones and registers may differ. */
  valuesOnly: boolean;
  /** Whether the repair has changed either store. */
  hasMovedEntries: boolean;
  /** Whether the peer was in sync when the session began. */
  isPeerInSync: boolean;
  /** Whether the peer was then about to release the partition. */
  isPeerDraining: boolean;
}

export interface Session extends NodeContext, SessionPlan {
  peer: Peer;
  digests: CompleteDigests;
  peerDigests: BigUint64Array;
  /** The partitions for which the peer has been in sync in every response. */
  stillInSync: PartitionSet;
  /** The partitions with a key that was left out, because either side cannot read it. */
  unreadable: Set<number>;
  /** The partitions with a suspect value that the peer lacks. */
  suspected: Set<number>;
  /** The partitions with a value that is left to another sender, or to a later session. */
  unfinished: Set<number>;
  isPeerFull: boolean;
  isEitherSweeping: boolean;
  size: SizeEstimate;
  outcomeOf: (partition: number) => PartitionOutcome;
}

type RepairRpc = "GetDigests" | "ListVersions" | "Offer" | "Read" | "Repair";

/** Runs a slice of the session's local work through the pacer. */
export function paced<T>(
  { pacer, priority, signal }: Session,
  slice: () => Promise<T>,
): Promise<T> {
  return pacer.run(slice, { priority, signal });
}

export function shouldPull({ partitions }: Session, partition: number): boolean {
  return (partitions.get(partition)?.mode ?? "push") !== "push";
}

export async function callPeer<Name extends RepairRpc>(
  session: Session,
  name: Name,
  request: RpcRequest<Name>,
): Promise<RpcResponse<Name>> {
  const { rpc, peer, signal, timeoutMs } = session;
  const response = await rpc.to(peer).call(name, request, { signal, timeoutMs });
  session.stillInSync = session.stillInSync.intersection(inSyncPartitionsOf(response));
  return response;
}
