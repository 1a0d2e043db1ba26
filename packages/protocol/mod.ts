/**
 * The wire protocol of dnd: protobuf messages, the HTTP mapping of the peer RPCs, gossip datagram
 * framing, encryption and the partition function. The `.proto` files in `proto/dnd/v1` document
 * every message and field.
 *
 * @example
 * ```ts
 * import { decode, encode, rpcPath } from "@dnd/protocol";
 *
 * const body = encode("ReadRequest", { keys: ["user1"] });
 * console.log(rpcPath("Read")); // /dnd.v1.PeerService/Read
 * console.log(decode("ReadRequest", body).keys[0]); // user1
 * ```
 *
 * @module
 */
export { countFields, decode, encode, encodeUnchecked, type MessageShape } from "./codec.ts";
export {
  DATAGRAM_HEADER_BYTES,
  DatagramError,
  type DatagramErrorCode,
  type DatagramOptions,
  decodeDatagram,
  encodeDatagram,
  MAX_DATAGRAM_BYTES,
} from "./datagram.ts";
export { ChangeType, MemberState } from "./enums.ts";
export {
  ballotOfRecord,
  internalKey,
  isInternalKey,
  isRecordKey,
  ownerOf,
  RECORD_PREFIX,
  recordKey,
} from "./internal_key.ts";
export { KEY_BYTES, Keyring, type Psk } from "./keyring.ts";
export type {
  Ack,
  Attempt,
  ChangeMessage,
  Decision,
  Entry,
  EntryHeader,
  Invitation,
  JournalPage,
  KeyLock,
  KeyVersion,
  ListedEntry,
  ListVersionsRequest,
  ListVersionsResponse,
  Intent,
  MemberUpdate,
  MessageInput,
  MessageName,
  Messages,
  Packet,
  PaxosMessage,
  PaxosResponse,
  Ping,
  PingRequest,
  PlacementSnapshot,
  PollChangesRequest,
  PollChangesResponse,
  Proposal,
  ReplicaStatus,
  RoutingTableMessage,
  SealedSnapshot,
  SyncRequest,
  Vote,
} from "./messages.ts";
export { ENCRYPTION_OVERHEAD, PacketCipher } from "./packet_cipher.ts";
export {
  BUCKET_COUNT,
  BUCKETS_PER_PARTITION,
  bucketOf,
  PARTITION_COUNT,
  partitionOf,
  POSITIONS_PER_BUCKET,
  positionOf,
} from "./partition.ts";
export { PROTOCOL_REVISION, PROTOCOL_VERSION } from "./protocol_version.ts";
export {
  RPC_CONTENT_TYPE,
  RPC_ERROR_STATUS,
  RPC_HEADERS,
  RPC_NAMES,
  RPC_STREAM_PATH,
  RPC_WEBSOCKET_PATH,
  type RpcErrorCode,
  type RpcName,
  rpcPath,
  type RpcRequest,
  type RpcResponse,
} from "./rpc.ts";
