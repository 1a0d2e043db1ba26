// Damage that reveals a value after its tombstone was purged. These scenarios test
// replica/suspect_values.ts of @dnd/replication.
import { decode, encode, internalKey, partitionOf } from "@dnd/protocol";
import { derivedVersion, nextVersion, withBallot } from "@dnd/store/replica";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import { assertBecomesHealthy } from "../cluster/health.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { expireRegisters } from "../cluster/registers.ts";
import { invariant } from "../invariant_violation.ts";
import { HOUR_MS, MINUTE_MS, SECOND_MS, sleep, waitUntil } from "../virtual_time.ts";
import { assertStored } from "./assertions.ts";
import {
  assertCounts,
  KEY,
  put,
  rankNodes,
  rebalanceTo,
  sendReplicate,
  textEntry,
  VALUE,
} from "./fixtures.ts";
import type { Scenario } from "./scenario.ts";

/** Keys in the partition of `KEY`. `LIVE_KEY` is as old as `KEY`, but is never deleted. */
const [LIVE_KEY = "", OTHER_KEY = ""] = Array.from(
  { length: 10_000 },
  (_, index) => `key${index}`,
).filter((key) => partitionOf(key) === partitionOf(KEY));

/** Each reveals the value of `KEY` on a node, which notices the damage in a different way. */
const DAMAGE: Record<string, (node: SimulatedNode) => Promise<void>> = {
  "lost-table": loseTable,
  "rotted-index": rotIndex,
  async "overruled-update"(node) {
    const entry = oldEntry(KEY);
    const updatedAt = (node.replicator.status.purgeHorizon ?? 0) + 30 * MINUTE_MS;
    await node.map.merge([{ ...entry, version: derivedVersion(updatedAt, entry.version) }]);
    await loseTable(node);
  },
  async "missing-index"(node) {
    await node.stop();
    node.disk.revealValue(KEY, ["value"]);
    await node.start();
    await node.map.collectGarbage();
  },
  async "crash-after-repair"(node) {
    node.saveLatencyMs = SECOND_MS;
    await rotIndex(node);
    node.crash();
    node.saveLatencyMs = 0;
    await node.start();
  },
  async "crash-before-scrub"(node) {
    await node.stop();
    node.disk.revealValue(KEY, ["value"]);
    node.disk.loseCommitRecord();
    await node.start();
    node.crash();

    // In a large store, the daily scrub would reach the key long after the bootstrap.
    node.disk.shouldFailRead = (kind, rowName) => kind === "scan" && rowName === "e/";
    await node.start();
    await sleep(10 * SECOND_MS);
    await assertReadsNothing(node);
    node.disk.shouldFailRead = () => false;
  },
};

export const REVEALED_VALUE_SCENARIOS: readonly Scenario[] = [
  ...Object.entries(DAMAGE).map(([name, damage]): Scenario => ({
    id: `revealed-${name}`,
    title: `quarantines a deleted value that damage has revealed, and no other (${name})`,
    size: 3,
    async run(cluster, [damaged]) {
      await deleteAndPurge(cluster, damaged);
      await damage(damaged);

      await assertStaysDeleted(cluster);
      const quarantined = String(damaged.quarantineDisk?.keys);
      invariant(quarantined === KEY, `The quarantine has ${quarantined}`);
    },
  })),
  {
    id: "revealed-in-responses",
    title: "keeps a revealed value out of reads and votes, but hands on a recent write",
    size: 3,
    async run(cluster, [damaged]) {
      await assertCounts(damaged, 1, { w: "all" });
      await deleteAndPurge(cluster, damaged);
      cluster.network.shouldDrop = ({ name }) => name === "GetDigests";
      await damaged.map.set(OTHER_KEY, VALUE);
      damaged.disk.revealValue(internalKey("a", KEY));
      await loseTable(damaged);
      await sleep(3 * SECOND_MS);

      const request = encode("ReadRequest", { keys: [KEY], headerKeys: [KEY] });
      const response = decode("ReadResponse", await damaged.replicator.handleRpc("Read", request));
      invariant(
        response.entries.length + response.headers.length === 0,
        "A peer can read the value",
      );
      await assertReadsNothing(damaged);
      await assertCounts(damaged, 1);

      cluster.network.heal();
      await assertBecomesHealthy(cluster.nodes);
      assertStored(cluster.nodes, { key: OTHER_KEY, value: VALUE });
    },
  },
  {
    id: "revealed-in-slow-read",
    title: "withholds a revealed value from a read that outlasts the bootstrap",
    size: 3,
    async run(cluster, [damaged]) {
      await deleteAndPurge(cluster, damaged);
      await rotIndex(damaged);

      const { reader } = damaged.map;
      const readAll = reader.readAll.bind(reader);
      reader.readAll = (keys, form) => {
        if (keys.length === 0) {
          return readAll(keys, form);
        }
        reader.readAll = readAll;
        return readAll(keys, form).finally(() => assertStaysDeleted(cluster));
      };
      const response = await damaged.replicator.handleRpc(
        "Read",
        encode("ReadRequest", { keys: [KEY] }),
      );
      invariant(decode("ReadResponse", response).entries.length === 0, "A peer has read the value");
    },
  },
  {
    id: "revealed-in-copy",
    title: "leaves a partition out of the page of a bulk copy that finds it damaged",
    size: 3,
    async run(cluster, [damaged]) {
      await deleteAndPurge(cluster, damaged);
      damaged.disk.revealValue(KEY);
      damaged.disk.corrupt(LIVE_KEY);

      const request = encode("CopyRequest", { partitions: Buffer.alloc(128, 0xff) });
      const response = await damaged.replicator.handleRpc("Copy", request);
      invariant(decode("CopyResponse", response).entries.length === 0, "The value was copied");
    },
  },
  {
    id: "revealed-in-rebuild",
    title: "does not push the old values of a store that is beyond repair",
    size: 3,
    async run(cluster, [damaged]) {
      await deleteAndPurge(cluster, damaged);
      damaged.disk.revealValue(KEY);
      damaged.map.reader.peek = () => undefined;
      const { epoch } = damaged.map;
      Object.defineProperty(damaged.map, "isUnrecoverable", {
        get: () => damaged.map.epoch === epoch,
      });

      await sleep(5 * SECOND_MS);
      assertStored(cluster.nodes.slice(1), { key: KEY, value: undefined });
    },
  },
  {
    id: "revealed-on-former-replica",
    title: "neither builds on nor hands off a value that is revealed on a former replica",
    size: 3,
    async run(cluster) {
      const [owner, , former] = rankNodes(cluster, KEY);
      await put(owner, { key: KEY, w: "all" });
      await rebalanceTo(owner, 2);
      await deleteAndPurge(cluster, owner);
      await loseTable(former);
      await assertBecomesHealthy(cluster.nodes);
      assertStored(cluster.nodes, { key: KEY, value: undefined });

      // The damage has ended with the handoff, so an old entry is handed off again.
      await sleep(2 * SECOND_MS);
      await former.map.merge([oldEntry(OTHER_KEY)]);
      await assertBecomesHealthy(cluster.nodes);
      assertStored([owner], { key: OTHER_KEY, value: VALUE });

      cluster.network.shouldDrop = ({ name }) => name === "GetDigests";
      await rotIndex(former);
      await assertCounts(former, 1);
    },
  },
  {
    id: "revealed-beside-full-disks",
    title: "quarantines a revealed value although the other replicas refuse values",
    size: 2,
    async run(cluster, [damaged, full]) {
      await deleteAndPurge(cluster, damaged);
      full.isDiskFull = true;
      // These fill several pushes, so the session meets the full disk before it reaches the key.
      const keys = Array.from({ length: 40_000 }, (_, index) => `recent/${index}`).filter(
        (key) => partitionOf(key) < partitionOf(KEY),
      );
      await Promise.all(keys.map((key) => damaged.map.set(key, VALUE)));
      await loseTable(damaged);

      await sleep(20 * SECOND_MS);
      assertStored([damaged], { key: KEY, value: undefined });
    },
  },
  {
    id: "revealed-before-horizon-is-known",
    title: "withholds a value although the damaged node does not know the latest horizon",
    size: 3,
    async run(cluster, [damaged, peer]) {
      const { savedPlacement } = damaged;
      await deleteAndPurge(cluster, peer);
      cluster.network.isolate([damaged]);
      damaged.savedPlacement = savedPlacement;
      await loseTable(damaged);

      const response = await damaged.replicator.handleRpc(
        "Read",
        encode("ReadRequest", { keys: [KEY] }),
      );
      invariant(decode("ReadResponse", response).entries.length === 0, "A peer can read the value");
    },
  },
  {
    id: "suspect-on-one-peer",
    title: "does not finish a bootstrap without an old value that only one other replica has",
    size: 3,
    async run(cluster, [damaged, holder, other]) {
      await deleteAndPurge(cluster, damaged);
      cluster.network.cutLink(holder, other);
      cluster.network.serviceDelayMs = ({ to }) => (to === other.id ? 200 : 0);
      const entries = [oldEntry(OTHER_KEY)];
      await Promise.all([damaged, holder].map((node) => sendReplicate(node, entries)));
      await loseTable(damaged);

      const hasLostValue = () =>
        damaged.replicator.status.partitionsBehind === 0 && !damaged.disk.has(OTHER_KEY);
      const isLost = await waitUntil(hasLostValue, { timeoutMs: 8 * SECOND_MS, intervalMs: 20 });
      invariant(!isLost, `${damaged.id} is in sync without a value that it has acknowledged`);
      cluster.network.heal();
      await assertStaysDeleted(cluster);
      assertStored(cluster.nodes, { key: OTHER_KEY, value: VALUE });
    },
  },
  {
    id: "suspect-on-last-survivor",
    title: "salvages an old value that the last in-sync replica loses during a session",
    size: 2,
    async run(cluster) {
      const [first, survivor] = rankNodes(cluster, KEY);
      await deleteAndPurge(cluster, first);
      let isComparing = false;
      const release = cluster.network.hold(
        ({ name }) => name === "ListVersions" && (isComparing = true),
      );
      // A different version makes the session compare the bucket of the live key.
      await survivor.map.merge([oldEntry(LIVE_KEY)]);
      await loseTable(survivor);
      await waitUntil(() => isComparing, { timeoutMs: 10 * SECOND_MS, intervalMs: 10 });

      first.disk.corrupt(LIVE_KEY);
      await first.findCorruption();
      release();
      await assertBecomesHealthy(cluster.nodes);
      assertStored(cluster.nodes, { key: LIVE_KEY, value: VALUE });
    },
  },
  {
    id: "revealed-overruled-proposal",
    title: "does not finish a revealed proposal whose quorum had missed the delete of its value",
    size: 3,
    async run(cluster, [damaged]) {
      await deleteAndPurge(cluster, damaged);
      const entry = oldEntry(KEY);
      const ballot = nextVersion((damaged.replicator.status.purgeHorizon ?? 0) + 30 * MINUTE_MS);
      const proposal = { entry: { ...entry, version: withBallot(entry.version, ballot) } };
      const value = encode("Proposal", proposal);
      await damaged.map.merge([{ key: internalKey("a", KEY), version: ballot, value }]);
      await loseTable(damaged);

      await assertStaysDeleted(cluster);
      await expireRegisters(cluster);
      await assertStaysDeleted(cluster);
    },
  },
  {
    id: "suspect-on-sole-replica",
    title: "keeps serving the old values of a damaged sole replica",
    size: 1,
    async run(cluster, [node]) {
      await node.map.merge([
        { ...textEntry(LIVE_KEY), version: nextVersion(Date.now() - 3 * HOUR_MS) },
      ]);
      await put(node, { key: KEY });
      await rotIndex(node);

      const entry = await node.replicator.coordinator.execute({ op: "get", key: LIVE_KEY });
      invariant(entry !== undefined, "The old value is missing");
      await assertBecomesHealthy(cluster.nodes);
    },
  },
];

/** Writes `KEY` and `LIVE_KEY`, deletes `KEY`, and waits until its tombstone has been purged. */
async function deleteAndPurge(cluster: SimulatedCluster, node: SimulatedNode): Promise<void> {
  await put(node, { key: KEY, w: "all" });
  await put(node, { key: LIVE_KEY, w: "all" });
  await node.replicator.coordinator.execute({ op: "delete", key: KEY }, { w: "all" });

  cluster.advanceClocks(2 * HOUR_MS + 15 * MINUTE_MS);
  const isPurged = () => cluster.nodes.every(({ disk }) => !disk.has(KEY));
  const wait = { timeoutMs: MINUTE_MS, intervalMs: SECOND_MS };
  invariant(await waitUntil(isPurged, wait), "The tombstone was not purged");
}

/** An entry from before the step of the clocks in {@linkcode deleteAndPurge}. */
function oldEntry(key: string) {
  return { ...textEntry(key), version: nextVersion(Date.now()) };
}

async function loseTable(node: SimulatedNode): Promise<void> {
  node.crash();
  node.disk.revealValue(KEY);
  node.disk.loseCommitRecord();
  await node.start();
}

async function rotIndex(node: SimulatedNode): Promise<void> {
  node.disk.revealValue(KEY);
  node.disk.corrupt(KEY, "index");
  await node.findCorruption();
}

async function assertReadsNothing({ id, replicator }: SimulatedNode): Promise<void> {
  const entry = await replicator.coordinator.execute({ op: "get", key: KEY });
  invariant(entry === undefined, `${id} has read the deleted value`);
}

async function assertStaysDeleted({ nodes }: SimulatedCluster): Promise<void> {
  await sleep(3 * SECOND_MS);
  await assertBecomesHealthy(nodes);
  assertStored(nodes, { key: KEY, value: undefined });
  assertStored(nodes, { key: LIVE_KEY, value: VALUE });
}
