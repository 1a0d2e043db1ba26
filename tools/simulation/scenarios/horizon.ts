// When tombstones go, and who makes them stay. These scenarios test horizon/ of @dnd/replication.
import { DndError } from "@dnd/api";
import { decode, encode, internalKey } from "@dnd/protocol";
import { VersionedMap } from "@dnd/store";
import { nextVersion } from "@dnd/store/replica";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import { SimulatedDisk } from "../cluster/disk.ts";
import { tolerateFault } from "../cluster/errors.ts";
import { assertBecomesHealthy } from "../cluster/health.ts";
import { approachHour, passHours, skipHours, skipToSweep } from "../cluster/hours.ts";
import { KBIT } from "../cluster/links.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { HOUR_MS, SECOND_MS, sleep, YEAR_MS } from "../virtual_time.ts";
import { assertFails, assertNoQuarantine, assertPurged, assertStored } from "./assertions.ts";
import {
  deleteKey,
  KEY,
  keyRankedFirstOn,
  put,
  rankNodes,
  rebalanceTo,
  sendReplicate,
  textEntry,
  VALUE,
} from "./fixtures.ts";
import type { Scenario } from "./scenario.ts";

const REPLACING = { size: 4, replicationFactor: 3, replaceAfterMs: 5 * SECOND_MS };

export const HORIZON_SCENARIOS: readonly Scenario[] = [
  {
    id: "purge-under-writes",
    title: "purges a tombstone in its third hour, although no heartbeat finds equal digests",
    size: 3,
    async run(cluster, [node]) {
      await deleteKey(node);
      let count = 0;
      // A write that spans a skipped hour times out.
      const write = () => void put(node, { key: `busy/${count++ % 50}` }).catch(tolerateFault);
      const timer = setInterval(write, 100);
      cluster.network.onResponse = ({ name }, response) => {
        if (name === "Heartbeat") {
          const { digest } = decode("HeartbeatResponse", response);
          const start = Buffer.from(response).indexOf(digest);
          response.fill(1, start, start + digest.length);
        }
      };

      await passHours(1);
      assertKept(node);
      await passHours(1);
      await sleep(10 * SECOND_MS);
      assertPurged(cluster.nodes);
      clearInterval(timer);
    },
  },
  {
    id: "write-queued-past-horizon",
    title: "refuses a write that has waited in a send queue until its tombstone was purged",
    size: 2,
    async run({ network, nodes }, [node, peer]) {
      // Each write fills a batch, and holds up the next until just before it would time out. A
      // write of another key could overtake them.
      const value = new Uint8Array(4_200_000);
      network.serviceDelayMs = ({ name, body }) =>
        name === "Replicate" && body.length > 1_000_000 ? 4.5 * SECOND_MS : 0;
      for (let count = 0; count < 12; count++) {
        await node.replicator.coordinator.execute({ op: "put", key: KEY, value }, { w: "one" });
      }
      await sleep(SECOND_MS);
      await peer.replicator.coordinator.execute({ op: "delete", key: KEY }, { w: "one" });

      await passHours(3);
      assertPurged(nodes);
      await sleep(60 * SECOND_MS);
      assertPurged(nodes);
    },
  },
  {
    id: "large-proposal-swept",
    title: "finishes an abandoned proposal whose value takes long to cross a narrow link",
    size: 2,
    async run({ network }, [node]) {
      network.shouldDrop = ({ body }) => body.length > 100_000 && refuse();
      await node.replicator.coordinator
        .execute(
          { op: "put", key: KEY, value: new Uint8Array(300_000), ifNoneMatch: "*" },
          { w: "quorum" },
        )
        .catch(tolerateFault);
      invariant(!node.disk.has(KEY), "The proposal was not abandoned");

      network.heal();
      network.links.shape(node, { bandwidth: 256 * KBIT });
      await sleep(30 * SECOND_MS);
      await skipHours(2);
      await sleep(60 * SECOND_MS);
      invariant(node.disk.has(KEY), `${node.id} has not finished the proposal`);
    },
  },
  {
    id: "join-after-horizon",
    title: "lets an empty node and one from another cluster join without a quarantine",
    size: 3,
    replicationFactor: 3,
    async run(cluster, [node]) {
      const disk = new SimulatedDisk();
      const imported = await VersionedMap.open(disk, { witness: disk.witness });
      await imported.set("imported", VALUE);
      await imported.close();
      await skipHours(3);

      const empty = cluster.addNode();
      await empty.start();
      invariant(Date.now() - empty.map.repairedAt < HOUR_MS, "The new node is outdated");

      const moving = Object.assign(cluster.addNode(), { disk, isMoving: true });
      await moving.start();
      await assertBecomesHealthy(cluster.nodes);
      await deleteKey(node);
      await skipHours(2);
      assertPurged(cluster.nodes);
      assertStored(rankNodes(cluster, "imported").slice(0, 3), { key: "imported", value: VALUE });
    },
  },
  {
    id: "horizon-awaits-repair",
    title: "keeps a tombstone while a replica answers heartbeats, but cannot be repaired",
    size: 3,
    cacheBytes: 0,
    async run(cluster, [node, stale]) {
      await put(node, { key: KEY, w: "all" });
      await stale.stop();
      stale.disk.shouldFailRead = (kind, row) => kind === "get" && row.endsWith(KEY);
      await stale.start();
      await deleteKey(node);
      await assertHeldUntilHealed(cluster, node);
    },
  },
  {
    id: "horizon-awaits-fallback",
    title: "keeps a tombstone while a fallback cannot hand off an older value",
    size: 4,
    replicationFactor: 3,
    async run(cluster) {
      const [node, , , fallback] = rankNodes(cluster, KEY);
      allowOnlyMetadata(cluster, [fallback]);
      await fallback.map.set(KEY, VALUE);
      await deleteKey(node);
      await passHours(3);
      assertKept(node);

      // The others have made their repair passes, and now lack only the report of the fallback.
      fallback.crash();
      await sleep(10 * SECOND_MS);
      await assertHeldUntilHealed(cluster, node);
    },
  },
  {
    id: "late-handoffs",
    title:
      "keeps a tombstone that a fallback hands off after the replicas have made their repair passes",
    size: 5,
    replicationFactor: 3,
    async run(cluster) {
      const [node, other, stale, withValue, withTombstone] = rankNodes(cluster, KEY);
      allowOnlyMetadata(cluster, [withValue, withTombstone]);
      await withValue.map.set(KEY, VALUE);
      await withTombstone.map.merge([{ key: KEY, version: nextVersion(Date.now()) }]);
      await skipHours(3);

      stale.crash();
      allowOnlyMetadata(cluster, [withValue]);
      await sleep(15 * SECOND_MS);
      assertPurged([withTombstone]);

      allowOnlyMetadata(cluster, [stale], [node, other]);
      await stale.start();
      await sleep(15 * SECOND_MS);
      await assertHeldUntilHealed(cluster, node);
    },
  },
  {
    id: "old-value-after-pass",
    title: "does not let an old value escape to a node that has already made its pass",
    size: 4,
    replicationFactor: 3,
    async run(cluster) {
      const [node, , , spare] = rankNodes(cluster, KEY);
      const entry = await put(node, { key: KEY, w: "all" });
      await deleteKey(node);
      await node.replicator.membership.holdHorizon({ id: "away", address: "away", isAlive: false });
      await skipHours(3);

      const push = encode("RepairRequest", { update: { entries: [entry] } });
      await assertFails(spare.replicator.handleRpc("Repair", push), "unavailable");

      // A replica that is bootstrapping takes the value, and so has to hold the horizon.
      allowOnlyMetadata(cluster, [spare]);
      await rebalanceTo(node, 4);
      await spare.replicator.handleRpc("Repair", push);
      await node.replicator.membership.releaseHorizon("away");
      await assertHeldUntilHealed(cluster, node);
    },
  },
  {
    id: "read-repair-after-pass",
    title: "does not let a late read repair leave an old value on a former replica",
    size: 4,
    async run(cluster) {
      const [node, , , former] = rankNodes(cluster, KEY);
      const entry = await put(node, { key: KEY, w: "all" });
      await deleteKey(node);
      await node.replicator.membership.holdHorizon({ id: "away", address: "away", isAlive: false });
      await skipHours(3);
      await rebalanceTo(node, 3);

      allowOnlyMetadata(cluster, [former]);
      const unacknowledged = await sendReplicate(former, [entry]);
      await node.replicator.membership.releaseHorizon("away");
      await sleep(10 * SECOND_MS);
      assertPurged([node]);

      cluster.network.heal();
      await sleep(20 * SECOND_MS);
      assertStored(cluster.nodes, { key: KEY, value: undefined });
      invariant(unacknowledged.length === 1, `${former.id} has acknowledged a dropped entry`);
    },
  },
  {
    id: "heartbeat-before-pass",
    title: "does not count a heartbeat towards a repair pass that began after it was sent",
    size: 2,
    async run({ network }, [node, peer]) {
      await put(node, { key: KEY, w: "all" });
      const hour = approachHour(12 * SECOND_MS);
      await sleep(10 * SECOND_MS);
      network.responseDelayMs = ({ name }) => (name === "Heartbeat" ? 4.5 * SECOND_MS : 0);
      await sleep(1.5 * SECOND_MS);

      network.shouldDrop = ({ name }) => name !== "GetTime" && refuse();
      await peer.map.merge([{ key: KEY, version: nextVersion(Date.now()) }]);
      await sleep(5 * SECOND_MS);
      await skipToSweep();
      invariant(
        node.map.repairedAt < hour,
        `${node.id} has made a repair pass that missed a delete`,
      );
    },
  },
  {
    id: "damage-during-pass",
    title: "begins a repair pass again if the store loses data that it has reconciled",
    size: 4,
    cacheBytes: 0,
    async run(_, [damaged, intact, absent]) {
      await put(damaged, { key: KEY, w: "all" });
      const hour = await beginRepairPasses(damaged);

      absent.crash();
      damaged.disk.corrupt(KEY, "index");
      await damaged.findCorruption();
      await sleep(20 * SECOND_MS);
      await skipToSweep();
      invariant(intact.map.repairedAt === hour, `${intact.id} has not finished its pass`);
      invariant(damaged.map.repairedAt < hour, `${damaged.id} has finished a void pass`);
    },
  },
  {
    id: "removal-before-hold",
    title: "keeps a tombstone if a node hears of a replacement before it has the hold",
    size: 3,
    async run(cluster, [node, replacer, absent]) {
      await deleteKey(node);
      await passHours(1);
      // The others have reconciled with this member, so only its report is missing.
      await beginRepairPasses(node);
      absent.crash();
      await skipToSweep();

      const release = cluster.network.hold(({ name }) => name === "SyncRoutingTable");
      await replacer.replicator.membership.holdHorizon({
        id: absent.id,
        address: absent.id,
        isAlive: false,
      });
      node.members.remove(absent.id);
      await sleep(3 * SECOND_MS);
      release();
      await assertHeldUntilHealed(cluster, node);
    },
  },
  {
    id: "delete-behind-horizon",
    title: "delivers a delete that an isolated node with a slow clock has dated before the horizon",
    size: 3,
    async run(cluster, [slow]) {
      await put(slow, { key: KEY, w: "all" });
      await skipHours(6);
      slow.crash();
      slow.clockOffsetMs = -5 * HOUR_MS;
      cluster.network.isolate([slow]);
      await slow.start();
      await sleep(10 * SECOND_MS);
      await slow.replicator.coordinator.execute({ op: "delete", key: KEY }, { w: "one" });

      slow.clockOffsetMs = 0;
      await assertHeldUntilHealed(cluster, slow);
    },
  },
  {
    id: "horizon-awaits-sweep",
    title: "keeps a tombstone while a replica has not swept the proposal that it overrules",
    size: 3,
    cacheBytes: 0,
    async run(cluster, [node]) {
      await node.replicator.coordinator.execute({ op: "increment", key: KEY, by: 1 });
      await deleteKey(node);
      for (const { disk } of cluster.nodes) {
        disk.shouldFailRead = (kind, row) => kind === "scan" && row.startsWith("h/");
      }
      await assertHeldUntilHealed(cluster, node);
    },
  },
  {
    id: "horizon-awaits-proposal",
    title: "keeps its tombstones while an expired proposal cannot be finished",
    size: 3,
    async run(cluster, [node]) {
      await deleteKey(node);
      const version = nextVersion(Date.now());
      const entry = { ...textEntry("proposed"), version };
      const value = encode("Proposal", { entry });
      await node.map.merge([{ key: internalKey("a", entry.key), version, value }]);
      cluster.network.shouldDrop = ({ name }) => name === "Paxos";
      // No repair during a sweep counts for a repair pass, so each hour needs time for a later one.
      for (let hour = 0; hour < 3; hour++) {
        await passHours(1);
        await sleep(80 * SECOND_MS);
      }
      await assertHeldUntilHealed(cluster, node);
    },
  },
  {
    id: "horizon-saved-first",
    title: "purges nothing by a horizon that a crash would make it forget",
    size: 3,
    async run(cluster, [node, peer]) {
      await deleteKey(node);
      await passHours(1);
      // The node makes its pass, but learns the horizon from a peer while its own loop runs on.
      peer.disk.extraLatencyMs = 10 * SECOND_MS;
      await passHours(1);
      cluster.network.shouldDrop = ({ from }) => from === node.id;
      node.saveLatencyMs = 20 * SECOND_MS;
      peer.disk.extraLatencyMs = 0;
      await sleep(15 * SECOND_MS);

      invariant(
        node.replicator.status.purgeHorizon === peer.map.purgeHorizon,
        "The horizons differ",
      );
      assertPurged([peer]);
      assertKept(node);
    },
  },
  {
    id: "replaced-member-holds-horizon",
    title: "keeps a tombstone for a replaced member, across restarts and a second replacement",
    ...REPLACING,
    async run(cluster) {
      const [node, absent] = rankNodes(cluster, KEY);
      await put(node, { key: KEY, w: "all" });
      await skipHours(2);
      await replace(cluster, absent);
      await absent.start();
      await assertBecomesHealthy(cluster.nodes);
      await replace(cluster, absent);
      await deleteKey(node);

      for (const other of cluster.nodes.filter(({ isUp }) => isUp)) {
        other.crash();
        await other.start();
      }
      await assertHeldUntilHealed(cluster, node);
    },
  },
  {
    id: "replaced-with-fast-clock",
    title: "does not measure a member's absence by a wrong time that it has confirmed alone",
    ...REPLACING,
    async run(cluster, [absent]) {
      await put(absent, { key: keyRankedFirstOn(cluster, absent), w: "all" });
      await replace(cluster, absent);
      absent.clockOffsetMs = YEAR_MS;
      cluster.network.isolate([absent]);
      await absent.start();
      await skipHours(2);

      cluster.network.heal();
      await assertBecomesHealthy(cluster.nodes);
      assertNoQuarantine(cluster.nodes);
    },
  },
  {
    id: "hold-before-removal",
    title: "keeps the hold of a member that some nodes still reach when it is replaced",
    size: 4,
    replicationFactor: 3,
    async run(cluster) {
      const [node, absent] = rankNodes(cluster, KEY);
      await node.replicator.membership.holdHorizon({
        id: absent.id,
        address: absent.id,
        isAlive: false,
      });
      await sleep(5 * SECOND_MS);
      absent.crash();
      node.members.remove(absent.id);
      await deleteKey(node);
      await assertHeldUntilHealed(cluster, node);
    },
  },
  {
    id: "hold-with-equal-names",
    title: "keeps the hold of a replaced member whose name other members share",
    ...REPLACING,
    async run(cluster) {
      const [node, absent] = rankNodes(cluster, KEY);
      cluster.nodes.forEach((clone) => (clone.name = "clone"));
      await put(node, { key: KEY, w: "all" });
      await replace(cluster, absent);
      await Object.assign(cluster.addNode(), { name: "clone" }).start();
      await deleteKey(node);
      await assertHeldUntilHealed(cluster, node);
    },
  },
  {
    id: "ephemeral-without-horizon",
    title: "of ephemeral nodes has no horizon and no alarm, and keeps tombstones for their week",
    size: 3,
    isEphemeral: true,
    async run(cluster, [node, absent]) {
      await deleteKey(node);
      await passHours(7);
      assertKept(node);
      await skipHours(7 * 24);
      assertPurged(cluster.nodes);

      absent.crash();
      await sleep(10 * SECOND_MS);
      const codes = (await node.replicator.status.issues()).map(({ code }) => code);
      invariant(!codes.includes("purge-horizon-held"), `${node.id} reports a held horizon`);
    },
  },
  holdEnds("forgotten", "is forgotten", (_, node, { id }) =>
    node.replicator.membership.releaseHorizon(id),
  ),
  holdEnds("lapsed", "has been away for a week", () => skipHours(7 * 24)),
  holdEnds("left", "returns and leaves", async (cluster, _, replaced) => {
    await replaced.start();
    await assertBecomesHealthy(cluster.nodes);
    await cluster.decommission(replaced);
  }),
  {
    id: "passes-in-future",
    title: "does not renew a withdrawn horizon from the repair passes that wrong clocks have dated",
    size: 3,
    clockOffsetsMs: [YEAR_MS, YEAR_MS, YEAR_MS],
    async run(cluster, [node]) {
      cluster.advanceClocks(-YEAR_MS);
      await sleep(10 * SECOND_MS);
      const { generation, timeMs } = node.replicator.membership.routingTable.horizon ?? {};
      invariant(generation === 1, `The horizon was withdrawn ${generation} times`);
      invariant(Number(timeMs) < Date.now(), "The horizon is still in the future");
    },
  },
  {
    id: "horizon-in-future",
    title: "purges neither early nor late after all clocks have been a year ahead",
    size: 3,
    async run(cluster, [node, stale]) {
      await put(node, { key: KEY, w: "all" });
      cluster.advanceClocks(YEAR_MS);
      await sleep(10 * SECOND_MS);
      invariant(
        Number(node.replicator.status.purgeHorizon) > Date.now(),
        "The horizon has not advanced",
      );

      stale.crash();
      cluster.advanceClocks(-YEAR_MS);
      await sleep(5 * SECOND_MS);
      await deleteKey(node);
      await assertHeldUntilHealed(cluster, node);
    },
  },
];

function holdEnds(
  id: string,
  event: string,
  cause: (cluster: SimulatedCluster, node: SimulatedNode, replaced: SimulatedNode) => Promise<void>,
): Scenario {
  return {
    id: `hold-${id}`,
    title: `purges tombstones again once a replaced member ${event}`,
    ...REPLACING,
    cacheBytes: 0,
    async run(cluster, [node, replaced]) {
      await replace(cluster, replaced);
      await cause(cluster, node, replaced);

      const members = cluster.nodes.filter(({ isUp }) => isUp);
      await assertBecomesHealthy(members);
      await deleteKey(node);
      await passHours(2);
      assertPurged(members);
    },
  };
}

/**
 * Returns an hour whose repair passes have reconciled everything, but wait for a register to
 * expire.
 */
async function beginRepairPasses({ replicator }: SimulatedNode): Promise<number> {
  const hour = approachHour(10 * SECOND_MS);
  await sleep(5 * SECOND_MS);
  await replicator.coordinator.execute({ op: "increment", key: "counter", by: 1 });
  await sleep(15 * SECOND_MS);
  return hour;
}

async function replace(cluster: SimulatedCluster, node: SimulatedNode): Promise<void> {
  node.crash();
  await assertBecomesHealthy(cluster.nodes.filter(({ isUp }) => isUp));
}

/** Keeps entries from moving between some nodes and others, by default all. */
function allowOnlyMetadata(
  { network, nodes }: SimulatedCluster,
  some: readonly SimulatedNode[],
  others = nodes,
): void {
  const allowed = ["Heartbeat", "GetTime", "SyncRoutingTable", "GetDigests"];
  network.shouldDrop = ({ name, from, to }) => {
    const isEnd = ({ id }: SimulatedNode) => id === from || id === to;
    return some.some(isEnd) && others.some(isEnd) && !allowed.includes(name) && refuse();
  };
}

/** Unlike a lost request, a refused one does not open the circuit for the other RPCs. */
function refuse(): never {
  throw new DndError("overloaded", "The peer is busy");
}

function assertKept({ id, disk }: SimulatedNode): void {
  invariant(disk.has(KEY), `${id} has purged the tombstone too early`);
}

/** Checks that a node keeps the tombstone of `KEY` during a fault, and not for long afterwards. */
async function assertHeldUntilHealed(cluster: SimulatedCluster, node: SimulatedNode) {
  await passHours(3);
  await sleep(10 * SECOND_MS);
  assertKept(node);

  cluster.network.heal();
  cluster.nodes.forEach(({ disk }) => (disk.shouldFailRead = () => false));
  await cluster.startAll();
  await assertBecomesHealthy(cluster.nodes);
  await passHours(3);
  assertPurged(cluster.nodes);
  assertNoQuarantine(cluster.nodes);
}
