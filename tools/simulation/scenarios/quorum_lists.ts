// Lists at quorum, which are the pages of an export, and counts.
import { decode, type ListedEntry } from "@dnd/protocol";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { SECOND_MS, sleep } from "../virtual_time.ts";
import { assertFails } from "./assertions.ts";
import { putOrDelete } from "./fixtures.ts";
import type { Nodes, Scenario } from "./scenario.ts";

const KEYS = Array.from({ length: 90 }, (_, index) => `k${index}`).sort();

const FIRST_PAGE = { prefix: "", after: "", limit: 1000, includeValues: false };
const ANTI_ENTROPY = ["Repair", "GetDigests", "ListVersions"];

/** The value of each key in `KEYS`, or undefined if it is deleted. */
type Values = (index: number) => string | undefined;

// Between these two states, a quarter of the keys each is created, deleted, changed and emptied.
const BEFORE: Values = (index) => [undefined, "old", "old", "old"][index % 4];
const AFTER: Values = (index) => ["new", undefined, "new", ""][index % 4];

export const QUORUM_LIST_SCENARIOS: readonly Scenario[] = [
  {
    id: "export-through-outdated-replica",
    title: "refuses a quorum list on an isolated node, and lists what it missed once reconnected",
    size: 3,
    run: listThroughOutdatedReplica,
  },
  {
    id: "export-with-more-nodes-than-replicas",
    title: "lists at quorum through any node while one replica is outdated",
    size: 5,
    replicationFactor: 3,
    run: listThroughOutdatedReplica,
  },
  {
    id: "export-traffic",
    title: "sends only the values that the coordinator of a quorum list lacks, and each once",
    size: 5,
    replicationFactor: 3,
    async run({ network }, [node]) {
      await writeAll(node, AFTER, "all");
      let sentCount = 0;
      network.onResponse = ({ name }, response) => {
        invariant(name !== "Read", "A key on which the replicas agree was read again");
        if (name === "List") {
          const { entries } = decode("ListResponse", response);
          sentCount += entries.filter(({ value }) => value !== undefined).length;
        }
      };

      const lackingCount = (await assertLists(node, AFTER)) - node.map.size;
      invariant(sentCount === lackingCount, `${sentCount} values were sent, not ${lackingCount}`);
    },
  },
  {
    id: "export-of-growing-values",
    title: "ends a page of a quorum list early if its values grow, and skips no key",
    size: 2,
    async run({ network }, [node, peer]) {
      network.shouldDrop = ({ name }) => name !== "List" && name !== "Read";
      const setAll = (text: string) =>
        Promise.all(KEYS.map((key) => peer.map.set(key, Buffer.from(text))));
      await setAll("small");

      const release = network.hold(({ name }) => name === "Read");
      const request = { prefix: "", after: "", limit: 1000, includeValues: true };
      const page = node.replicator.coordinator.list({ ...request, r: "quorum" });
      await sleep(SECOND_MS / 5);
      await setAll("x".repeat(100_000));
      release();

      const { entries, nextCursor } = await page;
      invariant(entries.length < KEYS.length, `The page has all ${entries.length} large values`);
      invariant(nextCursor === KEYS[entries.length - 1], `The page ends at ${nextCursor}`);
    },
  },
  {
    id: "export-during-rebalancing",
    title: "lists every key at quorum while partitions move to a new node",
    size: 3,
    replicationFactor: 1,
    async run(cluster, [node]) {
      await writeAll(node, AFTER, "quorum");
      await cluster.addNode().start();

      const endsAt = Date.now() + 10 * SECOND_MS;
      while (Date.now() < endsAt) {
        await assertLists(node, AFTER);
      }
    },
  },
  {
    id: "list-at-all",
    title: "lists at all the keys that only one replica has, and fails without that replica",
    size: 3,
    async run({ network, nodes }, [node, peer]) {
      network.shouldDrop = ({ name }) => ANTI_ENTROPY.includes(name);
      await Promise.all(nodes.map(({ id, map }) => map.set(id, Buffer.from("new"))));

      const { entries } = await node.replicator.coordinator.list({ ...FIRST_PAGE, r: "all" });
      invariant(entries.length === nodes.length, `Only ${entries.length} keys were listed`);

      network.isolate([peer]);
      await assertFails(
        node.replicator.coordinator.list({ ...FIRST_PAGE, r: "all" }),
        "quorum-unavailable",
      );
    },
  },
  {
    id: "list-after-partial-delete",
    title: "completes a partial delete before the list of a prefix delete omits its key",
    size: 3,
    async run(cluster, [node, peer]) {
      const request = { ...FIRST_PAGE, r: "all", repairsDeletes: true } as const;
      await deleteOnOneReplica(cluster, node);
      const release = cluster.network.hold(
        ({ name, to }) => name === "Replicate" && to === peer.id,
      );
      await assertFails(node.replicator.coordinator.list(request), "quorum-unavailable");

      release();
      await sleep(10 * SECOND_MS);
      await node.replicator.coordinator.list(request);
      invariant(
        cluster.nodes.every(({ map }) => map.size === 0),
        "A replica still has the value",
      );
    },
  },
  {
    id: "count-through-outdated-replica",
    title: "refuses a count on an isolated node, and counts on the replicas that are caught up",
    size: 3,
    async run({ network, nodes }, [outdated, writer]) {
      await writeAll(writer, BEFORE, "all");
      network.isolate([outdated]);
      // With as many creates as deletes, the errors of a wrong count could cancel out.
      const swapped: Values = (index) => (BEFORE(index) === undefined ? "new" : undefined);
      await writeAll(writer, swapped, "quorum");
      await assertFails(assertCount(outdated, swapped), "quorum-unavailable");

      await outdated.stop();
      network.heal();
      const repairs = ["Replicate", "Copy", ...ANTI_ENTROPY];
      const release = network.hold(({ name }) => repairs.includes(name));
      await outdated.start();
      for (const node of nodes) {
        await assertCount(node, swapped);
      }
      release();
    },
  },
  {
    id: "count-during-rebalancing",
    title: "counts every key once while partitions move to a new node",
    size: 3,
    replicationFactor: 1,
    async run(cluster, [node]) {
      await writeAll(node, AFTER, "quorum");
      // The survey passes at once, and the partitions move while they are being counted.
      const surveyedAt = Date.now() + SECOND_MS / 10;
      cluster.network.serviceDelayMs = ({ name }) =>
        name === "Count" && Date.now() > surveyedAt ? SECOND_MS : 0;
      // A count that knew of the new node would not ask the old replicas of its partitions.
      const joined = sleep(SECOND_MS / 2).then(() => cluster.addNode().start());
      await Promise.all([assertCount(node, AFTER), joined]);
      await assertCount(node, AFTER);
    },
  },
];

async function listThroughOutdatedReplica(
  { network, nodes }: SimulatedCluster,
  [outdated, writer]: Nodes,
): Promise<void> {
  await writeAll(writer, BEFORE, "all");
  network.isolate([outdated]);
  await writeAll(writer, AFTER, "quorum");
  await assertFails(assertLists(outdated, AFTER), "quorum-unavailable");

  // The node is reachable again, but neither hints nor anti-entropy bring it up to date.
  network.heal();
  const repairs = ["Replicate", "Repair", "GetDigests", "ListVersions"];
  const release = network.hold(({ name }) => repairs.includes(name));
  await sleep(3 * SECOND_MS);
  for (const node of nodes) {
    await assertLists(node, AFTER);
  }
  release();
}

/** Leaves what a failed delete can: a tombstone on one replica, and the value on the others. */
async function deleteOnOneReplica(
  { network }: SimulatedCluster,
  node: SimulatedNode,
): Promise<void> {
  await node.replicator.coordinator.execute(putOrDelete("k", Buffer.from("old")), { w: "all" });
  network.shouldDrop = ({ name }) => ANTI_ENTROPY.includes(name);
  await node.map.delete("k");
}

async function writeAll(node: SimulatedNode, values: Values, w: "quorum" | "all"): Promise<void> {
  const writes = KEYS.map((key, index) => {
    const text = values(index);
    const operation = putOrDelete(key, text === undefined ? undefined : Buffer.from(text));
    return node.replicator.coordinator.execute(operation, { w });
  });
  await Promise.all(writes);
}

/** Lists all keys in small pages, and returns their number. */
async function assertLists({ id, replicator }: SimulatedNode, values: Values): Promise<number> {
  const request = { prefix: "", limit: 20, includeValues: true, r: "quorum" } as const;
  const entries: ListedEntry[] = [];
  let after: string | undefined = "";
  while (after !== undefined) {
    const page = await replicator.coordinator.list({ ...request, after });
    entries.push(...page.entries);
    after = page.nextCursor;
  }

  const actual = entries.map(({ key, value }) => `${key}=${new TextDecoder().decode(value)}`);
  const expected = KEYS.flatMap((key, index) =>
    values(index) === undefined ? [] : `${key}=${values(index)}`,
  );
  invariant(actual.join() === expected.join(), `${id} listed ${actual.join()}`);
  return entries.length;
}

async function assertCount({ id, replicator }: SimulatedNode, values: Values): Promise<void> {
  const { keyCount } = await replicator.coordinator.count({ prefix: "", r: "quorum" });
  const expected = KEYS.filter((_, index) => values(index) !== undefined).length;
  invariant(keyCount === expected, `${id} counted ${keyCount} keys instead of ${expected}`);
}
