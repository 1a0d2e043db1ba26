// Generated from proto/ by `nx run protocol:generate`. Do not edit.
/* eslint-disable */
// @ts-nocheck
import { type Codec, NO_BYTES, readMessage, toNumber } from "../wire.ts";

export const CODECS: Record<string, Codec> = {
  Entry: { encode: encodeEntry, decode: decodeEntry },
  EntryHeader: { encode: encodeEntryHeader, decode: decodeEntryHeader },
  Update: { encode: encodeUpdate, decode: decodeUpdate },
  Packet: { encode: encodePacket, decode: decodePacket },
  Invitation: { encode: encodeInvitation, decode: decodeInvitation },
  Ping: { encode: encodePing, decode: decodePing },
  Ack: { encode: encodeAck, decode: decodeAck },
  PingRequest: { encode: encodePingRequest, decode: decodePingRequest },
  Nack: { encode: encodeNack, decode: decodeNack },
  SyncRequest: { encode: encodeSyncRequest, decode: decodeSyncRequest },
  MemberUpdate: { encode: encodeMemberUpdate, decode: decodeMemberUpdate },
  RpcError: { encode: encodeRpcError, decode: decodeRpcError },
  ReplicaStatus: { encode: encodeReplicaStatus, decode: decodeReplicaStatus },
  RoutingTable: { encode: encodeRoutingTable, decode: decodeRoutingTable },
  PurgeHorizon: { encode: encodePurgeHorizon, decode: decodePurgeHorizon },
  HorizonHold: { encode: encodeHorizonHold, decode: decodeHorizonHold },
  Registration: { encode: encodeRegistration, decode: decodeRegistration },
  SyncRoutingTableRequest: { encode: encodeSyncRoutingTableRequest, decode: decodeSyncRoutingTableRequest },
  SyncRoutingTableResponse: { encode: encodeSyncRoutingTableResponse, decode: decodeSyncRoutingTableResponse },
  ReplicateRequest: { encode: encodeReplicateRequest, decode: decodeReplicateRequest },
  ReplicateResponse: { encode: encodeReplicateResponse, decode: decodeReplicateResponse },
  RepairRequest: { encode: encodeRepairRequest, decode: decodeRepairRequest },
  RepairResponse: { encode: encodeRepairResponse, decode: decodeRepairResponse },
  OfferRequest: { encode: encodeOfferRequest, decode: decodeOfferRequest },
  OfferResponse: { encode: encodeOfferResponse, decode: decodeOfferResponse },
  ReadRequest: { encode: encodeReadRequest, decode: decodeReadRequest },
  ReadResponse: { encode: encodeReadResponse, decode: decodeReadResponse },
  CopyRequest: { encode: encodeCopyRequest, decode: decodeCopyRequest },
  CopyResponse: { encode: encodeCopyResponse, decode: decodeCopyResponse },
  ListRecordsRequest: { encode: encodeListRecordsRequest, decode: decodeListRecordsRequest },
  ListRecordsResponse: { encode: encodeListRecordsResponse, decode: decodeListRecordsResponse },
  OpenSnapshotRequest: { encode: encodeOpenSnapshotRequest, decode: decodeOpenSnapshotRequest },
  OpenSnapshotResponse: { encode: encodeOpenSnapshotResponse, decode: decodeOpenSnapshotResponse },
  ReadSnapshotRequest: { encode: encodeReadSnapshotRequest, decode: decodeReadSnapshotRequest },
  ReadSnapshotResponse: { encode: encodeReadSnapshotResponse, decode: decodeReadSnapshotResponse },
  CloseSnapshotRequest: { encode: encodeCloseSnapshotRequest, decode: decodeCloseSnapshotRequest },
  CloseSnapshotResponse: { encode: encodeCloseSnapshotResponse, decode: decodeCloseSnapshotResponse },
  ListRequest: { encode: encodeListRequest, decode: decodeListRequest },
  ListResponse: { encode: encodeListResponse, decode: decodeListResponse },
  ListedEntry: { encode: encodeListedEntry, decode: decodeListedEntry },
  ScanRequest: { encode: encodeScanRequest, decode: decodeScanRequest },
  ScanResponse: { encode: encodeScanResponse, decode: decodeScanResponse },
  CountRequest: { encode: encodeCountRequest, decode: decodeCountRequest },
  CountResponse: { encode: encodeCountResponse, decode: decodeCountResponse },
  PollChangesRequest: { encode: encodePollChangesRequest, decode: decodePollChangesRequest },
  PollChangesResponse: { encode: encodePollChangesResponse, decode: decodePollChangesResponse },
  Change: { encode: encodeChange, decode: decodeChange },
  PaxosRequest: { encode: encodePaxosRequest, decode: decodePaxosRequest },
  PaxosResponse: { encode: encodePaxosResponse, decode: decodePaxosResponse },
  PaxosMessage: { encode: encodePaxosMessage, decode: decodePaxosMessage },
  Proposal: { encode: encodeProposal, decode: decodeProposal },
  Lock: { encode: encodeLock, decode: decodeLock },
  ProbeTransactionRequest: { encode: encodeProbeTransactionRequest, decode: decodeProbeTransactionRequest },
  ProbeTransactionResponse: { encode: encodeProbeTransactionResponse, decode: decodeProbeTransactionResponse },
  KeyLock: { encode: encodeKeyLock, decode: decodeKeyLock },
  Decision: { encode: encodeDecision, decode: decodeDecision },
  KeyDecision: { encode: encodeKeyDecision, decode: decodeKeyDecision },
  JournalPage: { encode: encodeJournalPage, decode: decodeJournalPage },
  Receipts: { encode: encodeReceipts, decode: decodeReceipts },
  Receipt: { encode: encodeReceipt, decode: decodeReceipt },
  RecordedResponse: { encode: encodeRecordedResponse, decode: decodeRecordedResponse },
  Attempt: { encode: encodeAttempt, decode: decodeAttempt },
  Vote: { encode: encodeVote, decode: decodeVote },
  GetDigestsRequest: { encode: encodeGetDigestsRequest, decode: decodeGetDigestsRequest },
  GetDigestsResponse: { encode: encodeGetDigestsResponse, decode: decodeGetDigestsResponse },
  ListVersionsRequest: { encode: encodeListVersionsRequest, decode: decodeListVersionsRequest },
  ListVersionsResponse: { encode: encodeListVersionsResponse, decode: decodeListVersionsResponse },
  KeyVersion: { encode: encodeKeyVersion, decode: decodeKeyVersion },
  AwaitHintsRequest: { encode: encodeAwaitHintsRequest, decode: decodeAwaitHintsRequest },
  AwaitHintsResponse: { encode: encodeAwaitHintsResponse, decode: decodeAwaitHintsResponse },
  GetStatusRequest: { encode: encodeGetStatusRequest, decode: decodeGetStatusRequest },
  GetStatusResponse: { encode: encodeGetStatusResponse, decode: decodeGetStatusResponse },
  DegradedRequests: { encode: encodeDegradedRequests, decode: decodeDegradedRequests },
  CacheStatus: { encode: encodeCacheStatus, decode: decodeCacheStatus },
  GetActivityRequest: { encode: encodeGetActivityRequest, decode: decodeGetActivityRequest },
  GetActivityResponse: { encode: encodeGetActivityResponse, decode: decodeGetActivityResponse },
  KeyUse: { encode: encodeKeyUse, decode: decodeKeyUse },
  SlowOperation: { encode: encodeSlowOperation, decode: decodeSlowOperation },
  TaskProgress: { encode: encodeTaskProgress, decode: decodeTaskProgress },
  CredentialStatus: { encode: encodeCredentialStatus, decode: decodeCredentialStatus },
  GetTimeRequest: { encode: encodeGetTimeRequest, decode: decodeGetTimeRequest },
  GetTimeResponse: { encode: encodeGetTimeResponse, decode: decodeGetTimeResponse },
  EchoRequest: { encode: encodeEchoRequest, decode: decodeEchoRequest },
  EchoResponse: { encode: encodeEchoResponse, decode: decodeEchoResponse },
  HeartbeatRequest: { encode: encodeHeartbeatRequest, decode: decodeHeartbeatRequest },
  HeartbeatResponse: { encode: encodeHeartbeatResponse, decode: decodeHeartbeatResponse },
  MemberReport: { encode: encodeMemberReport, decode: decodeMemberReport },
  Issue: { encode: encodeIssue, decode: decodeIssue },
  JoinRequest: { encode: encodeJoinRequest, decode: decodeJoinRequest },
  JoinResponse: { encode: encodeJoinResponse, decode: decodeJoinResponse },
  PrepareInitRequest: { encode: encodePrepareInitRequest, decode: decodePrepareInitRequest },
  PrepareInitResponse: { encode: encodePrepareInitResponse, decode: decodePrepareInitResponse },
  PlacementSnapshot: { encode: encodePlacementSnapshot, decode: decodePlacementSnapshot },
  CopyCursor: { encode: encodeCopyCursor, decode: decodeCopyCursor },
  SealedSnapshot: { encode: encodeSealedSnapshot, decode: decodeSealedSnapshot },
};

function encodeEntry(message, writer) {
  if (message.key != null && message.key !== "") writer.uint32(10).string(message.key);
  if (message.version != null && message.version !== "") writer.uint32(18).string(message.version);
  if (message.contentType != null) writer.uint32(26).string(message.contentType);
  if (message.value != null) writer.uint32(34).bytes(message.value);
  if (message.expiresAt != null) writer.uint32(40).uint64(message.expiresAt);
  if (message.shortTombstone != null && message.shortTombstone !== false) writer.uint32(48).bool(message.shortTombstone);
  if (message.receivedAt != null) writer.uint32(56).uint64(message.receivedAt);
  return writer;
}

function decodeEntry(reader, depth, message = { key: "", version: "", shortTombstone: false }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.key = reader.stringVerify(); break;
      case 18: message.version = reader.stringVerify(); break;
      case 26: message.contentType = reader.stringVerify(); break;
      case 34: message.value = reader.bytes(); break;
      case 40: message.expiresAt = toNumber(reader.uint64()); break;
      case 48: message.shortTombstone = reader.bool(); break;
      case 56: message.receivedAt = toNumber(reader.uint64()); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeEntryHeader(message, writer) {
  if (message.key != null && message.key !== "") writer.uint32(10).string(message.key);
  if (message.version != null && message.version !== "") writer.uint32(18).string(message.version);
  if (message.size != null) writer.uint32(24).uint32(message.size);
  if (message.expiresAt != null) writer.uint32(32).uint64(message.expiresAt);
  if (message.shortTombstone != null && message.shortTombstone !== false) writer.uint32(40).bool(message.shortTombstone);
  if (message.receivedAt != null) writer.uint32(48).uint64(message.receivedAt);
  if (message.contentType != null) writer.uint32(58).string(message.contentType);
  return writer;
}

function decodeEntryHeader(reader, depth, message = { key: "", version: "", shortTombstone: false }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.key = reader.stringVerify(); break;
      case 18: message.version = reader.stringVerify(); break;
      case 24: message.size = reader.uint32(); break;
      case 32: message.expiresAt = toNumber(reader.uint64()); break;
      case 40: message.shortTombstone = reader.bool(); break;
      case 48: message.receivedAt = toNumber(reader.uint64()); break;
      case 58: message.contentType = reader.stringVerify(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeUpdate(message, writer) {
  if (message.entries != null) for (const item of message.entries) encodeEntry(item, writer.uint32(10).fork()).ldelim();
  return writer;
}

function decodeUpdate(reader, depth, message = { entries: [] }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.entries.push(readMessage(reader, decodeEntry, depth, undefined)); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodePacket(message, writer) {
  if (message.cluster != null && message.cluster !== "") writer.uint32(10).string(message.cluster);
  if (message.sender != null && message.sender !== "") writer.uint32(18).string(message.sender);
  if (message.incarnation != null && message.incarnation !== 0) writer.uint32(24).uint64(message.incarnation);
  if (message.membershipDigest != null && message.membershipDigest !== 0) writer.uint32(37).fixed32(message.membershipDigest);
  if (message.requestState != null && message.requestState !== false) writer.uint32(40).bool(message.requestState);
  if (message.hasMore != null && message.hasMore !== false) writer.uint32(48).bool(message.hasMore);
  if (message.ping != null) encodePing(message.ping, writer.uint32(58).fork()).ldelim();
  if (message.ack != null) encodeAck(message.ack, writer.uint32(66).fork()).ldelim();
  if (message.pingRequest != null) encodePingRequest(message.pingRequest, writer.uint32(74).fork()).ldelim();
  if (message.nack != null) encodeNack(message.nack, writer.uint32(82).fork()).ldelim();
  if (message.syncRequest != null) encodeSyncRequest(message.syncRequest, writer.uint32(90).fork()).ldelim();
  if (message.updates != null) for (const item of message.updates) encodeMemberUpdate(item, writer.uint32(98).fork()).ldelim();
  if (message.recipient != null && message.recipient !== "") writer.uint32(106).string(message.recipient);
  if (message.join != null && message.join !== false) writer.uint32(112).bool(message.join);
  if (message.clusterId != null && message.clusterId !== "") writer.uint32(130).string(message.clusterId);
  if (message.invitation != null) encodeInvitation(message.invitation, writer.uint32(146).fork()).ldelim();
  if (message.waitingAddress != null && message.waitingAddress !== "") writer.uint32(162).string(message.waitingAddress);
  if (message.ephemeral != null && message.ephemeral !== false) writer.uint32(168).bool(message.ephemeral);
  return writer;
}

function decodePacket(reader, depth, message = { cluster: "", sender: "", incarnation: 0, membershipDigest: 0, requestState: false, hasMore: false, updates: [], recipient: "", join: false, clusterId: "", waitingAddress: "", ephemeral: false }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.cluster = reader.stringVerify(); break;
      case 18: message.sender = reader.stringVerify(); break;
      case 24: message.incarnation = toNumber(reader.uint64()); break;
      case 37: message.membershipDigest = reader.fixed32(); break;
      case 40: message.requestState = reader.bool(); break;
      case 48: message.hasMore = reader.bool(); break;
      case 58: message.ping = readMessage(reader, decodePing, depth, message.ping); break;
      case 66: message.ack = readMessage(reader, decodeAck, depth, message.ack); break;
      case 74: message.pingRequest = readMessage(reader, decodePingRequest, depth, message.pingRequest); break;
      case 82: message.nack = readMessage(reader, decodeNack, depth, message.nack); break;
      case 90: message.syncRequest = readMessage(reader, decodeSyncRequest, depth, message.syncRequest); break;
      case 98: message.updates.push(readMessage(reader, decodeMemberUpdate, depth, undefined)); break;
      case 106: message.recipient = reader.stringVerify(); break;
      case 112: message.join = reader.bool(); break;
      case 130: message.clusterId = reader.stringVerify(); break;
      case 146: message.invitation = readMessage(reader, decodeInvitation, depth, message.invitation); break;
      case 162: message.waitingAddress = reader.stringVerify(); break;
      case 168: message.ephemeral = reader.bool(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeInvitation(message, writer) {
  if (message.wasMember != null && message.wasMember !== false) writer.uint32(8).bool(message.wasMember);
  if (message.runningForMs != null && message.runningForMs !== 0) writer.uint32(16).uint64(message.runningForMs);
  return writer;
}

function decodeInvitation(reader, depth, message = { wasMember: false, runningForMs: 0 }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8: message.wasMember = reader.bool(); break;
      case 16: message.runningForMs = toNumber(reader.uint64()); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodePing(message, writer) {
  if (message.sequence != null && message.sequence !== 0) writer.uint32(8).uint32(message.sequence);
  return writer;
}

function decodePing(reader, depth, message = { sequence: 0 }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8: message.sequence = reader.uint32(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeAck(message, writer) {
  if (message.sequence != null && message.sequence !== 0) writer.uint32(8).uint32(message.sequence);
  if (message.timeMs != null && message.timeMs !== 0) writer.uint32(16).uint64(message.timeMs);
  if (message.targetId != null && message.targetId !== "") writer.uint32(26).string(message.targetId);
  return writer;
}

function decodeAck(reader, depth, message = { sequence: 0, timeMs: 0, targetId: "" }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8: message.sequence = reader.uint32(); break;
      case 16: message.timeMs = toNumber(reader.uint64()); break;
      case 26: message.targetId = reader.stringVerify(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodePingRequest(message, writer) {
  if (message.sequence != null && message.sequence !== 0) writer.uint32(8).uint32(message.sequence);
  if (message.address != null && message.address !== "") writer.uint32(18).string(message.address);
  if (message.timeoutMs != null && message.timeoutMs !== 0) writer.uint32(24).uint32(message.timeoutMs);
  return writer;
}

function decodePingRequest(reader, depth, message = { sequence: 0, address: "", timeoutMs: 0 }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8: message.sequence = reader.uint32(); break;
      case 18: message.address = reader.stringVerify(); break;
      case 24: message.timeoutMs = reader.uint32(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeNack(message, writer) {
  if (message.sequence != null && message.sequence !== 0) writer.uint32(8).uint32(message.sequence);
  return writer;
}

function decodeNack(reader, depth, message = { sequence: 0 }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8: message.sequence = reader.uint32(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeSyncRequest(message, writer) {
  if (message.digests != null && message.digests.length > 0) writer.uint32(10).bytes(message.digests);
  return writer;
}

function decodeSyncRequest(reader, depth, message = { digests: NO_BYTES }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.digests = reader.bytes(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeMemberUpdate(message, writer) {
  if (message.id != null && message.id !== "") writer.uint32(10).string(message.id);
  if (message.generation != null && message.generation !== 0) writer.uint32(16).uint32(message.generation);
  if (message.incarnation != null && message.incarnation !== 0) writer.uint32(24).uint64(message.incarnation);
  if (message.startedAtUs != null && message.startedAtUs !== 0) writer.uint32(32).uint64(message.startedAtUs);
  if (message.state != null && message.state !== 0) writer.uint32(40).int32(message.state);
  if (message.address != null && message.address !== "") writer.uint32(50).string(message.address);
  if (message.name != null && message.name !== "") writer.uint32(58).string(message.name);
  if (message.metadata != null && message.metadata !== "") writer.uint32(66).string(message.metadata);
  if (message.ephemeral != null && message.ephemeral !== false) writer.uint32(72).bool(message.ephemeral);
  if (message.stalled != null && message.stalled !== false) writer.uint32(80).bool(message.stalled);
  if (message.suspectedBy != null) for (const item of message.suspectedBy) writer.uint32(90).string(item);
  return writer;
}

function decodeMemberUpdate(reader, depth, message = { id: "", generation: 0, incarnation: 0, startedAtUs: 0, state: 0, address: "", name: "", metadata: "", ephemeral: false, stalled: false, suspectedBy: [] }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.id = reader.stringVerify(); break;
      case 16: message.generation = reader.uint32(); break;
      case 24: message.incarnation = toNumber(reader.uint64()); break;
      case 32: message.startedAtUs = toNumber(reader.uint64()); break;
      case 40: message.state = reader.int32(); break;
      case 50: message.address = reader.stringVerify(); break;
      case 58: message.name = reader.stringVerify(); break;
      case 66: message.metadata = reader.stringVerify(); break;
      case 72: message.ephemeral = reader.bool(); break;
      case 80: message.stalled = reader.bool(); break;
      case 90: message.suspectedBy.push(reader.stringVerify()); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeRpcError(message, writer) {
  if (message.code != null && message.code !== "") writer.uint32(10).string(message.code);
  if (message.message != null && message.message !== "") writer.uint32(18).string(message.message);
  if (message.cluster != null && message.cluster !== "") writer.uint32(26).string(message.cluster);
  if (message.nodeId != null && message.nodeId !== "") writer.uint32(34).string(message.nodeId);
  return writer;
}

function decodeRpcError(reader, depth, message = { code: "", message: "", cluster: "", nodeId: "" }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.code = reader.stringVerify(); break;
      case 18: message.message = reader.stringVerify(); break;
      case 26: message.cluster = reader.stringVerify(); break;
      case 34: message.nodeId = reader.stringVerify(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeReplicaStatus(message, writer) {
  if (message.inSyncPartitions != null && message.inSyncPartitions.length > 0) writer.uint32(10).bytes(message.inSyncPartitions);
  if (message.routingDigest != null && message.routingDigest !== 0) writer.uint32(16).uint64(message.routingDigest);
  if (message.repairedAt != null) writer.uint32(24).uint64(message.repairedAt);
  return writer;
}

function decodeReplicaStatus(reader, depth, message = { inSyncPartitions: NO_BYTES, routingDigest: 0 }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.inSyncPartitions = reader.bytes(); break;
      case 16: message.routingDigest = toNumber(reader.uint64()); break;
      case 24: message.repairedAt = toNumber(reader.uint64()); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeRoutingTable(message, writer) {
  if (message.registrations != null) for (const item of message.registrations) encodeRegistration(item, writer.uint32(10).fork()).ldelim();
  if (message.replicationFactor != null && message.replicationFactor !== 0) writer.uint32(16).uint32(message.replicationFactor);
  if (message.replicationFactorVersion != null && message.replicationFactorVersion !== "") writer.uint32(26).string(message.replicationFactorVersion);
  if (message.horizon != null) encodePurgeHorizon(message.horizon, writer.uint32(34).fork()).ldelim();
  return writer;
}

function decodeRoutingTable(reader, depth, message = { registrations: [], replicationFactor: 0, replicationFactorVersion: "" }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.registrations.push(readMessage(reader, decodeRegistration, depth, undefined)); break;
      case 16: message.replicationFactor = reader.uint32(); break;
      case 26: message.replicationFactorVersion = reader.stringVerify(); break;
      case 34: message.horizon = readMessage(reader, decodePurgeHorizon, depth, message.horizon); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodePurgeHorizon(message, writer) {
  if (message.timeMs != null && message.timeMs !== 0) writer.uint32(8).uint64(message.timeMs);
  if (message.holds != null) for (const item of message.holds) encodeHorizonHold(item, writer.uint32(18).fork()).ldelim();
  if (message.generation != null && message.generation !== 0) writer.uint32(24).uint32(message.generation);
  return writer;
}

function decodePurgeHorizon(reader, depth, message = { timeMs: 0, holds: [], generation: 0 }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8: message.timeMs = toNumber(reader.uint64()); break;
      case 18: message.holds.push(readMessage(reader, decodeHorizonHold, depth, undefined)); break;
      case 24: message.generation = reader.uint32(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeHorizonHold(message, writer) {
  if (message.memberId != null && message.memberId !== "") writer.uint32(10).string(message.memberId);
  if (message.name != null && message.name !== "") writer.uint32(18).string(message.name);
  if (message.sinceMs != null && message.sinceMs !== 0) writer.uint32(24).uint64(message.sinceMs);
  if (message.isReleased != null && message.isReleased !== false) writer.uint32(32).bool(message.isReleased);
  return writer;
}

function decodeHorizonHold(reader, depth, message = { memberId: "", name: "", sinceMs: 0, isReleased: false }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.memberId = reader.stringVerify(); break;
      case 18: message.name = reader.stringVerify(); break;
      case 24: message.sinceMs = toNumber(reader.uint64()); break;
      case 32: message.isReleased = reader.bool(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeRegistration(message, writer) {
  if (message.memberId != null && message.memberId !== "") writer.uint32(10).string(message.memberId);
  if (message.revision != null && message.revision !== 0) writer.uint32(16).uint64(message.revision);
  if (message.partitions != null && message.partitions.length > 0) writer.uint32(26).bytes(message.partitions);
  return writer;
}

function decodeRegistration(reader, depth, message = { memberId: "", revision: 0, partitions: NO_BYTES }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.memberId = reader.stringVerify(); break;
      case 16: message.revision = toNumber(reader.uint64()); break;
      case 26: message.partitions = reader.bytes(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeSyncRoutingTableRequest(message, writer) {
  if (message.table != null) encodeRoutingTable(message.table, writer.uint32(10).fork()).ldelim();
  return writer;
}

function decodeSyncRoutingTableRequest(reader, depth, message = {  }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.table = readMessage(reader, decodeRoutingTable, depth, message.table); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeSyncRoutingTableResponse(message, writer) {
  if (message.table != null) encodeRoutingTable(message.table, writer.uint32(10).fork()).ldelim();
  return writer;
}

function decodeSyncRoutingTableResponse(reader, depth, message = {  }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.table = readMessage(reader, decodeRoutingTable, depth, message.table); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeReplicateRequest(message, writer) {
  if (message.update != null) encodeUpdate(message.update, writer.uint32(10).fork()).ldelim();
  if (message.routingDigest != null) writer.uint32(16).uint64(message.routingDigest);
  if (message.priority != null) writer.uint32(34).string(message.priority);
  if (message.repairedAt != null) writer.uint32(40).uint64(message.repairedAt);
  if (message.deadlines?.length > 0) writer.uint32(50).uint64s(message.deadlines);
  if (message.demotedEntries?.length > 0) writer.uint32(58).uint32s(message.demotedEntries);
  return writer;
}

function decodeReplicateRequest(reader, depth, message = { deadlines: [], demotedEntries: [] }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.update = readMessage(reader, decodeUpdate, depth, message.update); break;
      case 16: message.routingDigest = toNumber(reader.uint64()); break;
      case 34: message.priority = reader.stringVerify(); break;
      case 40: message.repairedAt = toNumber(reader.uint64()); break;
      case 48: message.deadlines.push(toNumber(reader.uint64())); break;
      case 50: for (const item of reader.uint64s()) message.deadlines.push(toNumber(item)); break;
      case 56: message.demotedEntries.push(reader.uint32()); break;
      case 58: for (const item of reader.uint32s()) message.demotedEntries.push(item); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeReplicateResponse(message, writer) {
  if (message.status != null) encodeReplicaStatus(message.status, writer.uint32(10).fork()).ldelim();
  if (message.drainingPartitions?.length > 0) writer.uint32(18).uint32s(message.drainingPartitions);
  if (message.refusedEntries?.length > 0) writer.uint32(26).uint32s(message.refusedEntries);
  if (message.backgroundShare != null && !Object.is(message.backgroundShare, 0)) writer.uint32(33).double(message.backgroundShare);
  if (message.unreadableEntries?.length > 0) writer.uint32(42).uint32s(message.unreadableEntries);
  if (message.pending != null) for (const item of message.pending) encodeKeyLock(item, writer.uint32(50).fork()).ldelim();
  if (message.lateEntries?.length > 0) writer.uint32(58).uint32s(message.lateEntries);
  if (message.timeMs != null) writer.uint32(64).uint64(message.timeMs);
  return writer;
}

function decodeReplicateResponse(reader, depth, message = { drainingPartitions: [], refusedEntries: [], backgroundShare: 0, unreadableEntries: [], pending: [], lateEntries: [] }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.status = readMessage(reader, decodeReplicaStatus, depth, message.status); break;
      case 16: message.drainingPartitions.push(reader.uint32()); break;
      case 18: for (const item of reader.uint32s()) message.drainingPartitions.push(item); break;
      case 24: message.refusedEntries.push(reader.uint32()); break;
      case 26: for (const item of reader.uint32s()) message.refusedEntries.push(item); break;
      case 33: message.backgroundShare = reader.double(); break;
      case 40: message.unreadableEntries.push(reader.uint32()); break;
      case 42: for (const item of reader.uint32s()) message.unreadableEntries.push(item); break;
      case 50: message.pending.push(readMessage(reader, decodeKeyLock, depth, undefined)); break;
      case 56: message.lateEntries.push(reader.uint32()); break;
      case 58: for (const item of reader.uint32s()) message.lateEntries.push(item); break;
      case 64: message.timeMs = toNumber(reader.uint64()); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeRepairRequest(message, writer) {
  if (message.update != null) encodeUpdate(message.update, writer.uint32(10).fork()).ldelim();
  if (message.priority != null) writer.uint32(26).string(message.priority);
  if (message.repairedAt != null) writer.uint32(32).uint64(message.repairedAt);
  return writer;
}

function decodeRepairRequest(reader, depth, message = {  }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.update = readMessage(reader, decodeUpdate, depth, message.update); break;
      case 26: message.priority = reader.stringVerify(); break;
      case 32: message.repairedAt = toNumber(reader.uint64()); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeRepairResponse(message, writer) {
  if (message.status != null) encodeReplicaStatus(message.status, writer.uint32(10).fork()).ldelim();
  if (message.storedCount != null && message.storedCount !== 0) writer.uint32(16).uint32(message.storedCount);
  return writer;
}

function decodeRepairResponse(reader, depth, message = { storedCount: 0 }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.status = readMessage(reader, decodeReplicaStatus, depth, message.status); break;
      case 16: message.storedCount = reader.uint32(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeOfferRequest(message, writer) {
  if (message.versions != null) for (const item of message.versions) encodeKeyVersion(item, writer.uint32(10).fork()).ldelim();
  if (message.renewedKeys != null) for (const item of message.renewedKeys) writer.uint32(18).string(item);
  return writer;
}

function decodeOfferRequest(reader, depth, message = { versions: [], renewedKeys: [] }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.versions.push(readMessage(reader, decodeKeyVersion, depth, undefined)); break;
      case 18: message.renewedKeys.push(reader.stringVerify()); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeOfferResponse(message, writer) {
  if (message.stored?.length > 0) writer.uint32(10).uint32s(message.stored);
  if (message.wanted?.length > 0) writer.uint32(18).uint32s(message.wanted);
  if (message.status != null) encodeReplicaStatus(message.status, writer.uint32(26).fork()).ldelim();
  return writer;
}

function decodeOfferResponse(reader, depth, message = { stored: [], wanted: [] }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8: message.stored.push(reader.uint32()); break;
      case 10: for (const item of reader.uint32s()) message.stored.push(item); break;
      case 16: message.wanted.push(reader.uint32()); break;
      case 18: for (const item of reader.uint32s()) message.wanted.push(item); break;
      case 26: message.status = readMessage(reader, decodeReplicaStatus, depth, message.status); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeReadRequest(message, writer) {
  if (message.keys != null) for (const item of message.keys) writer.uint32(10).string(item);
  if (message.requireCaughtUp != null && message.requireCaughtUp !== false) writer.uint32(24).bool(message.requireCaughtUp);
  if (message.headerKeys != null) for (const item of message.headerKeys) writer.uint32(42).string(item);
  if (message.allowUnreadable != null) writer.uint32(64).bool(message.allowUnreadable);
  if (message.priority != null) writer.uint32(74).string(message.priority);
  if (message.salvagedPartitions?.length > 0) writer.uint32(82).uint32s(message.salvagedPartitions);
  if (message.lookups != null) for (const item of message.lookups) encodeKeyVersion(item, writer.uint32(90).fork()).ldelim();
  if (message.omitValues != null) writer.uint32(96).bool(message.omitValues);
  return writer;
}

function decodeReadRequest(reader, depth, message = { keys: [], requireCaughtUp: false, headerKeys: [], salvagedPartitions: [], lookups: [] }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.keys.push(reader.stringVerify()); break;
      case 24: message.requireCaughtUp = reader.bool(); break;
      case 42: message.headerKeys.push(reader.stringVerify()); break;
      case 64: message.allowUnreadable = reader.bool(); break;
      case 74: message.priority = reader.stringVerify(); break;
      case 80: message.salvagedPartitions.push(reader.uint32()); break;
      case 82: for (const item of reader.uint32s()) message.salvagedPartitions.push(item); break;
      case 90: message.lookups.push(readMessage(reader, decodeKeyVersion, depth, undefined)); break;
      case 96: message.omitValues = reader.bool(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeReadResponse(message, writer) {
  if (message.entries != null) for (const item of message.entries) encodeEntry(item, writer.uint32(10).fork()).ldelim();
  if (message.remainingKeys != null) for (const item of message.remainingKeys) writer.uint32(18).string(item);
  if (message.status != null) encodeReplicaStatus(message.status, writer.uint32(26).fork()).ldelim();
  if (message.headers != null) for (const item of message.headers) encodeEntryHeader(item, writer.uint32(34).fork()).ldelim();
  if (message.unreadableKeys != null) for (const item of message.unreadableKeys) writer.uint32(42).string(item);
  if (message.absentKeys != null) for (const item of message.absentKeys) writer.uint32(50).string(item);
  if (message.pending != null) for (const item of message.pending) encodeKeyLock(item, writer.uint32(58).fork()).ldelim();
  return writer;
}

function decodeReadResponse(reader, depth, message = { entries: [], remainingKeys: [], headers: [], unreadableKeys: [], absentKeys: [], pending: [] }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.entries.push(readMessage(reader, decodeEntry, depth, undefined)); break;
      case 18: message.remainingKeys.push(reader.stringVerify()); break;
      case 26: message.status = readMessage(reader, decodeReplicaStatus, depth, message.status); break;
      case 34: message.headers.push(readMessage(reader, decodeEntryHeader, depth, undefined)); break;
      case 42: message.unreadableKeys.push(reader.stringVerify()); break;
      case 50: message.absentKeys.push(reader.stringVerify()); break;
      case 58: message.pending.push(readMessage(reader, decodeKeyLock, depth, undefined)); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeCopyRequest(message, writer) {
  if (message.partitions != null && message.partitions.length > 0) writer.uint32(10).bytes(message.partitions);
  if (message.after != null) writer.uint32(18).string(message.after);
  return writer;
}

function decodeCopyRequest(reader, depth, message = { partitions: NO_BYTES }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.partitions = reader.bytes(); break;
      case 18: message.after = reader.stringVerify(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeCopyResponse(message, writer) {
  if (message.entries != null) for (const item of message.entries) encodeEntry(item, writer.uint32(10).fork()).ldelim();
  if (message.nextCursor != null) writer.uint32(18).string(message.nextCursor);
  if (message.status != null) encodeReplicaStatus(message.status, writer.uint32(26).fork()).ldelim();
  return writer;
}

function decodeCopyResponse(reader, depth, message = { entries: [] }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.entries.push(readMessage(reader, decodeEntry, depth, undefined)); break;
      case 18: message.nextCursor = reader.stringVerify(); break;
      case 26: message.status = readMessage(reader, decodeReplicaStatus, depth, message.status); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeListRecordsRequest(message, writer) {
  if (message.after != null) writer.uint32(10).string(message.after);
  if (message.since != null && message.since !== 0) writer.uint32(16).uint64(message.since);
  return writer;
}

function decodeListRecordsRequest(reader, depth, message = { since: 0 }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.after = reader.stringVerify(); break;
      case 16: message.since = toNumber(reader.uint64()); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeListRecordsResponse(message, writer) {
  if (message.records != null) for (const item of message.records) writer.uint32(10).string(item);
  if (message.nextCursor != null) writer.uint32(18).string(message.nextCursor);
  if (message.locksUntil != null && message.locksUntil !== 0) writer.uint32(24).uint64(message.locksUntil);
  if (message.status != null) encodeReplicaStatus(message.status, writer.uint32(34).fork()).ldelim();
  return writer;
}

function decodeListRecordsResponse(reader, depth, message = { records: [], locksUntil: 0 }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.records.push(reader.stringVerify()); break;
      case 18: message.nextCursor = reader.stringVerify(); break;
      case 24: message.locksUntil = toNumber(reader.uint64()); break;
      case 34: message.status = readMessage(reader, decodeReplicaStatus, depth, message.status); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeOpenSnapshotRequest(message, writer) {
  if (message.id != null && message.id !== "") writer.uint32(10).string(message.id);
  return writer;
}

function decodeOpenSnapshotRequest(reader, depth, message = { id: "" }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.id = reader.stringVerify(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeOpenSnapshotResponse(message, writer) {
  if (message.totalBytes != null && message.totalBytes !== 0) writer.uint32(8).uint64(message.totalBytes);
  if (message.status != null) encodeReplicaStatus(message.status, writer.uint32(18).fork()).ldelim();
  return writer;
}

function decodeOpenSnapshotResponse(reader, depth, message = { totalBytes: 0 }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8: message.totalBytes = toNumber(reader.uint64()); break;
      case 18: message.status = readMessage(reader, decodeReplicaStatus, depth, message.status); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeReadSnapshotRequest(message, writer) {
  if (message.id != null && message.id !== "") writer.uint32(10).string(message.id);
  if (message.file != null && message.file !== 0) writer.uint32(16).uint32(message.file);
  if (message.offset != null && message.offset !== 0) writer.uint32(24).uint32(message.offset);
  if (message.maxBytes != null && message.maxBytes !== 0) writer.uint32(32).uint32(message.maxBytes);
  return writer;
}

function decodeReadSnapshotRequest(reader, depth, message = { id: "", file: 0, offset: 0, maxBytes: 0 }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.id = reader.stringVerify(); break;
      case 16: message.file = reader.uint32(); break;
      case 24: message.offset = reader.uint32(); break;
      case 32: message.maxBytes = reader.uint32(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeReadSnapshotResponse(message, writer) {
  if (message.name != null) writer.uint32(10).string(message.name);
  if (message.fileBytes != null && message.fileBytes !== 0) writer.uint32(16).uint32(message.fileBytes);
  if (message.content != null && message.content.length > 0) writer.uint32(26).bytes(message.content);
  return writer;
}

function decodeReadSnapshotResponse(reader, depth, message = { fileBytes: 0, content: NO_BYTES }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.name = reader.stringVerify(); break;
      case 16: message.fileBytes = reader.uint32(); break;
      case 26: message.content = reader.bytes(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeCloseSnapshotRequest(message, writer) {
  if (message.id != null && message.id !== "") writer.uint32(10).string(message.id);
  return writer;
}

function decodeCloseSnapshotRequest(reader, depth, message = { id: "" }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.id = reader.stringVerify(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeCloseSnapshotResponse(message, writer) {
  return writer;
}

function decodeCloseSnapshotResponse(reader, depth, message = {  }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeListRequest(message, writer) {
  if (message.prefix != null && message.prefix !== "") writer.uint32(10).string(message.prefix);
  if (message.after != null && message.after !== "") writer.uint32(18).string(message.after);
  if (message.limit != null && message.limit !== 0) writer.uint32(24).uint32(message.limit);
  if (message.partitions != null && message.partitions.length > 0) writer.uint32(34).bytes(message.partitions);
  if (message.includeValues != null && message.includeValues !== false) writer.uint32(40).bool(message.includeValues);
  if (message.upTo != null) writer.uint32(50).string(message.upTo);
  if (message.allowLagging != null) writer.uint32(56).bool(message.allowLagging);
  if (message.priority != null) writer.uint32(74).string(message.priority);
  if (message.maxBytes != null) writer.uint32(80).uint32(message.maxBytes);
  if (message.reverse != null) writer.uint32(88).bool(message.reverse);
  if (message.delimiter != null) writer.uint32(98).string(message.delimiter);
  return writer;
}

function decodeListRequest(reader, depth, message = { prefix: "", after: "", limit: 0, partitions: NO_BYTES, includeValues: false }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.prefix = reader.stringVerify(); break;
      case 18: message.after = reader.stringVerify(); break;
      case 24: message.limit = reader.uint32(); break;
      case 34: message.partitions = reader.bytes(); break;
      case 40: message.includeValues = reader.bool(); break;
      case 50: message.upTo = reader.stringVerify(); break;
      case 56: message.allowLagging = reader.bool(); break;
      case 74: message.priority = reader.stringVerify(); break;
      case 80: message.maxBytes = reader.uint32(); break;
      case 88: message.reverse = reader.bool(); break;
      case 98: message.delimiter = reader.stringVerify(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeListResponse(message, writer) {
  if (message.entries != null) for (const item of message.entries) encodeListedEntry(item, writer.uint32(10).fork()).ldelim();
  if (message.nextCursor != null) writer.uint32(26).string(message.nextCursor);
  if (message.status != null) encodeReplicaStatus(message.status, writer.uint32(34).fork()).ldelim();
  return writer;
}

function decodeListResponse(reader, depth, message = { entries: [] }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.entries.push(readMessage(reader, decodeListedEntry, depth, undefined)); break;
      case 26: message.nextCursor = reader.stringVerify(); break;
      case 34: message.status = readMessage(reader, decodeReplicaStatus, depth, message.status); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeListedEntry(message, writer) {
  if (message.key != null && message.key !== "") writer.uint32(10).string(message.key);
  if (message.version != null && message.version !== "") writer.uint32(18).string(message.version);
  if (message.contentType != null) writer.uint32(26).string(message.contentType);
  if (message.value != null) writer.uint32(34).bytes(message.value);
  if (message.expiresAt != null) writer.uint32(40).uint64(message.expiresAt);
  if (message.size != null && message.size !== 0) writer.uint32(64).uint32(message.size);
  return writer;
}

function decodeListedEntry(reader, depth, message = { key: "", version: "", size: 0 }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.key = reader.stringVerify(); break;
      case 18: message.version = reader.stringVerify(); break;
      case 26: message.contentType = reader.stringVerify(); break;
      case 34: message.value = reader.bytes(); break;
      case 40: message.expiresAt = toNumber(reader.uint64()); break;
      case 64: message.size = reader.uint32(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeScanRequest(message, writer) {
  if (message.prefix != null && message.prefix !== "") writer.uint32(10).string(message.prefix);
  if (message.position != null && message.position !== 0) writer.uint32(16).uint64(message.position);
  if (message.count != null && message.count !== 0) writer.uint32(24).uint32(message.count);
  if (message.requireCaughtUp != null && message.requireCaughtUp !== false) writer.uint32(32).bool(message.requireCaughtUp);
  if (message.substring != null) writer.uint32(50).string(message.substring);
  if (message.priority != null) writer.uint32(58).string(message.priority);
  return writer;
}

function decodeScanRequest(reader, depth, message = { prefix: "", position: 0, count: 0, requireCaughtUp: false }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.prefix = reader.stringVerify(); break;
      case 16: message.position = toNumber(reader.uint64()); break;
      case 24: message.count = reader.uint32(); break;
      case 32: message.requireCaughtUp = reader.bool(); break;
      case 50: message.substring = reader.stringVerify(); break;
      case 58: message.priority = reader.stringVerify(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeScanResponse(message, writer) {
  if (message.keys != null) for (const item of message.keys) writer.uint32(10).string(item);
  if (message.end != null && message.end !== 0) writer.uint32(16).uint64(message.end);
  if (message.status != null) encodeReplicaStatus(message.status, writer.uint32(26).fork()).ldelim();
  return writer;
}

function decodeScanResponse(reader, depth, message = { keys: [], end: 0 }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.keys.push(reader.stringVerify()); break;
      case 16: message.end = toNumber(reader.uint64()); break;
      case 26: message.status = readMessage(reader, decodeReplicaStatus, depth, message.status); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeCountRequest(message, writer) {
  if (message.prefix != null && message.prefix !== "") writer.uint32(10).string(message.prefix);
  if (message.buckets?.length > 0) writer.uint32(18).uint32s(message.buckets);
  if (message.after != null) writer.uint32(26).string(message.after);
  if (message.excludedKeys != null) for (const item of message.excludedKeys) writer.uint32(42).string(item);
  if (message.priority != null) writer.uint32(50).string(message.priority);
  return writer;
}

function decodeCountRequest(reader, depth, message = { prefix: "", buckets: [], excludedKeys: [] }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.prefix = reader.stringVerify(); break;
      case 16: message.buckets.push(reader.uint32()); break;
      case 18: for (const item of reader.uint32s()) message.buckets.push(item); break;
      case 26: message.after = reader.stringVerify(); break;
      case 42: message.excludedKeys.push(reader.stringVerify()); break;
      case 50: message.priority = reader.stringVerify(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeCountResponse(message, writer) {
  if (message.keyCount != null && message.keyCount !== 0) writer.uint32(8).uint32(message.keyCount);
  if (message.expiringCount != null && message.expiringCount !== 0) writer.uint32(16).uint32(message.expiringCount);
  if (message.nextCursor != null) writer.uint32(34).string(message.nextCursor);
  if (message.status != null) encodeReplicaStatus(message.status, writer.uint32(42).fork()).ldelim();
  if (message.laggingPartitions != null) writer.uint32(50).bytes(message.laggingPartitions);
  return writer;
}

function decodeCountResponse(reader, depth, message = { keyCount: 0, expiringCount: 0 }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8: message.keyCount = reader.uint32(); break;
      case 16: message.expiringCount = reader.uint32(); break;
      case 34: message.nextCursor = reader.stringVerify(); break;
      case 42: message.status = readMessage(reader, decodeReplicaStatus, depth, message.status); break;
      case 50: message.laggingPartitions = reader.bytes(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodePollChangesRequest(message, writer) {
  if (message.epoch != null) writer.uint32(10).string(message.epoch);
  if (message.afterSequence != null && message.afterSequence !== 0) writer.uint32(16).uint64(message.afterSequence);
  if (message.subscribedMs != null && message.subscribedMs !== 0) writer.uint32(24).uint64(message.subscribedMs);
  return writer;
}

function decodePollChangesRequest(reader, depth, message = { afterSequence: 0, subscribedMs: 0 }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.epoch = reader.stringVerify(); break;
      case 16: message.afterSequence = toNumber(reader.uint64()); break;
      case 24: message.subscribedMs = toNumber(reader.uint64()); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodePollChangesResponse(message, writer) {
  if (message.epoch != null && message.epoch !== "") writer.uint32(10).string(message.epoch);
  if (message.sequence != null && message.sequence !== 0) writer.uint32(16).uint64(message.sequence);
  if (message.changes != null) for (const item of message.changes) encodeChange(item, writer.uint32(26).fork()).ldelim();
  if (message.hasGap != null && message.hasGap !== false) writer.uint32(32).bool(message.hasGap);
  if (message.inSyncPartitions != null && message.inSyncPartitions.length > 0) writer.uint32(42).bytes(message.inSyncPartitions);
  if (message.startsEmpty != null && message.startsEmpty !== false) writer.uint32(48).bool(message.startsEmpty);
  return writer;
}

function decodePollChangesResponse(reader, depth, message = { epoch: "", sequence: 0, changes: [], hasGap: false, inSyncPartitions: NO_BYTES, startsEmpty: false }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.epoch = reader.stringVerify(); break;
      case 16: message.sequence = toNumber(reader.uint64()); break;
      case 26: message.changes.push(readMessage(reader, decodeChange, depth, undefined)); break;
      case 32: message.hasGap = reader.bool(); break;
      case 42: message.inSyncPartitions = reader.bytes(); break;
      case 48: message.startsEmpty = reader.bool(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeChange(message, writer) {
  if (message.key != null && message.key !== "") writer.uint32(10).string(message.key);
  if (message.version != null && message.version !== "") writer.uint32(18).string(message.version);
  if (message.contentType != null && message.contentType !== "") writer.uint32(26).string(message.contentType);
  if (message.size != null && message.size !== 0) writer.uint32(32).uint32(message.size);
  if (message.expiresAt != null) writer.uint32(40).uint64(message.expiresAt);
  if (message.type != null && message.type !== 0) writer.uint32(48).int32(message.type);
  if (message.value != null) writer.uint32(58).bytes(message.value);
  return writer;
}

function decodeChange(reader, depth, message = { key: "", version: "", contentType: "", size: 0, type: 0 }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.key = reader.stringVerify(); break;
      case 18: message.version = reader.stringVerify(); break;
      case 26: message.contentType = reader.stringVerify(); break;
      case 32: message.size = reader.uint32(); break;
      case 40: message.expiresAt = toNumber(reader.uint64()); break;
      case 48: message.type = reader.int32(); break;
      case 58: message.value = reader.bytes(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodePaxosRequest(message, writer) {
  if (message.messages != null) for (const item of message.messages) encodePaxosMessage(item, writer.uint32(10).fork()).ldelim();
  if (message.repairedAt != null) writer.uint32(16).uint64(message.repairedAt);
  return writer;
}

function decodePaxosRequest(reader, depth, message = { messages: [] }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.messages.push(readMessage(reader, decodePaxosMessage, depth, undefined)); break;
      case 16: message.repairedAt = toNumber(reader.uint64()); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodePaxosResponse(message, writer) {
  if (message.votes != null) for (const item of message.votes) encodeVote(item, writer.uint32(10).fork()).ldelim();
  if (message.status != null) encodeReplicaStatus(message.status, writer.uint32(18).fork()).ldelim();
  return writer;
}

function decodePaxosResponse(reader, depth, message = { votes: [] }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.votes.push(readMessage(reader, decodeVote, depth, undefined)); break;
      case 18: message.status = readMessage(reader, decodeReplicaStatus, depth, message.status); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodePaxosMessage(message, writer) {
  if (message.key != null && message.key !== "") writer.uint32(10).string(message.key);
  if (message.ballot != null && message.ballot !== "") writer.uint32(18).string(message.ballot);
  if (message.proposal != null) encodeProposal(message.proposal, writer.uint32(26).fork()).ldelim();
  if (message.knownVersion != null) writer.uint32(34).string(message.knownVersion);
  return writer;
}

function decodePaxosMessage(reader, depth, message = { key: "", ballot: "" }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.key = reader.stringVerify(); break;
      case 18: message.ballot = reader.stringVerify(); break;
      case 26: message.proposal = readMessage(reader, decodeProposal, depth, message.proposal); break;
      case 34: message.knownVersion = reader.stringVerify(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeProposal(message, writer) {
  if (message.entry != null) encodeEntry(message.entry, writer.uint32(10).fork()).ldelim();
  if (message.attempts != null) for (const item of message.attempts) encodeAttempt(item, writer.uint32(18).fork()).ldelim();
  if (message.hasStoredBase != null) writer.uint32(24).bool(message.hasStoredBase);
  if (message.receipts != null) writer.uint32(34).bytes(message.receipts);
  if (message.lock != null) encodeLock(message.lock, writer.uint32(42).fork()).ldelim();
  if (message.unlockedVersion != null) writer.uint32(50).string(message.unlockedVersion);
  if (message.decision != null) writer.uint32(58).bytes(message.decision);
  return writer;
}

function decodeProposal(reader, depth, message = { attempts: [] }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.entry = readMessage(reader, decodeEntry, depth, message.entry); break;
      case 18: message.attempts.push(readMessage(reader, decodeAttempt, depth, undefined)); break;
      case 24: message.hasStoredBase = reader.bool(); break;
      case 34: message.receipts = reader.bytes(); break;
      case 42: message.lock = readMessage(reader, decodeLock, depth, message.lock); break;
      case 50: message.unlockedVersion = reader.stringVerify(); break;
      case 58: message.decision = reader.bytes(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeLock(message, writer) {
  if (message.record != null && message.record !== "") writer.uint32(10).string(message.record);
  if (message.base != null && message.base !== "") writer.uint32(18).string(message.base);
  if (message.patienceMs != null && message.patienceMs !== 0) writer.uint32(24).uint32(message.patienceMs);
  if (message.coordinatorId != null) writer.uint32(34).string(message.coordinatorId);
  if (message.silenceMs != null) writer.uint32(40).uint32(message.silenceMs);
  return writer;
}

function decodeLock(reader, depth, message = { record: "", base: "", patienceMs: 0 }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.record = reader.stringVerify(); break;
      case 18: message.base = reader.stringVerify(); break;
      case 24: message.patienceMs = reader.uint32(); break;
      case 34: message.coordinatorId = reader.stringVerify(); break;
      case 40: message.silenceMs = reader.uint32(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeProbeTransactionRequest(message, writer) {
  if (message.record != null && message.record !== "") writer.uint32(10).string(message.record);
  return writer;
}

function decodeProbeTransactionRequest(reader, depth, message = { record: "" }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.record = reader.stringVerify(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeProbeTransactionResponse(message, writer) {
  if (message.isRunning != null && message.isRunning !== false) writer.uint32(8).bool(message.isRunning);
  return writer;
}

function decodeProbeTransactionResponse(reader, depth, message = { isRunning: false }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8: message.isRunning = reader.bool(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeKeyLock(message, writer) {
  if (message.key != null && message.key !== "") writer.uint32(10).string(message.key);
  if (message.lock != null) encodeLock(message.lock, writer.uint32(18).fork()).ldelim();
  return writer;
}

function decodeKeyLock(reader, depth, message = { key: "" }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.key = reader.stringVerify(); break;
      case 18: message.lock = readMessage(reader, decodeLock, depth, message.lock); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeDecision(message, writer) {
  if (message.keys != null) for (const item of message.keys) encodeKeyDecision(item, writer.uint32(10).fork()).ldelim();
  if (message.shrunkAt != null) writer.uint32(16).uint64(message.shrunkAt);
  return writer;
}

function decodeDecision(reader, depth, message = { keys: [] }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.keys.push(readMessage(reader, decodeKeyDecision, depth, undefined)); break;
      case 16: message.shrunkAt = toNumber(reader.uint64()); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeKeyDecision(message, writer) {
  if (message.key != null && message.key !== "") writer.uint32(10).string(message.key);
  if (message.entry != null) encodeEntry(message.entry, writer.uint32(18).fork()).ldelim();
  if (message.receipts != null) for (const item of message.receipts) encodeReceipt(item, writer.uint32(26).fork()).ldelim();
  if (message.readVersion != null) writer.uint32(34).string(message.readVersion);
  return writer;
}

function decodeKeyDecision(reader, depth, message = { key: "", receipts: [] }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.key = reader.stringVerify(); break;
      case 18: message.entry = readMessage(reader, decodeEntry, depth, message.entry); break;
      case 26: message.receipts.push(readMessage(reader, decodeReceipt, depth, undefined)); break;
      case 34: message.readVersion = reader.stringVerify(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeJournalPage(message, writer) {
  if (message.decisions != null) for (const item of message.decisions) encodeDecision(item, writer.uint32(10).fork()).ldelim();
  if (message.copiedAt != null && message.copiedAt !== 0) writer.uint32(16).uint64(message.copiedAt);
  if (message.gapUntil != null && message.gapUntil !== 0) writer.uint32(24).uint64(message.gapUntil);
  return writer;
}

function decodeJournalPage(reader, depth, message = { decisions: [], copiedAt: 0, gapUntil: 0 }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.decisions.push(readMessage(reader, decodeDecision, depth, undefined)); break;
      case 16: message.copiedAt = toNumber(reader.uint64()); break;
      case 24: message.gapUntil = toNumber(reader.uint64()); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeReceipts(message, writer) {
  if (message.receipts != null) for (const item of message.receipts) encodeReceipt(item, writer.uint32(10).fork()).ldelim();
  if (message.watermark != null && message.watermark !== 0) writer.uint32(16).uint64(message.watermark);
  if (message.unmarkedWatermark != null && message.unmarkedWatermark !== 0) writer.uint32(24).uint64(message.unmarkedWatermark);
  if (message.traces != null && message.traces.length > 0) writer.uint32(34).bytes(message.traces);
  if (message.traceWatermark != null) writer.uint32(40).uint64(message.traceWatermark);
  if (message.compressedReceipts != null) writer.uint32(50).bytes(message.compressedReceipts);
  return writer;
}

function decodeReceipts(reader, depth, message = { receipts: [], watermark: 0, unmarkedWatermark: 0, traces: NO_BYTES }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.receipts.push(readMessage(reader, decodeReceipt, depth, undefined)); break;
      case 16: message.watermark = toNumber(reader.uint64()); break;
      case 24: message.unmarkedWatermark = toNumber(reader.uint64()); break;
      case 34: message.traces = reader.bytes(); break;
      case 40: message.traceWatermark = toNumber(reader.uint64()); break;
      case 50: message.compressedReceipts = reader.bytes(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeReceipt(message, writer) {
  if (message.idempotencyKey != null && message.idempotencyKey.length > 0) writer.uint32(10).bytes(message.idempotencyKey);
  if (message.isFirst != null && message.isFirst !== false) writer.uint32(16).bool(message.isFirst);
  if (message.response != null && message.response.length > 0) writer.uint32(26).bytes(message.response);
  return writer;
}

function decodeReceipt(reader, depth, message = { idempotencyKey: NO_BYTES, isFirst: false, response: NO_BYTES }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.idempotencyKey = reader.bytes(); break;
      case 16: message.isFirst = reader.bool(); break;
      case 26: message.response = reader.bytes(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeRecordedResponse(message, writer) {
  if (message.fingerprint != null && message.fingerprint !== 0) writer.uint32(8).uint32(message.fingerprint);
  if (message.version != null && message.version !== "") writer.uint32(18).string(message.version);
  if (message.existed != null && message.existed !== false) writer.uint32(24).bool(message.existed);
  if (message.value != null) writer.uint32(34).bytes(message.value);
  if (message.expiresAt != null) writer.uint32(40).uint64(message.expiresAt);
  if (message.errorCode != null && message.errorCode !== "") writer.uint32(50).string(message.errorCode);
  if (message.errorReason != null && message.errorReason !== "") writer.uint32(58).string(message.errorReason);
  if (message.operationHash != null && message.operationHash.length > 0) writer.uint32(66).bytes(message.operationHash);
  if (message.steps != null) for (const item of message.steps) encodeRecordedResponse(item, writer.uint32(74).fork()).ldelim();
  if (message.contentType != null) writer.uint32(82).string(message.contentType);
  if (message.errorIndex != null) writer.uint32(88).uint32(message.errorIndex);
  return writer;
}

function decodeRecordedResponse(reader, depth, message = { fingerprint: 0, version: "", existed: false, errorCode: "", errorReason: "", operationHash: NO_BYTES, steps: [] }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8: message.fingerprint = reader.uint32(); break;
      case 18: message.version = reader.stringVerify(); break;
      case 24: message.existed = reader.bool(); break;
      case 34: message.value = reader.bytes(); break;
      case 40: message.expiresAt = toNumber(reader.uint64()); break;
      case 50: message.errorCode = reader.stringVerify(); break;
      case 58: message.errorReason = reader.stringVerify(); break;
      case 66: message.operationHash = reader.bytes(); break;
      case 74: message.steps.push(readMessage(reader, decodeRecordedResponse, depth, undefined)); break;
      case 82: message.contentType = reader.stringVerify(); break;
      case 88: message.errorIndex = reader.uint32(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeAttempt(message, writer) {
  if (message.memberId != null && message.memberId !== "") writer.uint32(10).string(message.memberId);
  if (message.ballot != null && message.ballot !== "") writer.uint32(18).string(message.ballot);
  return writer;
}

function decodeAttempt(reader, depth, message = { memberId: "", ballot: "" }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.memberId = reader.stringVerify(); break;
      case 18: message.ballot = reader.stringVerify(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeVote(message, writer) {
  if (message.highestBallot != null && message.highestBallot !== "") writer.uint32(10).string(message.highestBallot);
  if (message.acceptedBallot != null && message.acceptedBallot !== "") writer.uint32(18).string(message.acceptedBallot);
  if (message.accepted != null) encodeProposal(message.accepted, writer.uint32(26).fork()).ldelim();
  if (message.entry != null) encodeEntry(message.entry, writer.uint32(34).fork()).ldelim();
  if (message.abstention != null) writer.uint32(42).string(message.abstention);
  if (message.isDeferred != null && message.isDeferred !== false) writer.uint32(48).bool(message.isDeferred);
  if (message.isDiskFull != null) writer.uint32(56).bool(message.isDiskFull);
  if (message.omitsEntryValue != null) writer.uint32(64).bool(message.omitsEntryValue);
  if (message.omitsAcceptedValue != null) writer.uint32(72).bool(message.omitsAcceptedValue);
  return writer;
}

function decodeVote(reader, depth, message = { highestBallot: "", acceptedBallot: "", isDeferred: false }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.highestBallot = reader.stringVerify(); break;
      case 18: message.acceptedBallot = reader.stringVerify(); break;
      case 26: message.accepted = readMessage(reader, decodeProposal, depth, message.accepted); break;
      case 34: message.entry = readMessage(reader, decodeEntry, depth, message.entry); break;
      case 42: message.abstention = reader.stringVerify(); break;
      case 48: message.isDeferred = reader.bool(); break;
      case 56: message.isDiskFull = reader.bool(); break;
      case 64: message.omitsEntryValue = reader.bool(); break;
      case 72: message.omitsAcceptedValue = reader.bool(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeGetDigestsRequest(message, writer) {
  if (message.partitions?.length > 0) writer.uint32(10).uint32s(message.partitions);
  if (message.table != null) encodeRoutingTable(message.table, writer.uint32(18).fork()).ldelim();
  if (message.valuesOnly != null) writer.uint32(24).bool(message.valuesOnly);
  return writer;
}

function decodeGetDigestsRequest(reader, depth, message = { partitions: [] }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8: message.partitions.push(reader.uint32()); break;
      case 10: for (const item of reader.uint32s()) message.partitions.push(item); break;
      case 18: message.table = readMessage(reader, decodeRoutingTable, depth, message.table); break;
      case 24: message.valuesOnly = reader.bool(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeGetDigestsResponse(message, writer) {
  if (message.digests != null && message.digests.length > 0) writer.uint32(10).bytes(message.digests);
  if (message.status != null) encodeReplicaStatus(message.status, writer.uint32(18).fork()).ldelim();
  if (message.drainingPartitions?.length > 0) writer.uint32(26).uint32s(message.drainingPartitions);
  if (message.table != null) encodeRoutingTable(message.table, writer.uint32(34).fork()).ldelim();
  if (message.keyCount != null && message.keyCount !== 0) writer.uint32(40).uint32(message.keyCount);
  if (message.isSweeping != null && message.isSweeping !== false) writer.uint32(48).bool(message.isSweeping);
  if (message.tombstoneCount != null && message.tombstoneCount !== 0) writer.uint32(56).uint64(message.tombstoneCount);
  if (message.snapshotBytes != null) writer.uint32(64).uint64(message.snapshotBytes);
  return writer;
}

function decodeGetDigestsResponse(reader, depth, message = { digests: NO_BYTES, drainingPartitions: [], keyCount: 0, isSweeping: false, tombstoneCount: 0 }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.digests = reader.bytes(); break;
      case 18: message.status = readMessage(reader, decodeReplicaStatus, depth, message.status); break;
      case 24: message.drainingPartitions.push(reader.uint32()); break;
      case 26: for (const item of reader.uint32s()) message.drainingPartitions.push(item); break;
      case 34: message.table = readMessage(reader, decodeRoutingTable, depth, message.table); break;
      case 40: message.keyCount = reader.uint32(); break;
      case 48: message.isSweeping = reader.bool(); break;
      case 56: message.tombstoneCount = toNumber(reader.uint64()); break;
      case 64: message.snapshotBytes = toNumber(reader.uint64()); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeListVersionsRequest(message, writer) {
  if (message.buckets?.length > 0) writer.uint32(10).uint32s(message.buckets);
  if (message.after != null) writer.uint32(18).string(message.after);
  if (message.priority != null) writer.uint32(34).string(message.priority);
  return writer;
}

function decodeListVersionsRequest(reader, depth, message = { buckets: [] }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8: message.buckets.push(reader.uint32()); break;
      case 10: for (const item of reader.uint32s()) message.buckets.push(item); break;
      case 18: message.after = reader.stringVerify(); break;
      case 34: message.priority = reader.stringVerify(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeListVersionsResponse(message, writer) {
  if (message.versions != null) for (const item of message.versions) encodeKeyVersion(item, writer.uint32(10).fork()).ldelim();
  if (message.nextCursor != null) writer.uint32(18).string(message.nextCursor);
  if (message.status != null) encodeReplicaStatus(message.status, writer.uint32(26).fork()).ldelim();
  if (message.tombstones != null) for (const item of message.tombstones) encodeEntry(item, writer.uint32(34).fork()).ldelim();
  return writer;
}

function decodeListVersionsResponse(reader, depth, message = { versions: [], tombstones: [] }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.versions.push(readMessage(reader, decodeKeyVersion, depth, undefined)); break;
      case 18: message.nextCursor = reader.stringVerify(); break;
      case 26: message.status = readMessage(reader, decodeReplicaStatus, depth, message.status); break;
      case 34: message.tombstones.push(readMessage(reader, decodeEntry, depth, undefined)); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeKeyVersion(message, writer) {
  if (message.key != null && message.key !== "") writer.uint32(10).string(message.key);
  if (message.version != null && message.version !== "") writer.uint32(18).string(message.version);
  if (message.size != null) writer.uint32(24).uint32(message.size);
  return writer;
}

function decodeKeyVersion(reader, depth, message = { key: "", version: "" }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.key = reader.stringVerify(); break;
      case 18: message.version = reader.stringVerify(); break;
      case 24: message.size = reader.uint32(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeAwaitHintsRequest(message, writer) {
  if (message.memberIds != null) for (const item of message.memberIds) writer.uint32(10).string(item);
  return writer;
}

function decodeAwaitHintsRequest(reader, depth, message = { memberIds: [] }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.memberIds.push(reader.stringVerify()); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeAwaitHintsResponse(message, writer) {
  if (message.isPending != null && message.isPending !== false) writer.uint32(8).bool(message.isPending);
  return writer;
}

function decodeAwaitHintsResponse(reader, depth, message = { isPending: false }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8: message.isPending = reader.bool(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeGetStatusRequest(message, writer) {
  return writer;
}

function decodeGetStatusRequest(reader, depth, message = {  }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeGetStatusResponse(message, writer) {
  if (message.inSyncPartitions != null && message.inSyncPartitions.length > 0) writer.uint32(10).bytes(message.inSyncPartitions);
  if (message.keyCount != null && message.keyCount !== 0) writer.uint32(16).uint64(message.keyCount);
  if (message.pendingPartitions != null && message.pendingPartitions !== 0) writer.uint32(24).uint32(message.pendingPartitions);
  if (message.issues != null) for (const item of message.issues) encodeIssue(item, writer.uint32(34).fork()).ldelim();
  if (message.readsPerSecond != null && !Object.is(message.readsPerSecond, 0)) writer.uint32(41).double(message.readsPerSecond);
  if (message.writesPerSecond != null && !Object.is(message.writesPerSecond, 0)) writer.uint32(49).double(message.writesPerSecond);
  if (message.diskUsedBytes != null) writer.uint32(56).uint64(message.diskUsedBytes);
  if (message.diskAvailableBytes != null) writer.uint32(64).uint64(message.diskAvailableBytes);
  if (message.credentials != null) encodeCredentialStatus(message.credentials, writer.uint32(74).fork()).ldelim();
  if (message.tasks != null) for (const item of message.tasks) encodeTaskProgress(item, writer.uint32(82).fork()).ldelim();
  if (message.tombstoneCount != null && message.tombstoneCount !== 0) writer.uint32(88).uint64(message.tombstoneCount);
  if (message.diskReserveBytes != null) writer.uint32(96).uint64(message.diskReserveBytes);
  if (message.cache != null) encodeCacheStatus(message.cache, writer.uint32(106).fork()).ldelim();
  if (message.purgingPartitions != null && message.purgingPartitions !== 0) writer.uint32(112).uint32(message.purgingPartitions);
  if (message.degraded != null) encodeDegradedRequests(message.degraded, writer.uint32(122).fork()).ldelim();
  return writer;
}

function decodeGetStatusResponse(reader, depth, message = { inSyncPartitions: NO_BYTES, keyCount: 0, pendingPartitions: 0, issues: [], readsPerSecond: 0, writesPerSecond: 0, tasks: [], tombstoneCount: 0, purgingPartitions: 0 }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.inSyncPartitions = reader.bytes(); break;
      case 16: message.keyCount = toNumber(reader.uint64()); break;
      case 24: message.pendingPartitions = reader.uint32(); break;
      case 34: message.issues.push(readMessage(reader, decodeIssue, depth, undefined)); break;
      case 41: message.readsPerSecond = reader.double(); break;
      case 49: message.writesPerSecond = reader.double(); break;
      case 56: message.diskUsedBytes = toNumber(reader.uint64()); break;
      case 64: message.diskAvailableBytes = toNumber(reader.uint64()); break;
      case 74: message.credentials = readMessage(reader, decodeCredentialStatus, depth, message.credentials); break;
      case 82: message.tasks.push(readMessage(reader, decodeTaskProgress, depth, undefined)); break;
      case 88: message.tombstoneCount = toNumber(reader.uint64()); break;
      case 96: message.diskReserveBytes = toNumber(reader.uint64()); break;
      case 106: message.cache = readMessage(reader, decodeCacheStatus, depth, message.cache); break;
      case 112: message.purgingPartitions = reader.uint32(); break;
      case 122: message.degraded = readMessage(reader, decodeDegradedRequests, depth, message.degraded); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeDegradedRequests(message, writer) {
  if (message.count != null && message.count !== 0) writer.uint32(8).uint64(message.count);
  if (message.latestAgeMs != null && message.latestAgeMs !== 0) writer.uint32(16).uint64(message.latestAgeMs);
  return writer;
}

function decodeDegradedRequests(reader, depth, message = { count: 0, latestAgeMs: 0 }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8: message.count = toNumber(reader.uint64()); break;
      case 16: message.latestAgeMs = toNumber(reader.uint64()); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeCacheStatus(message, writer) {
  if (message.sizeBytes != null && message.sizeBytes !== 0) writer.uint32(8).uint64(message.sizeBytes);
  if (message.limitBytes != null && message.limitBytes !== 0) writer.uint32(16).uint64(message.limitBytes);
  if (message.full != null && message.full !== false) writer.uint32(24).bool(message.full);
  if (message.hitRatio != null) writer.uint32(33).double(message.hitRatio);
  if (message.largeMissRatio != null) writer.uint32(41).double(message.largeMissRatio);
  return writer;
}

function decodeCacheStatus(reader, depth, message = { sizeBytes: 0, limitBytes: 0, full: false }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8: message.sizeBytes = toNumber(reader.uint64()); break;
      case 16: message.limitBytes = toNumber(reader.uint64()); break;
      case 24: message.full = reader.bool(); break;
      case 33: message.hitRatio = reader.double(); break;
      case 41: message.largeMissRatio = reader.double(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeGetActivityRequest(message, writer) {
  return writer;
}

function decodeGetActivityRequest(reader, depth, message = {  }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeGetActivityResponse(message, writer) {
  if (message.reads != null) for (const item of message.reads) encodeKeyUse(item, writer.uint32(10).fork()).ldelim();
  if (message.writes != null) for (const item of message.writes) encodeKeyUse(item, writer.uint32(18).fork()).ldelim();
  if (message.slowOperations != null) for (const item of message.slowOperations) encodeSlowOperation(item, writer.uint32(26).fork()).ldelim();
  if (message.cache != null) encodeCacheStatus(message.cache, writer.uint32(34).fork()).ldelim();
  return writer;
}

function decodeGetActivityResponse(reader, depth, message = { reads: [], writes: [], slowOperations: [] }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.reads.push(readMessage(reader, decodeKeyUse, depth, undefined)); break;
      case 18: message.writes.push(readMessage(reader, decodeKeyUse, depth, undefined)); break;
      case 26: message.slowOperations.push(readMessage(reader, decodeSlowOperation, depth, undefined)); break;
      case 34: message.cache = readMessage(reader, decodeCacheStatus, depth, message.cache); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeKeyUse(message, writer) {
  if (message.key != null && message.key !== "") writer.uint32(10).string(message.key);
  if (message.count != null && message.count !== 0) writer.uint32(16).uint64(message.count);
  return writer;
}

function decodeKeyUse(reader, depth, message = { key: "", count: 0 }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.key = reader.stringVerify(); break;
      case 16: message.count = toNumber(reader.uint64()); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeSlowOperation(message, writer) {
  if (message.timeMs != null && message.timeMs !== 0) writer.uint32(8).uint64(message.timeMs);
  if (message.api != null && message.api !== "") writer.uint32(18).string(message.api);
  if (message.command != null && message.command !== "") writer.uint32(26).string(message.command);
  if (message.key != null) writer.uint32(34).string(message.key);
  if (message.sizeBytes != null && message.sizeBytes !== 0) writer.uint32(40).uint64(message.sizeBytes);
  if (message.client != null && message.client !== "") writer.uint32(50).string(message.client);
  if (message.durationMs != null && !Object.is(message.durationMs, 0)) writer.uint32(57).double(message.durationMs);
  if (message.queuedMs != null && !Object.is(message.queuedMs, 0)) writer.uint32(65).double(message.queuedMs);
  return writer;
}

function decodeSlowOperation(reader, depth, message = { timeMs: 0, api: "", command: "", sizeBytes: 0, client: "", durationMs: 0, queuedMs: 0 }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8: message.timeMs = toNumber(reader.uint64()); break;
      case 18: message.api = reader.stringVerify(); break;
      case 26: message.command = reader.stringVerify(); break;
      case 34: message.key = reader.stringVerify(); break;
      case 40: message.sizeBytes = toNumber(reader.uint64()); break;
      case 50: message.client = reader.stringVerify(); break;
      case 57: message.durationMs = reader.double(); break;
      case 65: message.queuedMs = reader.double(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeTaskProgress(message, writer) {
  if (message.kind != null && message.kind !== "") writer.uint32(10).string(message.kind);
  if (message.done != null && message.done !== 0) writer.uint32(16).uint64(message.done);
  if (message.total != null && message.total !== 0) writer.uint32(24).uint64(message.total);
  if (message.etaMs != null) writer.uint32(32).uint64(message.etaMs);
  return writer;
}

function decodeTaskProgress(reader, depth, message = { kind: "", done: 0, total: 0 }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.kind = reader.stringVerify(); break;
      case 16: message.done = toNumber(reader.uint64()); break;
      case 24: message.total = toNumber(reader.uint64()); break;
      case 32: message.etaMs = toNumber(reader.uint64()); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeCredentialStatus(message, writer) {
  if (message.keyFingerprints != null) for (const item of message.keyFingerprints) writer.uint32(10).string(item);
  if (message.certificateExpiresAtMs != null) writer.uint32(16).uint64(message.certificateExpiresAtMs);
  if (message.lastReloadFailed != null && message.lastReloadFailed !== false) writer.uint32(24).bool(message.lastReloadFailed);
  return writer;
}

function decodeCredentialStatus(reader, depth, message = { keyFingerprints: [], lastReloadFailed: false }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.keyFingerprints.push(reader.stringVerify()); break;
      case 16: message.certificateExpiresAtMs = toNumber(reader.uint64()); break;
      case 24: message.lastReloadFailed = reader.bool(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeGetTimeRequest(message, writer) {
  return writer;
}

function decodeGetTimeRequest(reader, depth, message = {  }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeGetTimeResponse(message, writer) {
  if (message.timeMs != null && message.timeMs !== 0) writer.uint32(8).uint64(message.timeMs);
  return writer;
}

function decodeGetTimeResponse(reader, depth, message = { timeMs: 0 }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8: message.timeMs = toNumber(reader.uint64()); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeEchoRequest(message, writer) {
  if (message.padding != null && message.padding.length > 0) writer.uint32(10).bytes(message.padding);
  if (message.responseBytes != null && message.responseBytes !== 0) writer.uint32(16).uint32(message.responseBytes);
  return writer;
}

function decodeEchoRequest(reader, depth, message = { padding: NO_BYTES, responseBytes: 0 }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.padding = reader.bytes(); break;
      case 16: message.responseBytes = reader.uint32(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeEchoResponse(message, writer) {
  if (message.padding != null && message.padding.length > 0) writer.uint32(10).bytes(message.padding);
  return writer;
}

function decodeEchoResponse(reader, depth, message = { padding: NO_BYTES }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.padding = reader.bytes(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeHeartbeatRequest(message, writer) {
  if (message.reportsDigest != null && message.reportsDigest !== 0) writer.uint32(8).uint64(message.reportsDigest);
  if (message.partitions != null && message.partitions.length > 0) writer.uint32(18).bytes(message.partitions);
  return writer;
}

function decodeHeartbeatRequest(reader, depth, message = { reportsDigest: 0, partitions: NO_BYTES }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 8: message.reportsDigest = toNumber(reader.uint64()); break;
      case 18: message.partitions = reader.bytes(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeHeartbeatResponse(message, writer) {
  if (message.status != null) encodeReplicaStatus(message.status, writer.uint32(10).fork()).ldelim();
  if (message.timeMs != null && message.timeMs !== 0) writer.uint32(16).uint64(message.timeMs);
  if (message.digest != null && message.digest.length > 0) writer.uint32(26).bytes(message.digest);
  if (message.reports != null) for (const item of message.reports) encodeMemberReport(item, writer.uint32(34).fork()).ldelim();
  if (message.placesPins != null) writer.uint32(40).bool(message.placesPins);
  return writer;
}

function decodeHeartbeatResponse(reader, depth, message = { timeMs: 0, digest: NO_BYTES, reports: [] }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.status = readMessage(reader, decodeReplicaStatus, depth, message.status); break;
      case 16: message.timeMs = toNumber(reader.uint64()); break;
      case 26: message.digest = reader.bytes(); break;
      case 34: message.reports.push(readMessage(reader, decodeMemberReport, depth, undefined)); break;
      case 40: message.placesPins = reader.bool(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeMemberReport(message, writer) {
  if (message.memberId != null && message.memberId !== "") writer.uint32(10).string(message.memberId);
  if (message.ageMs != null && message.ageMs !== 0) writer.uint32(16).uint64(message.ageMs);
  if (message.inSyncPartitions != null && message.inSyncPartitions.length > 0) writer.uint32(26).bytes(message.inSyncPartitions);
  if (message.isWritable != null && message.isWritable !== false) writer.uint32(32).bool(message.isWritable);
  if (message.unreachableIds != null) for (const item of message.unreachableIds) writer.uint32(42).string(item);
  if (message.hintedIds != null) for (const item of message.hintedIds) writer.uint32(50).string(item);
  if (message.isDiskSlow != null && message.isDiskSlow !== false) writer.uint32(56).bool(message.isDiskSlow);
  return writer;
}

function decodeMemberReport(reader, depth, message = { memberId: "", ageMs: 0, inSyncPartitions: NO_BYTES, isWritable: false, unreachableIds: [], hintedIds: [], isDiskSlow: false }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.memberId = reader.stringVerify(); break;
      case 16: message.ageMs = toNumber(reader.uint64()); break;
      case 26: message.inSyncPartitions = reader.bytes(); break;
      case 32: message.isWritable = reader.bool(); break;
      case 42: message.unreachableIds.push(reader.stringVerify()); break;
      case 50: message.hintedIds.push(reader.stringVerify()); break;
      case 56: message.isDiskSlow = reader.bool(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeIssue(message, writer) {
  if (message.code != null && message.code !== "") writer.uint32(10).string(message.code);
  if (message.message != null && message.message !== "") writer.uint32(18).string(message.message);
  if (message.member != null) writer.uint32(26).string(message.member);
  return writer;
}

function decodeIssue(reader, depth, message = { code: "", message: "" }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.code = reader.stringVerify(); break;
      case 18: message.message = reader.stringVerify(); break;
      case 26: message.member = reader.stringVerify(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeJoinRequest(message, writer) {
  return writer;
}

function decodeJoinRequest(reader, depth, message = {  }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeJoinResponse(message, writer) {
  if (message.clusterId != null && message.clusterId !== "") writer.uint32(10).string(message.clusterId);
  if (message.table != null) encodeRoutingTable(message.table, writer.uint32(18).fork()).ldelim();
  return writer;
}

function decodeJoinResponse(reader, depth, message = { clusterId: "" }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.clusterId = reader.stringVerify(); break;
      case 18: message.table = readMessage(reader, decodeRoutingTable, depth, message.table); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodePrepareInitRequest(message, writer) {
  if (message.address != null && message.address !== "") writer.uint32(10).string(message.address);
  return writer;
}

function decodePrepareInitRequest(reader, depth, message = { address: "" }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.address = reader.stringVerify(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodePrepareInitResponse(message, writer) {
  if (message.clusterId != null && message.clusterId !== "") writer.uint32(10).string(message.clusterId);
  if (message.isBusy != null && message.isBusy !== false) writer.uint32(16).bool(message.isBusy);
  if (message.waitingAddresses != null) for (const item of message.waitingAddresses) writer.uint32(26).string(item);
  return writer;
}

function decodePrepareInitResponse(reader, depth, message = { clusterId: "", isBusy: false, waitingAddresses: [] }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.clusterId = reader.stringVerify(); break;
      case 16: message.isBusy = reader.bool(); break;
      case 26: message.waitingAddresses.push(reader.stringVerify()); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodePlacementSnapshot(message, writer) {
  if (message.table != null) encodeRoutingTable(message.table, writer.uint32(10).fork()).ldelim();
  if (message.inSyncPartitions != null && message.inSyncPartitions.length > 0) writer.uint32(18).bytes(message.inSyncPartitions);
  if (message.damagedPartitions != null && message.damagedPartitions.length > 0) writer.uint32(26).bytes(message.damagedPartitions);
  if (message.copyCursors != null) for (const item of message.copyCursors) encodeCopyCursor(item, writer.uint32(34).fork()).ldelim();
  if (message.locksUntil != null) writer.uint32(40).uint64(message.locksUntil);
  return writer;
}

function decodePlacementSnapshot(reader, depth, message = { inSyncPartitions: NO_BYTES, damagedPartitions: NO_BYTES, copyCursors: [] }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.table = readMessage(reader, decodeRoutingTable, depth, message.table); break;
      case 18: message.inSyncPartitions = reader.bytes(); break;
      case 26: message.damagedPartitions = reader.bytes(); break;
      case 34: message.copyCursors.push(readMessage(reader, decodeCopyCursor, depth, undefined)); break;
      case 40: message.locksUntil = toNumber(reader.uint64()); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeCopyCursor(message, writer) {
  if (message.partitions != null && message.partitions.length > 0) writer.uint32(10).bytes(message.partitions);
  if (message.after != null) writer.uint32(18).string(message.after);
  return writer;
}

function decodeCopyCursor(reader, depth, message = { partitions: NO_BYTES }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.partitions = reader.bytes(); break;
      case 18: message.after = reader.stringVerify(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}

function encodeSealedSnapshot(message, writer) {
  if (message.snapshot != null && message.snapshot.length > 0) writer.uint32(10).bytes(message.snapshot);
  if (message.sequence != null && message.sequence !== 0) writer.uint32(16).uint64(message.sequence);
  if (message.nodeId != null && message.nodeId !== "") writer.uint32(26).string(message.nodeId);
  if (message.storeId != null && message.storeId !== "") writer.uint32(34).string(message.storeId);
  if (message.storeCommit != null && message.storeCommit !== 0) writer.uint32(40).uint64(message.storeCommit);
  if (message.expectsPeers != null && message.expectsPeers !== false) writer.uint32(48).bool(message.expectsPeers);
  return writer;
}

function decodeSealedSnapshot(reader, depth, message = { snapshot: NO_BYTES, sequence: 0, nodeId: "", storeId: "", storeCommit: 0, expectsPeers: false }) {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
      case 10: message.snapshot = reader.bytes(); break;
      case 16: message.sequence = toNumber(reader.uint64()); break;
      case 26: message.nodeId = reader.stringVerify(); break;
      case 34: message.storeId = reader.stringVerify(); break;
      case 40: message.storeCommit = toNumber(reader.uint64()); break;
      case 48: message.expectsPeers = reader.bool(); break;
      default: reader.skipType(tag & 7, depth, tag >>> 3);
    }
  }
  return message;
}
