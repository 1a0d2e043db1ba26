// These scenarios test rebalance/bulk_copy.ts of @dnd/replication.
import { SLICE_ENTRIES } from "@dnd/async";
import { decode, partitionOf } from "@dnd/protocol";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import { SimulatedDisk } from "../cluster/disk.ts";
import { countRpcs, seedKeys } from "../cluster/growth.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { SECOND_MS, sleep } from "../virtual_time.ts";
import { assertStored } from "./assertions.ts";
import { Dataset } from "./dataset.ts";
import { KEY, put, rankNodes, VALUE } from "./fixtures.ts";
import {
  assertDeliversHint,
  assertSettles,
  awaitThat,
  isRunning,
  reportSize,
  storeOnlyOn,
} from "./long_work.ts";
import type { Scenario } from "./scenario.ts";

/** Four pages, of which the last two are still worth a copy. */
const KEY_COUNT = 3_400;

const THREE_NODES = { size: 3, replicationFactor: 3 };

/** A response to the Copy RPC. */
interface Page {
  sourceId: string;
  receiverId: string;
  keys: string[];
}

export const BULK_COPY_SCENARIOS: readonly Scenario[] = [
  {
    id: "copy-on-join",
    title: "copies the keys of a new node once, from one replica, while its sessions wait",
    ...THREE_NODES,
    async run(cluster) {
      const { receiver, source, pages } = await beginCopy(cluster);
      invariant(receiver.map.size < KEY_COUNT / 2, "The sessions have overtaken the copy");
      const { byName } = await countRpcs(cluster, () => sleep(4 * SECOND_MS));
      invariant(!byName.has("ListVersions"), "A session did not wait for the copy");

      await assertSettles(cluster, KEY_COUNT);
      assertCopiedOnce(pages, receiver);
      invariant(
        pages.every(({ sourceId }) => sourceId === source.id),
        "The copy had several sources",
      );
    },
  },
  ...(
    [
      ["few", 1],
      ["many", 250],
    ] as const
  ).map(([amount, keysPerStep]): Scenario => ({
    id: `copy-beside-${amount}-ascending-keys`,
    title: `ends a bulk copy while ${amount} new keys keep arriving ahead of its cursor`,
    ...THREE_NODES,
    async run(cluster, [coordinator]) {
      const { receiver } = await beginCopy(cluster);

      for (let step = 100; isRunning(receiver, "copy"); step++) {
        invariant(step < 160, "The copy keeps following the new keys");
        const writes = Array.from({ length: keysPerStep }, (_, index) =>
          put(coordinator, { key: `timeline/${step}/${index}`, w: "one" }),
        );
        await Promise.all([...writes, sleep(300)]);
      }
      await assertSettles(cluster, KEY_COUNT);
    },
  })),
  {
    id: "copy-to-replaced-disk",
    title: "refills a replaced disk by a bulk copy",
    ...THREE_NODES,
    async run(cluster, [receiver]) {
      await seedKeys(cluster, KEY_COUNT);
      const pages = recordPages(cluster);
      receiver.crash();
      receiver.disk = new SimulatedDisk();
      await receiver.start();

      await assertSettles(cluster, KEY_COUNT);
      assertCopiedOnce(pages, receiver);
    },
  },
  // Every source lacks as much as its receiver, so comparing their sizes shows no difference.
  ...(["removed", "leaving"] as const).map((kind): Scenario => ({
    id: `copy-from-${kind}-member`,
    title: `takes over from a ${kind} member by bulk copies`,
    size: 4,
    replicationFactor: 3,
    async run(cluster, [departing, ...heirs]) {
      const keyCount = 6_500;
      await seedKeys(cluster, keyCount);
      const pages = recordPages(cluster);
      if (kind === "leaving") {
        await cluster.decommission(departing);
      } else {
        departing.crash();
        cluster.removeNode(departing);
        heirs.forEach(({ members }) => members.remove(departing.id));
      }

      await assertSettles(cluster, keyCount);
      heirs.forEach((heir) => assertCopiedOnce(pages, heir));
    },
  })),
  {
    id: "no-copy-of-few-keys",
    title: "makes no bulk copy for a replica that has lost only a few hundred keys",
    ...THREE_NODES,
    run: (cluster, [node]) => assertNoCopy(cluster, () => loseKeys(node, 500)),
  },
  {
    id: "no-copy-of-small-part",
    title: "does not scan a large replica for a few partitions",
    ...THREE_NODES,
    run: (cluster, [node, ...sources]) =>
      assertNoCopy(cluster, async () => {
        sources.forEach((source) => reportSize(source, { keyCount: 2_000_000 }));
        // More partitions than the first cycle can repair.
        await loseKeys(node, 10);
      }),
  },
  {
    id: "copy-to-first-peer",
    title: "serves quorum writes during the bulk copy by which one node becomes two",
    size: 1,
    replicationFactor: 3,
    async run(cluster) {
      const { receiver, source, pages } = await beginCopy(cluster);
      await new Dataset().assertUpdates(source);
      invariant(isRunning(receiver, "copy"), "The writes waited for the copy");

      await assertSettles(cluster, KEY_COUNT);
      assertCopiedOnce(pages, receiver);
    },
  },
  ...(["removed", "damaged"] as const).map((kind): Scenario => ({
    id: `majority-${kind}-during-copy`,
    title: `serves quorum writes during a bulk copy although one of two replicas is ${kind}`,
    size: 2,
    replicationFactor: 3,
    async run(cluster, [first, second]) {
      const { receiver, source } = await beginCopy(cluster, 4.5 * SECOND_MS);
      const lost = source === first ? second : first;
      if (kind === "removed") {
        lost.crash();
        cluster.removeNode(lost);
        cluster.nodes.forEach(({ members }) => members.remove(lost.id));
      } else {
        cluster.network.shouldDrop = ({ name, from }) => name === "GetDigests" && from === lost.id;
        await loseKeys(lost, 500);
      }

      await new Dataset().assertUpdates(source);
      invariant(isRunning(receiver, "copy"), "The writes waited for the copy");

      cluster.network.heal();
      await assertSettles(cluster, KEY_COUNT);
    },
  })),
  {
    id: "copy-source-crashes",
    title: "continues a bulk copy on another replica when its source crashes",
    ...THREE_NODES,
    async run(cluster) {
      const { receiver, source, pages } = await beginCopy(cluster);
      source.crash();
      await awaitThat(
        "the new node is ready",
        () => receiver.replicator.status.hasCaughtUp,
        40 * SECOND_MS,
      );
      invariant(pages.length > 1, "No other replica continued the copy");
      assertCopiedOnce(pages, receiver);

      await source.start();
      await assertSettles(cluster, KEY_COUNT);
    },
  },
  {
    id: "copy-source-hangs",
    title: "continues a bulk copy on another replica when its source answers only other RPCs",
    size: 3,
    async run(cluster) {
      const { source, pages } = await beginCopy(cluster);
      let droppedCount = 0;
      cluster.network.shouldDrop = ({ name, to }) => {
        const isDropped = name === "Copy" && to === source.id;
        droppedCount += Number(isDropped);
        return isDropped;
      };
      // Of equal sources, the first to finish its session is chosen.
      cluster.network.serviceDelayMs = ({ name, to }) =>
        name === "GetDigests" && to !== source.id ? 100 : 0;

      await assertSettles(cluster, KEY_COUNT);
      invariant(droppedCount === 1, `${source.id} was asked in vain ${droppedCount} times`);
      invariant(pages.at(-1)?.sourceId !== source.id, "No other replica continued the copy");
    },
  },
  {
    id: "copy-receiver-crashes",
    title: "finishes a bulk copy whose receiver crashes, and misses deletes of copied keys",
    ...THREE_NODES,
    cacheBytes: 0,
    async run(cluster) {
      const { receiver, source, pages } = await beginCopy(cluster);
      // These keys sort last, so the rest of the copy brings keys that the receiver already has.
      const lastKeys = Array.from({ length: 20 }, (_, index) => `seeded/${980 + index}`);
      await Promise.all(lastKeys.map((key) => put(source, { key, w: "quorum" })));
      await sleep(100);
      receiver.crash();
      const deletedKeys = pages.flatMap(({ keys }) => keys.slice(0, 20));
      await deleteKeys(source, deletedKeys);
      // Without the hints, only the sessions after the copy can find the tombstones.
      source.crash();
      await cluster.startAll();

      await awaitThat("the copy starts again", () => isRunning(receiver, "copy"));
      await awaitThat("the new node is ready", () => receiver.replicator.status.hasCaughtUp);
      deletedKeys.forEach((key) => assertStored([receiver], { key, value: undefined }));
      await assertSettles(cluster, KEY_COUNT, deletedKeys);
      const storedCount = cluster.nodes.reduce((sum, { map }) => sum + map.size, 0);
      invariant(storedCount === 3 * (KEY_COUNT - deletedKeys.length), "A key is counted twice");
    },
  },
  ...(["crash", "stop", "outage"] as const).map((kind): Scenario => ({
    id: `copy-resumes-after-${kind}`,
    title: `continues a bulk copy from where it was at its receiver's ${kind}`,
    size: 3,
    async run(cluster) {
      const { receiver, pages } = await beginCopy(cluster);
      cluster.network.shouldDrop = ({ name }) => name === "Copy";
      if (kind === "outage") {
        cluster.network.shouldDrop = ({ from, to }) => from === receiver.id || to === receiver.id;
      } else {
        await receiver[kind]();
      }
      await sleep(15 * SECOND_MS);

      // The second page was on its way.
      pages.splice(1);
      cluster.network.heal();
      await cluster.startAll();
      await assertSettles(cluster, KEY_COUNT);
      // That page outlives an outage, and may leave so little that the sessions fetch the rest.
      invariant(pages.length > 1 || kind === "outage", "The copy did not continue");
      assertCopiedOnce(pages, receiver);
    },
  })),
  {
    id: "deletes-during-copy",
    title: "does not restore keys that are deleted while their page is on its way",
    ...THREE_NODES,
    cacheBytes: 0,
    async run(cluster) {
      const { receiver, source, pages } = await beginCopy(cluster);
      const merge = receiver.map.merge.bind(receiver.map);
      const deletedKeys: string[] = [];
      receiver.map.merge = async (entries, options) => {
        // The batches of client writes are much smaller than the slices of a copy.
        if (entries.length === SLICE_ENTRIES && isRunning(receiver, "copy")) {
          const keys = [...entries].slice(0, 10).map(({ key }) => key);
          deletedKeys.push(...keys);
          await deleteKeys(source, keys.slice(0, 3));
          await Promise.all(keys.slice(3).map((key) => receiver.map.delete(key)));
        }
        return merge(entries, options);
      };
      const dataset = new Dataset();
      await dataset.assertUpdates(receiver);
      await dataset.assertUpdates(source);

      await assertSettles(cluster, KEY_COUNT, deletedKeys);
      await dataset.assertRecovers(cluster.nodes);
      invariant(deletedKeys.length >= pages.length, "Too few keys were deleted");
    },
  },
  {
    id: "reassignment-during-copy",
    title: "stops copying the partitions that a new node loses, and fetches those that it gains",
    ...THREE_NODES,
    async run(cluster) {
      const { receiver, pages } = await beginCopy(cluster);
      await receiver.replicator.membership.setReplicationFactor(2);
      await awaitThat("two more pages are sent", () => pages.length === 3);
      const isAssigned = (key: string) =>
        receiver.replicator.membership.preferenceList(partitionOf(key)).includes(receiver.id);
      invariant(pages[2]?.keys.every(isAssigned) === true, "A reassigned partition was copied");

      await receiver.replicator.membership.setReplicationFactor(4);
      await assertSettles(cluster, KEY_COUNT);
    },
  },
  {
    id: "full-disks-during-copy",
    title: "pauses a bulk copy while the receiver's disk is full, but not for the source's",
    size: 3,
    async run(cluster, sources) {
      const { receiver, pages } = await beginCopy(cluster);
      cluster.nodes.forEach((node) => (node.isDiskFull = true));
      await sleep(15 * SECOND_MS);
      const task = receiver.tasks.running.find(({ kind }) => kind === "copy");
      invariant(task?.error !== undefined, "The copy does not report why it has stopped");
      invariant(pages.length <= 3, `${pages.length} pages were sent to a full disk`);
      invariant(!receiver.replicator.status.hasCaughtUp, "The new node is ready without its data");

      // The refused page and the one after it have to be sent again.
      pages.splice(1);
      receiver.isDiskFull = false;
      await awaitThat("the new node is ready", () => receiver.replicator.status.hasCaughtUp);
      assertCopiedOnce(pages, receiver);
      sources.forEach((node) => (node.isDiskFull = false));
      await assertSettles(cluster, KEY_COUNT);
    },
  },
  {
    id: "repairs-during-copy",
    title: "delivers hints and repairs replicas during a bulk copy",
    size: 3,
    async run(cluster, sources) {
      const { receiver, source } = await beginCopy(cluster, 4 * SECOND_MS);
      await storeOnlyOn(source, "missed");
      await assertDeliversHint(cluster, { from: receiver, to: source, key: KEY });
      await awaitThat("the key is repaired", () =>
        sources.every(({ map }) => map.get("missed") === VALUE),
      );
      invariant(isRunning(receiver, "copy"), "The repairs waited for the copy");
    },
  },
  {
    id: "forwarding-during-copy",
    title: "forwards a write to a new replica only if its coordinator has not sent it there",
    ...THREE_NODES,
    async run(cluster, [coordinator, previous]) {
      const { receiver } = await beginCopy(cluster);
      let key = KEY;
      while (rankNodes(cluster, key)[3] !== previous) {
        key += KEY;
      }
      const countWrites = async () => {
        const write = () => Promise.all([put(coordinator, { key, w: "one" }), sleep(300)]);
        return (await countRpcs(cluster, write)).byName.get("Replicate");
      };
      invariant((await countWrites()) === 3, "A write was forwarded despite equal routing tables");

      // A routing table can name a member before gossip does.
      coordinator.peers = coordinator.peers.filter(({ id }) => id !== receiver.id);
      // A session may deliver the key as well, so the receiver's disk alone proves nothing.
      invariant(((await countWrites()) ?? 0) > 2, "The write was not forwarded");
      invariant(
        receiver.disk.versionOf(key) === coordinator.disk.versionOf(key),
        "The new replica missed a write",
      );
    },
  },
];

function recordPages({ network }: SimulatedCluster): Page[] {
  const pages: Page[] = [];
  network.onResponse = ({ name, from, to }, response) => {
    if (name === "Copy") {
      const keys = decode("CopyResponse", response).entries.map(({ key }) => key);
      pages.push({ sourceId: to, receiverId: from, keys });
    }
  };
  return pages;
}

/** Adds a node, and returns when it has stored the first page of a slow copy. */
async function beginCopy(cluster: SimulatedCluster, pageDelayMs = 1.5 * SECOND_MS) {
  await seedKeys(cluster, KEY_COUNT);
  const pages = recordPages(cluster);
  cluster.network.serviceDelayMs = ({ name }) => (name === "Copy" ? pageDelayMs : 0);
  const receiver = cluster.addNode();
  await receiver.start();
  await awaitThat("a copy begins", () => pages.length > 0);
  await sleep(200);

  const source = cluster.nodes.find(({ id }) => id === pages[0]?.sourceId) as SimulatedNode;
  return { receiver, source, pages };
}

function assertCopiedOnce(pages: Page[], { id }: SimulatedNode): void {
  const keys = pages.filter(({ receiverId }) => receiverId === id).flatMap((page) => page.keys);
  invariant(keys.length > 500, `${id} got only ${keys.length} keys by a bulk copy`);
  invariant(new Set(keys).size === keys.length, `${id} got some keys twice`);
}

async function assertNoCopy(
  cluster: SimulatedCluster,
  causeBootstrap: () => Promise<void>,
): Promise<void> {
  await seedKeys(cluster, KEY_COUNT);
  const pages = recordPages(cluster);
  await causeBootstrap();
  await assertSettles(cluster, KEY_COUNT);
  invariant(pages.length === 0, `${pages.length} pages were copied`);
}

async function deleteKeys({ replicator }: SimulatedNode, keys: string[]): Promise<void> {
  await Promise.all(
    keys.map((key) => replicator.coordinator.execute({ op: "delete", key }, { w: "quorum" })),
  );
}

async function loseKeys(node: SimulatedNode, keyCount: number): Promise<void> {
  for (let index = 0; index < keyCount; index++) {
    node.disk.corrupt(`seeded/${index}`);
  }
  await node.findCorruption();
}
