import { type ConsistencyLevel, DndError } from "@dnd/api";
import { sleep } from "@dnd/async";
import { partitionOf } from "@dnd/protocol";
import { expect } from "chai";
import {
  blackhole,
  failureOf,
  LiveCluster,
  type LiveNode,
  PausableNode,
  StaticCluster,
  type TestNode,
  textEntry,
  textOf,
  until,
  gateOf,
} from "../_test_utils.ts";
import { ClientRequest } from "../gate/client_request.ts";
import { RequestCoordinator } from "../request_coordinator.ts";
import type { Operation } from "./operation.ts";
import type { StartupBarrier } from "../gate/startup_barrier.ts";

const KEY = "k";
const GET = { op: "get", key: KEY } as const;
const putOf = (text: string) => ({ op: "put", ...textEntry(KEY, text) }) as const;

/** Executes an operation, and also returns whether it was degraded and how long it took. */
async function answerOf<T extends Operation>(
  coordinator: RequestCoordinator,
  operation: T,
  level?: ConsistencyLevel,
) {
  const request = new ClientRequest();
  const result = await coordinator.execute(operation, { r: level, w: level, request });
  return { result, isDegraded: request.isDegraded, durationMs: request.elapsedMs };
}

describe("The level prefer-quorum", () => {
  let cluster: StaticCluster;
  let first: TestNode, second: TestNode, third: TestNode, outsider: TestNode;
  let gates: StartupBarrier[];
  const coordinators = new WeakMap<TestNode, RequestCoordinator>();

  function coordinatorOn(node: TestNode, consistency?: ConsistencyLevel): RequestCoordinator {
    const gate = gateOf(node, consistency);
    gates.push(gate.startup);
    return new RequestCoordinator(node, gate);
  }

  function send<T extends Operation>(node: TestNode, operation: T, level?: ConsistencyLevel) {
    const coordinator = coordinators.getOrInsertComputed(node, () => coordinatorOn(node));
    return answerOf(coordinator, operation, level);
  }

  function silence(...nodes: TestNode[]): void {
    cluster.network.intercept = ({ to }) =>
      nodes.some(({ id }) => id === to) ? blackhole() : undefined;
  }

  function fillDisks(...nodes: TestNode[]): void {
    nodes.forEach(({ map }) => (map.disk.availableBytes = async () => 0));
  }

  const holdersOf = (text: string) => cluster.nodes.filter(({ map }) => map.get(KEY) === text);

  beforeEach(async () => {
    cluster = await StaticCluster.create(5);
    ({ first, second, third, outsider } = cluster.rolesFor(KEY));
    gates = [];
    await send(first, putOf("old"), "all");
  });
  afterEach(async () => {
    gates.forEach((gate) => gate.close());
    cluster.nodes.forEach(({ pauses }) => pauses.stop());
    await cluster[Symbol.asyncDispose]();
  });

  describe("while a majority can answer", () => {
    it("does not return a key that was revoked while the local replica was behind", async () => {
      silence(third);
      await send(first, { op: "delete", key: KEY });

      expect(await send(third, GET)).to.include({ result: undefined, isDegraded: false });
      expect(third.map.get(KEY)).to.equal(undefined);
    });

    it("acknowledges a write only once a majority has it", async () => {
      cluster.stop(third);
      cluster.network.intercept = () => sleep(100);
      const { result, isDegraded } = await send(first, putOf("new"));

      expect(holdersOf("new")).to.have.members([first, second]);
      expect({ ...result, isDegraded }).to.include({ acked: 2, required: 2, isDegraded: false });
    });

    it("waits for peers that are slow, but keep sending notices", async () => {
      cluster.network.intercept = async ({ onProgress }) => {
        for (let step = 0; step < 20; step++) {
          await sleep(150);
          onProgress?.();
        }
      };

      expect(await send(first, putOf("new"))).to.include({ isDegraded: false });
      expect(await send(first, GET)).to.include({ isDegraded: false });
    });

    it("waits for peers that shed load, and fails at the deadline", async () => {
      cluster.network.intercept = () => {
        throw new DndError("overloaded", "Busy");
      };

      expect(await failureOf(send(first, GET))).to.include({ code: "quorum-unavailable" });
    });

    it("gives distant peers the time for a new connection", async () => {
      cluster.network.intercept = () => sleep(400);
      for (let round = 0; round < 10; round++) {
        await send(first, putOf("new"));
      }
      cluster.network.intercept = () => sleep(4 * 400);

      expect(await send(first, GET)).to.include({ isDegraded: false });
    });

    it("waits for a peer whose return is reported after the next one has stopped", async () => {
      cluster.stop(second);
      await sleep(5_000);
      cluster.stop(third);
      void sleep(400).then(() => cluster.network.update(second.id, { isAlive: true }));

      expect(await send(first, putOf("new"))).to.include({ isDegraded: false });
    });

    it("reads from a quorum although two disks are full", async () => {
      fillDisks(second, third);

      expect(await send(first, GET)).to.include({ isDegraded: false });
    });

    it("gives the peers two seconds to reach a node that has started", async () => {
      cluster.stop(second, third);
      await sleep(5_000);
      first.pauses.start();
      void sleep(1_500).then(() => cluster.network.update(second.id, { isAlive: true }));

      expect(await send(first, GET)).to.include({ isDegraded: false });
    });

    it("does not take its own pause for the silence of its peers", async () => {
      using pausable = new PausableNode(cluster.network, first.id);
      pausable.run(() => first.pauses.start());
      await sleep(3_000);
      cluster.network.intercept = () => sleep(4_200);

      const read = pausable.run(() => send(first, GET));
      await sleep(10);
      pausable.pause();
      await sleep(3_000);
      pausable.resume();

      expect(await read).to.include({ isDegraded: false });
    });
  });

  describe("without a majority", () => {
    it("answers within a second of the silence, and then at once", async () => {
      silence(second, third);
      const answer = await send(first, GET);
      expect([textOf(answer.result), answer.isDegraded]).to.deep.equal(["old", true]);
      expect(answer.durationMs).to.be.within(750, 1_000);

      // This covers the moment at which the RPCs time out, and the circuits open.
      for (let round = 0; round < 40; round++) {
        const { isDegraded, durationMs } = await send(first, round % 2 ? GET : putOf("new"));
        expect(isDegraded).to.equal(true);
        expect(durationMs).to.be.below(50);
        await sleep(200);
      }
    });

    it("stores a write on two disks, and counts only the replica", async () => {
      cluster.stop(second, third);
      const { result } = await send(first, putOf("new"));

      expect(holdersOf("new")).to.have.length(2).and.include(first);
      expect(result).to.include({ acked: 1, required: 2 });
    });

    it("stores a write on two fallbacks, and reads it back from them", async () => {
      cluster.stop(first, second, third);
      const { result } = await send(outsider, putOf("new"));

      expect([result.acked, holdersOf("new").length]).to.deep.equal([0, 2]);
      expect(textOf((await send(outsider, GET)).result)).to.equal("new");
    });

    it("accepts a write on a node without the key that reaches nobody", async () => {
      silence(...cluster.nodes);

      expect(await send(outsider, putOf("new"))).to.include({ isDegraded: true });
      expect(holdersOf("new")).to.deep.equal([outsider]);
    });

    it("keeps the version of a write whose peers fail between its phases", async () => {
      const versions = new Set<string>();
      first.map.on("change", (entries) => entries.forEach(({ version }) => versions.add(version)));
      cluster.network.intercept = ({ name }) => (name === "Replicate" ? blackhole() : undefined);
      const { result, isDegraded } = await send(first, putOf("new"));

      expect([isDegraded, ...versions]).to.deep.equal([true, result.entry.version]);
    });

    it("marks a write that has found its quorum only for the second phase", async () => {
      cluster.stop(second, third);
      await sleep(1_000);
      const read = first.localReplica.read.bind(first.localReplica);
      first.localReplica.read = (...args) => sleep(10).then(() => read(...args));
      first.map.once("change", () => cluster.network.update(second.id, { isAlive: true }));

      expect(await send(first, putOf("new"))).to.include({ isDegraded: true });
    });

    it("returns the newest version that it has found", async () => {
      await second.map.set(KEY, "new");
      second.placement.transition("markOutOfSync", [partitionOf(KEY)]);
      cluster.stop(third);
      const { result, isDegraded } = await send(first, GET);

      expect([textOf(result), isDegraded]).to.deep.equal(["new", true]);
    });

    it("reports a key as absent only if a replica is in sync", async () => {
      await send(first, { op: "delete", key: KEY }, "all");
      cluster.stop(second, third);
      expect(await send(first, GET)).to.include({ result: undefined, isDegraded: true });

      first.placement.transition("markOutOfSync", [partitionOf(KEY)]);
      await sleep(3_000);
      expect(await failureOf(send(first, GET))).to.include({ code: "not-ready" });
    });

    it("writes and reads although two disks are full", async () => {
      fillDisks(second, third);
      await sleep(5_000);

      expect(await send(first, putOf("new"))).to.include({ isDegraded: true });
      const { result, isDegraded } = await send(first, GET);
      expect([textOf(result), isDegraded]).to.deep.equal(["new", true]);
    });

    it("gives an expiring value no short tombstone", async () => {
      cluster.stop(...cluster.nodes.filter((node) => node !== first));
      const { result } = await send(first, { ...putOf("new"), key: "other", ttlMs: 1_000 });

      expect(result.entry.shortTombstone).to.equal(false);
    });

    it("marks the refusal of a superseded write", async () => {
      cluster.stop(second, third);
      const request = new ClientRequest();
      const late = { ...putOf("late"), timestamp: (Date.now() - 5_000) * 1000 };
      const error = await failureOf(coordinatorOn(first).execute(late, { request }));

      expect([error.code, request.isDegraded]).to.deep.equal(["superseded", true]);
    });

    it("does not apply to a node whose default is another level", async () => {
      cluster.stop(second, third);

      expect(await answerOf(coordinatorOn(first, "one"), GET)).to.include({ isDegraded: false });
      const error = await failureOf(answerOf(coordinatorOn(first, "quorum"), GET));
      expect(error).to.include({ code: "quorum-unavailable" });
    });
  });
});

describe("The level prefer-quorum on running nodes", () => {
  it("takes a standalone node for its own majority", async () => {
    await using cluster = new LiveCluster();
    const { coordinator } = (await cluster.add()).replicator;

    expect(await answerOf(coordinator, putOf("new"))).to.include({ isDegraded: false });
    expect(await answerOf(coordinator, GET)).to.include({ isDegraded: false });
  });

  it("degrades on a node that restarts alone, and has discovered no member", async () => {
    await using cluster = new LiveCluster();
    const nodes = (await cluster.addBalanced(3)) as [LiveNode, ...LiveNode[]];
    for (const node of nodes) {
      await cluster.stop(node);
      cluster.network.detach(node.id);
    }
    cluster.start(nodes[0]);
    const { coordinator } = nodes[0].replicator;

    const { isDegraded, durationMs } = await answerOf(coordinator, putOf("new"));
    expect(isDegraded).to.equal(true);
    expect(durationMs).to.be.within(2_000, 2_200);
    expect(textOf((await answerOf(coordinator, GET)).result)).to.equal("new");
    expect(coordinator.stats.degraded).to.include({ count: 2 });
  });

  it("degrades if the disk of the last peer hangs, although that keeps sending notices", async () => {
    await using cluster = new LiveCluster();
    const [node, hung, dead] = (await cluster.addBalanced(3)) as [LiveNode, LiveNode, LiveNode];
    await cluster.stop(dead);
    Object.defineProperty(hung.map.writer, "isHung", { value: true, configurable: true });
    cluster.network.intercept = async ({ name, onProgress }) => {
      while (name === "Replicate" && hung.map.writer.isHung) {
        await sleep(150);
        onProgress?.();
      }
    };
    const { coordinator } = node.replicator;

    expect(await answerOf(coordinator, putOf("1"))).to.include({ isDegraded: true });
    expect((await answerOf(coordinator, putOf("2"))).durationMs).to.be.below(50);

    Object.defineProperty(hung.map.writer, "isHung", { value: false });
    await until("the peer has the write", () => hung.map.get(KEY) === "2");
  });
});
