// A replica that responds much later than the others, but too soon for a hedge or a timeout.
import type { SimulatedCluster } from "../cluster/cluster.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { SECOND_MS, sleep } from "../virtual_time.ts";
import { assertQuorumReads, assertReads, assertWithin } from "./assertions.ts";
import { KEY, put, rankNodes } from "./fixtures.ts";
import type { Scenario } from "./scenario.ts";

const DELAY_MS = 80;

export const SLOW_REPLICA_SCENARIOS: readonly Scenario[] = [
  {
    id: "slow-replica",
    title: "avoids and reports a slow replica until it has recovered",
    size: 3,
    async run(cluster, [coordinator, slow]) {
      const entry = await put(coordinator, { key: KEY, w: "all" });
      slowDown(cluster, slow);
      await sleep(15 * SECOND_MS);

      await assertWithin(DELAY_MS / 2, assertQuorumReads(coordinator, entry));
      await assertWithin(DELAY_MS / 2, put(coordinator, { key: "other", w: "quorum" }));
      await assertReportedSlow(coordinator, [slow.id]);

      const askedIds = new Set<string>();
      cluster.network.serviceDelayMs = () => 0;
      await sleep(15 * SECOND_MS);
      cluster.network.onResponse = ({ name, to }) => void (name === "Read" && askedIds.add(to));
      for (let round = 0; round < 20; round++) {
        await assertQuorumReads(coordinator, entry);
      }
      invariant([...askedIds].join() === slow.id, `The reads went to ${[...askedIds].join()}`);
      await assertReportedSlow(coordinator, []);
    },
  },
  {
    id: "slow-replica-needed",
    title: "uses a slow replica if a quorum needs it",
    size: 3,
    async run(cluster, [coordinator, slow, fast]) {
      slowDown(cluster, slow);
      await sleep(5 * SECOND_MS);
      cluster.network.cutLink(coordinator, fast);

      await assertQuorumReads(coordinator, await put(coordinator, { key: KEY, w: "quorum" }));
    },
  },
  {
    id: "slow-preferred-replica",
    title: "avoids the slow replica at the level one, while one replica after another is slow",
    size: 5,
    replicationFactor: 3,
    async run(cluster) {
      const [first, second, , outsider] = rankNodes(cluster, KEY);
      const entry = await put(outsider, { key: KEY, w: "all" });

      for (const slow of [first, second, first]) {
        slowDown(cluster, slow);
        for (let round = 0; round < 50; round++) {
          await assertReads(outsider, entry);
          await sleep(200);
        }
        await assertWithin(DELAY_MS / 2, assertReads(outsider, entry));
      }
    },
  },
];

function slowDown({ network }: SimulatedCluster, { id }: SimulatedNode): void {
  network.maxLatencyMs = 1;
  network.serviceDelayMs = ({ from, to }) => (from === id || to === id ? DELAY_MS : 0);
}

/** Checks the issues of all members, so a slow member must not blame the others either. */
async function assertReportedSlow({ replicator }: SimulatedNode, ids: string[]): Promise<void> {
  const { members } = await replicator.status.clusterStatus();
  const issues = [...members.values()].flatMap((status) => status.issues);
  const slowIds = issues.filter(({ code }) => code === "peer-slow").map(({ member }) => member);
  const reported = [...new Set(slowIds)].join();
  invariant(reported === ids.join(), `[${reported}] are reported as slow, not [${ids.join()}]`);
}
