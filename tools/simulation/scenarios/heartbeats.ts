// What an idle cluster does. These scenarios test the folder heartbeat/ of @dnd/replication.
import { decode } from "@dnd/protocol";
import { createEntry } from "@dnd/store/replica";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import { assertBecomesHealthy } from "../cluster/health.ts";
import type { Rpc } from "../cluster/network.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { SECOND_MS, sleep } from "../virtual_time.ts";
import { assertStored } from "./assertions.ts";
import { KEY, put, rankNodes, textEntry } from "./fixtures.ts";
import type { Scenario } from "./scenario.ts";

const REPLICATION_FACTOR = 3;
const LARGE_SIZE = 12;
const IDLE_SECONDS = 20;

/** Long enough for a report to reach every member of the large cluster. */
const SPREAD_MS = 10 * SECOND_MS;

export const HEARTBEAT_SCENARIOS: readonly Scenario[] = [
  ...[3, LARGE_SIZE].map((size) => ({
    id: `idle-${size}`,
    title: `of ${size} idle members sends one RPC per member and second, also while it is scraped`,
    size,
    replicationFactor: REPLICATION_FACTOR,
    async run(cluster: SimulatedCluster) {
      await put(rankNodes(cluster, KEY)[0], { key: KEY, w: "all" });
      await settle(cluster);

      const rpcs = recordRpcs(cluster);
      for (let second = 0; second < IDLE_SECONDS; second++) {
        assertReportedTolerance(cluster.nodes, 1);
        await sleep(SECOND_MS);
      }
      const names = [...new Set(rpcs.map(({ name }) => name))].join();
      invariant(names === "Heartbeat", `An idle cluster sent ${names}`);
      invariant(rpcs.length <= size * (IDLE_SECONDS + 1), `It sent ${rpcs.length} heartbeats`);
    },
  })),
  {
    // Without rumours, the last member would call the blocked one only after 11 seconds.
    id: "blocked-port",
    title: "notices a blocked peer port on every idle member within seconds",
    size: LARGE_SIZE,
    replicationFactor: REPLICATION_FACTOR,
    async run(cluster, [blocked]) {
      await settle(cluster);
      const others = cluster.nodes.filter((node) => node !== blocked);

      cluster.network.shouldDrop = ({ to }) => to === blocked.id;
      await sleep(7 * SECOND_MS);
      for (const { id, replicator } of others) {
        const issues = await replicator.issues();
        const hasNoticed = issues.some(({ member }) => member === blocked.id);
        invariant(hasNoticed, `${id} has not noticed that ${blocked.id} is unreachable`);
      }
      assertReportedTolerance(cluster.nodes, 0);

      cluster.network.heal();
      await sleep(2 * SPREAD_MS);
      assertReportedTolerance(cluster.nodes, 1);
    },
  },
  {
    id: "reported-health",
    title: "reports a full disk and a broken link on members that have not seen them first-hand",
    size: LARGE_SIZE,
    replicationFactor: REPLICATION_FACTOR,
    async run(cluster, [first, second]) {
      await settle(cluster);

      first.isDiskFull = true;
      await sleep(SPREAD_MS);
      assertReportedTolerance(cluster.nodes, 0);
      first.isDiskFull = false;
      await sleep(SPREAD_MS);
      assertReportedTolerance(cluster.nodes, 1);

      cluster.network.cutLink(first, second);
      await sleep(2 * SPREAD_MS);
      assertReportedTolerance(cluster.nodes, 0);
    },
  },
  {
    id: "scan-without-hints",
    title: "finds a difference by heartbeats, and repairs it without asking any member for hints",
    size: LARGE_SIZE,
    replicationFactor: REPLICATION_FACTOR,
    async run(cluster) {
      const replicas = rankNodes(cluster, KEY).slice(0, REPLICATION_FACTOR);
      const [{ map }] = rankNodes(cluster, KEY);
      await settle(cluster);
      // An empty partition would be fetched whole, without a scan.
      await put(rankNodes(cluster, KEY)[0], { key: KEY, w: "all" });

      const rpcs = recordRpcs(cluster);
      await map.merge([createEntry(textEntry(KEY, "changed"), map.clock.now() + SECOND_MS)]);
      await sleep(2 * SPREAD_MS);

      assertStored(replicas, { key: KEY, value: "changed" });
      const count = (name: string) => rpcs.filter((rpc) => rpc.name === name).length;
      invariant(count("ListVersions") > 0, "Anti-entropy did not scan");
      invariant(count("AwaitHints") === 0, `It asked for hints ${count("AwaitHints")} times`);
    },
  },
  {
    id: "writes-in-flight",
    title: "runs no more than one anti-entropy session per member and second under a write load",
    size: 3,
    async run(cluster, [coordinator]) {
      await settle(cluster);
      const rpcs = recordRpcs(cluster);

      const endsAt = Date.now() + IDLE_SECONDS * SECOND_MS;
      for (let index = 0; Date.now() < endsAt; index++) {
        await put(coordinator, { key: `load/${index}`, w: "one" });
        await sleep(10);
      }

      const sessions = rpcs.filter(
        ({ name, body }) =>
          name === "GetDigests" && decode("GetDigestsRequest", body).partitions.length === 0,
      );
      const limit = cluster.nodes.length * (IDLE_SECONDS + 1);
      invariant(sessions.length <= limit, `The members ran ${sessions.length} sessions`);
    },
  },
];

/** Waits until rebalancing is over, and every member has compared itself with every other. */
async function settle({ nodes }: SimulatedCluster): Promise<void> {
  await assertBecomesHealthy(nodes);
  await sleep(2 * SPREAD_MS);
}

function recordRpcs({ network }: SimulatedCluster): Rpc[] {
  const rpcs: Rpc[] = [];
  network.onResponse = (rpc) => rpcs.push(rpc);
  return rpcs;
}

function assertReportedTolerance(nodes: readonly SimulatedNode[], expected: number): void {
  for (const { id, replicator } of nodes) {
    const { failureTolerance } = replicator.reportedHealth();
    invariant(failureTolerance === expected, `${id} reports a tolerance of ${failureTolerance}`);
  }
}
