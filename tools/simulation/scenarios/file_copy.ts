// When a node fetches files, and how they travel. These scenarios test rebalance/file_copy.ts of
// @dnd/replication. Those in snapshot_install.ts cover what may be installed.
import { decode } from "@dnd/protocol";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import { InjectedFault } from "../cluster/errors.ts";
import { countRpcs, growTo, seedKeys } from "../cluster/growth.ts";
import { MIN_SUPPORTED_BANDWIDTH } from "../cluster/links.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { LARGE_BYTES } from "../cluster/snapshots.ts";
import { invariant } from "../invariant_violation.ts";
import { MINUTE_MS, SECOND_MS, skipTime, sleep } from "../virtual_time.ts";
import { assertWithin } from "./assertions.ts";
import { KEY, put } from "./fixtures.ts";
import { awaitThat, reportSize, storeOnlyOn } from "./long_work.ts";
import { assertFilled, assertResult, joinUntil, KEY_COUNT, PausedCopy } from "./paused_copy.ts";
import type { Scenario } from "./scenario.ts";

const TWO_NODES = { size: 2, copyMethod: "files" } as const;

type Obstacle = (receiver: SimulatedNode, source: SimulatedNode) => Promise<void>;

/** Each starts the receiver so that it lacks one condition for a file copy. */
const OBSTACLES: Record<string, Obstacle> = {
  async "small-source"(receiver, source) {
    source.snapshotBytes = 60_000_000;
    await receiver.start();
  },
  async "few-partitions"(receiver, source) {
    await source.replicator.membership.setReplicationFactor(1);
    await receiver.start();
  },
  async "own-records"(receiver) {
    await receiver.start();
    await storeKeys(receiver, KEY_COUNT / 5);
  },
  async "little-room"(receiver) {
    await receiver.start();
    receiver.map.disk.availableBytes = async () => LARGE_BYTES;
  },
  async "unable-source"(receiver, source) {
    await source.stop();
    source.snapshotBytes = undefined;
    await source.start();
    await receiver.start();
  },
  async "unable-receiver"(receiver) {
    receiver.snapshotBytes = undefined;
    await receiver.start();
  },
};

export const FILE_COPY_SCENARIOS: readonly Scenario[] = [
  ...Object.entries(OBSTACLES).map(([name, start]): Scenario => ({
    id: `files-unused-${name}`,
    title: `fills a node by keys if files would not pay or work (${name})`,
    size: 1,
    copyMethod: "files",
    async run(cluster, [source]) {
      await seedKeys(cluster, KEY_COUNT);
      const receiver = cluster.addNode();
      await start(receiver, source);
      await assertFilled(cluster);
      invariant(receiver.snapshotResults.length === 0, "The node has tried a file copy");
    },
  })),
  {
    id: "files-for-first-peers",
    title: "sends files to both first peers of a single node",
    size: 1,
    replicationFactor: 3,
    copyMethod: "files",
    async run(cluster) {
      await seedKeys(cluster, KEY_COUNT);
      await growTo(cluster, 3);
      await assertFilled(cluster);
      invariant(cluster.installedSnapshots === 2, "A new node has copied keys");
    },
  },
  {
    id: "files-before-sessions",
    title: "makes the sessions wait for the files, and no copy pass after them",
    ...TWO_NODES,
    async run(cluster, [source]) {
      cluster.nodes.forEach((node) => reportSize(node, { keyCount: 100_000 }));
      const copy = await joinUntil(cluster, "store");
      let pulledCount = 0;
      copy.receiver.replicator.events.on("entriesRepaired", ({ count }) => (pulledCount += count));
      await storeKeys(source, 300);
      await sleep(4 * SECOND_MS);
      invariant(pulledCount === 0, "A session did not wait for the files");

      const { byName } = await countRpcs(cluster, async () => {
        await copy.assertInstalls();
        await assertFilled(cluster);
      });
      invariant(!byName.has("Copy"), "A copy pass has followed the files");
    },
  },
  {
    id: "files-after-gaining-partitions",
    title: "fetches all partitions as files if a lost member is forgotten during the download",
    size: 3,
    replicationFactor: 3,
    copyMethod: "files",
    async run(cluster, [lost]) {
      lost.snapshotBytes = 0;
      const copy = await joinUntil(cluster, "store");
      lost.crash();
      cluster.removeNode(lost);
      await sleep(5 * SECOND_MS);

      const { keys } = await copy.assertInstalls();
      invariant(keys.length === KEY_COUNT, `Only ${keys.length} keys have come as files`);
      await assertFilled(cluster);
    },
  },
  {
    id: "files-after-late-assignment",
    title: "pulls no keys of the partitions that a node gains while it chooses a source of files",
    size: 3,
    replicationFactor: 3,
    copyMethod: "files",
    async run(cluster, [lost]) {
      await seedKeys(cluster, KEY_COUNT);
      lost.snapshotBytes = 0;
      const receiver = cluster.addNode();
      let isChoosing = false;
      const release = cluster.network.hold(({ name, from }) => {
        const isHeld = name === "GetDigests" && from === receiver.id;
        isChoosing ||= isHeld;
        return isHeld;
      });
      await receiver.start();
      let pulledCount = 0;
      receiver.replicator.events.on("entriesRepaired", ({ count }) => (pulledCount += count));
      await awaitThat("the new node asks for sizes", () => isChoosing);

      lost.crash();
      cluster.removeNode(lost);
      receiver.members.remove(lost.id);
      release();

      await assertFilled(cluster);
      invariant(pulledCount === 0, `The sessions have pulled ${pulledCount} keys`);
    },
  },
  {
    id: "files-after-forgotten-predecessor",
    title: "fetches files if a node's predecessor on its host is forgotten just before it chooses",
    size: 3,
    replicationFactor: 3,
    hosts: ["a", "b", "c"],
    copyMethod: "files",
    async run(cluster, [lost]) {
      await seedKeys(cluster, KEY_COUNT);
      lost.crash();
      const receiver = cluster.addNode({ host: lost.host });
      await receiver.start();
      let pulledCount = 0;
      receiver.replicator.events.on("entriesRepaired", ({ count }) => (pulledCount += count));
      const choice = Promise.withResolvers<number>();
      let isChoosing = false;
      receiver.map.disk.availableBytes = () => {
        isChoosing = true;
        return choice.promise;
      };
      await awaitThat("the new node asks for its free space", () => isChoosing);

      cluster.removeNode(lost);
      await awaitThat("it forgets its predecessor", () => receiver.peers.length === 2);
      choice.resolve(Infinity);

      await assertFilled(cluster);
      invariant(pulledCount === 0, `The sessions have pulled ${pulledCount} keys`);
    },
  },
  {
    id: "files-after-late-predecessor",
    title: "fetches files again if a node learns of a dead member on its host during the download",
    size: 2,
    replicationFactor: 3,
    hosts: ["a", "b"],
    copyMethod: "files",
    async run(cluster) {
      await seedKeys(cluster, KEY_COUNT);
      const receiver = cluster.addNode({ host: "c" });
      await receiver.start();
      const copy = await new PausedCopy(receiver, "store").reached();
      const predecessor = cluster.addNode({ host: "c" });
      await predecessor.start();
      await awaitThat("the receiver knows its predecessor", () => receiver.peers.length === 3);
      predecessor.crash();
      await sleep(10 * SECOND_MS);

      copy.resume();
      await awaitThat("the first attempt ends", () => receiver.snapshotResults.length > 0);
      cluster.removeNode(predecessor);

      await assertFilled(cluster);
      const results = receiver.snapshotResults.join();
      invariant(/needs only.*installed$/.test(results), `The copies have ended as "${results}"`);
    },
  },
  {
    id: "files-sizes-asked-once",
    title: "does not ask a small peer for its size in every cycle of a bootstrap",
    size: 1,
    copyMethod: "files",
    async run(cluster, [source]) {
      source.snapshotBytes = 0;
      let askedCount = 0;
      cluster.network.onResponse = ({ name, body }) => {
        if (name === "GetDigests" && decode("GetDigestsRequest", body).partitions.join() === "0") {
          askedCount++;
        }
      };
      await joinWithoutSessions(cluster);
      invariant(askedCount === 1, `${source.id} was asked ${askedCount} times`);
    },
  },
  {
    id: "files-fail-once",
    title: "copies keys after one failed file copy, as from a source without hard links",
    ...TWO_NODES,
    async run(cluster, sources) {
      for (const source of sources) {
        source.onSnapshotStep = () => Promise.reject(new InjectedFault("No hard links"));
      }
      const receiver = await joinWithoutSessions(cluster);
      skipTime(MINUTE_MS);
      await sleep(4 * SECOND_MS);
      receiver.map.disk.isFull = async () => false;
      await assertFilled(cluster);
      await assertResult(receiver, /hard links/);
    },
  },
  {
    id: "files-rotten-table",
    title: "copies keys from a source with a rotten table, which repairs itself",
    ...TWO_NODES,
    async run(cluster, sources) {
      for (const source of sources) {
        source.onSnapshotStep = (step) => {
          if (step === "link") {
            source.disk.corrupt("seeded/0");
          }
        };
      }
      await assertJoinEnds(cluster, /damage/);
    },
  },
  {
    id: "files-compacted-rot",
    title:
      "keeps a key that has rotted in a valid block of the source, when its other replica leaves",
    ...TWO_NODES,
    async run(cluster, [source, other]) {
      await put(source, { key: KEY, w: "all" });
      await seedKeys(cluster, KEY_COUNT);
      other.snapshotBytes = 0;
      source.onSnapshotStep = (step) => {
        if (step === "link") {
          source.disk.corrupt(KEY);
          source.disk.compact();
        }
      };

      const receiver = cluster.addNode();
      await receiver.start();
      await awaitThat("the file copy ends", () => receiver.snapshotResults.length > 0);
      await cluster.decommission(other);

      invariant(!cluster.nodes.includes(other), "The other replica has not left");
      const entry = await receiver.map.reader.read(KEY, "entry");
      invariant(entry?.value !== undefined, "The key is lost");
      await assertResult(receiver, /damaged/);
    },
  },
  {
    id: "files-repeated-rpcs",
    title: "takes one snapshot, and sends all of it, although each RPC runs twice",
    ...TWO_NODES,
    async run(cluster, sources) {
      for (const { replicator } of sources) {
        const original = replicator.handleRpc;
        const handleRpc: typeof original = async (name, ...rest) => {
          if (name.endsWith("Snapshot")) {
            await original(name, ...rest);
          }
          return original(name, ...rest);
        };
        Object.assign(replicator, { handleRpc });
      }
      await assertJoinEnds(cluster, /^installed$/);
    },
  },
  {
    id: "files-source-crashes",
    title: "copies keys from another replica when the source of the files crashes",
    size: 3,
    copyMethod: "files",
    async run(cluster, sources) {
      const copy = await joinUntil(cluster, "store");
      sources.find(({ snapshots }) => snapshots?.outgoing.size === 1)?.crash();
      await copy.assertGivesUp(/^(?!installed)/);
      await awaitThat("the keys arrive", () => copy.receiver.map.size === KEY_COUNT);
      await cluster.startAll();
      await assertFilled(cluster);
    },
  },
  {
    id: "files-receiver-crashes",
    title: "starts a download again after a crash, and deletes the abandoned snapshot",
    ...TWO_NODES,
    async run(cluster) {
      const copy = await joinUntil(cluster, "store");
      copy.receiver.crash();
      await copy.receiver.start();
      await copy.assertInstalls();
      skipTime(MINUTE_MS);
      await sleep(2 * SECOND_MS);
      await assertFilled(cluster);
    },
  },
  {
    id: "files-fill-disk",
    title: "deletes the staged files when the receiver's disk fills",
    ...TWO_NODES,
    async run(cluster) {
      const copy = await joinUntil(cluster, "store");
      copy.receiver.isDiskFull = true;
      await copy.assertGivesUp(/almost full/);
      copy.receiver.isDiskFull = false;
      await assertFilled(cluster);
    },
  },
  {
    id: "files-for-over-a-minute",
    title: "keeps a snapshot for as long as its reader makes progress",
    size: 1,
    copyMethod: "files",
    async run(cluster) {
      const copy = await joinUntil(cluster, "store");
      copy.receiver.onSnapshotStep = (step) => sleep(step === "store" ? 35 * SECOND_MS : 0);
      copy.resume();
      await sleep(MINUTE_MS);
      await assertResult(copy.receiver, /^installed$/);
    },
  },
  {
    id: "files-over-narrow-link",
    title: "sends files over a narrow link in chunks that do not hold up requests",
    ...TWO_NODES,
    async run(cluster, [coordinator]) {
      const value = new Uint8Array(100_000);
      for (let index = 0; index < 40; index++) {
        const operation = { op: "put", key: `large/${index}`, value } as const;
        await coordinator.replicator.coordinator.execute(operation, { w: "all" });
      }

      let maxChunkBytes = 0;
      cluster.network.onResponse = ({ name }, response) => {
        if (name === "ReadSnapshot") {
          const { content } = decode("ReadSnapshotResponse", response);
          maxChunkBytes = Math.max(maxChunkBytes, content.length);
        }
      };
      const receiver = cluster.addNode();
      cluster.network.links.shape(receiver, { bandwidth: MIN_SUPPORTED_BANDWIDTH, delayMs: 30 });
      await receiver.start();
      await awaitThat("the download begins", () => maxChunkBytes > 0);
      for (let count = 0; count < 20; count++) {
        await assertWithin(400, put(receiver, { key: KEY, w: "quorum" }));
        await sleep(200);
      }
      await assertResult(receiver, /^installed$/);

      // A simulated link has no queue. On a real one, a request can wait for a whole chunk.
      const chunkMs = (SECOND_MS * 8 * maxChunkBytes) / MIN_SUPPORTED_BANDWIDTH;
      invariant(chunkMs > 50 && chunkMs < 300, `The largest chunk takes ${chunkMs} ms`);
    },
  },
];

async function storeKeys(node: SimulatedNode, count: number): Promise<void> {
  await Promise.all(Array.from({ length: count }, (_, index) => storeOnlyOn(node, `own/${index}`)));
}

/** Runs a new node for several cycles, in which its sessions believe that its disk is full. */
async function joinWithoutSessions(cluster: SimulatedCluster): Promise<SimulatedNode> {
  await seedKeys(cluster, KEY_COUNT);
  const receiver = cluster.addNode();
  await receiver.start();
  receiver.map.disk.isFull = async () => true;
  await sleep(5 * SECOND_MS);
  return receiver;
}

async function assertJoinEnds(cluster: SimulatedCluster, result: RegExp): Promise<void> {
  await seedKeys(cluster, KEY_COUNT);
  const receiver = cluster.addNode();
  await receiver.start();
  await assertFilled(cluster);
  await assertResult(receiver, result);
}
