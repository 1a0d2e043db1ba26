// Golden bytes for every message, produced by Google's protobuf library for Python. A failure here
// means that a change breaks existing nodes and data directories; see "Compatibility" in SPEC.md.
import { expect } from "chai";
import { decode, encode } from "./codec.ts";
import { ChangeType, MemberState } from "./enums.ts";
import type {
  Entry,
  MessageName,
  Messages,
  ReplicaStatus,
  RoutingTableMessage,
} from "./messages.ts";

type GoldenMessage = {
  [Name in MessageName]: { name: Name; message: Messages[Name]; hex: string };
}[MessageName];

const NEW_YEAR_MS = Date.UTC(2026, 0, 1);
const bitmap = Uint8Array.of(0x01, 0x80);
const tombstone: Entry = { key: "k", version: "v", shortTombstone: false };
const status: ReplicaStatus = { inSyncPartitions: bitmap, routingDigest: 2 ** 48 - 1 };
const table: RoutingTableMessage = {
  registrations: [{ memberId: "a", revision: 2, partitions: bitmap }],
  replicationFactor: 3,
  replicationFactorVersion: "v",
};

const GOLDEN_MESSAGES: GoldenMessage[] = [
  {
    name: "Entry",
    message: {
      key: "é",
      version: "0mjk3zv9c00abcd1234",
      contentType: "text/plain",
      value: Uint8Array.of(0, 255),
      expiresAt: NEW_YEAR_MS,
      shortTombstone: true,
    },
    hex:
      "0a02c3a91213306d6a6b337a763963303061626364313233341a0a746578742f706c61696e220200ff28" +
      "80d0eab6b7333001",
  },
  {
    name: "Packet",
    message: {
      cluster: "dnd",
      sender: "a",
      incarnation: NEW_YEAR_MS * 1000,
      membershipDigest: 0xdeadbeef,
      requestState: true,
      hasMore: true,
      ping: { sequence: 1 },
      ack: { sequence: 2, timeMs: NEW_YEAR_MS, targetId: "b" },
      pingRequest: { sequence: 3, address: "h:1", timeoutMs: 500 },
      nack: { sequence: 4 },
      syncRequest: { digests: Uint8Array.of(1, 2, 3, 4) },
      updates: [
        {
          id: "c",
          generation: 1,
          incarnation: 2,
          startedAtUs: 3,
          state: MemberState.suspect,
          address: "h:2",
          name: "n",
          metadata: "{}",
          ephemeral: true,
          stalled: true,
          suspectedBy: ["a", "b"],
        },
      ],
      recipient: "b",
      join: true,
      clusterId: "i",
      invitation: { wasMember: true, runningForMs: 2 },
      waitingAddress: "p",
      ephemeral: true,
    },
    hex:
      "0a03646e6412016118808081b184e9910325efbeadde280130013a020801420c08021080d0eab6b7331a" +
      "01624a0a08031203683a3118f403520208045a060a040102030462210a01631001180220032802320368" +
      "3a323a016e42027b7d480150015a01615a01626a016270018201016992010408011002a2010170a80101",
  },
  {
    name: "RpcError",
    message: { code: "internal", message: "m", cluster: "dnd", nodeId: "a" },
    hex: "0a08696e7465726e616c12016d1a03646e64220161",
  },
  {
    name: "SyncRoutingTableRequest",
    message: { table },
    hex: "0a100a090a016110021a02018010031a0176",
  },
  {
    name: "SyncRoutingTableResponse",
    message: { table },
    hex: "0a100a090a016110021a02018010031a0176",
  },
  {
    name: "ReplicateRequest",
    message: { update: { entries: [tombstone] }, deadlines: [], demotedEntries: [] },
    hex: "0a080a060a016b120176",
  },
  {
    name: "ReplicateResponse",
    message: {
      status,
      drainingPartitions: [0, 1023],
      refusedEntries: [2],
      unreadableEntries: [],
      lateEntries: [],
      pending: [],
      backgroundShare: 1,
    },
    hex: "0a0c0a02018010ffffffffffff3f120300ff071a010221000000000000f03f",
  },
  {
    name: "RepairRequest",
    message: { update: { entries: [tombstone] } },
    hex: "0a080a060a016b120176",
  },
  {
    name: "RepairResponse",
    message: { status, storedCount: 3 },
    hex: "0a0c0a02018010ffffffffffff3f1003",
  },
  {
    name: "ReadRequest",
    message: {
      keys: ["a", "b"],
      requireCaughtUp: true,
      headerKeys: ["c"],
      salvagedPartitions: [],
      lookups: [],
    },
    hex: "0a01610a016218012a0163",
  },
  {
    name: "ReadResponse",
    message: {
      entries: [tombstone],
      remainingKeys: ["b"],
      unreadableKeys: [],
      absentKeys: ["c"],
      pending: [],
      status,
      headers: [{ ...tombstone, size: 0 }],
    },
    hex: "0a060a016b1201761201621a0c0a02018010ffffffffffff3f22080a016b1201761800320163",
  },
  { name: "OpenSnapshotRequest", message: { id: "a" }, hex: "0a0161" },
  {
    name: "OpenSnapshotResponse",
    message: { totalBytes: 2 ** 35, status },
    hex: "08808080808001120c0a02018010ffffffffffff3f",
  },
  {
    name: "ReadSnapshotRequest",
    message: { id: "a", file: 1, offset: 2, maxBytes: 3 },
    hex: "0a0161100118022003",
  },
  {
    name: "ReadSnapshotResponse",
    message: { name: "a", fileBytes: 2, content: bitmap },
    hex: "0a016110021a020180",
  },
  { name: "CloseSnapshotRequest", message: { id: "a" }, hex: "0a0161" },
  { name: "CloseSnapshotResponse", message: {}, hex: "" },
  { name: "CopyRequest", message: { partitions: bitmap, after: "a" }, hex: "0a020180120161" },
  {
    name: "CopyResponse",
    message: { entries: [tombstone], nextCursor: "k", status },
    hex: "0a060a016b12017612016b1a0c0a02018010ffffffffffff3f",
  },
  {
    name: "ListRequest",
    message: {
      prefix: "p",
      after: "a",
      limit: 100,
      partitions: bitmap,
      includeValues: true,
      upTo: "z",
    },
    hex: "0a0170120161186422020180280132017a",
  },
  {
    name: "ListResponse",
    message: { entries: [{ key: "k", version: "v", size: 300 }], nextCursor: "k", status },
    hex: "0a090a016b12017640ac021a016b220c0a02018010ffffffffffff3f",
  },
  {
    name: "PollChangesRequest",
    message: { epoch: "e", afterSequence: 5, subscribedMs: 1000 },
    hex: "0a0165100518e807",
  },
  {
    name: "PollChangesResponse",
    message: {
      epoch: "e",
      sequence: 6,
      changes: [
        {
          key: "k",
          version: "v",
          contentType: "a/b",
          size: 1,
          expiresAt: NEW_YEAR_MS,
          type: ChangeType.put,
          value: Uint8Array.of(9),
        },
      ],
      hasGap: true,
      inSyncPartitions: Uint8Array.of(1),
      startsEmpty: true,
    },
    hex: "0a016510061a190a016b1201761a03612f6220012880d0eab6b73330013a010920012a01013001",
  },
  {
    name: "PaxosRequest",
    message: {
      messages: [
        { key: "k", ballot: "b", proposal: { attempts: [{ memberId: "m", ballot: "b" }] } },
      ],
    },
    hex: "0a100a016b1201621a0812060a016d120162",
  },
  {
    name: "PaxosResponse",
    message: {
      votes: [{ highestBallot: "b", acceptedBallot: "a", abstention: "x", isDeferred: true }],
    },
    hex: "0a0b0a01621201612a01783001",
  },
  {
    name: "GetDigestsRequest",
    message: { partitions: [7], table },
    hex: "0a010712100a090a016110021a02018010031a0176",
  },
  {
    name: "GetDigestsResponse",
    message: {
      digests: Uint8Array.of(1, 2),
      status,
      drainingPartitions: [7],
      table,
      keyCount: 9,
      isSweeping: true,
      tombstoneCount: 5,
    },
    hex: "0a020102120c0a02018010ffffffffffff3f1a010722100a090a016110021a02018010031a0176280930013805",
  },
  {
    name: "CountRequest",
    message: { prefix: "p", buckets: [1], after: "a", excludedKeys: ["x"] },
    hex: "0a01701201011a01612a0178",
  },
  {
    name: "CountResponse",
    message: { keyCount: 2, expiringCount: 1, nextCursor: "a" },
    hex: "08021001220161",
  },
  {
    name: "ScanRequest",
    message: { prefix: "p", position: 2 ** 48 - 1, count: 10, requireCaughtUp: true },
    hex: "0a017010ffffffffffff3f180a2001",
  },
  {
    name: "ScanResponse",
    message: { keys: ["k"], end: 2 ** 48 },
    hex: "0a016b1080808080808040",
  },
  {
    name: "ListVersionsRequest",
    message: { buckets: [64, 128], after: "k" },
    hex: "0a0340800112016b",
  },
  {
    name: "ListVersionsResponse",
    message: {
      versions: [{ key: "k", version: "v" }],
      nextCursor: "k",
      status,
      tombstones: [tombstone],
    },
    hex: "0a060a016b12017612016b1a0c0a02018010ffffffffffff3f22060a016b120176",
  },
  {
    name: "CopyCursor",
    message: { partitions: Buffer.of(1), after: "k" },
    hex: "0a010112016b",
  },
  {
    name: "OfferRequest",
    message: { versions: [{ key: "k", version: "v", size: 5 }], renewedKeys: ["a"] },
    hex: "0a080a016b1201761805120161",
  },
  {
    name: "OfferResponse",
    message: { stored: [1], wanted: [2], status },
    hex: "0a01011201021a0c0a02018010ffffffffffff3f",
  },
  {
    name: "AwaitHintsRequest",
    message: { memberIds: ["a", "b"] },
    hex: "0a01610a0162",
  },
  {
    name: "AwaitHintsResponse",
    message: { isPending: true },
    hex: "0801",
  },
  {
    name: "GetStatusRequest",
    message: {},
    hex: "",
  },
  { name: "GetActivityRequest", message: {}, hex: "" },
  { name: "KeyUse", message: { key: "a", count: 2 }, hex: "0a01611002" },
  {
    name: "GetActivityResponse",
    message: { reads: [{ key: "a", count: 2 }], writes: [], slowOperations: [] },
    hex: "0a050a01611002",
  },
  {
    name: "SlowOperation",
    message: {
      timeMs: 1,
      api: "a",
      command: "b",
      key: "c",
      sizeBytes: 2,
      client: "d",
      durationMs: 1.5,
      queuedMs: 0.25,
    },
    hex: "08011201611a0162220163280232016439000000000000f83f41000000000000d03f",
  },
  {
    name: "CredentialStatus",
    message: { keyFingerprints: ["a", "b"], certificateExpiresAtMs: 5, lastReloadFailed: true },
    hex: "0a01610a016210051801",
  },
  {
    name: "CacheStatus",
    message: { sizeBytes: 1, limitBytes: 2, full: true, hitRatio: 0, largeMissRatio: 0.25 },
    hex: "08011002180121000000000000000029000000000000d03f",
  },
  {
    name: "TaskProgress",
    message: { kind: "a", done: 1, total: 2, etaMs: 3 },
    hex: "0a0161100118022003",
  },
  {
    name: "GetStatusResponse",
    message: {
      inSyncPartitions: bitmap,
      keyCount: 2 ** 32,
      pendingPartitions: 3,
      purgingPartitions: 0,
      issues: [{ code: "disk-full", message: "m", member: "a" }],
      tasks: [],
      readsPerSecond: 1.5,
      writesPerSecond: 0.25,
      tombstoneCount: 7,
      diskUsedBytes: 5,
      diskAvailableBytes: 0,
      credentials: { keyFingerprints: ["a"], lastReloadFailed: false },
    },
    hex:
      "0a020180108080808010180322110a096469736b2d66756c6c12016d1a016129000000000000f83f3100" +
      "0000000000d03f380540004a030a01615807",
  },
  {
    name: "HeartbeatRequest",
    message: { reportsDigest: 3, partitions: bitmap },
    hex: "080312020180",
  },
  {
    name: "HeartbeatResponse",
    message: {
      timeMs: 5,
      digest: bitmap,
      reports: [
        {
          memberId: "a",
          ageMs: 2,
          inSyncPartitions: bitmap,
          isWritable: true,
          unreachableIds: ["b"],
          hintedIds: ["c"],
          isDiskSlow: true,
        },
      ],
    },
    hex: "10051a02018022130a016110021a02018020012a01623201633801",
  },
  {
    name: "PlacementSnapshot",
    message: { table, inSyncPartitions: bitmap, copyCursors: [], damagedPartitions: bitmap },
    hex: "0a100a090a016110021a02018010031a0176120201801a020180",
  },
  {
    name: "SealedSnapshot",
    message: {
      snapshot: bitmap,
      sequence: 2,
      nodeId: "a",
      storeId: "b",
      storeCommit: 3,
      expectsPeers: true,
    },
    hex: "0a02018010021a016122016228033001",
  },
];

describe("the wire format", () => {
  for (const { name, message, hex } of GOLDEN_MESSAGES) {
    it(`encodes ${name} to the golden bytes`, () => {
      expect(Buffer.from(encode(name, message)).toString("hex")).to.equal(hex);
    });

    it(`decodes ${name} from the golden bytes`, () => {
      expect(decode(name, Buffer.from(hex, "hex"))).to.deep.equal(message);
    });
  }
});
