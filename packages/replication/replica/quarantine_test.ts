import { EventEmitter } from "node:events";
import { mock } from "node:test";
import { setImmediate } from "node:timers/promises";
import { Pacer, TaskList } from "@dnd/async";
import { internalKey } from "@dnd/protocol";
import { VersionedMap } from "@dnd/store";
import { Clock, createEntry } from "@dnd/store/replica";
import { expect } from "chai";
import { failureOf, StaticCluster } from "../_test_utils.ts";
import type { Peer } from "../peer.ts";
import { Placement } from "../placement/placement.ts";
import { Quarantine } from "./quarantine.ts";

const DAY_MS = 24 * 3_600_000;

function createPeers({ alive, dead }: { alive: number; dead: number }): Peer[] {
  return Array.from({ length: alive + dead }, (_, index) => ({
    id: `peer${index}`,
    address: `peer${index}:5000`,
    isAlive: index < alive,
  }));
}

describe("Quarantine", () => {
  let map: VersionedMap;
  afterEach(() => map.close());

  let now: number;
  const placement = new Placement({
    self: { id: "self" },
    peers: () => [],
    savePlacement: async () => {},
  });
  const work = { pacer: new Pacer(), tasks: new TaskList() };

  /** Simulates a node that stored one key and then was down for the given number of days. */
  async function restartAfterDays(days: number): Promise<Quarantine> {
    const lastInMajorityAt = Date.now();
    now = lastInMajorityAt;
    map = await VersionedMap.open(undefined, { now: () => now });
    await map.set("key", "value");

    now += days * DAY_MS;
    return new Quarantine({ map, placement }, new EventEmitter(), { ...work, lastInMajorityAt });
  }

  it("keeps the data within the tombstone grace period of seven days", async () => {
    const quarantine = await restartAfterDays(6.9);

    await quarantine.prepareToRejoin();

    expect(map.get("key")).to.equal("value");
  });

  it("keeps the data if the node has recently been part of a live majority", async () => {
    const quarantine = await restartAfterDays(30);
    quarantine.observePeers(createPeers({ alive: 1, dead: 1 }));

    await quarantine.prepareToRejoin();

    expect(map.get("key")).to.equal("value");
  });

  it("removes the data if the node has reached only half of the cluster", async () => {
    const quarantine = await restartAfterDays(7);
    quarantine.observePeers(createPeers({ alive: 1, dead: 2 }));

    await quarantine.prepareToRejoin();

    expect(map.get("key")).to.equal(undefined);
  });

  it("removes the data of a node that was suspended, and still sees its peers as alive", async () => {
    const quarantine = await restartAfterDays(1);
    now += 7 * DAY_MS;
    quarantine.observePeers(createPeers({ alive: 2, dead: 0 }));

    await quarantine.prepareToRejoin();

    expect(map.get("key")).to.equal(undefined);
  });

  it("moves every kind of outdated entry in slices, without looking up values", async () => {
    const quarantine = await restartAfterDays(8);
    const value = Buffer.from("1");
    const { version } = createEntry({ key: "old" }, now - DAY_MS);
    const keys = Array.from({ length: 400 }, (_, index) => `old${index}`);
    const outdated = [
      ...keys.map((key) => ({ key, version, value })),
      { key: internalKey("p", "old"), version, value },
      { key: "expired", version, value, expiresAt: now + 1 },
      { key: "deleted", version },
    ];
    await map.merge(outdated);
    now++;
    await map.set("new", "value");
    const read = mock.method(map.reader, "read").mock;
    const run = mock.method(work.pacer, "run").mock;
    const start = mock.method(work.tasks, "start").mock;
    const { recordCount } = map;

    await quarantine.prepareToRejoin();

    expect(start.calls[0]?.arguments).to.deep.equal(["quarantine", recordCount]);
    expect(start.calls[0]?.result?.done).to.equal(recordCount);
    expect([read.callCount(), map.size, map.get("new")]).to.deep.equal([0, 1, "value"]);
    expect(run.callCount()).to.be.above(3);
    const headers = await map.reader.readAll(
      outdated.map(({ key }) => key),
      "header",
    );
    expect(headers.filter((header) => header !== undefined)).to.deep.equal([]);
  });

  for (const [absentDays, clockErrorDays, expected] of [
    [1, 30, "value"],
    [30, -29, undefined],
  ] as const) {
    it(`waits for its peers to correct a clock that is ${clockErrorDays} days off`, async () => {
      const lastInMajorityAt = Date.now() - absentDays * DAY_MS;
      const clock = new Clock({ wallClock: () => Date.now() + clockErrorDays * DAY_MS });
      map = await VersionedMap.open(undefined, { clock });
      const content = { key: "key", value: Buffer.from('"value"') };
      await map.merge([createEntry(content, lastInMajorityAt)]);
      const quarantine = new Quarantine({ map, placement }, new EventEmitter(), {
        ...work,
        lastInMajorityAt,
      });

      const prepared = quarantine.prepareToRejoin();
      await setImmediate();
      expect(() => quarantine.checkRpc("Replicate")).to.throw("Cannot replicate");

      clock.setPeers(["b", "c"]);
      for (const peerId of ["b", "c"]) {
        clock.addSample(peerId, { timeMs: Date.now(), sentAt: performance.now() });
      }
      await prepared;
      expect(map.get("key")).to.equal(expected);
    });
  }
});

describe("A rejoining node", () => {
  it("neither sends nor serves RPCs until its quarantine is decided", async () => {
    await using cluster = await StaticCluster.create(2);
    const [node, peer] = [cluster.node(0), cluster.node(1)];
    const send = () => node.rpc.to(node.placement.peers[0] as Peer).call("Read", {});
    const receive = () => peer.rpc.to(peer.placement.peers[0] as Peer).call("Read", {});

    // The decision waits for a confirmed time.
    node.map.clock.setPeers(undefined);
    const prepared = node.quarantine.prepareToRejoin();
    expect(await failureOf(send())).to.include({ code: "unavailable" });
    expect(await failureOf(receive())).to.include({ code: "unavailable" });

    node.map.clock.setPeers([]);
    await prepared;
    await Promise.all([send(), receive()]);
  });
});
