import { DndError, hasCode } from "@dnd/api";
import type { Priority } from "@dnd/async";
import { RPC_ERROR_STATUS, type RpcErrorCode, type RpcName } from "@dnd/protocol";
import type { Peer } from "../peer.ts";

const KIB = 1024;
const MIB = 1024 * KIB;

/** The approximate size limit of one RPC message. A single entry may exceed it. */
export const MAX_MESSAGE_BYTES: number = 4 * MIB;

/** The most keys or entries in one request. More would block both event loops for too long. */
export const MAX_MESSAGE_ENTRIES = 500;

/** The size limit of each encoded request, which a transport enforces. */
export const MAX_REQUEST_BYTES: Record<RpcName, number> = {
  SyncRoutingTable: 4 * MIB,
  Replicate: 24 * MIB,
  Repair: 24 * MIB,
  Offer: MIB,
  Read: 2 * MIB,
  Copy: 64 * KIB,
  List: 64 * KIB,
  Scan: 64 * KIB,
  Count: 4 * MIB,
  PollChanges: 64 * KIB,
  Paxos: 24 * MIB,
  GetDigests: 4 * MIB,
  ListVersions: 64 * KIB,
  AwaitHints: 64 * KIB,
  GetStatus: 64 * KIB,
  Echo: 64 * KIB,
  GetTime: 64 * KIB,
  Heartbeat: 64 * KIB,
  Join: KIB,
  PrepareInit: KIB,
};

const CLIENT_RPCS = new Set<RpcName>(["Read", "Replicate", "Paxos", "List", "Scan"]);
const PACED_RPCS = new Set<RpcName>(["Copy", "ListVersions", "Count", "Repair"]);

/** The priority that a request states, or else the default of its RPC. */
export function priorityOf(name: RpcName, request: unknown): Priority {
  const { priority } = request as { priority?: string };
  if (priority === "client" || priority === "unpaced" || priority === "paced") {
    return priority;
  }
  if (CLIENT_RPCS.has(name)) {
    return "client";
  }
  return PACED_RPCS.has(name) ? "paced" : "unpaced";
}

/** A batch is never `paced`, because the clients' requests in its queue would wait behind it. */
export function batchPriority(requests: readonly { priority?: Priority | undefined }[]): Priority {
  return requests.some(({ priority = "client" }) => priority === "client") ? "client" : "unpaced";
}

/** One encoded RPC request. */
export interface TransportRequest {
  name: RpcName;
  body: Uint8Array;
  /** The transport must abandon the request when this aborts. */
  signal: AbortSignal;
  /**
   * Restarts the RPC's timeout. The transport calls it when a part of the request has reached the
   * peer, or a part of the response has arrived, but not for a message that arrives in one piece.
   */
  onProgress?: () => void;
  /** Whether the peer may delay the request for its pacer. It must not hold up other requests. */
  isPaced?: boolean;
}

/**
 * Delivers a request to a peer and resolves to its encoded response. `PeerClient.send` does this
 * over TCP; tests and the simulator call the peer's `Replicator.handleRpc` directly.
 */
export type PeerTransport = (peer: Peer, request: TransportRequest) => Promise<Uint8Array>;

/**
 * Resolves to the encoded response to an encoded request.
 *
 * @param senderId the member id that the caller states, if any
 * @param admit runs the decoded request when it is its turn. Default: at once.
 */
export type RpcHandler = (
  name: RpcName,
  body: Uint8Array,
  senderId?: string,
  admit?: (
    respond: () => Promise<Uint8Array>,
    options: { isPaced: boolean },
  ) => Promise<Uint8Array>,
) => Promise<Uint8Array>;

/** The error for an RPC that failed before its request reached the peer, and so had no effect. */
export function notDeliveredError(message: string, cause?: unknown): DndError {
  return new DndError("unreachable", message, { outcome: "not-applied", cause });
}

/** Whether an error has the code of an RPC's error response. A handler throws it to refuse. */
export function isRpcError(error: unknown): error is DndError & { code: RpcErrorCode } {
  return error instanceof DndError && Object.hasOwn(RPC_ERROR_STATUS, error.code);
}

/** Whether an error means that a queue was full, on this node or on a peer. */
export function isOverload(error: unknown): boolean {
  return hasCode(error, "too-many-requests", "overloaded");
}

/**
 * Describes a failure without revealing a key or a path, because the text may reach a peer's
 * clients or a caller without a token. The messages of RPC errors are written with that in mind.
 * For any other error, only the code is returned, and the message is left to the log.
 */
export function publicReason(error: unknown): string {
  if (isRpcError(error)) {
    return error.message;
  }

  const { code, cause } = error as { code?: string; cause?: { code?: string } };
  return `${cause?.code ?? code ?? "internal error"} (the node's log has the details)`;
}
