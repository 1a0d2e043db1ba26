import type { ReplicationEmitter } from "./events.ts";
import type { HintStore } from "./hints/hint_store.ts";
import type { PauseDetector } from "./link/pause_detector.ts";
import type { Sweep } from "./link/sweep.ts";
import type { Shrinker } from "./paxos/shrinking.ts";
import type { Settler } from "./paxos/transaction.ts";
import type { PeerTable } from "./peers/peer_table.ts";
import type { RemoteReplica } from "./peers/remote_replica.ts";
import type { ReportTable } from "./peers/report_table.ts";
import type { InboundValues } from "./replica/inbound_values.ts";
import type { LocalReplica } from "./replica/local_replica.ts";
import type { Quarantine } from "./replica/quarantine.ts";
import type { ReplicaContext } from "./replica/replica.ts";

/** The local replica and the links to the peers, which coordinators and background work share. */
export interface NodeContext extends ReplicaContext {
  readonly localReplica: LocalReplica;
  readonly quarantine: Quarantine;
  readonly inbound: InboundValues;
  readonly rpc: PeerTable;
  readonly reports: ReportTable;
  readonly hints: HintStore;
  readonly events: ReplicationEmitter;
  readonly settler: Settler;
  readonly shrinker: Shrinker;
  readonly pauses: PauseDetector;
  /** Watches the exchanges that are waiting for replicas. */
  readonly sweep: Sweep;
  readonly maxReceipts?: number | undefined;
}

/** A member, as a coordinator uses it. Every request to it is idempotent. */
export type Replica = LocalReplica | RemoteReplica;

/** Returns the replica of this node or of a peer. Undefined if the peer is unknown or down. */
export function replicaOf(context: NodeContext, memberId: string): Replica | undefined {
  const { placement, rpc } = context;
  if (memberId === placement.self.id) {
    return context.localReplica;
  }
  const peer = placement.findPeer(memberId);
  return peer?.isAlive === true ? rpc.to(peer) : undefined;
}
