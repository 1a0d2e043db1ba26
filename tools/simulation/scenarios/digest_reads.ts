// Reads of large values: how often a value crosses the network, who waits for it, and what may
// happen between its lookup and its fetch.
import { hasCode } from "@dnd/api";
import { decode, type Entry } from "@dnd/protocol";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import type { Rpc } from "../cluster/network.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { SECOND_MS, sleep } from "../virtual_time.ts";
import { assertQuorumReads, assertReads, assertWithin } from "./assertions.ts";
import { KEY, keysStoredOnlyOn, put, rankNodes } from "./fixtures.ts";
import type { Scenario } from "./scenario.ts";

const VALUE = Buffer.alloc(200_000, 1);

const FOUR_NODES = { size: 4, replicationFactor: 3 };

export const DIGEST_READ_SCENARIOS: readonly Scenario[] = [
  {
    id: "one-copy-per-read",
    title: "sends a value at most once, and not to a coordinator that has it or does not need it",
    ...FOUR_NODES,
    async run(cluster) {
      const [replica, , , outsider] = rankNodes(cluster, KEY);
      const entry = await putLarge(replica, KEY);
      cluster.network.links.shape(outsider, { bandwidth: 500_000 });
      const touch = () =>
        replica.replicator.coordinator.execute({ op: "touch", key: KEY }, { w: "all" });

      await assertCopies(cluster, 0, assertQuorumReads(replica, entry));
      await assertCopies(cluster, 1, assertQuorumReads(outsider, entry));
      await assertCopies(cluster, 1, assertReads(outsider, entry));
      const change = { key: entry.key, storedVersion: entry.version };
      await assertCopies(cluster, 1, outsider.replicator.changeFeed.fetchEntry(change));
      for (const includeType of [false, true]) {
        await assertCopies(
          cluster,
          0,
          outsider.replicator.coordinator.readHeader(KEY, { r: "all", includeType }),
        );
      }
      await assertCopies(cluster, 0, touch().then(touch));
      await assertQuorumReads(outsider, entry);
    },
  },
  {
    id: "hot-key-fetch",
    title: "fetches a value once for many concurrent reads",
    ...FOUR_NODES,
    async run(cluster) {
      const [replica, , , outsider] = rankNodes(cluster, KEY);
      const entry = await putLarge(replica, KEY);

      const reads = Array.from({ length: 100 }, () => assertReads(outsider, entry));
      await assertCopies(cluster, 1, Promise.all(reads));
    },
  },
  {
    id: "hot-key-repair",
    title: "sends no further copy for the reads that find a replica still waiting for a write",
    size: 3,
    async run({ network }, [coordinator, narrow]) {
      const { replicator } = coordinator;
      network.links.shape(narrow, { bandwidth: 500_000 });
      await replicator.coordinator.execute({ op: "put", key: KEY, value: VALUE }, { w: "quorum" });

      const read = () => replicator.coordinator.execute({ op: "get", key: KEY }, { r: "all" });
      await Promise.all(Array.from({ length: 20 }, read));
      await sleep(30 * SECOND_MS);

      // A session may send the value too.
      const copies = Math.floor(network.links.traffic(narrow).receivedBytes / VALUE.length);
      invariant(copies <= 2, `The value was sent ${copies} times`);
    },
  },
  {
    id: "small-read-among-large",
    title: "answers small reads while large values fill a narrow link",
    ...FOUR_NODES,
    async run(cluster, [first, second, third, outsider]) {
      const [key = KEY, ...keys] = keysStoredOnlyOn(cluster, [first, second, third]).slice(0, 11);
      const small = await put(first, { key, w: "all" });
      const large = await Promise.all(keys.map((each) => putLarge(first, each)));
      cluster.network.links.shape(outsider, { bandwidth: 4_000_000 });

      for (const read of [assertQuorumReads, assertReads]) {
        const reads = Promise.all(large.map((entry) => read(outsider, entry)));
        await sleep(200);
        await Promise.all([reads, assertWithin(100, read(outsider, small))]);
      }
    },
  },
  {
    id: "retry-joins-fetch",
    title: "continues the transfer of a value when a read that has timed out is retried",
    ...FOUR_NODES,
    async run(cluster) {
      const [replica, , , outsider] = rankNodes(cluster, KEY);
      const entry = await putLarge(replica, KEY);
      cluster.network.links.shape(outsider, { bandwidth: 128_000 });

      const error = await assertReads(outsider, entry).catch((thrown: Error) => thrown);
      invariant(hasCode(error, "timeout"), "The read did not time out in its transfer");
      // The retry hears from the other replicas first.
      cluster.network.serviceDelayMs = ({ to }) => (to === replica.id ? 500 : 0);
      await assertCopies(cluster, 0, assertReads(outsider, entry));
    },
  },
  {
    id: "silent-fetch",
    title: "turns to another replica if one answers a lookup but not the fetch",
    ...FOUR_NODES,
    async run(cluster) {
      const [replica, , , outsider] = rankNodes(cluster, KEY);
      const entry = await putLarge(replica, KEY);

      for (const read of [assertReads, assertQuorumReads]) {
        let silentId: string | undefined;
        cluster.network.shouldDrop = (rpc) => isFetch(rpc) && rpc.to === (silentId ??= rpc.to);
        await assertWithin(2 * SECOND_MS, read(outsider, entry));
        await sleep(15 * SECOND_MS);
      }
    },
  },
  {
    id: "failed-fetch",
    title: "turns to another replica if one has the header cached, but cannot read the value",
    ...FOUR_NODES,
    cacheBytes: 1_000_000,
    async run(cluster) {
      const [replica, , , outsider] = rankNodes(cluster, KEY);
      const entry = await putLarge(replica, KEY);
      cluster.network.maxLatencyMs = 1;
      replica.disk.shouldFailRead = (kind, row) => kind === "get" && row.endsWith(KEY);

      await assertWithin(100, assertReads(outsider, entry));
      replica.disk.shouldFailRead = () => false;
    },
  },
  {
    id: "write-before-fetch",
    title: "writes a version back that has reached one replica between a lookup and its fetch",
    ...FOUR_NODES,
    async run(cluster) {
      const [replica, , , outsider] = rankNodes(cluster, KEY);
      await putLarge(replica, KEY);
      cluster.network.shouldDrop = ({ from, name }) => from !== outsider.id && name !== "Heartbeat";
      let source: SimulatedNode | undefined;
      const release = cluster.network.hold((rpc) => {
        source = isFetch(rpc) ? cluster.nodes.find(({ id }) => id === rpc.to) : source;
        return isFetch(rpc);
      });

      const read = outsider.replicator.coordinator.execute(
        { op: "get", key: KEY },
        { r: "quorum" },
      );
      await sleep(300);
      invariant(source !== undefined, "The value was not fetched");
      await source.map.set(KEY, "later");
      release();

      const version = (await read)?.version;
      const holders = cluster.nodes.filter(({ map }) => map.entry(KEY)?.version === version);
      invariant(holders.length >= 2, "The read returned a version that no majority has");
    },
  },
];

async function putLarge({ replicator }: SimulatedNode, key: string): Promise<Entry> {
  const content = { value: VALUE, contentType: "text/plain" };
  return (await replicator.coordinator.execute({ op: "put", key, ...content }, { w: "all" })).entry;
}

function isFetch({ name, body }: Rpc): boolean {
  return name === "Read" && decode("ReadRequest", body).keys.length > 0;
}

/** Checks how many copies of the value the responses carry during a request and just after it. */
async function assertCopies(
  { network }: SimulatedCluster,
  expected: number,
  request: Promise<unknown>,
): Promise<void> {
  let copies = 0;
  network.onResponse = (_, { length }) => void (copies += Math.floor(length / VALUE.length));
  await request;
  await sleep(SECOND_MS);
  invariant(copies === expected, `The value was sent ${copies} times instead of ${expected}`);
}
