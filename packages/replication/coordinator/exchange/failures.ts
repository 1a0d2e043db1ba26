// Which replicas an exchange has lost, and how it names them in its error.
import type { NodeContext } from "../../context.ts";
import { displayName } from "../../peer.ts";
import type { ReplicaResponse } from "../../replica/replica.ts";
import { isOverload, isRpcError } from "../../rpc/transport.ts";

/** An exchange that is waiting for its replicas. Members are named by their ids. */
export interface Wait {
  /** A `query` reads or votes on one key, a `write` stores one, and a `page` lists many. */
  readonly kind: "query" | "write" | "page";
  readonly partition: number;
  readonly registered: readonly string[];
  readonly waitedMs: number;
  responseOf(id: string): ReplicaResponse | undefined;
  /** The error of the latest attempt, if that has failed. */
  errorOf(id: string): Error | undefined;
}

/**
 * Whether it is pointless to wait for a replica, because it is unreachable or its storage has
 * failed. One that is overloaded, bootstrapping or draining has not failed: a retry may succeed.
 */
export function hasFailed(context: NodeContext, id: string, wait: Wait): boolean {
  const { placement, rpc } = context;
  if (wait.responseOf(id)?.isInSync === true) {
    return false;
  }

  const peer = placement.findPeer(id);
  if (peer !== undefined && rpc.to(peer).health === "unreachable") {
    return true;
  }

  const error = wait.errorOf(id);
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
  { placement, rpc }: NodeContext,
  wait: Wait,
  signal: AbortSignal,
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
    const status = wait.responseOf(id) === undefined ? pending : "not in sync";
    return `${name}: ${peer?.isAlive === false ? "down" : (wait.errorOf(id)?.message ?? status)}`;
  };

  const candidates = new Set([...wait.registered, ...placement.preferenceList(wait.partition)]);
  const missing = [...candidates].filter((id) => wait.responseOf(id)?.isInSync !== true);
  return missing.map(describe).join("; ");
}
