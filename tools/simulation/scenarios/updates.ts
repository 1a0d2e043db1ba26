// Updates below the level `quorum`: how they meet writes at `w=one`, network partitions, expiry and
// skewed clocks.
import type { SimulatedCluster } from "../cluster/cluster.ts";
import { tolerateFault } from "../cluster/errors.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { DAY_MS, HOUR_MS, MINUTE_MS, SECOND_MS, sleep } from "../virtual_time.ts";
import { assertFails, assertStored, assertWithin } from "./assertions.ts";
import { assertCounts, KEY, put, rankNodes } from "./fixtures.ts";
import { Stage, STEP_MS } from "./interleaving.ts";
import type { Scenario } from "./scenario.ts";

const FIVE_NODES = { size: 5, replicationFactor: 3 };
const ONE = { w: "one" } as const;
const HUNDRED = { key: KEY, value: Buffer.from("100") };

export const UPDATE_SCENARIOS: readonly Scenario[] = [
  {
    id: "no-update-without-majority",
    title: "refuses an update at the level one through an isolated node, and loses no increment",
    ...FIVE_NODES,
    async run(cluster) {
      const [replica, other, , outsider] = rankNodes(cluster, KEY);
      await assertCounts(replica, 1, ONE);
      cluster.network.isolate([replica, outsider]);
      await sleep(10 * SECOND_MS);

      for (const isolated of [replica, outsider]) {
        await assertFails(assertCounts(isolated, 2, ONE), "quorum-unavailable");
        await put(isolated, { key: "other", ...ONE });
      }
      await assertCounts(other, 2, ONE);

      await heal(cluster);
      await assertCounts(replica, 3, ONE);
    },
  },
  ...([undefined, "one", "quorum", "all"] as const).map((w): Scenario => ({
    id: `increments-with-first-peer-${w ?? "default"}`,
    title: `loses no increment at the ${w ?? "default"} level while a slow first peer joins`,
    size: 1,
    async run(cluster, [first]) {
      const counts: number[] = [];
      const endsAt = Date.now() + 20 * SECOND_MS;
      const runClient = async ({ replicator }: SimulatedNode) => {
        while (Date.now() < endsAt) {
          await replicator.coordinator
            .execute({ op: "increment", key: KEY }, { w })
            .then(({ entry }) => counts.push(Number(Buffer.from(entry.value ?? []))))
            .catch(tolerateFault);
          await sleep(50);
        }
      };

      const firstClient = runClient(first);
      await sleep(SECOND_MS);
      const peer = cluster.addNode();
      const release = cluster.network.hold(({ from }) => from === first.id);
      setTimeout(release, 4 * SECOND_MS);
      await peer.start();
      await Promise.all([firstClient, runClient(peer)]);

      invariant(counts.length > 100, `Only ${counts.length} increments succeeded`);
      const lostCount = counts.length - new Set(counts).size;
      invariant(lostCount === 0, `${lostCount} of ${counts.length} increments were lost`);
    },
  })),
  {
    id: "touch-after-missed-delete",
    title: "keeps a delete through an isolated replica, although the others later apply a touch",
    ...FIVE_NODES,
    async run(cluster) {
      const [isolated, other] = rankNodes(cluster, KEY);
      await put(other, { key: KEY, w: "all" });

      cluster.network.isolate([isolated]);
      await isolated.replicator.coordinator.execute({ op: "delete", key: KEY }, ONE);
      await sleep(5 * SECOND_MS);
      await other.replicator.coordinator.execute({ op: "touch", key: KEY });

      await heal(cluster);
      assertStored(cluster.nodes, { key: KEY, value: undefined });
    },
  },
  {
    id: "failed-touch-after-expiry",
    title: "writes no tombstone for a touch that finds its value expired",
    size: 3,
    async run(_cluster, [node]) {
      const { version } = await put(node, { key: KEY, w: "all", ttlMs: SECOND_MS });
      await sleep(5 * SECOND_MS);

      const touch = node.replicator.coordinator.execute({ op: "touch", key: KEY });
      await assertFails(touch, "not-found");

      const stored = await node.map.reader.read(KEY, "header");
      invariant(stored?.version === version, "The failed touch has changed the key");
    },
  },
  {
    id: "updates-with-partial-clocks",
    title:
      "shares a busy key between two nodes, of which the skewed one cannot see the third clock",
    size: 3,
    async run({ network }, [skewed, other, third]) {
      network.maxLatencyMs = 2;
      network.cutLink(skewed, third);
      for (const skewMs of [-800, -300, 800, -30 * SECOND_MS]) {
        await skewed.stop();
        skewed.clockOffsetMs = skewMs;
        await skewed.start();
        await sleep(15 * SECOND_MS);

        const endsAt = Date.now() + 5 * SECOND_MS;
        const clients = [skewed, other].map(async ({ replicator }) => {
          while (Date.now() < endsAt) {
            await assertWithin(
              750,
              replicator.coordinator.execute({ op: "increment", key: KEY, by: 1 }),
            );
            await sleep(50);
          }
        });
        await Promise.all(clients);
      }
    },
  },
  {
    id: "delete-after-expiry",
    title: "keeps the delete of an expired value, whose renewal a crashed proposer still has",
    ...FIVE_NODES,
    async run(cluster) {
      const [proposer, other] = rankNodes(cluster, KEY);
      await put(other, { key: KEY, w: "all", ttlMs: 4 * SECOND_MS });
      const stage = new Stage(cluster);
      const releases = [stage.holdAntiEntropy(), stage.hold("accept", proposer)];
      void Promise.allSettled([
        proposer.replicator.coordinator.execute({ op: "touch", key: KEY, ttlMs: DAY_MS }),
      ]);
      await sleep(STEP_MS);
      proposer.crash();
      releases.forEach((release) => release());

      await sleep(10 * SECOND_MS);
      await other.replicator.coordinator.execute({
        op: "modify",
        key: KEY,
        change: () => ({ next: null, result: undefined }),
      });

      await proposer.start();
      await sleep(10 * SECOND_MS);
      await assertFails(
        other.replicator.coordinator.execute({ op: "touch", key: KEY }),
        "not-found",
      );
    },
  },
  {
    id: "fencing-after-absence",
    title: "raises the version of a lock after a replica has slept through two of its holders",
    size: 3,
    async run(cluster, [coordinator, sleeper]) {
      const acquire = () => put(coordinator, { key: KEY, ifNoneMatch: "*", ttlMs: SECOND_MS });
      await acquire();
      await sleep(5 * SECOND_MS);
      await sleeper.stop();

      let version = "";
      for (let holder = 0; holder < 2; holder++) {
        await outlastShortTombstones(cluster);
        ({ version } = await acquire());
      }
      await outlastShortTombstones(cluster);
      await sleeper.start();
      await sleep(10 * SECOND_MS);

      invariant((await acquire()).version > version, "The fencing token went down");
    },
  },
  {
    id: "rate-limiter-tombstones",
    title: "purges an expired counter early that competing nodes have incremented at the level one",
    size: 3,
    async run(cluster, [node]) {
      // Without an outage, the purge horizon would remove a long tombstone almost as soon.
      await node.replicator.membership.holdHorizon({ id: "away", address: "away", isAlive: false });
      const clients = cluster.nodes.map(async ({ replicator }) => {
        for (let hit = 0; hit < 40; hit++) {
          await replicator.coordinator.execute(
            { op: "increment", key: KEY, ttlMs: MINUTE_MS },
            { w: "one" },
          );
        }
      });
      await Promise.all(clients);

      await outlastShortTombstones(cluster);

      for (const { id, map } of cluster.nodes) {
        invariant((await map.reader.read(KEY, "header")) === undefined, `${id} has a tombstone`);
      }
    },
  },
  ...[2, 3].map((size): Scenario => ({
    id: `updates-with-skew-${size}`,
    title: `delays no update of a key that one of ${size} nodes keeps writing with a skewed clock`,
    size,
    async run({ network }, [skewed, other]) {
      network.maxLatencyMs = 2;
      for (const skewMs of [300, 800, -800, 30 * SECOND_MS]) {
        skewed.clockOffsetMs = skewMs;
        await sleep(5 * SECOND_MS);

        for (const coordinator of [other, skewed, other, skewed]) {
          await skewed.replicator.coordinator.execute({ op: "put", ...HUNDRED });
          let voteCount = 0;
          network.onResponse = ({ name }) => (voteCount += Number(name === "Paxos"));

          await assertWithin(100, assertCounts(coordinator, 101));
          await sleep(20);
          invariant(voteCount === 2 * (size - 1), "An update needed more than one round");
        }
      }
    },
  })),
  ...[30, 8 * 3_600].map((stepSeconds): Scenario => ({
    id: `standalone-step-${stepSeconds}s`,
    title: `of one node ends every TTL on time, although its clock steps by ${stepSeconds} s`,
    size: 1,
    async run(_cluster, [node]) {
      const lock = { key: KEY, ifNoneMatch: "*", ttlMs: 10 * SECOND_MS };
      await put(node, lock);
      node.clockOffsetMs = stepSeconds * SECOND_MS;
      await assertHeldFor(node, lock.ttlMs);

      // The last of these is longer than the smaller step.
      for (const ttlMs of [SECOND_MS, MINUTE_MS]) {
        await put(node, { ...lock, ttlMs });
        await assertHeldFor(node, ttlMs);
      }
    },
  })),
];

async function heal({ network }: SimulatedCluster): Promise<void> {
  network.heal();
  await sleep(20 * SECOND_MS);
}

async function assertHeldFor(node: SimulatedNode, ttlMs: number): Promise<void> {
  await sleep(ttlMs - 100);
  await assertFails(put(node, { key: KEY, ifNoneMatch: "*" }), "precondition-failed");
  await sleep(200);
  await assertFails(node.replicator.coordinator.execute({ op: "touch", key: KEY }), "not-found");
}

/** Advances all clocks in steps so small that the garbage collector does not distrust them. */
async function outlastShortTombstones(cluster: SimulatedCluster): Promise<void> {
  const stepMs = 50 * SECOND_MS;
  for (let elapsedMs = 0; elapsedMs < 2.1 * HOUR_MS; elapsedMs += stepMs) {
    cluster.advanceClocks(stepMs);
    await sleep(2 * SECOND_MS);
  }
}
