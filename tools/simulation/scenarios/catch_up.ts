// Long work over a narrow link. These scenarios test hints/value_transfer.ts and
// replica/inbound_values.ts of @dnd/replication.
import type { SimulatedCluster } from "../cluster/cluster.ts";
import { seedKeys } from "../cluster/growth.ts";
import { MIN_SUPPORTED_BANDWIDTH } from "../cluster/links.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { MINUTE_MS, SECOND_MS, sleep } from "../virtual_time.ts";
import { awaitThat } from "./long_work.ts";
import type { Nodes, Scenario } from "./scenario.ts";

const MEANS = ["hints", "sessions"] as const;

const BACKLOGS = [
  { name: "many-values", count: 200, size: 100_000 },
  { name: "small-values", count: 3_000, size: 5_000 },
  { name: "one-value", count: 1, size: 16_000_000 },
];

const bandwidth = MIN_SUPPORTED_BANDWIDTH;

export const CATCH_UP_SCENARIOS: readonly Scenario[] = MEANS.flatMap((means) => [
  ...BACKLOGS.map(({ name, count, size }): Scenario => ({
    id: `${name}-by-${means}`,
    title: `sends ${count} missed values over a narrow link only once, by ${means}`,
    size: 3,
    async run(cluster, [absent]) {
      const keys = await missWrites(cluster, means, new Array<number>(count).fill(size));
      const { links } = cluster.network;
      links.shape(absent, { bandwidth, delayMs: 5 });
      const before = links.traffic(absent).receivedBytes;
      await absent.start();

      const idealMs = ((8 * count * size) / bandwidth) * SECOND_MS;
      await awaitThat(
        "the replica catches up",
        () => absent.replicator.status.hasCaughtUp,
        1.5 * idealMs,
      );
      invariant(hasAll(absent, keys), "The replica has caught up without its values");
      const ratio = (links.traffic(absent).receivedBytes - before) / (count * size);
      invariant(ratio < 1.25, `The link has carried ${ratio.toFixed(2)} times the backlog`);
    },
  })),
  {
    id: `undeliverable-values-by-${means}`,
    title: `does not take values for delivered by ${means} while the link loses them`,
    size: 3,
    async run(cluster, [absent]) {
      const keys = await missWrites(cluster, means, new Array<number>(20).fill(200_000));
      cluster.network.links.shape(absent, { maxMessageBytes: 100_000 });
      await absent.start();

      await sleep(3 * MINUTE_MS);
      invariant(
        !absent.replicator.status.hasCaughtUp,
        "The replica has caught up without its values",
      );

      cluster.network.heal();
      await awaitThat("the values arrive", () => hasAll(absent, keys), MINUTE_MS);
    },
  },
  {
    id: `restart-beside-backlog-by-${means}`,
    title: `lets a member catch up while ${means} fill the narrow link of another`,
    size: 3,
    async run(cluster, [absent, restarted, writer]) {
      await missWrites(cluster, means, new Array<number>(200).fill(1_000_000));
      cluster.network.links.shape(absent, { bandwidth });
      await absent.start();
      await sleep(10 * SECOND_MS);

      await restarted.stop();
      const keys = Array.from({ length: 1_000 }, (_, index) => `small/${index}`);
      await Promise.all(keys.map((key) => writer.map.set(key, Buffer.from(key))));
      await restarted.start();
      await awaitThat("it catches up", () => restarted.replicator.status.hasCaughtUp, MINUTE_MS);
      cluster.network.heal();
    },
  },
]);

/** Stops the first node, and writes values of these sizes through each of the others. */
async function missWrites(
  cluster: SimulatedCluster,
  means: (typeof MEANS)[number],
  sizes: readonly number[],
): Promise<string[]> {
  const [absent, ...others] = cluster.nodes as Nodes;
  // This leaves some partitions empty, which a session fetches without waiting for hints.
  await seedKeys(cluster, 1_000);
  await absent.stop();
  await sleep(10 * SECOND_MS);

  const writes = sizes.map((size, index) => ({
    key: `missed/${index}`,
    value: Buffer.alloc(size),
  }));
  for (const { replicator } of others) {
    await Promise.all(
      writes.map((write) =>
        replicator.coordinator.execute({ op: "put", ...write }, { w: "quorum" }),
      ),
    );
  }
  for (const node of means === "sessions" ? others : []) {
    await node.stop();
    await node.start();
    await sleep(10 * SECOND_MS);
  }
  return writes.map(({ key }) => key);
}

function hasAll({ disk }: SimulatedNode, keys: readonly string[]): boolean {
  return keys.every((key) => Boolean(disk.versionOf(key)));
}
