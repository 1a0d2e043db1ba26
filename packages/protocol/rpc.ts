// The HTTP mapping of `PeerService`. SPEC.md describes it for other implementations.
import type { MessageInput, Messages } from "./messages.ts";
import { PROTOCOL_VERSION } from "./protocol_version.ts";

/** The RPCs of `PeerService`. All of them are idempotent. */
export const RPC_NAMES = [
  "SyncRoutingTable",
  "Replicate",
  "Repair",
  "Offer",
  "Read",
  "Copy",
  "OpenSnapshot",
  "ReadSnapshot",
  "CloseSnapshot",
  "ListRecords",
  "List",
  "Scan",
  "Count",
  "PollChanges",
  "Paxos",
  "ProbeTransaction",
  "GetDigests",
  "ListVersions",
  "AwaitHints",
  "GetStatus",
  "GetActivity",
  "GetTime",
  "Echo",
  "Heartbeat",
  "Join",
  "PrepareInit",
] as const;

/** The name of an RPC of `PeerService`. */
export type RpcName = (typeof RPC_NAMES)[number];

/** The request of an RPC as the caller passes it to `encode`: any field may be omitted. */
export type RpcRequest<Name extends RpcName> = MessageInput<`${Name}Request`>;

/** The response of an RPC as the caller receives it from `decode`. */
export type RpcResponse<Name extends RpcName> = Messages[`${Name}Response`];

/** The media type of requests, responses and errors. */
export const RPC_CONTENT_TYPE = "application/protobuf";

/** The path at which a connection is upgraded to a WebSocket that carries RPCs. */
export const RPC_WEBSOCKET_PATH: string = `/dnd.v${PROTOCOL_VERSION}.PeerService`;

/** The path at which it is upgraded to a stream, which carries many small RPCs at once. */
export const RPC_STREAM_PATH: string = `${RPC_WEBSOCKET_PATH}/stream`;

/** The names of the request headers that address an RPC. */
export const RPC_HEADERS = {
  /** Required: the name of the cluster, encoded with `encodeURIComponent`. */
  cluster: "Dnd-Cluster",
  /** Optional: the id of the caller's cluster. Nodes send it, and tools need not. */
  clusterId: "Dnd-Cluster-Id",
  /** Optional: the member id of the caller. */
  from: "Dnd-From",
  /**
   * The sender's `PROTOCOL_REVISION`. Required with `from`, which only a member needs to send. A
   * node also states it in every response.
   */
  revision: "Dnd-Revision",
  /** Required: the member id of the receiver. It guards against an address that has been reused. */
  to: "Dnd-To",
} as const;

/** The HTTP status for each `code` of an `RpcError`. */
export const RPC_ERROR_STATUS = {
  /** The method is not POST, or the path does not name an RPC. */
  "unknown-rpc": 404,
  /** The path names another version of the protocol, or `Dnd-Revision` another revision. */
  "unsupported-version": 400,
  /** The request has an `Origin` header. */
  "browser-request": 403,
  /** `Dnd-Cluster` is missing, or it or `Dnd-Cluster-Id` names another cluster. */
  "wrong-cluster": 421,
  /** `Dnd-To` is missing or names another node. */
  "wrong-node": 421,
  /** The body is malformed or exceeds a limit. */
  "invalid-request": 400,
  /** The node has too much work in progress. */
  overloaded: 429,
  /** The node cannot serve RPCs at the moment, for example while it starts. */
  unavailable: 503,
  /** The node's disk is full. */
  "storage-full": 507,
  /** The node failed while it handled the request. */
  internal: 500,
} as const;

/** The `code` of an `RpcError`. */
export type RpcErrorCode = keyof typeof RPC_ERROR_STATUS;

/**
 * Returns the HTTP path to which an RPC is posted.
 *
 * @example
 * ```ts
 * import { rpcPath } from "@dnd/protocol";
 *
 * console.log(rpcPath("Read")); // /dnd.v1.PeerService/Read
 * ```
 */
export function rpcPath(name: RpcName): string {
  return `/dnd.v${PROTOCOL_VERSION}.PeerService/${name}`;
}
