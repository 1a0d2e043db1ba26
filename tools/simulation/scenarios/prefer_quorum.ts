// Requests without a level. They degrade only without a majority, and then they still succeed.
import { ClientRequest, type Operation } from "@dnd/replication";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import { assertBecomesHealthy } from "../cluster/health.ts";
import { skipHours } from "../cluster/hours.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { PausableNode } from "../cluster/pausable_node.ts";
import { invariant } from "../invariant_violation.ts";
import { SECOND_MS, sleep, waitUntil } from "../virtual_time.ts";
import { assertStored, assertWithin } from "./assertions.ts";
import { KEY, put, rankNodes, textEntry } from "./fixtures.ts";
import type { Nodes, Scenario } from "./scenario.ts";

const THINK_TIME_MS = 150;
const FAULT_MS = 12 * SECOND_MS;
const LONG_FLUSH_MS = 6 * SECOND_MS;
const RECOVERY = { timeoutMs: 120 * SECOND_MS };

/** Executes an operation without a level, and checks whether its answer is degraded. */
async function send<T extends Operation>(node: SimulatedNode, operation: T, isDegraded: boolean) {
  const request = new ClientRequest();
  const result = await node.replicator.coordinator.execute(operation, { request });
  const verdict = request.isDegraded ? "degraded" : "not degraded";
  invariant(request.isDegraded === isDegraded, `A ${operation.op} on ${node.id} was ${verdict}`);
  return result;
}

/** Writes a key through one node, and reads it through another. */
async function writeAndRead(
  writer: SimulatedNode,
  reader: SimulatedNode,
  { key = KEY, text, isDegraded }: { key?: string; text: string; isDegraded: boolean },
): Promise<void> {
  const { entry } = await send(writer, { op: "put", ...textEntry(key, text) }, isDegraded);
  const found = await send(reader, { op: "get", key }, isDegraded);
  invariant(found?.version === entry.version, `${reader.id} missed a write through ${writer.id}`);
}

/** Runs a client for each pair of nodes until a fault is over. No answer may be degraded. */
async function assertWholeDuring(
  fault: Promise<unknown>,
  nodes: readonly SimulatedNode[],
): Promise<void> {
  let isOver = false;
  const clients = nodes.map(async (writer, index) => {
    const reader = nodes[(index + 1) % nodes.length] as SimulatedNode;
    for (let round = 0; !isOver; round++) {
      await writeAndRead(writer, reader, { key: writer.id, text: `${round}`, isDegraded: false });
      await sleep(THINK_TIME_MS);
    }
  });
  await Promise.all([fault.finally(() => (isOver = true)), ...clients]);
}

function withMajority(
  id: string,
  fault: string,
  inject: (cluster: SimulatedCluster, nodes: Nodes) => void,
): Scenario {
  return {
    id,
    title: `degrades nothing, and returns no stale value, ${fault}`,
    size: 3,
    async run(cluster, nodes) {
      inject(cluster, nodes);
      await assertWholeDuring(sleep(FAULT_MS), cluster.nodes);
    },
  };
}

/** Checks that a node serves a key alone, soon and then without delay, and that all converge. */
function alone(
  id: string,
  fault: string,
  inject: (cluster: SimulatedCluster, nodes: Nodes) => Promise<void> | void,
  firstAnswerMs = SECOND_MS,
): Scenario {
  return {
    id,
    title: `serves and marks every request ${fault}, and converges afterwards`,
    size: 3,
    async run(cluster, nodes) {
      const [survivor] = nodes;
      await put(survivor, { key: "deleted", w: "all" });
      await inject(cluster, nodes);

      await assertWithin(firstAnswerMs, send(survivor, { op: "delete", key: "deleted" }, true));
      for (let round = 0; round < 60; round++) {
        const options = { text: `${round}`, isDegraded: true };
        await assertWithin(100, writeAndRead(survivor, survivor, options));
        await sleep(THINK_TIME_MS);
      }

      cluster.network.heal();
      await cluster.startAll();
      await assertBecomesHealthy(cluster.nodes, RECOVERY);
      await sleep(FAULT_MS);
      assertStored(cluster.nodes, { key: KEY, value: "59" });
      assertStored(cluster.nodes, { key: "deleted", value: undefined });
    },
  };
}

/** Checks that writes outlast a stall of every disk that they could use, as they do at `quorum`. */
function withStalledDisks(id: string, where: string, size: number, deadCount = 0): Scenario {
  return {
    id,
    title: `waits for a flush of several seconds ${where}`,
    size,
    replicationFactor: 3,
    async run({ nodes }) {
      const running = nodes.slice(deadCount);
      nodes.slice(0, deadCount).forEach((node) => node.crash());
      await sleep(FAULT_MS);

      running.forEach(({ disk }) => (disk.extraLatencyMs = LONG_FLUSH_MS));
      const writes = [0, 0, 1, 4, 5].map(async (seconds, index) => {
        await sleep(seconds * SECOND_MS);
        const request = new ClientRequest();
        const operation = { op: "put", ...textEntry(`key${index}`) } as const;
        await running[index % running.length]?.replicator.coordinator.execute(operation, {
          request,
        });
        invariant(size > 1 || !request.isDegraded, "A standalone node gave a degraded answer");
      });
      const endStall = async () => {
        await sleep(LONG_FLUSH_MS - SECOND_MS / 2);
        running.forEach(({ disk }) => (disk.extraLatencyMs = 0));
      };
      await Promise.all([...writes, endStall()]);
    },
  };
}

export const PREFER_QUORUM_SCENARIOS: readonly Scenario[] = [
  withMajority("default-with-slow-disk", "while a disk is slow", (_cluster, [slow]) => {
    slow.disk.extraLatencyMs = 2 * SECOND_MS;
  }),
  withMajority("default-with-slow-disks", "while all disks are slow", ({ nodes }) => {
    nodes.forEach(({ disk }) => (disk.extraLatencyMs = 300));
  }),
  withMajority("default-with-distant-member", "with a distant member", ({ network }, [far]) => {
    network.links.shape(far, { delayMs: 200 });
  }),
  withMajority("default-with-cut-link", "while one link is cut", ({ network }, [one, other]) => {
    network.cutLink(one, other);
  }),
  {
    id: "default-during-rolling-restart",
    title: "degrades nothing while each node is restarted as soon as the previous one is ready",
    size: 3,
    async run(cluster) {
      for (const node of [...cluster.nodes, ...cluster.nodes]) {
        const others = cluster.nodes.filter((other) => other !== node);
        const restart = async () => {
          await cluster.shutDown(node);
          await sleep(3 * SECOND_MS);
          await node.start();
          const isReady = () => node.replicator.status.hasBecomeReady;
          const polling = { timeoutMs: 3 * SECOND_MS, intervalMs: 10 };
          invariant(await waitUntil(isReady, polling), `${node.id} has not become ready`);
        };
        await assertWholeDuring(restart(), others);
      }
    },
  },
  {
    id: "default-after-start",
    title: "returns no stale value from a node that has started and not yet found its peers",
    size: 3,
    async run(cluster, [restarted, writer]) {
      await put(writer, { key: KEY, w: "all" });
      restarted.crash();
      await send(writer, { op: "delete", key: KEY }, false);
      await sleep(FAULT_MS);

      const release = cluster.network.hold(({ from, to }) => [from, to].includes(restarted.id));
      await restarted.start();
      void sleep(1.5 * SECOND_MS).then(release);
      const found = await send(restarted, { op: "get", key: KEY }, false);
      invariant(found === undefined, "A restarted node returned a deleted value");
    },
  },
  {
    id: "default-after-pause",
    title: "degrades nothing on a node that was paused in the middle of its requests",
    size: 3,
    async run(cluster, [paused, writer]) {
      using pausable = new PausableNode(cluster, paused);
      await pausable.restart();

      for (const pauseMs of [SECOND_MS, 4 * SECOND_MS, 7 * SECOND_MS]) {
        const read = pausable.run(() => send(paused, { op: "get", key: KEY }, false));
        await sleep(1);
        await Promise.all([read, assertWholeDuring(pausable.pause(pauseMs), [writer])]);
        await pausable.run(() => writeAndRead(writer, paused, { text: "1", isDegraded: false }));
        await sleep(5 * SECOND_MS);
      }
    },
  },
  {
    id: "default-with-pausing-replacement",
    title: "degrades nothing while the replacement of a dead node pauses, until that is gone too",
    size: 3,
    replicationFactor: 3,
    async run(cluster, [first, second, dead]) {
      const keys = Array.from({ length: 12 }, (_, index) => `key${index}`);
      const writeAll = () =>
        Promise.all(
          keys.map((key) => writeAndRead(first, second, { key, text: key, isDegraded: false })),
        );
      dead.crash();
      await sleep(FAULT_MS);
      const replacement = cluster.addNode();
      await replacement.start();

      // The first pauses interrupt its bootstrap, and the last ones follow the handoff.
      for (const delayMs of [200, 1_000, 2_000, 5_000, 30_000, 1_000]) {
        await sleep(delayMs);
        cluster.network.stall(replacement, 1.2 * SECOND_MS);
        await Promise.all([writeAll(), sleep(1.2 * SECOND_MS)]);
      }

      cluster.network.shouldDrop = ({ from, to }) => [from, to].includes(replacement.id);
      const writes = keys.map((key) => put(first, { key, w: "prefer-quorum" }));
      await assertWithin(3.5 * SECOND_MS, Promise.all(writes));
    },
  },
  withStalledDisks("default-with-stalled-standalone", "on a standalone node", 1),
  withStalledDisks("default-with-stalled-survivor", "on the last node of three", 3, 2),
  withStalledDisks("default-with-stalled-replicas", "on all three nodes", 3),
  withStalledDisks("default-with-stalled-fallbacks", "on all replicas and fallbacks", 6),
  alone("default-with-two-dead", "while two of three nodes are dead", (_cluster, nodes) => {
    nodes.slice(1).forEach((node) => node.crash());
  }),
  alone("default-while-cut-off", "on a node that is cut off", ({ network }, [survivor]) => {
    network.isolate([survivor]);
  }),
  alone("default-while-rpcs-are-lost", "on a node that only gossips", ({ network }, [{ id }]) => {
    network.shouldDrop = ({ from, to }) => from === id || to === id;
  }),
  alone(
    "default-after-lone-restart",
    "on a node that has restarted alone",
    async (_cluster, nodes) => {
      nodes.forEach((node) => node.crash());
      await nodes[0].start();
    },
    8 * SECOND_MS,
  ),
  {
    id: "degraded-write-on-two-disks",
    title: "keeps a degraded write although the only reachable replica then loses its disk",
    size: 5,
    replicationFactor: 3,
    async run(cluster) {
      const [first, second, third] = rankNodes(cluster, KEY);
      second.crash();
      third.crash();
      await send(first, { op: "put", ...textEntry(KEY, "kept") }, true);
      first.crash();
      cluster.removeNode(first);

      await cluster.startAll();
      await assertBecomesHealthy(cluster.nodes, RECOVERY);
      await sleep(FAULT_MS);
      assertStored([second, third], { key: KEY, value: "kept" });
    },
  },
  {
    id: "degraded-write-with-ttl",
    title: "lets no older value outlast a degraded write that has expired during a long split",
    size: 3,
    async run(cluster, [isolated, writer]) {
      cluster.network.isolate([isolated]);
      await send(writer, { op: "put", ...textEntry(KEY, "older") }, false);
      await send(isolated, { op: "put", ...textEntry(KEY), ttlMs: SECOND_MS }, true);
      await skipHours(5);

      cluster.network.heal();
      await sleep(RECOVERY.timeoutMs);
      assertStored(cluster.nodes, { key: KEY, value: undefined });
    },
  },
];
