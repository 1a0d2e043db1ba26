import { DndError, hasCode } from "@dnd/api";
import type { Priority } from "@dnd/async";
import { RPC_ERROR_STATUS, type RpcErrorCode, type RpcName } from "@dnd/protocol";
import type { Peer } from "../peer.ts";

/** The approximate size limit of a batch, or of a page of a list. A single entry may exceed it. */
export const MAX_MESSAGE_BYTES: number = 4 * 1024 * 1024;

/**
 * The approximate size limit of a message for hinted handoff or a repair session. It is small
 * because client requests share the link: at 5 Mbit/s, one such message delays them by 0.4 s.
 */
export const BACKGROUND_MESSAGE_BYTES: number = 256 * 1024;

/** The most keys or entries in one request. More would block both event loops for too long. */
export const MAX_MESSAGE_ENTRIES = 500;

export const MAX_BUCKETS_PER_PAGE = 1_024;

/** Returns a batch's priority. Never `paced`, which would delay client requests behind it. */
export function batchPriority(requests: readonly { priority?: Priority | undefined }[]): Priority {
  return requests.some(({ priority = "client" }) => priority === "client") ? "client" : "unpaced";
}

/** One encoded RPC request. */
export interface TransportRequest {
  name: RpcName;
  body: Uint8Array;
  /**
   * The transport must abandon the request when this aborts, and stop listening to it once the
   * request has ended. Later requests use the same signal.
   */
  signal: AbortSignal;
  /**
   * Restarts the RPC's timeout. The transport calls it when a part of the request has reached the
   * peer, or a part of the response has arrived, but not for a message that arrives in one piece.
   */
  onProgress?: () => void;
  /**
   * Marks background work, which the peer may delay. It uses separate connections, so that client
   * requests do not wait behind it.
   */
  isPaced?: boolean;
  /** Marks a batch of small messages, which may share a connection with others of its kind. */
  isSmall?: boolean;
}

/**
 * Delivers a request to a peer and resolves to its encoded response. `RpcClient.send` does this
 * over TCP; tests and the simulator call the peer's `Replicator.handleRpc` directly.
 */
export type PeerTransport = (peer: Peer, request: TransportRequest) => Promise<Uint8Array>;

/** Calls `serve` once the concurrency limit admits a request of this priority. */
export type Admit = (serve: () => Promise<Uint8Array>, priority: Priority) => Promise<Uint8Array>;

/**
 * Resolves to the encoded response to an encoded request.
 *
 * @param senderId the member id that the caller states, if any
 * @param admit default: the request runs at once
 */
export type RpcHandler = (
  name: RpcName,
  body: Uint8Array,
  senderId?: string,
  admit?: Admit,
) => Promise<Uint8Array>;

/** The error for an RPC that failed before its request reached the peer, and so had no effect. */
export function notDeliveredError(message: string, cause?: unknown): DndError {
  return new DndError("unreachable", message, { outcome: "not-applied", cause });
}

/** Whether an error's code is valid in an RPC response. Handlers throw these to refuse a call. */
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
