// The order of entries, corruption, and the garbage collection of tombstones.
import type { Entry } from "@dnd/protocol";
import { nextVersion } from "@dnd/store/replica";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { HOUR_MS, MINUTE_MS, SECOND_MS, sleep } from "../virtual_time.ts";
import { assertReads, assertStored } from "./assertions.ts";
import { KEY, put, sendReplicate, textEntry, VALUE } from "./fixtures.ts";
import type { Scenario } from "./scenario.ts";

export const STORAGE_SCENARIOS: readonly Scenario[] = [
  {
    id: "late-older-entry",
    title: "keeps the newer of two entries, although the older one arrives last",
    size: 1,
    async run({ nodes }, [node]) {
      const version = nextVersion(Date.now() - SECOND_MS);
      await put(node, { key: KEY });
      await sendReplicate(node, [{ ...textEntry(KEY, "older"), version }]);

      assertStored(nodes, { key: KEY, value: VALUE });
    },
  },
  {
    // A node that detects corruption is no longer in sync, so it consults the other replicas.
    id: "corrupted-read",
    title: "returns and repairs an entry that is corrupted on the coordinator's disk",
    size: 2,
    cacheBytes: 0,
    async run(_cluster, [coordinator]) {
      const entry = await putAndCorrupt(coordinator);

      await assertReads(coordinator, entry);
      await assertRepaired(coordinator);
    },
  },
  {
    id: "corrupted-list",
    title: "lists and repairs an entry that is corrupted on the coordinator's disk",
    size: 2,
    cacheBytes: 0,
    async run(_cluster, [coordinator]) {
      const { version } = await putAndCorrupt(coordinator);

      const request = { prefix: KEY, after: "", limit: 10, includeValues: true };
      const { entries } = await coordinator.replicator.coordinator.list(request);
      invariant(entries[0]?.version === version, `${coordinator.id} did not list "${KEY}"`);
      await assertRepaired(coordinator);
    },
  },
  {
    // An expired entry must be kept for as long as the tombstone that it replaced.
    id: "expiry-over-tombstone",
    title: "does not resurrect a deleted value after its short-lived successor has expired",
    size: 2,
    // Expired entries are collected on the hour, so starting at minute 50 shortens the wait.
    clockOffsetsMs: [50 * MINUTE_MS, 50 * MINUTE_MS],
    async run({ nodes }, [coordinator, outdated]) {
      await put(coordinator, { key: KEY, w: "all" });
      await outdated.stop();

      await coordinator.replicator.coordinator.execute({ op: "delete", key: KEY });
      await coordinator.replicator.coordinator.execute({
        op: "put",
        ...textEntry(KEY, "short-lived"),
        ttlMs: 10 * SECOND_MS,
      });
      await sleep(HOUR_MS + 12 * MINUTE_MS);

      await outdated.start();
      await sleep(MINUTE_MS);
      assertStored(nodes, { key: KEY, value: undefined });
    },
  },
];

/** Writes an entry to all replicas, and corrupts this node's copy. */
async function putAndCorrupt(node: SimulatedNode): Promise<Entry> {
  const entry = await put(node, { key: KEY, w: "all" });
  node.disk.corrupt(KEY);
  return entry;
}

async function assertRepaired(node: SimulatedNode): Promise<void> {
  await sleep(5 * SECOND_MS);
  assertStored([node], { key: KEY, value: VALUE });
}
