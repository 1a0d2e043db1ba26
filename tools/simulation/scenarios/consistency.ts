// What a client reads after a write, and what stays available during a network partition.
import { DndError } from "@dnd/api";
import { createEntry } from "@dnd/store/replica";
import { invariant } from "../invariant_violation.ts";
import { SECOND_MS, sleep } from "../virtual_time.ts";
import { assertNotReportedAbsent, assertQuorumReads, assertReads } from "./assertions.ts";
import {
  deleteKey,
  KEY,
  keyRankedFirstOn,
  put,
  rankNodes,
  rebalanceTo,
  textEntry,
} from "./fixtures.ts";
import type { Scenario } from "./scenario.ts";

export const CONSISTENCY_SCENARIOS: readonly Scenario[] = [
  {
    id: "read-after-missed-delete",
    title: "finds a tombstone on the disk of the only replica of a quorum that has it",
    size: 3,
    cacheBytes: 0,
    async run({ network }, [reader, other, stale]) {
      await put(reader, { key: KEY, w: "all" });
      network.shouldDrop = ({ name, from, to }) =>
        (to === stale.id || from === stale.id) &&
        ["Replicate", "Repair", "ListVersions"].includes(name);
      await deleteKey(reader);
      // The restart empties the cache.
      await reader.stop();
      await reader.start();
      await sleep(2 * SECOND_MS);
      await other.stop();
      network.shouldDrop = ({ name }) => name === "Repair" || name === "ListVersions";

      const entry = await reader.replicator.coordinator.execute(
        { op: "get", key: KEY },
        { r: "quorum" },
      );
      invariant(entry === undefined, "A quorum read returned a deleted value");
    },
  },
  {
    id: "cut-link-tolerance",
    title: "reports no failure tolerance while two other members cannot reach each other",
    size: 3,
    async run({ network }, [observer, second, third]) {
      network.cutLink(second, third);
      await sleep(15 * SECOND_MS);

      const { failureTolerance } = await observer.replicator.status.clusterStatus();
      invariant(
        failureTolerance === 0,
        `${observer.id} reports a tolerance of ${failureTolerance}`,
      );
    },
  },
  {
    id: "monotonic-quorum-reads",
    title: "never returns an older version after a quorum read has returned a newer one",
    size: 3,
    async run(_cluster, [first, second]) {
      await put(first, { key: KEY, w: "all" });

      // An interrupted write has reached only one replica.
      const partialWrite = createEntry(textEntry(KEY, "partial"), first.map.clock.now());
      await first.map.merge([partialWrite]);
      await assertQuorumReads(first, partialWrite);

      first.crash();
      await assertQuorumReads(second, partialWrite);
    },
  },
  {
    id: "scan-through-outdated-replica",
    title: "reflects in a quorum scan the write and the delete that its coordinator has missed",
    size: 3,
    async run(cluster, [outdated, writer, third]) {
      await put(writer, { key: "deleted", w: "all" });
      cluster.network.shouldDrop = ({ name }) => name !== "Scan" && name !== "Read";
      await third.map.merge([
        await writer.map.delete("deleted"),
        await writer.map.set("created", 1),
      ]);

      const request = { prefix: "", position: 0, count: 10 };
      const { keys } = await outdated.replicator.coordinator.scan(request, { r: "quorum" });
      invariant(keys.join() === "created", `The scan returned [${keys.join()}]`);
    },
  },
  {
    id: "impossible-quorum",
    title: "refuses a quorum request at once while most replicas are known to be down",
    size: 5,
    replicationFactor: 3,
    async run(cluster) {
      const [survivor, first, second, outsider] = rankNodes(cluster, KEY);
      first.crash();
      second.crash();
      await sleep(6 * SECOND_MS);

      for (const { replicator } of [survivor, outsider]) {
        const startedAt = Date.now();
        const results = await Promise.allSettled([
          replicator.coordinator.execute({ op: "get", key: KEY }, { r: "quorum" }),
          replicator.coordinator.execute({ op: "put", ...textEntry(KEY) }, { w: "quorum" }),
          replicator.coordinator.execute({ op: "increment", key: KEY, by: 1 }, { w: "all" }),
        ]);

        invariant(Date.now() - startedAt < SECOND_MS / 2, "A request waited for dead replicas");
        for (const result of results) {
          const error: unknown = result.status === "rejected" && result.reason;
          const isExplained =
            error instanceof DndError &&
            error.outcome === "not-applied" &&
            !error.message.includes("no response") &&
            [first, second].every(({ id }) => error.message.includes(`${id}: down`));
          invariant(isExplained, `The error does not name the replicas: ${String(error)}`);
        }
      }
    },
  },
  {
    // A peer's state is unknown until the node has caught up or its discovery period has ended.
    id: "quorum-during-restart",
    title: "answers a quorum request that arrives while all nodes are restarting",
    size: 3,
    async run(cluster, [first]) {
      const entry = await put(first, { key: KEY, w: "quorum" });
      for (const node of cluster.nodes.toReversed()) {
        await cluster.shutDown(node);
        await sleep(SECOND_MS);
      }

      await first.start();
      const startOthers = sleep(2 * SECOND_MS).then(() => cluster.startAll());
      await Promise.all([assertQuorumReads(first, entry), startOthers]);
    },
  },
  {
    // The next live member of the ranking stores a sloppy write, so reads must consult it too.
    id: "sloppy-write",
    title: "accepts and returns writes while the only replica of a key is unreachable",
    size: 4,
    async run(cluster, [replica, ...others]) {
      const key = keyRankedFirstOn(cluster, replica);
      await rebalanceTo(replica, 1);
      cluster.network.isolate([replica]);
      await sleep(5 * SECOND_MS);

      for (const writer of others) {
        const entry = await put(writer, { key, w: "one" });
        for (const reader of others) {
          await assertReads(reader, entry);
        }
      }
    },
  },
  {
    // Only an in-sync replica can confirm that a key is absent.
    id: "unreachable-replica",
    title: "does not report a key as absent while its only replica is unreachable",
    size: 3,
    async run(cluster, [replica, coordinator]) {
      const key = keyRankedFirstOn(cluster, replica);
      await rebalanceTo(replica, 1);
      await put(replica, { key, w: "one" });

      cluster.network.isolate([replica]);
      await sleep(5 * SECOND_MS);
      await assertNotReportedAbsent(coordinator, { key });
    },
  },
];
