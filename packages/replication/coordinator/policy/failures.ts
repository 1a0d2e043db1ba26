// Which replicas a quorum call has lost, and how it names them in its error.
import type { NodeContext } from "../../context.ts";
import { displayName } from "../../peer.ts";
import type { ReplicaResponse } from "../../replica/replica.ts";
import { isOverload, isRpcError } from "../../rpc/transport.ts";

/** What has become of the request on each replica, by member id. */
export interface Outcomes {
  responses: Map<string, ReplicaResponse>;
  /** The error of the latest attempt, if that has failed. */
  errors: Map<string, Error>;
}

/**
 * Whether it is pointless to wait for a replica, because it is unreachable or its storage has
 * failed. One that is overloaded, bootstrapping or draining has not failed: a retry may succeed.
 */
export function hasFailed(context: NodeContext, id: string, outcomes: Outcomes): boolean {
  const { placement, rpc } = context;
  if (outcomes.responses.get(id)?.isInSync === true) {
    return false;
  }

  const peer = placement.findPeer(id);
  if (peer !== undefined && rpc.to(peer).health === "unreachable") {
    return true;
  }

  const error = outcomes.errors.get(id);
  return error !== undefined && isStorageFailure(context, id, error);
}

/** Whether a replica's error shows that its storage has failed, so that a retry is pointless. */
export function isStorageFailure({ placement }: NodeContext, id: string, error: Error): boolean {
  if (isRpcError(error)) {
    return error.code === "internal" || error.code === "storage-full";
  }
  return id === placement.self.id && !isOverload(error);
}

export function describeShortfall(
  { context: { placement, rpc }, signal }: { context: NodeContext; signal: AbortSignal },
  partition: number,
  outcomes: Outcomes,
): string {
  const describe = (id: string) => {
    const peer = placement.findPeer(id);
    if (peer === undefined && id !== placement.self.id) {
      return `member ${id}: not discovered yet`;
    }

    const name = peer === undefined ? "this node" : displayName(peer);
    // Suggest a longer timeout if the peer is still responsive at the deadline. It is then probably
    // busy, or receiving a large value.
    const needsTime = signal.aborted && peer !== undefined && rpc.to(peer).isResponsive;
    const pending = needsTime ? "no response yet, so use a longer timeout" : "no response";
    const status = outcomes.responses.has(id) ? "not in sync" : pending;
    return `${name}: ${peer?.isAlive === false ? "down" : (outcomes.errors.get(id)?.message ?? status)}`;
  };

  const registered = placement.routingTable.replicasOf(partition);
  const candidates = new Set([...registered, ...placement.preferenceList(partition)]);
  const missing = [...candidates].filter((id) => outcomes.responses.get(id)?.isInSync !== true);
  return missing.map(describe).join("; ");
}
