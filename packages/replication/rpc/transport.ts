import { DndError } from "@dnd/api";
import type { RpcErrorCode, RpcName } from "@dnd/protocol";
import type { Member } from "../member.ts";

/** The approximate size limit of one RPC message. A single entry may exceed it. */
export const MAX_MESSAGE_BYTES: number = 4 * 1024 * 1024;

/** The most entries in one RPC message. More would block both event loops for too long. */
export const MAX_MESSAGE_ENTRIES = 500;

/** One encoded RPC request. */
export interface TransportRequest {
  name: RpcName;
  body: Uint8Array;
  /** The transport must abandon the request when this aborts. */
  signal: AbortSignal;
}

/**
 * Delivers a request to a peer and resolves to its encoded response. `PeerClient.send` does this
 * over HTTP; tests and the simulator call the peer's `Replicator.handleRpc` directly.
 */
export type Transport = (peer: Member, request: TransportRequest) => Promise<Uint8Array>;

/** An RPC failed before its request reached the peer, so it certainly had no effect. */
export class NotDeliveredError extends Error {
  override readonly name: string = "NotDeliveredError";
}

interface PeerErrorOptions extends ErrorOptions {
  cluster?: string;
  nodeId?: string;
}

/** A peer refused an RPC. An RPC handler throws it to choose the code of its error response. */
export class PeerError extends Error {
  override readonly name: string = "PeerError";
  readonly code: RpcErrorCode;
  /** The cluster of the node that responded. */
  readonly cluster: string | undefined;
  /** The id of the node that responded. */
  readonly nodeId: string | undefined;

  constructor(code: RpcErrorCode, message: string, options: PeerErrorOptions = {}) {
    super(message, options);
    this.code = code;
    this.cluster = options.cluster;
    this.nodeId = options.nodeId;
  }
}

/** Whether an error means that a queue was full, on this node or on a peer. */
export function isOverload(error: unknown): boolean {
  return (
    (error instanceof DndError && error.code === "too-many-requests") ||
    (error instanceof PeerError && error.code === "overloaded")
  );
}

/** The error for a write that a replica refuses because it is handing the partition off. */
export function drainingError(partition: number): PeerError {
  return new PeerError("unavailable", `Partition ${partition} is draining`);
}
