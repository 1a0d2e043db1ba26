// Reads that fail and rows that rot, during transfers. What a store cannot tell is never taken for
// empty. Most of these rely on the check that every purge passes (cluster/purge_check.ts).
import { partitionOf } from "@dnd/protocol";
import { createEntry } from "@dnd/store/replica";
import { tolerateFault } from "../cluster/errors.ts";
import { assertBecomesHealthy } from "../cluster/health.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { SECOND_MS, sleep, waitUntil } from "../virtual_time.ts";
import {
  assertFails,
  assertNotReportedAbsent,
  assertQuorumReads,
  assertStored,
} from "./assertions.ts";
import { Dataset } from "./dataset.ts";
import { awaitState, KEY, keyRankedFirstOn, put, textEntry, VALUE } from "./fixtures.ts";
import { awaitThat } from "./long_work.ts";
import type { Scenario } from "./scenario.ts";

export const FAILING_READ_SCENARIOS: readonly Scenario[] = [
  {
    id: "join-without-digests",
    title: "loses nothing if a node joins while the only replica cannot rebuild its digests",
    size: 1,
    replicationFactor: 1,
    async run(cluster, [owner]) {
      const dataset = new Dataset();
      await dataset.assertUpdates(owner);
      await restartWithoutDigests(owner);

      await cluster.addNode().start();
      await sleep(20 * SECOND_MS);
      await dataset.assertUpdates(owner);
      const issues = await owner.replicator.status.issues();
      invariant(
        issues.some(({ code }) => code === "sync-failed"),
        "The failure is not reported",
      );

      owner.disk.shouldFailRead = () => false;
      await dataset.assertRecovers(cluster.nodes);
    },
  },
  {
    // A replica without partners copies nothing, so it needs no digests to get back in sync.
    id: "standalone-without-digests",
    title: "of one node serves its keys while it cannot rebuild its digests",
    size: 1,
    async run(_cluster, [node]) {
      const entry = await put(node, { key: KEY });
      await restartWithoutDigests(node);
      node.disk.corrupt(KEY, "index");
      await node.map.reader.read(KEY, "header");
      await sleep(3 * SECOND_MS);

      await assertQuorumReads(node, entry);

      // A scan may fail, but must not end without the key.
      const query = { prefix: "", position: 0, count: 10 };
      const page = await node.replicator.coordinator.scan(query, {}).catch(tolerateFault);
      invariant(page?.keys.includes(KEY) !== false, "A scan has taken the store for empty");
    },
  },
  {
    id: "fallback-without-digests",
    title: "does not take a fallback for empty while it cannot rebuild its digests",
    size: 2,
    replicationFactor: 1,
    async run(cluster, [fallback, owner]) {
      const key = keyRankedFirstOn(cluster, owner);
      cluster.network.isolate([owner]);
      await put(fallback, { key });
      await restartWithoutDigests(fallback);
      cluster.network.heal();
      await sleep(10 * SECOND_MS);

      await assertFails(cluster.decommission(fallback), "timeout");

      fallback.disk.shouldFailRead = () => false;
      await cluster.decommission(fallback);
      assertStored([owner], { key, value: VALUE });
    },
  },
  {
    id: "withdrawal-without-digests",
    title: "keeps a newcomer as a member if it stops without digests",
    size: 1,
    async run(cluster) {
      const newcomer = cluster.addNode();
      failScansOfIndex(newcomer);
      await newcomer.start();
      await sleep(5 * SECOND_MS);
      await newcomer.map.set(KEY, VALUE);

      invariant(!(await cluster.shutDown(newcomer)), "A node left with the only copy of a write");
    },
  },
  {
    id: "rot-after-bootstrap-sessions",
    title: "does not finish a bootstrap on sessions from before the loss of a row",
    size: 3,
    async run(cluster, [first, , slow]) {
      await put(first, { key: KEY, w: "all" });
      const newcomer = cluster.addNode();
      // The cycle lasts until this session times out, long after the other two have ended.
      cluster.network.hold(({ name, to }) => name === "GetDigests" && to === slow.id);
      await newcomer.start();
      const hasKey = () => newcomer.disk.versionOf(KEY) !== undefined;
      await waitUntil(hasKey, { timeoutMs: 20 * SECOND_MS, intervalMs: 10 });
      await sleep(SECOND_MS);

      cluster.network.hold(({ name }) => name === "GetDigests");
      newcomer.disk.corrupt(KEY);
      await newcomer.findCorruption();
      await sleep(6 * SECOND_MS);

      await assertNotReportedAbsent(newcomer, { key: KEY });
    },
  },
  {
    id: "rot-during-handoff",
    title: "hands off every write although a corrupted key clears the digests meanwhile",
    size: 2,
    replicationFactor: 1,
    async run(cluster, [fallback, owner]) {
      const key = keyRankedFirstOn(cluster, owner);
      const ownKey = keyRankedFirstOn(cluster, fallback);
      await put(fallback, { key: ownKey });
      cluster.network.isolate([owner]);
      await put(fallback, { key });

      fallback.disk.corrupt(ownKey, "index");
      cluster.network.heal();
      await awaitState(fallback, key, "draining");
      await fallback.map.set(key, "unpushed");
      const repair = fallback.findCorruption();
      failScansOfIndex(fallback);
      await repair;
      await sleep(10 * SECOND_MS);

      fallback.disk.shouldFailRead = () => false;
      await assertBecomesHealthy(cluster.nodes);
      assertStored([owner], { key, value: "unpushed" });
    },
  },
  {
    id: "slow-commit-during-handoff",
    title: "does not release a partition while an accepted write is waiting for the disk",
    size: 2,
    replicationFactor: 1,
    async run(cluster, [fallback, owner]) {
      const key = keyRankedFirstOn(cluster, owner);
      await fallback.map.set(key, VALUE);
      await awaitState(fallback, key, "draining");

      const purge = fallback.map.purge.bind(fallback.map);
      let isPurged = false;
      fallback.map.purge = (versions) => {
        isPurged = true;
        return purge(versions);
      };
      fallback.disk.extraLatencyMs = 2 * SECOND_MS;
      await fallback.map.merge([createEntry(textEntry(key, "late"), Date.now())]);

      invariant(!isPurged, `Partition ${partitionOf(key)} was purged before a write ended`);
      await assertBecomesHealthy(cluster.nodes);
      await awaitThat("the partition is purged", () => isPurged);
      assertStored([owner], { key, value: "late" });
    },
  },
  {
    id: "rotten-tombstone",
    title: "does not count a replica whose tombstone is corrupted",
    size: 3,
    cacheBytes: 0,
    async run(cluster, [victim, other, outdated]) {
      await put(victim, { key: KEY, w: "all" });
      cluster.network.hold(({ name }) => name === "GetDigests" || name === "Repair");
      cluster.network.isolate([outdated]);
      await victim.replicator.coordinator.execute({ op: "delete", key: KEY }, { w: "quorum" });
      victim.crash();
      cluster.network.isolate([other]);
      await victim.start();
      await sleep(10 * SECOND_MS);

      victim.disk.corrupt(KEY, "index");

      const read = outdated.replicator.coordinator.execute(
        { op: "get", key: KEY },
        { r: "quorum" },
      );
      await assertFails(read, "quorum-unavailable");
    },
  },
  {
    id: "list-over-unreadable-rows",
    title: "omits no key from a short list when a scan skips rows",
    size: 1,
    async run(_cluster, [node]) {
      await Promise.all(Array.from({ length: 400 }, (_, index) => put(node, { key: `k${index}` })));
      node.disk.shouldFailRead = (kind) => kind === "scan";

      const request = { prefix: "", after: "", limit: 2, includeValues: false };
      const [list] = await Promise.allSettled([node.replicator.coordinator.list(request)]);

      invariant(list.status === "rejected", "A list has skipped the unreadable keys");
    },
  },
];

function failScansOfIndex({ disk }: SimulatedNode): void {
  disk.shouldFailRead = (kind, rowName) => kind === "scan" && rowName.startsWith("i/");
}

export async function restartWithoutDigests(node: SimulatedNode): Promise<void> {
  node.crash();
  failScansOfIndex(node);
  await node.start();
}
