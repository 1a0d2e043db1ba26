// The cache must never change an answer. These scenarios test storage/cache of @dnd/store on a lone
// node, because a peer would repair most of its mistakes.
import { partitionOf } from "@dnd/protocol";
import { VersionedMap } from "@dnd/store";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { SECOND_MS, sleep } from "../virtual_time.ts";
import { KEY } from "./fixtures.ts";
import { awaitThat } from "./long_work.ts";
import type { Scenario } from "./scenario.ts";

const AMPLE = { size: 1, cacheBytes: 4_000_000 };

/** Room for the headers of about 200 keys. */
const SMALL = { size: 1, cacheBytes: 20_000 };
const MANY_KEYS = Array.from({ length: 500 }, (_, index) => `key/${index}`);

export const CACHE_SCENARIOS: readonly Scenario[] = [
  {
    id: "cache-overflow",
    title: "calls no key absent when its headers outgrow a complete cache",
    ...SMALL,
    async run(_, [node]) {
      await untilComplete(node);
      await Promise.all(MANY_KEYS.map((key) => node.map.set(key, 1)));

      // These reads add the headers that the commit has left out, and so evict the others.
      for (const key of MANY_KEYS.toReversed()) {
        invariant((await versionOf(node, key)) !== undefined, `"${key}" is called absent`);
      }
    },
  },
  {
    id: "cache-during-write",
    title: "does not answer from its cache with an older version than its disk has",
    ...AMPLE,
    async run(_, [node]) {
      for (let round = 0; round < 30; round++) {
        let isWritten = false;
        const write = node.map.set(KEY, round).then(() => (isWritten = true));
        while (!isWritten) {
          const onDisk = node.disk.versionOf(KEY) ?? "";
          invariant(((await versionOf(node)) ?? "") >= onDisk, "The cache is behind the disk");
          await sleep(1);
        }
        await write;
      }
    },
  },
  ...(["before", "after"] as const).map((order): Scenario => ({
    id: `cache-purge-${order}-scan`,
    title: `does not load a key whose purge has begun ${order} the scan of its partition`,
    ...AMPLE,
    async run(_, [node]) {
      const entry = await node.map.set(KEY, 1);
      await restart(node);
      node.disk.scanLatencyMs = 3 * SECOND_MS;
      const { epoch } = node.map;

      // The load begins a second after the start.
      node.disk.extraLatencyMs = order === "before" ? SECOND_MS : 0;
      await sleep(order === "before" ? 0.5 * SECOND_MS : 1.5 * SECOND_MS);
      // Bypass the check against purging a last copy, which is a rule for replication.
      await VersionedMap.prototype.purge.call(node.map, [entry]);
      node.disk.extraLatencyMs = 0;
      await untilComplete(node);

      invariant((await versionOf(node)) === undefined, "The purged key is back");
      invariant(node.map.epoch === epoch, "The purge was taken for damage");
      node.disk.scanLatencyMs = 0;
    },
  })),
  {
    id: "cache-failed-scan",
    title: "does not call a key absent after the scan of its partition has failed",
    ...AMPLE,
    async run(_, [node]) {
      await node.map.set(KEY, 1);
      await restart(node);
      node.disk.shouldFailRead = (kind, row) => kind === "scan" && row.startsWith("i/");

      await sleep(1.5 * SECOND_MS);

      invariant((await versionOf(node)) !== undefined, "The key is called absent");
      node.disk.shouldFailRead = () => false;
      await untilComplete(node);
    },
  },
  {
    id: "cache-hidden-row",
    title: "reports a row that the scan of its partition has missed",
    ...AMPLE,
    async run(_, [node]) {
      await node.map.delete(KEY);
      await restart(node);
      let damagedPartition: number | undefined;
      node.map.on("corruption", (partition) => (damagedPartition = partition));

      node.disk.replaceRows(node.disk.rows.filter(([name]) => !name.startsWith("i/")));
      await untilComplete(node);

      invariant(damagedPartition === partitionOf(KEY), "The missing row went unnoticed");
    },
  },
  {
    id: "cache-outdated-value-row",
    title: "does not join an uncovered old value to the header in its cache",
    ...AMPLE,
    async run(_, [node]) {
      await uncoverOldValue(node);

      const entry = await node.map.reader.read(KEY, "entry");

      invariant(entry === undefined, "The overwritten value is back");
    },
  },
  {
    id: "cache-header-from-index",
    title: "does not take a header from an uncovered old value",
    ...SMALL,
    async run(_, [node]) {
      const { version } = await uncoverOldValue(node, () => restart(node));

      await node.map.reader.read(KEY, "entry");

      // The loader may have noticed the damage by now, and its repair purges the key.
      const found = await versionOf(node);
      const isPurged = !node.disk.rows.some(([name]) => name === `e/${KEY}`);
      invariant(found === (isPurged ? undefined : version), "The header is not that of the index");
    },
  },
];

async function versionOf({ map }: SimulatedNode, key = KEY): Promise<string | undefined> {
  return (await map.reader.read(key, "header"))?.version;
}

function untilComplete({ map }: SimulatedNode): Promise<void> {
  const isComplete = () => map.cache.isComplete(partitionOf(KEY));
  return awaitThat("the cache is complete", isComplete, 60 * SECOND_MS);
}

async function restart(node: SimulatedNode): Promise<void> {
  await node.stop();
  await node.start();
  await node.map.digestsReady;
}

/** Overwrites a value with one that is too large to cache, and then brings its value row back. */
async function uncoverOldValue(
  node: SimulatedNode,
  beforeDamage = async () => {},
): Promise<{ version: string }> {
  await node.map.set(KEY, "old");
  const oldRows = node.disk.rows.filter(([name]) => name === `e/${KEY}`);
  const entry = await node.map.set(KEY, "new".repeat(10_000));
  await beforeDamage();
  node.disk.replaceRows([...node.disk.rows, ...oldRows]);
  return entry;
}
