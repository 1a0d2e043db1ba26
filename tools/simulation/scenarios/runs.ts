// Runs: adjacent operations of one kind on one key, which share their round trips.
import { invariant } from "../invariant_violation.ts";
import { assertFails, assertStored, assertWithin } from "./assertions.ts";
import { assertCounts, KEY, put, rankNodes, textEntry, VALUE } from "./fixtures.ts";
import type { Scenario } from "./scenario.ts";

const FIVE_NODES = { size: 5, replicationFactor: 3 };

export const RUN_SCENARIOS: readonly Scenario[] = [
  {
    id: "run-of-writes",
    title: "applies a run of unconditional writes in order, in the time of one",
    ...FIVE_NODES,
    async run(cluster) {
      const [replica, , , outsider] = rankNodes(cluster, KEY);
      cluster.network.maxLatencyMs = 5;
      const puts = Array.from(
        { length: 200 },
        (_, index) => ({ op: "put", ...textEntry(KEY, `${index}`) }) as const,
      );

      const run = outsider.replicator.coordinator.executeRun(
        [...puts, { op: "delete", key: KEY }, ...puts],
        {
          w: "all",
        },
      );
      await assertWithin(200, run);

      const creations = (await run).filter(
        (result) => result.status === "fulfilled" && !result.value.existed,
      );
      invariant(creations.length === 2, `${creations.length} writes found the key absent`);
      assertStored([replica], { key: KEY, value: "199" });
    },
  },
  {
    id: "racing-runs",
    title: "applies competing runs of updates exactly once, each in its order",
    ...FIVE_NODES,
    async run(cluster) {
      const [first, second] = rankNodes(cluster, KEY);
      cluster.network.cutLink(first, second);
      // This is more than one round takes.
      const increments = Array.from(
        { length: 600 },
        () => ({ op: "increment", key: KEY }) as const,
      );

      const runs = await Promise.all(
        cluster.nodes.map(({ replicator }) =>
          replicator.coordinator.executeRun(increments, { w: "quorum" }),
        ),
      );

      for (const results of runs) {
        const counts = results.map((result) =>
          result.status === "fulfilled" ? Number(Buffer.from(result.value.entry.value ?? [])) : NaN,
        );
        invariant(
          counts.every((count, index) => count > (counts[index - 1] ?? 0)),
          "a run was reordered",
        );
      }
      await assertCounts(first, runs.flat().length + 1);
    },
  },
  {
    id: "refused-update-in-run",
    title: "does not let an update overtake a refused one of its run",
    size: 1,
    async run(_cluster, [node]) {
      // The queue of the key has room for sixteen of these, and for the delete.
      const large = { op: "put", key: KEY, value: new Uint8Array(16e6), ifMatch: "0" } as const;
      await put(node, { key: KEY });

      const run = node.replicator.coordinator.executeRun([
        ...Array<typeof large>(17).fill(large),
        { op: "delete", key: KEY, ifMatch: "*" },
      ]);

      await assertFails(run, "too-many-requests");
      assertStored([node], { key: KEY, value: VALUE });
    },
  },
];
