// Updates at the level `one`, when no majority of the replicas can be reached.
import type { SimulatedCluster } from "../cluster/cluster.ts";
import { abortAfter, HOUR_MS, MINUTE_MS, SECOND_MS, sleep } from "../virtual_time.ts";
import { assertFails, assertStored, assertWithin } from "./assertions.ts";
import { assertCounts, KEY, put, rankNodes, VALUE } from "./fixtures.ts";
import { Stage, STEP_MS } from "./interleaving.ts";
import type { Scenario } from "./scenario.ts";

const FIVE_NODES = { size: 5, replicationFactor: 3 };
const ONE = { w: "one" } as const;

export const SLOPPY_UPDATE_SCENARIOS: readonly Scenario[] = [
  {
    id: "prompt-fallback",
    title:
      "falls back at once when packets are dropped, in and behind the round of a stricter update",
    ...FIVE_NODES,
    async run(cluster) {
      const [isolated, other] = rankNodes(cluster, KEY);
      await assertCounts(isolated, 1, ONE);
      await sleep(SECOND_MS);
      cluster.network.shouldDrop = ({ from, to }) => [from, to].includes(isolated.id);

      await Promise.all([
        assertFails(
          isolated.replicator.coordinator.execute({ op: "touch", key: KEY }),
          "quorum-unavailable",
        ),
        assertWithin(400, assertCounts(isolated, 2, ONE)),
        assertWithin(
          400,
          sleep(100).then(() => assertCounts(isolated, 3, ONE)),
        ),
        sleep(SECOND_MS).then(() => assertWithin(20, assertCounts(isolated, 4, ONE))),
      ]);

      await heal(cluster);
      await assertCounts(other, 5);
    },
  },
  {
    id: "no-fallback-after-accept",
    title: "applies an update once if its majority falls silent after the Accept",
    ...FIVE_NODES,
    async run(cluster) {
      const [proposer, other] = rankNodes(cluster, KEY);
      setTimeout(new Stage(cluster).hold("write", proposer), 2 * SECOND_MS);
      cluster.network.shouldDrop = ({ name }) => name === "GetDigests";

      await assertCounts(proposer, 1, ONE);
      await assertCounts(other, 2);
    },
  },
  {
    id: "sole-replica-stall",
    title: "of one node lets only one create win at the level one, although its disk stalls",
    size: 1,
    async run(_cluster, [node]) {
      const options = { signal: abortAfter(MINUTE_MS), ...ONE };
      // The disk stalls between the Prepare and the Accept of the first create.
      const first = node.replicator.coordinator.execute(
        {
          op: "modify",
          key: KEY,
          change: () => {
            node.disk.extraLatencyMs = 10 * SECOND_MS;
            return { next: { value: Buffer.from("1") }, result: undefined };
          },
        },
        options,
      );
      await sleep(5 * SECOND_MS);
      node.disk.extraLatencyMs = 0;

      await assertFails(
        put(node, { key: KEY, ifNoneMatch: "*", ...options }),
        "precondition-failed",
      );
      await first;
    },
  },
  {
    id: "sloppy-patch-without-replica",
    title: "does not replace a document with a patch through an isolated node that has no replica",
    ...FIVE_NODES,
    async run(cluster) {
      const [replica, , , outsider] = rankNodes(cluster, KEY);
      await replica.replicator.coordinator.execute(
        { op: "put", key: KEY, value: Buffer.from('{"a":1}') },
        { w: "all" },
      );
      cluster.network.isolate([outsider]);

      const patch = { key: KEY, value: Buffer.from('{"b":2}') };
      await assertFails(
        outsider.replicator.coordinator.execute({ op: "patch", ...patch }, ONE),
        "not-ready",
      );
    },
  },
  {
    id: "sloppy-count-past-proposal",
    title: "keeps the count of one node when the other returns with an unfinished proposal",
    size: 2,
    async run(cluster, [survivor, crashed]) {
      await assertCounts(survivor, 1, ONE);
      const release = new Stage(cluster).hold("accept", crashed);
      void Promise.allSettled([assertCounts(crashed, 2, ONE)]);
      await sleep(STEP_MS);
      crashed.crash();
      release();

      for (let count = 2; count <= 101; count++) {
        await assertCounts(survivor, count, ONE);
      }

      await crashed.start();
      await heal(cluster);
      await assertCounts(survivor, 102, ONE);
    },
  },
  {
    id: "touch-after-missed-delete",
    title: "keeps a delete that an isolated replica missed before it applied a touch",
    ...FIVE_NODES,
    async run(cluster) {
      const [isolated, coordinator] = rankNodes(cluster, KEY);
      await put(coordinator, { key: KEY, w: "all" });

      cluster.network.isolate([isolated]);
      await coordinator.replicator.coordinator.execute({ op: "delete", key: KEY }, { w: "quorum" });
      await isolated.replicator.coordinator.execute({ op: "touch", key: KEY }, ONE);

      await heal(cluster);
      assertStored(cluster.nodes, { key: KEY, value: undefined });
    },
  },
  {
    id: "failed-touch-with-fast-clock",
    title: "keeps a session that seemed expired to a node that restarted alone with a fast clock",
    ...FIVE_NODES,
    async run(cluster) {
      const [wrong, second, third] = rankNodes(cluster, KEY);
      await put(wrong, { key: KEY, w: "all", ttlMs: 30 * MINUTE_MS });
      cluster.network.isolate([wrong]);
      await wrong.stop();
      wrong.clockOffsetMs = HOUR_MS;
      await wrong.start();
      await sleep(20 * SECOND_MS);

      await assertFails(
        wrong.replicator.coordinator.execute({ op: "touch", key: KEY }, ONE),
        "not-found",
      );

      await heal(cluster);
      assertStored([wrong, second, third], { key: KEY, value: VALUE });
    },
  },
];

async function heal({ network }: SimulatedCluster): Promise<void> {
  network.heal();
  await sleep(20 * SECOND_MS);
}
