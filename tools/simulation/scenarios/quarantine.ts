// The return of a forgotten member, or of a restored copy of a data directory. These scenarios test
// replica/quarantine.ts of @dnd/replication.
import type { ConsistencyLevel } from "@dnd/api";
import { encode } from "@dnd/protocol";
import { VersionedMap } from "@dnd/store";
import { nextVersion } from "@dnd/store/replica";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import { SimulatedDisk } from "../cluster/disk.ts";
import { tolerateFault } from "../cluster/errors.ts";
import { assertBecomesHealthy } from "../cluster/health.ts";
import { approachHour, passHours, skipHours } from "../cluster/hours.ts";
import { MemberTable } from "../cluster/member_table.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { requestWithin, SECOND_MS, sleep, YEAR_MS } from "../virtual_time.ts";
import {
  assertFails,
  assertNoQuarantine,
  assertNoStaleQuorumRead,
  assertPurged,
  assertStored,
} from "./assertions.ts";
import {
  deleteKey,
  KEY,
  keyRankedFirstOn,
  put,
  rankNodes,
  rebalanceTo,
  sendReplicate,
  VALUE,
} from "./fixtures.ts";
import type { Scenario } from "./scenario.ts";

export const QUARANTINE_SCENARIOS: readonly Scenario[] = [
  {
    id: "return-after-grace-period",
    title: "does not let a member resurrect a key whose tombstone was purged in its absence",
    size: 3,
    async run(cluster, [absent, first, second]) {
      await put(first, { key: KEY, w: "all" });
      await absent.stop();
      cluster.removeNode(absent);
      await sleep(10 * SECOND_MS);
      await deleteKey(first);

      // Other members hold the purge horizon, so only the length of the absence tells.
      for (const id of ["replaced1", "replaced2"]) {
        await first.replicator.membership.holdHorizon({ id, address: id, isAlive: false });
        await sleep(2 * SECOND_MS);
        await skipHours(4 * 24);
      }
      assertPurged([first, second]);

      // Anti-entropy starts before the member hears of its removal.
      await sleep(SECOND_MS / 4);
      await cluster.rejoin([absent]);
      await sleep(30 * SECOND_MS);
      assertStored([absent, first, second], { key: KEY, value: undefined });

      invariant(absent.quarantineDisk !== undefined, `${absent.id} has no quarantine`);
      await using quarantined = await VersionedMap.open(absent.quarantineDisk);
      invariant(quarantined.get(KEY) === VALUE, "The quarantine lacks the outdated value");
    },
  },
  {
    id: "forgotten-behind-horizon",
    title: "quarantines a forgotten member's old values, but merges new writes",
    size: 3,
    async run(cluster, [absent, node]) {
      await put(node, { key: KEY, w: "all" });
      cluster.network.isolate([absent]);
      node.members.remove(absent.id);
      await deleteKey(node);
      await skipHours(3);
      assertPurged([node]);

      await put(absent, { key: "new", w: "one" });
      await assertQuarantines(cluster, absent);
      assertStored(cluster.nodes, { key: "new", value: VALUE });
    },
  },
  missedDelete("restored"),
  missedDelete("forgotten"),
  {
    id: "forgotten-quorum",
    title: "quarantines what two forgotten replicas have decided and proposed about a deleted key",
    size: 5,
    replicationFactor: 3,
    async run(cluster) {
      const [absent, alsoAbsent, ...others] = rankNodes(cluster, KEY);
      const [node] = others;
      await put(node, { key: KEY, w: "all" });
      cluster.network.isolate([absent, alsoAbsent]);
      [absent, alsoAbsent].forEach(({ id }) => node.members.remove(id));
      await assertBecomesHealthy(others);
      await deleteKey(node);
      // If the third replica got the tombstone only after the skip, its grace period would restart.
      await sleep(SECOND_MS);
      await skipHours(3);
      assertPurged([node]);

      await touch(absent);
      await assertQuarantines(cluster, absent);
      await assertNoRoundRevives(cluster);
    },
  },
  {
    id: "snapshot-at-horizon",
    title:
      "quarantines a copy whose last repair pass has missed a delete from a clock that is behind",
    size: 3,
    async run(cluster, [restored, node]) {
      const { version } = await put(node, { key: KEY, w: "all" });
      await passHours(1);
      const restore = restored.backUp();
      await node.map.merge([{ key: KEY, version: nextVersion(node.map.repairedAt - 1, version) }]);
      await sleep(5 * SECOND_MS);
      await passHours(1);
      assertPurged(cluster.nodes);

      await restore();
      await assertQuarantines(cluster, restored);
    },
  },
  {
    id: "outdated-store-unaware",
    title: "takes no entry from a restored copy that has not learned the horizon",
    size: 3,
    async run(cluster, [restored, node, other]) {
      const entry = await put(node, { key: KEY, w: "all" });
      const restore = await backUpAndPurge(restored);
      other.crash();
      delayHeartbeats(cluster);
      await sleep(SECOND_MS / 4);
      cluster.network.shouldDrop = ({ name, from, to }) =>
        from === restored.id || (to === restored.id && name === "GetDigests");
      await restore();

      const table = encode("SyncRoutingTableRequest", {
        table: restored.replicator.membership.routingTable,
      });
      await node.replicator.handleRpc("SyncRoutingTable", table);
      const push = { update: { entries: [entry] }, repairedAt: restored.map.repairedAt };
      const body = encode("RepairRequest", push);
      await assertFails(node.replicator.handleRpc("Repair", body), "unavailable");

      // Let the restored node answer the read and the list before it hears of the horizon.
      const resumeSync = cluster.network.hold(({ name }) => name === "SyncRoutingTable");
      await Promise.all([assertNotRead(node, "quorum"), sleep(SECOND_MS / 2).then(resumeSync)]);

      // By now it knows, but cannot ask who would refill it.
      await assertNotRead(restored, "prefer-quorum");
      await put(restored, { key: "refused", w: "one" }).catch(tolerateFault);
      assertStored([restored], { key: "refused", value: undefined });
      const read = encode("ReadRequest", { keys: [KEY] });
      await assertFails(restored.replicator.handleRpc("Read", read), "unavailable");
      await sleep(15 * SECOND_MS);
      await assertQuarantines(cluster, restored);
    },
  },
  {
    id: "outdated-coordinator",
    title: "does not let a restored copy answer a read with its own deleted value",
    size: 3,
    async run(cluster, [restored]) {
      await put(restored, { key: KEY, w: "all" });
      const restore = await backUpAndPurge(restored);
      delayHeartbeats(cluster);
      await sleep(SECOND_MS / 4);
      await restore();
      await Promise.all([
        assertNotRead(restored, "prefer-quorum"),
        assertNotRead(restored, "quorum"),
      ]);
      await assertQuarantines(cluster, restored);
    },
  },
  {
    id: "read-outlasts-quarantine",
    title: "does not end a quarantine while a slow read holds a deleted value",
    size: 3,
    async run(cluster, [restored]) {
      await put(restored, { key: KEY, w: "all" });
      const restore = await backUpAndPurge(restored);
      delayHeartbeats(cluster);
      cluster.network.responseDelayMs = ({ name }) =>
        name === "Read" || name === "List" ? 4.5 * SECOND_MS : 0;
      await sleep(SECOND_MS / 4);
      await restore();
      await Promise.all([
        assertNotRead(restored, "prefer-quorum"),
        assertNotRead(restored, "quorum"),
      ]);
      await assertQuarantines(cluster, restored);
    },
  },
  {
    id: "write-outlasts-quarantine",
    title: "refuses a deleted value that has waited in a send queue throughout a quarantine",
    size: 3,
    async run(cluster, [restored]) {
      await put(restored, { key: KEY, w: "all" });
      const restore = await backUpAndPurge(restored);
      const release = cluster.network.hold(({ name }) =>
        ["SyncRoutingTable", "GetDigests", "Read"].includes(name),
      );
      // To a distant peer, the read repair would overtake the slow write.
      cluster.network.maxLatencyMs = 0;
      cluster.network.serviceDelayMs = ({ name }) => (name === "Replicate" ? 4.8 * SECOND_MS : 0);
      await sleep(SECOND_MS / 4);
      await restore();

      // The read repair is queued behind a slow write, and stays there when its client gives up.
      await put(restored, { key: "slow", w: "one" });
      const options = { r: "quorum", request: requestWithin(SECOND_MS) } as const;
      const read = restored.replicator.coordinator.execute({ op: "get", key: KEY }, options);
      await Promise.all([read.catch(tolerateFault), sleep(SECOND_MS / 4).then(release)]);

      cluster.network.serviceDelayMs = () => 0;
      await assertQuarantines(cluster, restored);
    },
  },
  {
    id: "old-value-without-placement",
    title: "takes no old value while it has lost its placement, and with it the horizon",
    size: 3,
    async run(cluster, [node]) {
      const entry = await put(node, { key: KEY, w: "all" });
      await backUpAndPurge(node);
      cluster.network.isolate([node]);
      await node.backUp()({ keepsPlacement: false });
      await sendReplicate(node, [entry]);

      cluster.network.heal();
      await assertBecomesHealthy(cluster.nodes);
      assertStored(cluster.nodes, { key: KEY, value: undefined });
    },
  },
  {
    id: "quarantined-replica-abstains",
    title: "does not count a quarantined replica as in sync before it is refilled",
    size: 3,
    async run(cluster, [restored, node, stale]) {
      await put(node, { key: KEY, w: "all" });
      const restore = await backUpAndPurge(restored);
      const blocked = ["Replicate", "Repair", "GetDigests"];
      cluster.network.shouldDrop = ({ name, to }) =>
        blocked.includes(name) && (name !== "Replicate" || to === stale.id);
      const entry = await put(node, { key: "new", w: "quorum" });
      await restore();
      await sleep(20 * SECOND_MS);

      node.crash();
      await assertNoStaleQuorumRead(stale, entry);
      await assertQuarantines(cluster, restored);
    },
  },
  {
    id: "outdated-sole-replica",
    title:
      "keeps what only a restored copy has, and does not let it make a repair pass in isolation",
    size: 2,
    replicationFactor: 1,
    async run(cluster) {
      const [restored, node] = rankNodes(cluster, KEY);
      const key = keyRankedFirstOn(cluster, restored, "only");
      await put(node, { key });
      await put(node, { key: KEY });
      const restore = restored.backUp();
      await skipHours(3);
      await restore();
      await sleep(20 * SECOND_MS);
      assertStored([restored], { key, value: VALUE });
      invariant(restored.lostPartitionCount > 0, "The later writes were given up silently");

      await rebalanceTo(node, 2);
      await backUpAndPurge(node);
      cluster.network.isolate([restored]);
      await restore();
      await passHours(3);
      await assertQuarantines(cluster, restored);
    },
  },
  {
    id: "snapshot-of-sole-member",
    title: "quarantines a copy from the time when its node was the only member",
    size: 1,
    replicationFactor: 3,
    async run(cluster, [restored]) {
      await put(restored, { key: KEY });
      const restore = restored.backUp();
      const joiners = [cluster.addNode(), cluster.addNode()];
      await cluster.startAll();
      await assertBecomesHealthy(cluster.nodes);
      await put(restored, { key: "new", w: "all" });
      await deleteKey(restored);
      await sleep(5 * SECOND_MS);
      await skipHours(3);
      assertPurged(cluster.nodes);
      restored.crash();
      await skipHours(1);

      // The copy knows of no peer until one contacts it.
      cluster.network.isolate([restored]);
      Object.assign(restored, { members: new MemberTable(() => {}), peers: [] });
      await restore();
      await sleep(5 * SECOND_MS);
      await assertQuarantines(cluster, restored);
      assertNoQuarantine(joiners);
      assertStored(cluster.nodes, { key: "new", value: VALUE });
    },
  },
  moveScenario("move-while-horizon-advances", "the horizon advances before its node is known", 0),
  moveScenario("move-with-slow-clock", "the clock of its node is a year behind", -YEAR_MS),
];

/** A quorum updates a key in a later hour than that of a plain delete which it has missed. */
function missedDelete(fate: "restored" | "forgotten"): Scenario {
  return {
    id: `missed-delete-${fate}`,
    title: `quarantines a ${fate} member's update of a value whose delete its quorum had missed`,
    size: 4,
    replicationFactor: 3,
    async run(cluster) {
      const [outdated, node, cutOff] = rankNodes(cluster, KEY);
      await put(node, { key: KEY, w: "all" });
      approachHour(10 * SECOND_MS);
      await sleep(5 * SECOND_MS);
      cluster.network.isolate([cutOff]);
      await cutOff.replicator.coordinator.execute({ op: "delete", key: KEY }, { w: "one" });
      await sleep(15 * SECOND_MS);
      await touch(node);

      const restore = outdated.backUp();
      if (fate === "forgotten") {
        outdated.crash();
        node.members.remove(outdated.id);
      }
      cluster.network.heal();
      await sleep(30 * SECOND_MS);
      await passHours(1);
      await sleep(30 * SECOND_MS);
      assertPurged([node, cutOff]);

      await restore({ keepsPlacement: fate === "forgotten" });
      await assertQuarantines(cluster, outdated);
      await assertNoRoundRevives(cluster);
    },
  };
}

function touch({ replicator }: SimulatedNode): Promise<unknown> {
  return replicator.coordinator.execute({ op: "touch", key: KEY }, { w: "quorum" });
}

/** A client's round, or that of a sweep, would finish a proposal that the quarantine has left. */
async function assertNoRoundRevives({ nodes }: SimulatedCluster): Promise<void> {
  for (const node of nodes) {
    await assertFails(touch(node), "not-found");
  }
  await passHours(1);
  assertStored(nodes, { key: KEY, value: undefined });
}

function moveScenario(id: string, condition: string, clockOffsetMs: number): Scenario {
  return {
    id,
    title: `merges another cluster's data if ${condition}`,
    size: 2,
    async run(cluster, [node]) {
      // Without its witness, the store also counts as damaged.
      const disk = new SimulatedDisk();
      const imported = await VersionedMap.open(disk);
      await imported.set(KEY, VALUE);
      await imported.close();
      await skipHours(3);

      const moving = Object.assign(cluster.addNode(), { disk, isMoving: true, clockOffsetMs });
      cluster.network.isolate([moving]);
      await moving.start();
      await moving.joinThrough(node);
      // Like the server, it saves the member through which it has joined.
      moving.members.apply(node.id, node.members.recordOf(node.id));
      await sleep(5 * SECOND_MS);
      await passHours(1);

      cluster.network.heal();
      await assertBecomesHealthy(cluster.nodes);
      assertStored(cluster.nodes, { key: KEY, value: VALUE });
    },
  };
}

/** Copies a node's directory, and has `KEY` deleted and purged. The result restores the copy. */
async function backUpAndPurge(node: SimulatedNode): Promise<() => Promise<void>> {
  const restore = node.backUp();
  await deleteKey(node);
  await skipHours(3);
  assertPurged([node]);
  return restore;
}

/** Gives a request the time to arrive before a restored node learns the horizon. */
function delayHeartbeats({ network }: SimulatedCluster): void {
  network.serviceDelayMs = ({ name }) =>
    name === "Heartbeat" || name === "GetDigests" ? 0.9 * SECOND_MS : 0;
}

async function assertNotRead({ id, replicator }: SimulatedNode, r: ConsistencyLevel) {
  const [entry, page] = await Promise.all([
    replicator.coordinator.execute({ op: "get", key: KEY }, { r }).catch(tolerateFault),
    replicator.coordinator
      .list({ prefix: KEY, after: "", limit: 1, includeValues: false, r })
      .catch(tolerateFault),
  ]);
  invariant((entry ?? page?.entries[0]) === undefined, `${id} has read the deleted value`);
}

/** Ends all faults, and checks that `KEY` is then only in a quarantine, which was reported. */
async function assertQuarantines(cluster: SimulatedCluster, node: SimulatedNode): Promise<void> {
  cluster.network.heal();
  await cluster.startAll();
  await assertBecomesHealthy(cluster.nodes);
  await sleep(5 * SECOND_MS);

  assertStored(cluster.nodes, { key: KEY, value: undefined });
  invariant(node.quarantineDisk?.has(KEY) === true, "The quarantine lacks the outdated value");
  invariant(node.quarantinedCount > 0, `${node.id} has not reported its quarantine`);
}
