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
 *     savePlacement: async () => {},
 *     transport: (peer, { name, body }) => nodes.get(peer.id)!.handleRpc(name, body),
 *   });
 *   const { membership } = replicator;
 *   await (seed ? membership.join(seed.membership.routingTable) : membership.found());
 *   nodes.set(id, replicator);
 *   nodes.forEach((node) => node.membership.membersChanged());
 *   return { map, replicator, coordinator: replicator.coordinator };
 * }
 *
 * const a = await addNode("a");
 * await a.coordinator.execute({ op: "put", key: "greeting", value: Buffer.from("hello") });
 *
 * const b = await addNode("b", a.replicator);
 * const entry = await b.coordinator.execute({ op: "get", key: "greeting" }, { r: "quorum" });
 * console.log(Buffer.from(entry!.value!).toString()); // hello
 *
 * const length = await b.coordinator.execute({
 *   op: "modify",
 *   key: "greeting",
 *   change: (current) => ({ next: { value: Buffer.from("bye") }, result: current?.value.length }),
 * });
 * console.log(length); // 5
 *
 * const page = await a.coordinator.scan({ prefix: "g", position: 0, count: 10 }, { r: "quorum" });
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
export type {
  TransactionOperation,
  TransactionOptions,
  TransactionResult,
} from "./atomic/transaction/transact.ts";
export { TRANSACTION_LIMITS } from "./atomic/transaction/key_functions.ts";
export type { BackupSync } from "./anti_entropy/backup_sync.ts";
export { JOURNAL_SPAN_MS } from "./backup/journal.ts";
export { PIN_MS } from "./paxos/shrinking.ts";
export { type RestoredStore, rollForward } from "./backup/roll_forward.ts";
export type { ChangeFeed } from "./changes/change_feed.ts";
export type { KeyChange } from "./changes/key_change.ts";
export {
  Admission,
  classOf,
  LARGE_REQUEST_BYTES,
  type QueueName,
  type RequestClass,
} from "./gate/admission.ts";
export {
  ClientRequest,
  type ClientRequestOptions,
  type NetworkClient,
  REJECTIONS,
  type ClientId,
  type RequestTrace,
} from "./gate/client_request.ts";
export { needsQuorum, strictLevel } from "./coordinator/exchange/levels.ts";
export type { CountRequest } from "./coordinator/ranges/count.ts";
export type { ScanResult } from "./coordinator/ranges/scan.ts";
export { partitionAt } from "./replica/scan_page.ts";
export {
  checkOperation,
  checkValueSize,
  continuesRun,
  type Operation,
  type ResultOf,
  type Run,
  type RunResult,
  soleResult,
  valueBytesOf,
  type WriteAck,
  type WriteOperation,
} from "./coordinator/operation.ts";
export {
  catchingUpIssue,
  type ClusterStatus,
  type MemberStatus,
  type ReplicaReport,
} from "./status/diagnostics.ts";
export { REJECTION_REASONS, type RejectionReason, type ReplicationEvents } from "./events.ts";
export type { FoundingHandlers } from "./handlers.ts";
export type { ClusterHealth } from "./status/health.ts";
export type { ReachOptions } from "./heartbeat/heartbeats.ts";
export { OUTAGE_CONFIRMATION_MS } from "./link/link.ts";
export type { Membership } from "./membership.ts";
export type { NodeStatus, PeerContact } from "./node_status.ts";
export type { Peer, PlacementMember } from "./peer.ts";
export { unreachableMembers } from "./peers/peer_status.ts";
export type { SealProblem } from "./placement/placement_seal.ts";
export {
  ownScoreOf,
  preferenceList,
  type ReplicationFactor,
} from "./placement/consistent_hashing.ts";
export { saveFirstPlacement } from "./placement/first_placement.ts";
export type { ReplacementOptions } from "./rebalance/replacement.ts";
export type { KeyCount } from "./replica/count_page.ts";
export {
  afterCommonPrefix,
  commonPrefixOf,
  type ListRequest,
  type ListResult,
  orderOf,
} from "./replica/list_page.ts";
export type { QuarantineOptions } from "./replica/quarantine.ts";
export type { ScanRequest } from "./replica/scan_page.ts";
export { Replicator, type ReplicatorOptions } from "./replicator.ts";
export { type ExecuteOptions, RequestCoordinator } from "./request_coordinator.ts";
export type { PeerIdentity } from "./rpc/http.ts";
export { RpcClient } from "./rpc/rpc_client.ts";
export type { ConnectionLimits } from "./rpc/connection_table.ts";
export { RpcServer, type RpcServerOptions } from "./rpc/rpc_server.ts";
export {
  isRpcError,
  type RpcHandler,
  type PeerTransport,
  type TransportRequest,
} from "./rpc/transport.ts";
export { supportsWebSockets } from "./rpc/websocket.ts";
