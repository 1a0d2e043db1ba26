import { DndError } from "@dnd/api";
import { MAX_QUEUED_ITEMS, sleep } from "@dnd/async";
import { decode, PARTITION_COUNT, partitionOf } from "@dnd/protocol";
import { createEntry } from "@dnd/store/replica";
import { expect } from "chai";
import {
  put,
  LiveCluster,
  type LiveNode,
  patiently,
  StaticCluster,
  type TestNode,
  textEntry,
  until,
} from "../_test_utils.ts";
import type { Peer } from "../peer.ts";
import { notDeliveredError } from "../rpc/transport.ts";

const KEY = "k";

describe("HintDelivery", () => {
  let cluster: StaticCluster;
  let coordinator: TestNode;
  let target: TestNode;
  let outsider: TestNode;

  beforeEach(async () => {
    cluster = await StaticCluster.create(4);
    ({ first: coordinator, third: target, outsider } = cluster.rolesFor(KEY));
  });
  afterEach(() => cluster[Symbol.asyncDispose]());

  async function missWrite(through: TestNode): Promise<void> {
    cluster.stop(target);
    await put(through, textEntry(KEY, "missed"), { w: "quorum", ...patiently() });
    cluster.network.update(target.id, { isAlive: true });
  }

  function failRepairs(error: Error): void {
    cluster.network.intercept = ({ name }) => {
      if (name === "Repair") {
        throw error;
      }
    };
  }

  /** Waits as anti-entropy does, and returns for how many milliseconds. */
  async function awaitHints(): Promise<number> {
    const startedAt = performance.now();
    await until("the wait ends", async () => {
      return !(await coordinator.hintDelivery.awaitLocalHints([target.id]));
    });
    return performance.now() - startedAt;
  }

  it("reads the entry from a replica if the coordinator is none", async () => {
    await missWrite(outsider);
    await outsider.hintDelivery.flush();

    expect(target.map.get(KEY)).to.equal("missed");
    expect(outsider.map.size).to.equal(0);
  });

  it("sends the tombstone of a key that was deleted after the missed write", async () => {
    await missWrite(coordinator);
    await coordinator.map.delete(KEY);
    await coordinator.hintDelivery.flush();

    expect(await target.map.reader.read(KEY, "header")).to.not.equal(undefined);
    expect(target.map.get(KEY)).to.equal(undefined);
  });

  it("sends nothing for a partition that the peer has given up", async () => {
    await missWrite(coordinator);
    target.placement.transition("release", target.placement.states.registered.toArray().slice(1));
    await cluster.syncRoutingTables();
    await coordinator.hintDelivery.flush();

    expect(target.map.size).to.equal(0);
    expect(coordinator.hints.size).to.equal(0);
  });

  it("delivers a write that did not fit into the send queue", async () => {
    const channel = coordinator.rpc.to(coordinator.placement.findPeer(target.id) as Peer);
    const entry = await coordinator.map.set(KEY, "x".repeat(1_000_000));
    const filler = { ...entry, ...createEntry({ key: "filler", value: entry.value }, Date.now()) };
    const writes: Promise<unknown>[] = [];
    while (channel.hasRoomFor(entry) && writes.length < MAX_QUEUED_ITEMS) {
      writes.push(channel.replicate({ ...filler, key: `filler${writes.length}` }));
    }
    await Promise.allSettled([...writes, channel.replicate(entry)]);
    expect(target.map.entry(KEY)).to.equal(undefined);

    await coordinator.hintDelivery.flush();
    expect(target.map.entry(KEY)?.version).to.equal(entry.version);
  });

  it("keeps the hints of a failed delivery, but stops anti-entropy from waiting", async () => {
    await missWrite(coordinator);
    failRepairs(new DndError("overloaded", "Busy"));
    expect(await awaitHints()).to.be.within(5_000, 6_000);

    cluster.network.intercept = () => {};
    await coordinator.hintDelivery.flush();
    expect(target.map.get(KEY)).to.equal("missed");
  });

  it("keeps the hints for a peer with a full disk, and retries with one entry", async () => {
    const keys = Array.from({ length: 20 }, (_, index) => `key${index}`);
    for (const key of keys) {
      await put(coordinator, textEntry(key, "missed"), { w: "all", ...patiently() });
      coordinator.hints.add(target.id, key);
    }
    const hintCount = coordinator.hints.size;

    const sizesInFlight: number[] = [];
    cluster.network.intercept = ({ name }) => {
      if (name === "Repair") {
        sizesInFlight.push(hintCount - coordinator.hints.size);
        // The peer protocol has no code for a full disk.
        throw new DndError("internal", "The disk is full");
      }
    };
    await coordinator.hintDelivery.flush();
    expect(coordinator.hints.size).to.equal(hintCount);
    expect(sizesInFlight).to.deep.equal([1]);

    cluster.network.intercept = () => {};
    await coordinator.hintDelivery.flush();
    expect(coordinator.hints.size).to.equal(0);
  });

  it("stops pacing a running delivery once a flush begins", async () => {
    // The first entry is sent alone. The others are taken together, but need two messages.
    const keys = Array.from({ length: 100 }, (_, index) => `key${index}`)
      .filter((key) => cluster.rolesFor(key).outsider === outsider)
      .slice(0, 3);
    for (const key of keys) {
      await coordinator.map.set(key, "x".repeat(1_000_000));
      coordinator.hints.add(target.id, key);
    }

    const readPriorities: unknown[] = [];
    coordinator.pacer.run = (slice, options) => {
      readPriorities.push(options?.priority);
      return slice();
    };
    const repairPriorities: unknown[] = [];
    let flushed: Promise<void> | undefined;
    cluster.network.intercept = ({ name, body }) => {
      if (name === "Repair") {
        repairPriorities.push(decode("RepairRequest", body).priority);
        if (repairPriorities.length === 2) {
          flushed = coordinator.hintDelivery.flush();
        }
      }
    };
    await awaitHints();
    await flushed;

    // Each of the two batches reads its headers first.
    expect(readPriorities).to.deep.equal(["paced", "paced", "paced", "paced", "unpaced"]);
    expect(repairPriorities).to.deep.equal(["paced", "paced", "unpaced"]);
  });

  it("drops the hints whose entries the peer rejects", async () => {
    await missWrite(coordinator);
    failRepairs(new DndError("invalid-request", "Invalid"));
    await coordinator.hintDelivery.flush();

    expect(coordinator.hints.size).to.equal(0);
  });

  it("stops anti-entropy from waiting if new hints keep arriving", async () => {
    await missWrite(coordinator);
    cluster.network.intercept = async () => {
      await sleep(1_000);
      coordinator.hints.add(target.id, KEY);
    };

    const startedAt = performance.now();
    while (await coordinator.hintDelivery.awaitLocalHints([target.id])) {
      expect(performance.now() - startedAt).to.be.below(125_000);
    }
    expect(performance.now() - startedAt).to.be.at.least(120_000);
  });
});

describe("Hinted handoff", () => {
  let cluster: LiveCluster;
  let absent: LiveNode;
  let others: LiveNode[];

  beforeEach(async () => {
    cluster = new LiveCluster();
    [absent, ...others] = (await cluster.addBalanced(4)) as [LiveNode, ...LiveNode[]];

    // An empty partition would be fetched whole, which needs neither hints nor a comparison.
    const keyByPartition = new Map<number, string>();
    for (let index = 0; keyByPartition.size < PARTITION_COUNT; index++) {
      keyByPartition.set(partitionOf(`old/${index}`), `old/${index}`);
    }
    const entries = [...keyByPartition.values()].map((key) => textEntry(key, "old"));
    await Promise.all(
      entries.map((entry) =>
        absent.replicator.coordinator.execute({ op: "put", ...entry }, { w: "all" }),
      ),
    );
  });
  afterEach(() => cluster[Symbol.asyncDispose]());

  /** Makes each kind of write through each of the other nodes. */
  async function writeInEveryWay(): Promise<void> {
    for (const { id, replicator } of others) {
      for (const w of ["one", "quorum"] as const) {
        for (const suffix of ["a", "b", "c"]) {
          const prefix = `${id}/${w}/${suffix}`;
          await replicator.coordinator.execute(
            { op: "put", ...textEntry(`${prefix}/put`, "value") },
            { w },
          );
          await replicator.coordinator.execute({ op: "delete", key: `${prefix}/delete` }, { w });
          await replicator.coordinator.execute(
            { op: "increment", key: `${prefix}/increment`, by: 1 },
            { w },
          );
        }
      }
    }
  }

  /** Anti-entropy gets enough cycles to scan whatever the hints have left different. */
  async function expectRepairWithoutScan(): Promise<void> {
    const sizeBefore = absent.map.size;
    await cluster.untilBalanced();
    await sleep(15_000);

    expect(absent.map.size).to.be.above(sizeBefore);
    expect(cluster.network.rpcs.filter(({ name }) => name === "ListVersions")).to.have.length(0);
    expect(others.map(({ replicator }) => replicator.status.pendingHints)).to.deep.equal([0, 0, 0]);
  }

  it("repairs a replica whose RPCs have failed without a scan @slow", async () => {
    cluster.network.intercept = ({ from, to }) => {
      if (from === absent.id || to === absent.id) {
        throw notDeliveredError("Blocked");
      }
    };
    await writeInEveryWay();

    cluster.network.intercept = () => {};
    await expectRepairWithoutScan();
  });

  it("leaves the repair to anti-entropy if the hints are lost in a restart @slow", async () => {
    const sizeBefore = absent.map.size;
    await cluster.stop(absent);
    await writeInEveryWay();
    for (const node of others) {
      await cluster.stop(node);
      cluster.start(node);
    }

    cluster.start(absent);
    await cluster.untilBalanced();
    expect(absent.map.size).to.be.above(sizeBefore);
  });
});
