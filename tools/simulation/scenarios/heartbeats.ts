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
import type { Nodes, Scenario } from "./scenario.ts";

const REPLICATION_FACTOR = 3;
const LARGE_SIZE = 12;
const IDLE_SECONDS = 20;
const ECHOES_PER_SECOND = 0.1;

const IDLE_RATES = [
  { size: 3, rpcsPerSecond: 2 },
  { size: LARGE_SIZE, rpcsPerSecond: 4 },
];

/** RPCs share their timers, so one may time out slightly late. */
const DEADLINE_PRECISION_MS = 100;

/** Long enough for a report to reach every member of the large cluster. */
const SPREAD_MS = 10 * SECOND_MS;

export const HEARTBEAT_SCENARIOS: readonly Scenario[] = [
  ...IDLE_RATES.map(({ size, rpcsPerSecond }) => ({
    id: `idle-${size}`,
    title: `of ${size} idle members sends ${rpcsPerSecond} RPC/s per member, also while it is scraped`,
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
      const names = [...new Set(rpcs.map(({ name }) => name))].sort().join();
      invariant(names === "Heartbeat", `An idle cluster sent ${names}`);
      const limit = size * (rpcsPerSecond + ECHOES_PER_SECOND) * (IDLE_SECONDS + 1);
      invariant(rpcs.length <= limit, `It sent ${rpcs.length} RPCs`);
    },
  })),
  ...[3, 6, LARGE_SIZE].map((size) => ({
    id: `broken-links-${size}`,
    title: `of ${size} idle members notices each broken link within 5 s and 1 s per five peers`,
    size,
    replicationFactor: REPLICATION_FACTOR,
    async run(cluster: SimulatedCluster, [cutOff, ...others]: Nodes) {
      await settle(cluster);

      cluster.network.shouldDrop = ({ from, to }) => from === cutOff.id || to === cutOff.id;
      await sleep((5 + Math.ceil(others.length / 5)) * SECOND_MS + DEADLINE_PRECISION_MS);
      for (const other of others) {
        await assertUnreachable(cutOff, other);
        await assertUnreachable(other, cutOff);
      }
      assertReportedTolerance(cluster.nodes, 0);

      cluster.network.heal();
      await sleep(SPREAD_MS);
      assertReportedTolerance(cluster.nodes, 1);
    },
  })),
  {
    id: "overload-is-not-sustained",
    title: "sends only a few RPCs a second while no peer responds in time, however many there are",
    size: 24,
    replicationFactor: REPLICATION_FACTOR,
    async run(cluster) {
      let sentCount = 0;
      const newcomer = cluster.addNode();
      cluster.network.shouldDrop = ({ from }) => {
        sentCount += Number(from === newcomer.id);
        return from === newcomer.id;
      };
      await newcomer.start();
      await sleep(SPREAD_MS);

      sentCount = 0;
      await sleep(IDLE_SECONDS * SECOND_MS);
      invariant(sentCount <= 8 * IDLE_SECONDS, `It sent ${sentCount} RPCs in ${IDLE_SECONDS} s`);
    },
  },
  {
    id: "blocked-replacement-is-quiet",
    title: "asks no member for its status while the reports rule out a replacement",
    size: REPLICATION_FACTOR,
    replicationFactor: REPLICATION_FACTOR,
    replaceAfterMs: SPREAD_MS,
    async run(cluster, [dead, observer]) {
      await settle(cluster);
      const rpcs = recordRpcs(cluster);

      dead.crash();
      await sleep(4 * SPREAD_MS);

      const issues = await observer.replicator.status.issues();
      const isBlocked = issues.some(({ code }) => code === "replacement-blocked");
      invariant(isBlocked, "The replacement is not reported as blocked");
      invariant(!rpcs.some(({ name }) => name === "GetStatus"), "The members took a census");
    },
  },
  {
    id: "stalled-anti-entropy",
    title: "does not count a heartbeat as a session if the two members share no partition",
    size: 3,
    replicationFactor: 1,
    async run(cluster, [{ replicator }]) {
      await settle(cluster);

      let sessionCount = 0;
      replicator.events.on("sync", () => sessionCount++);
      await sleep(SPREAD_MS);
      invariant(sessionCount === 0, `It reported ${sessionCount} sessions`);
    },
  },
  {
    id: "recovery-beside-silent-peers",
    title: "uses a link again soon after a reset, although many other peers are silent",
    size: LARGE_SIZE,
    replicationFactor: REPLICATION_FACTOR,
    async run(cluster, [observer, healthy]) {
      const { network } = cluster;
      await settle(cluster);
      network.shouldDrop = ({ from, to }) => from === observer.id && to !== healthy.id;
      await sleep(SPREAD_MS);

      network.serviceDelayMs = ({ from }) => {
        if (from === observer.id) {
          throw new Error("The connection was reset");
        }
        return 0;
      };
      await sleep(5 * SECOND_MS);
      await assertUnreachable(observer, healthy);

      network.serviceDelayMs = () => 0;
      await sleep(SECOND_MS / 2);
      const issues = await observer.replicator.status.issues();
      invariant(!issues.some(({ member }) => member === healthy.id), "The circuit is still open");
      network.heal();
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

async function assertUnreachable(observer: SimulatedNode, { id }: SimulatedNode): Promise<void> {
  const issues = await observer.replicator.status.issues();
  const hasNoticed = issues.some(({ member }) => member === id);
  invariant(hasNoticed, `${observer.id} has not noticed that ${id} is unreachable`);
}

function assertReportedTolerance(nodes: readonly SimulatedNode[], expected: number): void {
  for (const { id, replicator } of nodes) {
    const { failureTolerance } = replicator.status.reportedHealth();
    invariant(failureTolerance === expected, `${id} reports a tolerance of ${failureTolerance}`);
  }
}
