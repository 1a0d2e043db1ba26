// Replicas that refuse values, but still store tombstones.
import type { SimulatedNode } from "../cluster/node.ts";
import { Race } from "../history/race.ts";
import { invariant } from "../invariant_violation.ts";
import { chance, pick } from "../prng.ts";
import { MINUTE_MS, SECOND_MS, sleep } from "../virtual_time.ts";
import { assertFails, assertQuorumReads, assertReads, assertStored } from "./assertions.ts";
import { assertCounts, KEY, put, rankNodes, rebalanceTo, textEntry, VALUE } from "./fixtures.ts";
import { interleaving, READ } from "./interleaving.ts";
import type { Scenario } from "./scenario.ts";

const FIVE_NODES = { size: 5, replicationFactor: 3 };
const EVERYTHING = { prefix: "", after: "", limit: 10, includeValues: false };

export const FULL_DISK_SCENARIOS: readonly Scenario[] = [
  {
    id: "all-disks-full",
    title: "reads, lists and deletes a key after all of its replicas have refused a write",
    ...FIVE_NODES,
    async run({ nodes }, [coordinator]) {
      const entry = await put(coordinator, { key: KEY, w: "all" });
      setFull(nodes, true);
      for (const w of ["one", "quorum", "all"] as const) {
        await assertFails(put(coordinator, { key: KEY, w }), "storage-full");
      }

      for (const node of nodes) {
        await assertQuorumReads(node, entry);
        await assertReads(node, entry);
        await assertLists(node, [KEY]);
      }
      await coordinator.replicator.coordinator.execute({ op: "delete", key: KEY }, { w: "all" });
      for (const node of nodes) {
        invariant(
          (await node.replicator.coordinator.execute({ op: "get", key: KEY })) === undefined,
          "The key was not deleted",
        );
      }
    },
  },
  {
    id: "full-disk-missed-delete",
    title: "does not list a key whose deletion one of its full replicas has missed",
    size: 3,
    async run({ nodes, network }, [coordinator, outdated]) {
      await put(coordinator, { key: KEY, w: "all" });
      setFull(nodes, true);
      await assertFails(put(coordinator, { key: KEY, w: "all" }), "storage-full");
      network.hold(({ name, to }) => to === outdated.id && ["Replicate", "Repair"].includes(name));

      await coordinator.replicator.coordinator.execute({ op: "delete", key: KEY }, { w: "quorum" });

      await assertLists(outdated, []);
    },
  },
  {
    id: "full-disk-mixed-batch",
    title: "acknowledges a delete that shares its RPC with a refused value",
    size: 3,
    async run({ nodes }, [coordinator]) {
      setFull(nodes, true);
      await Promise.all([
        assertFails(put(coordinator, { key: "other", w: "all" }), "storage-full"),
        coordinator.replicator.coordinator.execute({ op: "delete", key: KEY }, { w: "all" }),
      ]);
    },
  },
  {
    id: "one-disk-full",
    title: "does not read an old value from a full replica, which catches up once it has space",
    ...FIVE_NODES,
    async run(cluster) {
      const [full, other] = rankNodes(cluster, KEY);
      await put(other, { key: KEY, w: "all" });
      full.isDiskFull = true;

      const { entry } = await other.replicator.coordinator.execute(
        { op: "put", ...textEntry(KEY, "new") },
        { w: "quorum" },
      );
      await sleep(5 * SECOND_MS);
      await assertReads(full, entry, "prefer-quorum");

      cluster.network.isolate([full]);
      await sleep(20 * SECOND_MS);
      invariant(
        full.replicator.status.partitionsBehind > 0,
        "An isolated full replica has caught up",
      );
      cluster.network.heal();

      full.isDiskFull = false;
      await sleep(15 * SECOND_MS);
      assertStored([full], { key: KEY, value: "new" });
    },
  },
  interleaving(
    "full-disk-partial-write",
    "reads and deletes a key whose newest value fits on only one replica",
    async (stage, [first, second, third]) => {
      await stage.expect(first, { kind: "write", value: 1 }, 1);
      await sleep(SECOND_MS);
      setFull([second, third], true);
      await stage.call(first, { kind: "write", value: 2 });

      await stage.expect(first, READ, 1);
      await stage.expect(second, READ, 1);
      stage.hold("prepare", first, [third]);
      await stage.expect(first, { kind: "modify", effect: "delete" }, 2);
    },
  ),
  {
    id: "full-disk-update",
    title: "does not apply an update later that a majority of full disks has refused",
    ...FIVE_NODES,
    async run(cluster) {
      const [first, second, third] = rankNodes(cluster, KEY);
      setFull([second, third], true);
      for (const w of [undefined, "one"] as const) {
        await assertFails(assertCounts(first, 1, { w }), "storage-full");
      }

      setFull([second, third], false);
      await assertCounts(first, 1);
    },
  },
  {
    id: "full-disk-bootstrap",
    title: "bootstraps a new node from full replicas, although it has values that they refuse",
    size: 3,
    async run(cluster, [first, second, third]) {
      setFull([second, third], true);
      await put(first, { key: KEY });
      // The new node has to get the value before it syncs with the full replicas.
      await sleep(10 * SECOND_MS);
      cluster.network.serviceDelayMs = ({ to }) => (to === second.id || to === third.id ? 500 : 0);

      const newcomer = cluster.addNode();
      await newcomer.start();
      await sleep(MINUTE_MS);

      invariant(newcomer.replicator.status.hasCaughtUp, "The new node has not bootstrapped");
    },
  },
  {
    id: "full-disk-handoff",
    title: "keeps a value until the replica that takes it over has space for it",
    size: 2,
    async run(cluster) {
      const [full, previous] = rankNodes(cluster, KEY);
      full.isDiskFull = true;
      await put(previous, { key: KEY });

      const atRisk = await full.replicator.membership.partitionsAtRisk(previous.id);
      invariant(atRisk.length > 0, "A full replica counts as a complete copy");

      await rebalanceTo(previous, 1);
      await sleep(3 * MINUTE_MS);
      assertStored([previous], { key: KEY, value: VALUE });

      full.isDiskFull = false;
      await sleep(10 * SECOND_MS);
      assertStored([full], { key: KEY, value: VALUE });
      assertStored([previous], { key: KEY, value: undefined });
    },
  },
  {
    id: "full-disk-race",
    title: "stays linearizable while disks fill and empty, with one link cut",
    ...FIVE_NODES,
    async run({ nodes, network }, [first, second]) {
      const race = new Race();
      network.cutLink(first, second);

      const clients = nodes.map(async (node) => {
        for (let call = 0; call < 100; call++) {
          pick(nodes).isDiskFull = chance(0.5);
          await race.call(node);
        }
      });
      await Promise.all(clients);

      setFull(nodes, false);
      await race.verify(first);
    },
  },
];

function setFull(nodes: readonly SimulatedNode[], isFull: boolean): void {
  for (const node of nodes) {
    node.isDiskFull = isFull;
  }
}

/** Checks both a list and a plain scan. */
async function assertLists({ id, replicator }: SimulatedNode, expected: string[]): Promise<void> {
  const listed = (await replicator.coordinator.list(EVERYTHING)).entries.map(({ key }) => key);
  invariant(String(listed) === String(expected), `${id} lists [${listed}]`);

  const scanned: string[] = [];
  let position: number | undefined = 0;
  while (position !== undefined) {
    const page = await replicator.coordinator.scan({ prefix: "", position, count: 10 });
    scanned.push(...page.keys);
    position = page.next;
  }
  invariant(String(scanned) === String(expected), `${id} scans [${scanned}]`);
}
