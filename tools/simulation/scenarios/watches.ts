// A watcher's copy comes to equal what a read returns, and never goes back without a reset.
import type { Entry } from "@dnd/protocol";
import { createEntry } from "@dnd/store/replica";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { Watcher } from "../cluster/watcher.ts";
import { invariant } from "../invariant_violation.ts";
import { DAY_MS, HOUR_MS, MINUTE_MS, SECOND_MS, sleep } from "../virtual_time.ts";
import { KEY, put, rankNodes, sendReplicate, textEntry } from "./fixtures.ts";
import type { Scenario } from "./scenario.ts";

const REPAIR_MS = 30 * SECOND_MS;

function entryOf(key: string, ageMs = 0): Entry {
  return createEntry(textEntry(key), Date.now() - ageMs);
}

/** Stores new keys on some nodes, slowly enough for the polls to keep up. */
async function fill(nodes: readonly SimulatedNode[], count: number, ageMs = 0): Promise<void> {
  for (let start = 0; start < count; start += 500) {
    const length = Math.min(500, count - start);
    const entries = Array.from({ length }, (_, index) => entryOf(`other/${start + index}`, ageMs));
    await Promise.all(nodes.map((node) => sendReplicate(node, entries)));
    await sleep(200);
  }
}

/** Keeps a write on the nodes that have it, while requests and polls go on. */
function blockRepairs({ network }: SimulatedCluster): void {
  network.shouldDrop = ({ name }) => !["Heartbeat", "List", "PollChanges", "Read"].includes(name);
}

async function assertFollows(watcher: Watcher, resetCount: number): Promise<void> {
  await watcher.verify();
  watcher.stop();
  const description = `The watcher was reset ${watcher.resetCount} times instead of ${resetCount}`;
  invariant(watcher.resetCount === resetCount, description);
}

export const WATCH_SCENARIOS: Scenario[] = [
  {
    id: "watched-repair",
    title: "tells a watcher of the writes that a lone node has taken before the watch",
    size: 3,
    async run(_, [lone, second, third]) {
      second.crash();
      third.crash();
      await put(lone, { key: KEY });
      lone.crash();
      await sleep(5 * SECOND_MS);
      await Promise.all([second.start(), third.start()]);
      await sleep(10 * SECOND_MS);
      const watcher = await Watcher.start(second);

      await lone.start();
      await sleep(REPAIR_MS);
      await assertFollows(watcher, 0);
    },
  },
  {
    id: "watched-late-put",
    title: "delivers no old put after the delete, however many keys have changed since",
    size: 3,
    async run(cluster, [first, second, late]) {
      const watcher = await Watcher.start(first);
      const old = entryOf(KEY);
      await sleep(SECOND_MS);
      await sendReplicate(first, [createEntry({ key: KEY }, Date.now())]);
      await sendReplicate(second, [(await first.map.reader.read(KEY, "entry")) as Entry]);
      blockRepairs(cluster);
      await sleep(SECOND_MS);
      await fill(cluster.nodes, 10_100);

      invariant(late.disk.versionOf(KEY) === undefined, "The delete has reached the late replica");
      await sendReplicate(late, [old]);
      await sleep(SECOND_MS);
      cluster.network.heal();
      await assertFollows(watcher, 0);
    },
  },
  {
    id: "watched-lost-write",
    title: "resets a watcher that has received a write whose only copy is out of reach",
    size: 3,
    async run(cluster, [first, holder]) {
      const watcher = await Watcher.start(first);
      blockRepairs(cluster);
      await sendReplicate(holder, [entryOf(KEY)]);
      await sleep(200);
      holder.crash();
      cluster.network.heal();

      invariant(watcher.changes.length === 1, "The watcher did not get the write");
      await assertFollows(watcher, 1);
    },
  },
  {
    id: "watched-lost-listing",
    title: "resets a watcher that has listed a write whose only copy is out of reach",
    size: 3,
    async run(cluster, [first, holder, third]) {
      third.crash();
      blockRepairs(cluster);
      await sendReplicate(holder, [entryOf(KEY)]);
      const watcher = await Watcher.start(first);
      holder.crash();
      cluster.network.heal();
      await third.start();
      await sleep(REPAIR_MS);

      await watcher.verify();
      watcher.stop();
    },
  },
  {
    id: "watched-lost-reports",
    title: "resets a watcher if all replicas restart before they have sent their reports",
    size: 4,
    replicationFactor: 3,
    async run(cluster) {
      const [first, second, third, outsider] = rankNodes(cluster, KEY);
      const watcher = await Watcher.start(outsider);
      cluster.network.isolate([outsider]);
      await put(first, { key: KEY, w: "all" });
      for (const replica of [first, second, third]) {
        replica.crash();
        await replica.start();
      }
      cluster.network.heal();

      await watcher.verify();
      watcher.stop();
    },
  },
  {
    id: "watched-rollout",
    title: "neither resets a watcher nor repeats a change while nodes restart in turn, or join",
    size: 4,
    replicationFactor: 3,
    async run(cluster, [watched, ...others]) {
      await fill([watched], 50, MINUTE_MS);
      await sleep(REPAIR_MS);
      const watcher = await Watcher.start(watched);
      for (const node of others) {
        node.crash();
        await put(watched, { key: node.id, w: "quorum" });
        await node.start();
        await sleep(15 * SECOND_MS);
      }
      await cluster.addNode().start();
      await sleep(REPAIR_MS);

      const count = watcher.changes.length;
      invariant(count === others.length, `${others.length} writes caused ${count} changes`);
      await assertFollows(watcher, 0);
    },
  },
  {
    id: "watched-long-outage",
    title: "resets a watcher once, instead of reading every key that a long repair brings",
    size: 3,
    async run(cluster, [first, second, absent]) {
      absent.crash();
      await fill([first, second], 5_500, MINUTE_MS);
      const watcher = await Watcher.start(first);
      cluster.network.shouldDrop = ({ name, from }) => name === "Read" && from === first.id;
      await absent.start();
      await sleep(REPAIR_MS);
      cluster.network.heal();

      await assertFollows(watcher, 1);
    },
  },
  {
    id: "watched-clock-step",
    title: "of one node resets a watcher when its clock hides values, and when they return",
    size: 1,
    async run(_, [node]) {
      await put(node, { key: KEY, ttlMs: HOUR_MS });
      const watcher = await Watcher.start(node);

      node.clockOffsetMs = DAY_MS;
      await watcher.verify();
      node.clockOffsetMs = 0;
      await assertFollows(watcher, 2);
    },
  },
  {
    id: "watched-lower-version",
    title: "delivers an update that supersedes a degraded write with a greater version",
    size: 3,
    async run(cluster, [lone, second]) {
      await put(lone, { key: KEY, w: "all" });
      const watcher = await Watcher.start(lone);
      cluster.network.isolate([lone]);
      const degraded = await put(lone, { key: KEY, w: "prefer-quorum" });
      const { entry } = await second.replicator.coordinator.execute({ op: "touch", key: KEY });
      cluster.network.heal();
      await sleep(REPAIR_MS);

      invariant(entry.version < degraded.version, "The version has not gone down");
      const versions = watcher.changes.slice(-2).map(({ version }) => version);
      const expected = [degraded.version, entry.version];
      invariant(versions.join() === expected.join(), `The last changes were ${versions.join()}`);
      await assertFollows(watcher, 0);
    },
  },
];
