/**
 * Dynamo-style replication of `@dnd/store` maps: consistent hashing, tunable quorums, sloppy writes
 * with handoff, read repair, anti-entropy and rebalancing.
 *
 * @example Two nodes in one process, connected by function calls
 * ```ts
 * import { Replicator } from "@dnd/replication";
 * import { VersionedMap } from "@dnd/store";
 *
 * const nodes = new Map<string, Replicator>();
 *
 * async function addNode(id: string, seed?: Replicator) {
 *   const map = await VersionedMap.open();
 *   const replicator = new Replicator({
 *     map,
 *     self: { id },
 *     replicationFactor: 2,
 *     peers: () =>
 *       [...nodes.keys()]
 *         .filter((peerId) => peerId !== id)
 *         .map((peerId) => ({ id: peerId, address: peerId, isAlive: true })),
 *     saveSnapshot: async () => {},
 *     transport: (peer, { name, body }) => nodes.get(peer.id)!.handleRpc(name, body),
 *   });
 *   await (seed === undefined ? replicator.found() : replicator.join(seed.routingTable));
 *   nodes.set(id, replicator);
 *   nodes.forEach((node) => node.membersChanged());
 *   return { map, replicator };
 * }
 *
 * const a = await addNode("a");
 * await a.replicator.execute({ op: "put", key: "greeting", value: Buffer.from("hello") });
 *
 * const b = await addNode("b", a.replicator);
 * const entry = await b.replicator.execute({ op: "get", key: "greeting" }, { r: "quorum" });
 * console.log(Buffer.from(entry!.value!).toString()); // hello
 *
 * const length = await b.replicator.execute({
 *   op: "modify",
 *   key: "greeting",
 *   change: (current) => ({ next: { value: Buffer.from("bye") }, result: current?.value.length }),
 * });
 * console.log(length); // 5
 *
 * const page = await a.replicator.scan({ prefix: "g", position: 0, count: 10 }, { r: "quorum" });
 * console.log(page.keys.join()); // greeting
 *
 * for (const { map, replicator } of [a, b]) {
 *   await replicator.close();
 *   await map.close();
 * }
 * ```
 *
 * @module
 */
export type { ChangeFunction, StoredValue } from "@dnd/api";
export type { ListedEntry } from "@dnd/protocol";
export type { ChangeFeed } from "./change_feed.ts";
export type { CountRequest } from "./coordinator/count.ts";
export { needsQuorum } from "./coordinator/quorum.ts";
export type { CoordinatorReadOptions } from "./coordinator/read.ts";
export { partitionAt, type ScanResult } from "./coordinator/scan.ts";
export {
  checkOperation,
  checkValueSize,
  type ExecuteOptions,
  type Operation,
  type ResultOf,
  soleResult,
  valueBytesOf,
  type WriteAck,
  type WriteOperation,
} from "./coordinator/operation.ts";
export type { ClusterStatus, MemberStatus, ReplicaReport } from "./diagnostics.ts";
export { REJECTION_REASONS, type RejectionReason, type ReplicationEvents } from "./events.ts";
export type { FoundingHandlers } from "./handlers.ts";
export type { ClusterHealth } from "./health.ts";
export type { Peer, PlacementMember } from "./peer.ts";
export {
  type Echo,
  FULL_PACKET_BYTES,
  LARGE_MESSAGE_BYTES,
  MTU_REMEDY,
  probeMtu,
} from "./heartbeat/mtu_probe.ts";
export { unreachableMembers } from "./peers/peer_status.ts";
export type { SnapshotProblem } from "./placement/snapshot_seal.ts";
export { preferenceList, type ReplicationFactor } from "./placement/consistent_hashing.ts";
export type { ReplacementOptions } from "./rebalance/replacement.ts";
export type { KeyCount } from "./replica/count_page.ts";
export type { ListRequest, ListResult } from "./replica/list_page.ts";
export type { QuarantineOptions } from "./replica/quarantine.ts";
export type { ScanRequest } from "./replica/scan_page.ts";
export { Replicator, type ReplicatorOptions } from "./replicator.ts";
export type { PeerIdentity } from "./rpc/http.ts";
export { PeerClient } from "./rpc/peer_client.ts";
export type { ConnectionLimits } from "./rpc/connection_table.ts";
export { PeerServer, type PeerServerOptions } from "./rpc/peer_server.ts";
export {
  isRpcError,
  type RpcHandler,
  type PeerTransport,
  type TransportRequest,
} from "./rpc/transport.ts";
export { supportsWebSockets } from "./rpc/websocket.ts";
export { STILL_TRANSFERRING } from "./coordinator/key_read.ts";
export type { HeaderReadOptions } from "./coordinator/read.ts";
