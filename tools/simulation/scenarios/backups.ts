// What a store has when its snapshot is taken. These scenarios test anti_entropy/backup_sync.ts of
// @dnd/replication.
import { AsyncLocalStorage } from "node:async_hooks";
import { DndError } from "@dnd/api";
import { PARTITION_COUNT, partitionOf, type RpcName } from "@dnd/protocol";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import { tolerateFault } from "../cluster/errors.ts";
import { assertBecomesHealthy } from "../cluster/health.ts";
import { skipHours } from "../cluster/hours.ts";
import type { Rpc } from "../cluster/network.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { abortAfter, HOUR_MS, SECOND_MS, sleep } from "../virtual_time.ts";
import { assertFails, assertPurged, assertStored, assertWithin } from "./assertions.ts";
import { Dataset } from "./dataset.ts";
import {
  deleteKey,
  KEY,
  keyRankedFirstOn,
  put,
  rankNodes,
  rebalanceTo,
  VALUE,
} from "./fixtures.ts";
import type { Scenario } from "./scenario.ts";

const PULL_TIMEOUT_MS = 45 * SECOND_MS;
const REPAIR_RPCS: readonly RpcName[] = ["Replicate", "Repair", "Offer", "ListVersions", "Copy"];

/** Tells the RPCs of a backup from those of scheduled repair sessions, which look the same. */
const backupScope = new AsyncLocalStorage<true>();

export const BACKUP_SCENARIOS: readonly Scenario[] = [
  missedWrites({ size: 3, replicationFactor: 3 }),
  missedWrites({ size: 5, replicationFactor: 3 }),
  missedWrites({ size: 5, replicationFactor: 5 }),
  {
    id: "backup-unfinished-partition",
    title: "backs up a value that one peer cannot read at first, while the other refuses",
    size: 3,
    cacheBytes: 0,
    async run(cluster, [node, refusing, peer]) {
      keepStale(cluster, [node], ({ to }) => to === refusing.id);
      await put(peer, { key: KEY, w: "quorum" });
      const readableAt = Date.now() + SECOND_MS;
      peer.disk.shouldFailRead = (_, rowName) => rowName === `e/${KEY}` && Date.now() < readableAt;
      await assertBacksUp(node, VALUE);
    },
  },
  {
    id: "backup-compacted-rot",
    title: "fails a snapshot with a row that has rotted in a valid block, and repairs the row",
    size: 3,
    copyMethod: "files",
    async run(cluster, [node]) {
      await put(node, { key: KEY, w: "all" });
      await sleep(5 * SECOND_MS);
      node.disk.corrupt(KEY);
      node.disk.compact();

      await assertFails(readSnapshot(node), "storage-failed");
      await assertBecomesHealthy(cluster.nodes);
      await assertBacksUp(node, VALUE);
      await readSnapshot(node);
    },
  },
  {
    id: "backup-long-sessions",
    title: "pulls from a second peer for a backup, however long the first session has taken",
    size: 5,
    replicationFactor: 5,
    async run(cluster, [node, peer]) {
      keepStale(cluster, [node]);
      await put(peer, { key: KEY, w: "quorum" });
      node.disk.extraLatencyMs = 17 * SECOND_MS;
      await assertBacksUp(node, VALUE);
      node.disk.extraLatencyMs = 0;
    },
  },
  {
    id: "backup-out-of-sync-peer",
    title: "does not count a peer that has lost a write towards the quorum of a backup",
    size: 3,
    async run(cluster, [node, damaged, intact]) {
      keepStale(cluster, [node]);
      const restore = damaged.backUp();
      await put(intact, { key: KEY, w: "quorum" });
      intact.crash();
      await restore({ keepsPlacement: false });
      await sleep(10 * SECOND_MS);
      await assertWithin(20 * SECOND_MS, assertFails(backUp(node), "quorum-unavailable"));

      damaged.crash();
      await sleep(10 * SECOND_MS);
      await assertWithin(SECOND_MS, assertFails(backUp(node), "quorum-unavailable"));
      await node.replicator.beginBackup().pull("one", abortAfter(SECOND_MS));
    },
  },
  {
    id: "backup-during-join",
    title: "backs up from two of three replicas while a fourth bootstraps, but not at r=all",
    size: 4,
    replicationFactor: 3,
    async run(cluster) {
      const joining = cluster.addNode();
      const key = keyRankedFirstOn(cluster, joining);
      const [, node, peer, refusing] = rankNodes(cluster, key);
      await put(peer, { key, w: "all" });
      keepStale(cluster, [joining], ({ to }) => to === refusing.id);
      await joining.start();
      await sleep(10 * SECOND_MS);

      const early = joining.replicator.beginBackup();
      const covered = await backUp(node, 3 * SECOND_MS);
      invariant(covered.includes(partitionOf(key)), "The key is not covered");
      refusing.crash();
      cluster.network.heal();
      await sleep(20 * SECOND_MS);
      invariant(!early.checkCoverage().includes(partitionOf(key)), "A later bootstrap counts");
      const pull = node.replicator.beginBackup().pull("all", abortAfter(3 * SECOND_MS));
      await assertFails(pull, "quorum-unavailable");
    },
  },
  {
    id: "backup-during-sweep",
    title: "does not back up a deleted value from one peer while another sweeps",
    size: 5,
    async run(cluster, [node, sweeping, stale]) {
      keepStale(cluster, [node]);
      await put(stale, { key: KEY, w: "quorum" });
      keepStale(cluster, [node, stale]);
      await deleteKey(sweeping);
      sweeping.tasks.start("sweep", 1);
      await assertBacksUp(node, undefined);
    },
  },
  {
    id: "backup-during-handoff",
    title: "pulls again for a backup from a peer that has since received a handoff",
    size: 5,
    async run(cluster) {
      const [stale, staying, node, ...outgoing] = rankNodes(cluster, KEY);
      const isRefused = ({ to }: Rpc) => to !== stale.id;
      keepStale(cluster, [node, stale], isRefused);
      await put(staying, { key: KEY, w: "quorum" });

      // Hold back the node's own handoff, which would end its coverage.
      cluster.network.hold(
        ({ name, from }) => name === "GetDigests" && from === node.id && !backupScope.getStore(),
      );

      // The two stale replicas are a minority of five, but a majority of the three that remain.
      const handOff = async () => {
        await sleep(2 * SECOND_MS);
        keepStale(cluster, [node], isRefused);
        await rebalanceTo(staying, 2);
        assertPurged(outgoing);
        keepStale(cluster, [node]);
      };
      await Promise.all([assertBacksUp(node, VALUE), handOff()]);
    },
  },
  {
    id: "backup-loses-data",
    title: "leaves a released partition out of a backup, and gives up after damage",
    size: 3,
    cacheBytes: 0,
    async run(cluster) {
      const [damaged, , outgoing] = rankNodes(cluster, KEY);
      await put(damaged, { key: KEY, w: "all" });
      const beforeHandoff = outgoing.replicator.beginBackup();
      await rebalanceTo(damaged, 2);
      invariant(!beforeHandoff.checkCoverage().includes(partitionOf(KEY)), "The key is covered");

      // A snapshot from between the loss and its repair would lack the key.
      const beforeDamage = damaged.replicator.beginBackup();
      damaged.disk.corrupt(KEY);
      await damaged.findCorruption();
      const covered = damaged.replicator.beginBackup().checkCoverage();
      invariant(!covered.includes(partitionOf(KEY)), "A damaged partition is covered");
      await assertBecomesHealthy(cluster.nodes);
      await assertFails(beforeDamage.pull("quorum", abortAfter(SECOND_MS)), "not-ready");
    },
  },
  {
    id: "backup-outdated",
    title: "refuses a backup of a restored copy behind the horizon, and of a forgotten member",
    size: 3,
    async run(cluster, [restored, forgotten, node]) {
      await put(node, { key: KEY, w: "all" });
      const restore = restored.backUp();
      await deleteKey(node);
      await skipHours(3);
      assertPurged(cluster.nodes);
      await restore();
      await assertFails(backUp(restored), "not-ready");

      // Without a peer to confirm its time, the member cannot finish its rejoin.
      forgotten.crash();
      cluster.network.isolate([forgotten]);
      await forgotten.start();
      forgotten.members.remove(forgotten.id);
      forgotten.rejoinIfRemoved();
      await assertFails(backUp(forgotten), "not-ready");
    },
  },
  {
    id: "backup-outlasts-quarantine",
    title: "does not let a stalled backup push a deleted value after a quarantine",
    size: 3,
    async run(cluster, [node, stale, peer]) {
      keepStale(cluster, [stale]);
      await put(node, { key: KEY, w: "quorum" });

      const forgetAndPurge = async () => {
        cluster.network.heal();
        cluster.network.isolate([node]);
        peer.members.remove(node.id);
        await deleteKey(peer);
        await sleep(5 * SECOND_MS);
        await skipHours(3);
        assertPurged([stale, peer]);
        cluster.network.heal();
        await sleep(20 * SECOND_MS);
      };

      // Stall the session after the slice in which it has read the value to push.
      const run = node.pacer.run.bind(node.pacer);
      let stall: Promise<void> | undefined;
      node.pacer.run = async (slice, options) => {
        const result = await run(slice, options);
        if (backupScope.getStore() && result instanceof Object && "suspects" in result) {
          await (stall ??= forgetAndPurge());
        }
        return result;
      };
      await backUp(node, 24 * HOUR_MS).catch(tolerateFault);
      invariant(stall !== undefined, "The backup had nothing to push");
      await stall;
      assertStored([stale, peer], { key: KEY, value: undefined });
    },
  },
];

function missedWrites(shape: { size: number; replicationFactor: number }): Scenario {
  const { size, replicationFactor } = shape;
  return {
    ...shape,
    id: `backup-${replicationFactor}-of-${size}`,
    title: `backs up missed writes under load (${replicationFactor} replicas on ${size} nodes)`,
    async run(cluster, [node, , coordinator]) {
      const dataset = new Dataset();
      await dataset.assertUpdates(coordinator);
      keepStale(cluster, cluster.nodes.slice(0, Math.floor(replicationFactor / 2)));
      await dataset.assertUpdates(coordinator);
      invariant(dataset.damagedKeys([node]).length > 0, `${node.id} has missed nothing`);

      let isDone = false;
      const keepWriting = async () => {
        for (let index = 0; !isDone; index++) {
          await put(coordinator, { key: `load/${index % 8}`, w: "quorum" });
        }
      };
      const backup = backUp(node).finally(() => (isDone = true));
      const [covered] = await Promise.all([backup, keepWriting()]);

      const missed = dataset.damagedKeys([node]);
      invariant(missed.length === 0, `The backup misses changes of ${missed.join()}`);
      for (let partition = 0; partition < PARTITION_COUNT; partition++) {
        const isAssigned = node.replicator.membership.preferenceList(partition).includes(node.id);
        invariant(covered.includes(partition) === isAssigned, `Wrong coverage of ${partition}`);
      }
    },
  };
}

/**
 * Keeps writes, hints and scheduled repairs from these nodes, so that only a backup updates them.
 *
 * @param isRefusedInBackup chooses the RPCs of a backup that fail as well
 */
function keepStale(
  { network }: SimulatedCluster,
  nodes: readonly SimulatedNode[],
  isRefusedInBackup: (rpc: Rpc) => boolean = () => false,
): void {
  const isRepair = ({ name, from, to }: Rpc) =>
    REPAIR_RPCS.includes(name) &&
    nodes.some(({ id }) => id === to || (id === from && name !== "Replicate"));

  network.shouldDrop = (rpc) => {
    if (backupScope.getStore() ? isRefusedInBackup(rpc) : isRepair(rpc)) {
      // Refuse instead of dropping, or the circuit would open for all RPCs.
      throw new DndError("overloaded", "The peer is busy");
    }
    return false;
  };
}

/** Prepares a backup at `quorum`, and returns the partitions that it covers. */
async function backUp(node: SimulatedNode, timeoutMs = PULL_TIMEOUT_MS): Promise<number[]> {
  const sync = node.replicator.beginBackup();
  const pull = backupScope.run(true, () => sync.pull("quorum", abortAfter(timeoutMs)));
  // Disable the scope, or its promise hooks would slow down all later simulations.
  await pull.finally(() => backupScope.disable());
  return sync.checkCoverage();
}

async function readSnapshot({ map }: SimulatedNode): Promise<void> {
  const snapshot = await map.streamSnapshot();
  const files = snapshot.files[Symbol.asyncIterator]();
  try {
    while ((await files.next()).done !== true) {
      snapshot.keepAlive();
    }
  } finally {
    await snapshot.close();
  }
}

async function assertBacksUp(node: SimulatedNode, value: string | undefined): Promise<void> {
  const covered = await backUp(node);
  invariant(covered.includes(partitionOf(KEY)), `The backup of ${node.id} does not cover "${KEY}"`);
  assertStored([node], { key: KEY, value });
}
