// What a file copy may install, and when. These scenarios test rebalance/snapshot_transfer.ts of
// @dnd/replication and incoming_snapshot.ts of @dnd/store.
//
// Several rules guard against the same return of a deleted key, and the sessions would repair most
// other mistakes. Many scenarios therefore meet one rule alone, and look at the swap's own result.
import { encode, partitionOf } from "@dnd/protocol";
import { VersionedMap } from "@dnd/store";
import { InjectedFault } from "../cluster/errors.ts";
import { seedKeys } from "../cluster/growth.ts";
import { passHours } from "../cluster/hours.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { HOUR_MS, SECOND_MS, skipTime, sleep } from "../virtual_time.ts";
import { assertPurged, assertStored } from "./assertions.ts";
import { assertCounts, deleteKey, KEY, put, VALUE } from "./fixtures.ts";
import { awaitThat, Latch, storeOnlyOn } from "./long_work.ts";
import { assertFilled, assertResult, joinUntil, KEY_COUNT, PausedCopy } from "./paused_copy.ts";
import type { Scenario } from "./scenario.ts";

const TWO_NODES = { size: 2, copyMethod: "files" } as const;
const THREE_NODES = { size: 3, copyMethod: "files" } as const;

const SEEDED_KEY = "seeded/0";
const OVER_A_DAY_MS = 25 * HOUR_MS;

export const SNAPSHOT_INSTALL_SCENARIOS: readonly Scenario[] = [
  {
    id: "install-own-partitions",
    title: "installs only a new node's partitions, and none of the source's registers",
    ...THREE_NODES,
    replicationFactor: 3,
    async run(cluster, [coordinator]) {
      for (const key of "abcdef") {
        await put(coordinator, { key, ifNoneMatch: "*" });
      }
      const copy = await joinUntil(cluster, "store");
      const assigned = coordinator.disk.keys.filter((key) => isAssigned(copy.receiver, key));
      const { keys } = await copy.assertInstalls();
      invariant(keys.length > KEY_COUNT / 2, `Only ${keys.length} keys were installed`);
      invariant(
        keys.every((key) => assigned.includes(key)),
        "Another node's partition was installed",
      );
      await assertFilled(cluster);
    },
  },
  {
    id: "install-covered-partitions",
    title: "does not install a partition in which damage has revealed a value on the source",
    ...TWO_NODES,
    async run(cluster, [source, other]) {
      await put(source, { key: KEY, w: "all" });
      await deleteAndPurge(cluster.nodes);
      other.snapshotBytes = 0;
      cluster.network.shouldDrop = ({ name, from }) => name === "GetDigests" && from === source.id;
      source.disk.revealValue(KEY);
      source.disk.corrupt(KEY, "index");
      await source.findCorruption();

      const installed = await (await joinUntil(cluster, "store")).assertInstalls();
      invariant(!installed.has(KEY), "The revealed value was installed");
      cluster.network.heal();
      await assertFilled(cluster);
      assertPurged(cluster.nodes);
    },
  },
  ...(["indexed", "unindexed"] as const).map((kind): Scenario => ({
    id: `install-beside-${kind}-revealed-value`,
    title: `keeps a key deleted whose ${kind} value is revealed on the receiver of files`,
    ...THREE_NODES,
    async run(cluster, [source, receiver]) {
      await put(source, { key: KEY, w: "all" });
      await put(source, { key: SEEDED_KEY, w: "all" });
      const revealed = receiver.disk.rows.filter(
        ([name]) => name.startsWith("e/") || (kind === "indexed" && name.startsWith("i/")),
      );
      await seedKeys(cluster, KEY_COUNT);
      await deleteAndPurge(cluster.nodes);

      // Keep the counters. Without its `repairedAt`, the store would quarantine all old values.
      receiver.crash();
      const counters = receiver.disk.rows.filter(([name]) => name.startsWith("c/"));
      receiver.disk.replaceRows([...counters, ...revealed]);
      receiver.disk.loseCommitRecord();
      await receiver.start();

      const copy = await new PausedCopy(receiver, "prepared").reached();
      await source.replicator.coordinator.execute({ op: "delete", key: "seeded/1" });
      const installed = await copy.assertInstalls();
      invariant(installed.has(KEY), "The revealed value was gone before the swap");
      await assertFilled(cluster, ["seeded/1"]);
      assertPurged(cluster.nodes);
      invariant(receiver.quarantinedCount === 1, "A live value was quarantined");
      invariant(receiver.disk.has(SEEDED_KEY, source.disk.versionOf(SEEDED_KEY)), "A key is stale");
    },
  })),
  ...(["store", "prepared", "last-round"] as const).map((point): Scenario => ({
    id: `install-keeps-records-${point}`,
    title: `keeps the values, tombstones and votes that arrive during a file copy (${point})`,
    ...TWO_NODES,
    async run(cluster, [coordinator]) {
      await assertCounts(coordinator, 1);
      const copy = await joinUntil(cluster, point);
      await assertCounts(copy.receiver, 2);
      await copy.receiver.map.delete(SEEDED_KEY);
      await storeOnlyOn(copy.receiver, "own");

      await copy.assertInstalls();
      await assertFilled(cluster, [SEEDED_KEY]);
      await assertCounts(copy.receiver, 3);
    },
  })),
  {
    id: "install-keeps-purges",
    title: "does not bring back a record that the receiver has purged after copying it",
    ...TWO_NODES,
    async run(cluster, [peer]) {
      const copy = await joinUntil(cluster, "store");
      const { receiver } = copy;
      await storeOnlyOn(receiver, KEY);
      const later = new PausedCopy(receiver, "last-round");
      copy.resume();
      await later.reached();

      // Do what a handoff does.
      const entries = [await receiver.map.reader.read(KEY, "entry")].filter((entry) => !!entry);
      await peer.map.merge(entries);
      await receiver.map.purge(entries);
      invariant(!(await later.assertInstalls()).has(KEY), "The purged record is back");
    },
  },
  {
    id: "install-keeps-identity",
    title: "keeps a store's id and `repairedAt` in a swap, and advances its commit and its epoch",
    ...TWO_NODES,
    async run(cluster) {
      await passHours(2);
      const copy = await joinUntil(cluster, "before-swap");
      const { receiver } = copy;
      const { repairedAt, epoch } = receiver.map;
      const { position } = receiver.map.witness;
      const installed = await copy.assertInstalls();
      invariant(receiver.map.epoch > epoch, "The epoch has not advanced");

      const map = await VersionedMap.open(installed, { witness: installed.witness });
      invariant(map.witness.position.id === position.id, "The store has another id");
      invariant(
        map.witness.position.commit > position.commit,
        "The commit number has not advanced",
      );
      invariant(map.repairedAt === repairedAt, "The store has another `repairedAt`");
      await map.close();
    },
  },
  {
    id: "install-delays-requests",
    title: "makes reads and writes wait for a swap instead of failing them",
    ...TWO_NODES,
    async run(cluster) {
      const copy = await joinUntil(cluster, "before-swap");
      const { map, replicator } = copy.receiver;
      const [entry] = await Promise.all([
        map.reader.read(SEEDED_KEY, "entry"),
        replicator.handleRpc("Read", encode("ReadRequest", { keys: [SEEDED_KEY] })),
        replicator.coordinator.execute({ op: "get", key: SEEDED_KEY }),
        replicator.coordinator.list({ prefix: "", after: "", limit: 10, includeValues: true }),
        replicator.status.clusterStatus(),
        assertCounts(copy.receiver, 1),
        storeOnlyOn(copy.receiver, "own"),
        sleep(200).then(() => copy.assertInstalls()),
      ]);
      invariant(entry !== undefined, "A read has missed an installed key");
      assertStored([copy.receiver], { key: "own", value: VALUE });
    },
  },
  {
    id: "install-between-cycles",
    title: "does not install a snapshot while a maintenance cycle runs",
    ...TWO_NODES,
    async run(cluster) {
      const copy = await joinUntil(cluster, "prepared");
      const cycle = new Latch();
      copy.receiver.map.disk.isFull = () => cycle.pass().then(() => false);
      await sleep(2 * SECOND_MS);
      copy.resume();
      await sleep(2 * SECOND_MS);
      invariant(cluster.installedSnapshots === 0, "The swap has overlapped a cycle");
      cycle.open();
      await copy.assertInstalls();
    },
  },
  ...(["before-swap", "after-swap"] as const).flatMap((point) =>
    (["crash", "error"] as const).map((fault): Scenario => ({
      id: `install-${fault}-${point}`,
      title: `loses no write when a swap is interrupted (${fault}, ${point})`,
      ...TWO_NODES,
      async run(cluster) {
        const copy = await joinUntil(cluster, "last-round");
        const { receiver } = copy;
        await storeOnlyOn(receiver, KEY);
        let hasFailed = false;
        receiver.onSnapshotStep = (step) => {
          if (step === point && !hasFailed) {
            hasFailed = true;
            if (fault === "crash") {
              receiver.crash();
            }
            throw new InjectedFault("IO error");
          }
        };
        copy.resume();
        await awaitThat("the swap fails", () => hasFailed);
        invariant(receiver.disk.has(KEY), "A write is lost");
        await cluster.startAll();

        await assertFilled(cluster);
        invariant(receiver.map.dataLoss === undefined, "The store reports a loss");
        invariant(receiver.map.size === KEY_COUNT + 1, "The store has miscounted its keys");
      },
    })),
  ),
  {
    id: "install-after-brief-release",
    title: "does not install the partitions that have stopped bootstrapping for a moment",
    ...THREE_NODES,
    async run(cluster, [source]) {
      const copy = await joinUntil(cluster, "prepared");
      const { receiver } = copy;
      await receiver.replicator.membership.setReplicationFactor(3);
      await sleep(10 * SECOND_MS);
      const released = source.disk.keys.filter((key) => !isAssigned(receiver, key));

      cluster.network.shouldDrop = ({ name }) => name === "GetDigests";
      await receiver.replicator.membership.setReplicationFactor("all");
      await sleep(2 * SECOND_MS);
      const installed = await copy.assertInstalls();
      invariant(!released.some((key) => installed.has(key)), "A released partition was installed");
      cluster.network.heal();
      await assertFilled(cluster);
    },
  },
  ...(
    [
      ["most", "prepared", 1, /needs only/],
      ["some", "last-round", 3, /last moment/],
    ] as const
  ).map(([amount, point, replicationFactor, reason]): Scenario => ({
    id: `install-after-losing-${amount}`,
    title: `gives up a snapshot if ${amount} of its partitions are reassigned (${point})`,
    ...THREE_NODES,
    async run(cluster) {
      const copy = await joinUntil(cluster, point);
      await copy.receiver.replicator.membership.setReplicationFactor(replicationFactor);
      await copy.assertGivesUp(reason);
    },
  })),
  ...(["before", "after"] as const).map((order): Scenario => ({
    id: `install-${order}-return`,
    title: `keeps a purged key deleted if a forgotten node's file copy ends ${order} its return`,
    ...TWO_NODES,
    async run(cluster, members) {
      await put(members[0], { key: KEY, w: "all" });
      const copy = await joinUntil(cluster, "prepared");
      cluster.network.isolate([copy.receiver]);
      members[0].members.remove(copy.receiver.id);
      await sleep(3 * SECOND_MS);
      await deleteAndPurge(members);

      if (order === "before") {
        await copy.assertInstalls();
        cluster.network.heal();
      } else {
        cluster.network.heal();
        await sleep(10 * SECOND_MS);
        await copy.assertGivesUp(/without this node/);
      }
      await assertFilled(cluster);
      assertPurged(cluster.nodes);
    },
  })),
  {
    id: "install-after-damage",
    title: "gives up a snapshot when the receiver's epoch changes",
    ...TWO_NODES,
    async run(cluster, [coordinator]) {
      const copy = await joinUntil(cluster, "prepared");
      await put(coordinator, { key: KEY, w: "quorum" });
      await sleep(SECOND_MS);
      copy.receiver.disk.corrupt(KEY);
      await copy.receiver.findCorruption();
      await sleep(3 * SECOND_MS);
      await copy.assertGivesUp(/recover/);
    },
  },
  // At the last round no cycle runs, so the quarantine cannot end.
  ...(
    [
      ["during", "last-round"],
      ["after", "prepared"],
    ] as const
  ).map(([order, point]): Scenario => ({
    id: `install-${order}-quarantine`,
    title: `gives up a snapshot ${order} a quarantine`,
    ...TWO_NODES,
    async run(cluster, sources) {
      skipTime(HOUR_MS);
      sources.forEach((source) => (source.onSnapshotStep = () => recordRepairPass(sources)));
      const copy = await joinUntil(cluster, point);
      await announceHorizon(copy.receiver);
      await sleep(3 * SECOND_MS);
      await copy.assertGivesUp(/without this node/);
    },
  })),
  {
    id: "install-outdated-snapshot",
    title: "gives up a snapshot that is older than the horizon, although its source no longer is",
    ...TWO_NODES,
    async run(cluster, sources) {
      skipTime(HOUR_MS);
      await seedKeys(cluster, KEY_COUNT);
      const receiver = cluster.addNode();
      await receiver.start();
      await recordRepairPass([receiver]);
      const copy = await new PausedCopy(receiver, "prepared").reached();
      await recordRepairPass(sources);
      await announceHorizon(receiver);
      await copy.assertGivesUp(/older than the purge horizon/);
    },
  },
  {
    id: "install-after-missed-horizon",
    title: "still sends files to a node that the horizon passes while it looks for a source",
    ...TWO_NODES,
    async run(cluster, sources) {
      skipTime(HOUR_MS);
      await seedKeys(cluster, KEY_COUNT);
      const receiver = cluster.addNode();
      let isAsking = false;
      const release = cluster.network.hold(
        ({ name, from }) => name === "GetDigests" && from === receiver.id && (isAsking = true),
      );
      await receiver.start();
      await awaitThat("the node looks for a source", () => isAsking);
      await recordRepairPass(sources);
      await announceHorizon(receiver);
      release();
      await assertResult(receiver, /^installed$/);
    },
  },
  {
    id: "install-during-rejoin",
    title: "gives up a snapshot while its receiver waits to measure its absence",
    ...TWO_NODES,
    async run(cluster, [member]) {
      const copy = await joinUntil(cluster, "prepared");
      const { id, map, members } = copy.receiver;
      Object.defineProperty(map.clock, "isCorroborated", { value: false });
      cluster.network.isolate([copy.receiver]);
      member.members.remove(id);
      members.merge(member.members);
      await sleep(2 * SECOND_MS);
      await copy.assertGivesUp(/without this node/);
    },
  },
  ...(["wall", "monotonic"] as const).map((clock): Scenario => ({
    id: `install-after-${clock}-day`,
    title: `gives up a snapshot after a day that only the ${clock} clock shows`,
    ...TWO_NODES,
    async run(cluster) {
      const copy = await joinUntil(cluster, "prepared");
      cluster.advanceClocks(clock === "wall" ? OVER_A_DAY_MS : -OVER_A_DAY_MS);
      skipTime(clock === "wall" ? 0 : OVER_A_DAY_MS);
      await sleep(5 * SECOND_MS);
      await copy.assertGivesUp(/a day old/);
    },
  })),
];

function isAssigned({ id, replicator }: SimulatedNode, key: string): boolean {
  return replicator.membership.preferenceList(partitionOf(key)).includes(id);
}

async function deleteAndPurge(nodes: readonly SimulatedNode[]): Promise<void> {
  await deleteKey(nodes[0] as SimulatedNode);
  await passHours(3);
  assertPurged(nodes);
}

function currentHour(): number {
  return Math.floor(Date.now() / HOUR_MS) * HOUR_MS;
}

async function recordRepairPass(nodes: readonly SimulatedNode[]): Promise<void> {
  await Promise.all(nodes.map(({ map }) => map.saveRepairedAt(currentHour())));
}

/** Delivers a horizon that outdates every store without {@linkcode recordRepairPass}. */
async function announceHorizon({ replicator }: SimulatedNode): Promise<void> {
  const horizon = { timeMs: currentHour() - HOUR_MS };
  const table = { ...replicator.membership.routingTable, horizon };
  await replicator.handleRpc("SyncRoutingTable", encode("SyncRoutingTableRequest", { table }));
}
