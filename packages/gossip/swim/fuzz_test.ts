import { expect } from "chai";
import {
  DATAGRAM_HEADER_BYTES,
  decode,
  encodeUnchecked,
  ENCRYPTION_OVERHEAD,
  MAX_DATAGRAM_BYTES,
  MemberState,
  type MemberUpdate,
  type Packet,
} from "@dnd/protocol";
import { seededRandom } from "../simulation/seeded_random.ts";
import type { Environment, Timer } from "./environment.ts";
import { Random } from "./random.ts";
import { Swim } from "./swim.ts";

const PACKET_COUNT = 10_000;
const SELF_ID = "0".repeat(32);
const SELF_ADDRESS = "10.0.0.1:5000";

// The ids include the node's own.
const IDS = Array.from({ length: 50 }, (_, index) => index.toString(16).padStart(32, "0"));
const CLUSTER_IDS = ["", "", "0".repeat(16), "b".repeat(16), "x".repeat(300)];
const NUMBERS = [0, 1, 2, 1e15, 2e15, 2 ** 53, -1, NaN, Infinity];
const ADDRESSES = [SELF_ADDRESS, "", "x".repeat(300), "nowhere"];
const UNDEFINED_STATE = 99 as MemberState;

const random = new Random(seededRandom(1));

function pick<T>(items: readonly T[]): T {
  return items[random.integerBelow(items.length)] as T;
}

function randomUpdate(): MemberUpdate {
  return {
    id: random.chance(0.9) ? pick(IDS) : "invalid id",
    generation: random.integerBelow(3),
    incarnation: pick(NUMBERS),
    startedAtUs: pick(NUMBERS),
    state: random.chance(0.95) ? pick(Object.values(MemberState)) : UNDEFINED_STATE,
    address: pick(ADDRESSES),
    name: "é".repeat(random.integerBelow(40)),
    metadata: "x".repeat(random.integerBelow(600)),
    ephemeral: random.chance(0.5),
    stalled: random.chance(0.5),
    suspectedBy: Array.from({ length: random.integerBelow(6) }, () => pick(IDS)),
  };
}

function randomPacket(): Packet {
  const messages: Partial<Packet>[] = [
    { ping: { sequence: 1 } },
    { ack: { sequence: random.integerBelow(2 ** 30), timeMs: pick(NUMBERS), targetId: pick(IDS) } },
    { pingRequest: { sequence: 1, address: pick(ADDRESSES), timeoutMs: random.integerBelow(1e9) } },
    { nack: { sequence: 1 } },
    { syncRequest: { digests: new Uint8Array(random.integerBelow(1_100)) } },
    {},
  ];

  return {
    cluster: "dnd",
    clusterId: pick(CLUSTER_IDS),
    waitingAddress: random.chance(0.1) ? "127.0.0.1:1" : "",
    invitation: random.chance(0.2) ? { wasMember: random.chance(0.5), runningForMs: 1 } : undefined,
    sender: pick(IDS),
    recipient: pick(IDS),
    join: random.chance(0.3),
    ephemeral: false,
    incarnation: pick(NUMBERS),
    membershipDigest: random.integerBelow(2 ** 32),
    requestState: random.chance(0.3),
    hasMore: random.chance(0.3),
    updates: Array.from({ length: random.integerBelow(4) }, randomUpdate),
    ...pick(messages),
  };
}

/** Feeds a node random packets, and fires its timers in random order. */
function fuzz() {
  const sentPackets: Uint8Array[] = [];
  const timers: Timer[] = [];
  let maxPendingTimers = 0;
  let uptimeMs = 0;

  const environment: Environment = {
    uptimeMs: () => uptimeMs,
    wallClockMs: () => Date.UTC(2026, 5, 1),
    random,
    send: (_address, packet) => sentPackets.push(encodeUnchecked("Packet", packet)),
    schedule: (_delayMs, timer) => timers.push(timer),
    notify(event) {
      // After these events the node would ignore all remaining packets.
      if (event.type === "forgotten" || event.type === "id-conflict") {
        swim.rejoin();
      }
    },
  };
  const swim = new Swim(
    {
      cluster: "dnd",
      profile: "lan",
      id: SELF_ID,
      address: SELF_ADDRESS,
      name: "",
      metadata: "",
      ephemeral: false,
    },
    environment,
  );
  swim.start([]);

  for (let count = 0; count < PACKET_COUNT; count++) {
    const isProcessPause = random.chance(0.01);
    uptimeMs += random.below(isProcessPause ? 10_000 : 1);
    swim.handlePacket(randomPacket(), pick(ADDRESSES));

    const [timer] = timers.splice(random.integerBelow(timers.length), 1);
    if (timer !== undefined) {
      swim.handleTimer(timer);
    }
    maxPendingTimers = Math.max(maxPendingTimers, timers.length);
  }

  return { sentPackets, maxPendingTimers, memberCount: swim.members.length };
}

describe("Swim under random, partly invalid packets", () => {
  let result: ReturnType<typeof fuzz>;

  before("handles all packets without throwing", () => {
    result = fuzz();
  });

  it("sends only packets that can be decoded", () => {
    for (const bytes of result.sentPackets) {
      expect(() => decode("Packet", bytes)).not.to.throw();
    }
  });

  it("sends only packets that fit into an encrypted datagram", () => {
    const maxPacketBytes = MAX_DATAGRAM_BYTES - DATAGRAM_HEADER_BYTES - ENCRYPTION_OVERHEAD;

    for (const bytes of result.sentPackets) {
      expect(bytes.length).to.be.at.most(maxPacketBytes);
    }
  });

  it("sends fewer than ten packets for each one that it receives", () => {
    expect(result.sentPackets.length / PACKET_COUNT).to.be.below(10);
  });

  it("keeps the number of pending timers bounded", () => {
    expect(result.maxPendingTimers).to.be.below(2_000);
  });

  it("has at most one member for each valid id other than its own", () => {
    expect(result.memberCount).to.be.below(IDS.length);
  });
});
