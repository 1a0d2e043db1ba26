// The cost of anti-entropy. These scenarios test anti_entropy/planner.ts and
// replica/version_pages.ts of @dnd/replication.
import { decode, partitionOf } from "@dnd/protocol";
import { createEntry } from "@dnd/store/replica";
import { KBIT } from "../cluster/links.ts";
import { invariant } from "../invariant_violation.ts";
import { MINUTE_MS, SECOND_MS, sleep, waitUntil } from "../virtual_time.ts";
import { assertStored } from "./assertions.ts";
import { textEntry } from "./fixtures.ts";
import type { Scenario } from "./scenario.ts";

/** A session splits its partitions between two workers, and each of them needs two pages. */
const KEY_COUNT = 4_400;
const CROWDED_PARTITIONS = 8;
const MAX_VERSIONS_PER_PAGE = 2_000;

export const ANTI_ENTROPY_SCENARIOS: readonly Scenario[] = [
  {
    id: "digests-on-narrow-link",
    title: "does not fill the narrow link of a joining node with digests",
    size: 4,
    async run(cluster, [node]) {
      const { links } = cluster.network;
      await node.replicator.coordinator.execute(
        { op: "put", key: "large", value: Buffer.alloc(1_000_000) },
        { w: "all" },
      );
      const joiner = cluster.addNode();
      links.shape(joiner, { bandwidth: 256 * KBIT });
      await joiner.start();
      await sleep(30 * SECOND_MS);

      const { sentBytes } = links.traffic(joiner);
      invariant(sentBytes < 300_000, `${joiner.id} has sent ${sentBytes} bytes in 30 s`);
    },
  },
  {
    // A replica catches up in a single session, so that session must not skip any version.
    id: "paged-repair",
    title: "repairs more versions than fit into one page before a restarted replica serves reads",
    size: 2,
    async run(cluster, [source, restarted]) {
      const keys = crowdedKeys();
      const entries = keys.map((key) => createEntry(textEntry(key), source.map.clock.now()));
      await Promise.all([source.map.merge(entries), restarted.map.merge(entries)]);
      await restarted.stop();

      const changed = keys.map((key) =>
        createEntry(textEntry(key, "changed"), source.map.clock.now()),
      );
      await source.map.merge(changed);

      // The source must not repair the replica by a session of its own.
      let largestPage = 0;
      cluster.network.shouldDrop = ({ from }) => from === source.id;
      cluster.network.onResponse = ({ name }, response) => {
        if (name === "ListVersions") {
          const { versions } = decode("ListVersionsResponse", response);
          largestPage = Math.max(largestPage, versions.length);
        }
      };
      let pushes = 0;
      await restarted.start();
      restarted.replicator.events.on("rpc", ({ name }) => {
        pushes += Number(name === "Repair");
      });

      const hasCaughtUp = () => restarted.replicator.status.hasCaughtUp;
      await waitUntil(hasCaughtUp, { timeoutMs: MINUTE_MS, intervalMs: 10 });
      for (const key of keys) {
        assertStored([restarted], { key, value: "changed" });
      }
      invariant(
        largestPage >= MAX_VERSIONS_PER_PAGE / 2 && largestPage <= MAX_VERSIONS_PER_PAGE,
        `A page had ${largestPage} versions`,
      );
      invariant(pushes === 0, `${restarted.id} pushed entries although it had no newer ones`);
    },
  },
];

/** Finds keys in so few partitions that their buckets are listed together. */
function crowdedKeys(): string[] {
  const keys: string[] = [];
  for (let index = 0; keys.length < KEY_COUNT; index++) {
    if (partitionOf(`k${index}`) < CROWDED_PARTITIONS) {
      keys.push(`k${index}`);
    }
  }
  return keys;
}
