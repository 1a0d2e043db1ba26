import type { ConsistencyLevel } from "@dnd/api";
import type { ReplicationEmitter } from "../events.ts";
import type { InboundValues } from "../replica/inbound_values.ts";
import type { LocalReplica } from "../replica/local_replica.ts";
import type { Quarantine } from "../replica/quarantine.ts";
import type { ReplicaContext } from "../replica/replica.ts";
import type { RpcClient } from "./client.ts";
import type { HintStore } from "./hint_store.ts";
import type { PeerChannel } from "./peer_channel.ts";

/** This node's replica, and its means of reaching the others. The layers above build on both. */
export interface NodeContext extends ReplicaContext {
  readonly localReplica: LocalReplica;
  readonly quarantine: Quarantine;
  readonly inbound: InboundValues;
  readonly rpc: RpcClient;
  readonly hints: HintStore;
  readonly events: ReplicationEmitter;
  /** How many reads of each level are waiting for a replica to send their value. */
  readonly waitingReads: Map<ConsistencyLevel, number>;
}

/** What a coordinator can ask of a member. Every request is idempotent. */
export type Replica = Pick<
  PeerChannel,
  "isResponsive" | "isSlow" | "isFetchStalled" | "read" | "fetch" | "replicate" | "vote"
> &
  Partial<Pick<PeerChannel, "transferredAt">>;

/** Returns the replica of this node or of a peer. Undefined if the peer is unknown or down. */
export function replicaOf(context: NodeContext, memberId: string): Replica | undefined {
  const { placement, rpc } = context;
  if (memberId === placement.self.id) {
    return context.localReplica;
  }
  const peer = placement.findPeer(memberId);
  return peer?.isAlive === true ? rpc.to(peer) : undefined;
}
