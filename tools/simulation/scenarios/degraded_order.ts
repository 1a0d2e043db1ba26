// The order of a degraded write and the updates that it has missed, or that have missed it.
import type { Entry } from "@dnd/protocol";
import { ClientRequest } from "@dnd/replication";
import { derivedVersion, markDegraded, nextVersion, withBallot } from "@dnd/store/replica";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import { assertBecomesHealthy } from "../cluster/health.ts";
import type { Rpc } from "../cluster/network.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { assertFitForClients, expireRegisters } from "../cluster/registers.ts";
import type { RepeatableWrite } from "../history/repeating_client.ts";
import { invariant } from "../invariant_violation.ts";
import { SECOND_MS, sleep, waitUntil } from "../virtual_time.ts";
import { assertFails, assertStored } from "./assertions.ts";
import {
  ADD_ONE,
  assertValue,
  DELETE,
  keyed,
  putOf,
  send,
  sendPartly,
  timed,
  withCopies,
} from "./copies.ts";
import { KEY, rankNodes, textEntry } from "./fixtures.ts";
import type { Scenario } from "./scenario.ts";

const RECOVERY = { timeoutMs: 120 * SECOND_MS };
const POLLING = { ...RECOVERY, intervalMs: SECOND_MS };
const RECONNECT_MS = 12 * SECOND_MS;

/** Large enough to be offered before it is sent. */
const LARGE_TEXT = "x".repeat(100_000);

/** The number of ways to give each of three replicas one of three versions. */
const ARRANGEMENT_COUNT = 27;

/** Sends a write without a level, which must be degraded. */
async function sendDegraded(node: SimulatedNode, write: RepeatableWrite): Promise<Entry> {
  const request = new ClientRequest();
  const { entry } = await node.replicator.coordinator.execute(write, { request });
  invariant(request.isDegraded, `A ${write.op} on ${node.id} was not degraded`);
  return assertFitForClients(entry);
}

/**
 * Cuts a node off when it sends its next write. The returned function delivers that write to the
 * replicas, as a proxy would once the link is back.
 */
function failAtFirstWrite(cluster: SimulatedCluster, node: SimulatedNode): () => Promise<void> {
  const firstWrites = new Map<string, Uint8Array>();
  cluster.network.shouldDrop = ({ name, from, to, body }) => {
    if (name === "Replicate" && from === node.id) {
      cluster.network.isolate([node]);
      firstWrites.getOrInsert(to, body);
    }
    return false;
  };

  return async () => {
    invariant(firstWrites.size > 0, "No write was on its way");
    for (const receiver of cluster.nodes.filter(({ id }) => firstWrites.has(id))) {
      const body = firstWrites.get(receiver.id) as Uint8Array;
      await receiver.replicator.handleRpc("Replicate", body, node.id);
    }
  };
}

function claim(key: string, owner: string) {
  return { op: "put", ...textEntry(key, owner), ifNoneMatch: "*" } as const;
}

/** Returns the version of an update that is dated at `time`. */
function updateOf(base: string, time: number): string {
  return derivedVersion(time, withBallot(base, nextVersion(time)));
}

/** Ends all faults, and waits until every node has the same version of each key. */
async function converge(cluster: SimulatedCluster, keys: readonly string[]): Promise<void> {
  cluster.network.heal();
  await cluster.startAll();
  const isAgreed = (key: string) =>
    new Set(cluster.nodes.map(({ disk }) => disk.versionOf(key))).size === 1;
  await waitUntil(() => keys.every(isAgreed), POLLING);
  const divergent = keys.filter((key) => !isAgreed(key));
  invariant(divergent.length === 0, `The replicas of ${divergent.join(", ")} did not converge`);
  await assertBecomesHealthy(cluster.nodes, RECOVERY);
}

export const DEGRADED_ORDER_SCENARIOS: readonly Scenario[] = [
  {
    id: "updates-after-degraded-writes",
    title: "keeps the updates that are later than the writes of a lone node, and only those",
    size: 3,
    async run(cluster, [lone, second, third]) {
      await send(second, { op: "increment", key: "reset", by: 8 }, { w: "all" });
      second.crash();
      third.crash();
      await sendDegraded(lone, { op: "delete", key: "claim" });
      for (const key of [KEY, "reset"]) {
        await sendDegraded(lone, { op: "put", ...textEntry(key, "0") });
      }
      lone.crash();

      await Promise.all([second.start(), third.start()]);
      await sleep(RECONNECT_MS);
      await send(second, claim("claim", "alice"));
      await send(third, { op: "increment", key: KEY, by: 100 });

      // A quorum that includes the lone node must decide alike before any repair.
      const release = cluster.network.hold(({ name }) => name === "ListVersions");
      await lone.start();
      await sleep(RECONNECT_MS);
      await assertFails(send(lone, claim("claim", "bob")), "precondition-failed");
      await assertValue(lone, 100);
      release();

      await converge(cluster, ["claim", KEY, "reset"]);
      assertStored(cluster.nodes, { key: "claim", value: "alice" });
      await assertValue(lone, 100);
      assertStored(cluster.nodes, { key: "reset", value: "0" });
    },
  },
  ...[3, 5].map((size) => ({
    id: `link-fails-between-round-trips-of-${size}`,
    title: `keeps the updates after a write that degrades once it is sent, on ${size} nodes`,
    size,
    replicationFactor: 3,
    async run(cluster: SimulatedCluster) {
      const ranking = rankNodes(cluster, KEY);
      const [writer, isolated] = [ranking[0], ranking[size - 1] as SimulatedNode];
      await send(writer, putOf(100), { w: "all" });
      const deliverHeldWrites = failAtFirstWrite(cluster, isolated);

      await sendDegraded(isolated, putOf(100));
      await sleep(5 * SECOND_MS);
      await send(writer, { op: "increment", key: KEY, by: -30 });
      await deliverHeldWrites();

      cluster.network.heal();
      await sleep(RECONNECT_MS);
      await assertBecomesHealthy(cluster.nodes, RECOVERY);
      assertStored(ranking.slice(0, 3), { key: KEY, value: 70 });
    },
  })),
  {
    id: "slow-write-beside-updates",
    title: "stores a write on a majority although it takes seconds to arrive, beside updates",
    size: 5,
    replicationFactor: 3,
    async run(cluster) {
      const [updater, , , writer] = rankNodes(cluster, KEY);
      const isSlow = ({ name, from }: Rpc) => name === "Replicate" && from === writer.id;
      cluster.network.serviceDelayMs = (rpc) => (isSlow(rpc) ? 700 : 0);
      let isWriting = true;
      const updating = (async () => {
        while (isWriting) {
          await send(updater, ADD_ONE);
        }
      })();

      const request = new ClientRequest();
      const writing = writer.replicator.coordinator.execute(putOf(1_000_000), { request });
      await writing.finally(() => (isWriting = false));
      await updating;

      invariant(!request.isDegraded, "A slow write was degraded");
      const { entry } = await send(updater, ADD_ONE);
      invariant(Number(Buffer.from(entry.value ?? [])) > 1_000_000, "A slow write was lost");
    },
  },
  {
    id: "repair-of-degraded-write",
    title: "replaces a degraded write by a later update without any read",
    size: 3,
    async run(cluster, [isolated, writer]) {
      cluster.network.isolate([isolated]);
      await sendDegraded(isolated, putOf(0));
      await send(writer, claim(KEY, LARGE_TEXT));
      // Lose the hints, so that only anti-entropy is left.
      isolated.crash();
      writer.crash();

      await converge(cluster, [KEY]);
      assertStored(cluster.nodes, { key: KEY, value: LARGE_TEXT });
    },
  },
  {
    id: "degraded-write-after-fast-clock",
    title: "lets a degraded write replace an update that is dated ahead, or refuses its timestamp",
    size: 3,
    async run(cluster, [isolated]) {
      const version = updateOf(nextVersion(Date.now() - SECOND_MS), Date.now() + 30 * SECOND_MS);
      for (const { map } of cluster.nodes) {
        await map.merge([{ ...textEntry(KEY, "8"), version }]);
      }
      cluster.network.isolate([isolated]);

      await assertFails(sendDegraded(isolated, timed(isolated, putOf(1))), "superseded");
      await sendDegraded(isolated, putOf(2));
      await converge(cluster, [KEY]);
      await assertValue(isolated, 2);
    },
  },
  {
    id: "repeat-of-degraded-write",
    title: "accepts the repeat of a degraded write, and drops the mark once a majority has it",
    size: 3,
    async run(cluster, [isolated, writer]) {
      cluster.network.isolate([isolated]);
      const put = timed(isolated, putOf(1));
      const { version } = await sendDegraded(isolated, put);
      await sendDegraded(isolated, put);
      await send(writer, put);

      await converge(cluster, [KEY]);
      invariant(writer.disk.versionOf(KEY) === version, "A quorum write counts as degraded");
      await sleep(RECONNECT_MS);
      await send(writer, ADD_ONE, { w: "all" });
      cluster.network.isolate([isolated]);
      await sendDegraded(isolated, put);
      invariant(isolated.map.get(KEY) === 2, "The repeat of a write has undone an update");
    },
  },
  {
    id: "cycle-of-versions",
    title: "converges although a write, a degraded write and an update each supersede another",
    size: 3,
    async run(cluster) {
      const now = Date.now();
      const cycle = [
        nextVersion(now - 3),
        markDegraded(nextVersion(now - 2)),
        updateOf(nextVersion(now - 4), now - 1),
      ];
      const keys = Array.from({ length: 4 * ARRANGEMENT_COUNT }, (_, index) => `cycle/${index}`);
      const merges = cluster.nodes.map(({ map }, replica) => {
        const entries = keys.map((key, arrangement) => {
          const version = cycle[Math.floor(arrangement / 3 ** replica) % 3] as string;
          return { ...textEntry(key, version), version };
        });
        return map.merge(entries);
      });
      await Promise.all(merges);

      // Reads repair half of the keys, in competition with anti-entropy and with each other.
      const reads = cluster.nodes.flatMap(({ replicator }) =>
        keys
          .slice(keys.length / 2)
          .map((key) => replicator.coordinator.execute({ op: "get", key }, { r: "all" })),
      );
      await Promise.all(reads);
      await converge(cluster, keys);
    },
  },
  withCopies(
    "degraded-write-before-commit",
    "finishes an update whose commit an earlier degraded write has overtaken",
    async (stage, [isolated, second, , writer]) => {
      const { network } = stage.cluster;
      network.isolate([isolated]);
      await sendDegraded(isolated, putOf(100));
      const increment = keyed(writer, ADD_ONE);
      await sendPartly(stage, writer, increment, { step: "write", reaching: [] });
      network.heal();
      await sleep(RECONNECT_MS);

      // The repeat finds its receipt, and reports that the update was applied.
      await send(isolated, increment);
      await assertValue(second, 1);
    },
  ),
  withCopies(
    "degraded-delete-before-sweep",
    "lets no abandoned proposal undo a degraded delete when its register is swept",
    async (stage, [isolated, second, third, writer]) => {
      const { cluster } = stage;
      const { version } = (await send(writer, putOf(1), { w: "all" })).entry;
      stage.holdAntiEntropy();
      cluster.network.isolate([isolated]);
      await sendDegraded(isolated, DELETE);
      await sendPartly(stage, writer, ADD_ONE, { step: "accept", reaching: [second] });

      // Only the sweeper's own round learns of the delete.
      isolated.crash();
      third.crash();
      cluster.network.heal();
      await isolated.start();
      await sleep(RECONNECT_MS);
      await expireRegisters(cluster);
      const isRepaired = () => second.disk.versionOf(KEY) !== version;
      invariant(await waitUntil(isRepaired, POLLING), "The sweep has not run a round");
      await sleep(RECONNECT_MS);
      await assertValue(second, undefined);
    },
  ),
];
