// Transactions that crashes interrupt, and intents that outlive a process or move to other nodes.
import { decode, encode } from "@dnd/protocol";
import type { SimulatedCluster } from "../../cluster/cluster.ts";
import { assertBecomesHealthy } from "../../cluster/health.ts";
import type { SimulatedNode } from "../../cluster/node.ts";
import {
  assertFitForClients,
  assertNoIntents,
  assertRegistersDisappear,
} from "../../cluster/registers.ts";
import { Watcher } from "../../cluster/watcher.ts";
import { invariant } from "../../invariant_violation.ts";
import { endSimulation, SECOND_MS, sleep } from "../../virtual_time.ts";
import { type Scenario, withFiles } from "../scenario.ts";
import {
  add,
  read,
  RECOVERY_MS,
  SETTLE_MS,
  stepsOf,
  transaction,
  transactionScenario,
  TransactionStage,
} from "./stage.ts";

/** How long nodes may take after a start until they serve requests. */
const START_MS = 5 * SECOND_MS;

const INTENT_ON_NEW_REPLICA: Scenario = {
  id: "transaction-intent-on-new-replica",
  title: "reports an intent that a new replica has got with its partitions",
  size: 3,
  async run(cluster, [coordinator, other]) {
    const stage = new TransactionStage(cluster, ["x", "y"]);
    stage.hold("settle");
    const request = transaction(add("x"), add("y"));
    await stage.interrupt(coordinator, request, { step: "write", reaching: [] });
    await coordinator.start();

    const newcomer = cluster.addNode();
    await newcomer.start();
    await sleep(15 * SECOND_MS);
    await assertPending(newcomer, "x");

    await stage.finish(15 * SECOND_MS);
    await stage.verify(other);
  },
};

export const RECOVERY_SCENARIOS: readonly Scenario[] = [
  ...[
    { place: "among its replicas", size: 3 },
    { place: "in replica groups", size: 6, replicationFactor: 3, groups: [..."aaabbb"] },
  ].map(({ place, ...shape }): Scenario => ({
    id: `transaction-coordinator-dies-${shape.size}`,
    title: `makes a transaction whole in two seconds, wherever its coordinator dies ${place}`,
    ...shape,
    async run(cluster, [coordinator, observer]) {
      const watcher = await Watcher.start(observer);
      await interruptEverywhere(cluster, coordinator, async (keys) => {
        coordinator.crash();
        await sleep(RECOVERY_MS - SETTLE_MS);

        await assertNoIntents(cluster.nodes, 0);
        const listed = await assertListedWhole(observer, keys);
        const watched = keys.filter((key) => watcher.changes.some((each) => each.key === key));
        invariant(String(watched) === String(listed), `A watch has [${watched}] of [${listed}]`);
      });
      watcher.stop();
    },
  })),
  {
    id: "transaction-power-failure",
    title: "makes a transaction whole after all nodes have crashed, at any of its steps",
    size: 4,
    replicationFactor: 3,
    async run(cluster, [coordinator, observer]) {
      await interruptEverywhere(cluster, coordinator, async (keys) => {
        cluster.nodes.forEach((node) => node.crash());
        await cluster.startAll();

        await assertNoIntents(cluster.nodes, START_MS);
        await assertListedWhole(observer, keys);
      });
    },
  },
  ...["before", "after"].map((moment) =>
    transactionScenario(
      `intent-${moment}-scan`,
      `reports an intent from before a crash, ${moment} the replica has scanned its registers`,
      async (stage, { x, y, onX, coordinator }) => {
        const [replica] = onX;
        stage.hold("settle");
        await stage.interrupt(coordinator, transaction(add(x), add(y)), {
          step: "write",
          reaching: onX,
        });
        replica.crash();
        replica.disk.scanLatencyMs = moment === "before" ? 2 * SECOND_MS : 0;
        await replica.start();
        await sleep(SECOND_MS);

        await assertPending(replica, x);
        replica.disk.scanLatencyMs = 0;
        await stage.finish(15 * SECOND_MS);
      },
    ),
  ),
  INTENT_ON_NEW_REPLICA,
  withFiles(INTENT_ON_NEW_REPLICA),
  transactionScenario(
    "during-rebalancing",
    "keeps a decision and its intents while all their replicas leave",
    async (stage, { x, y, onX, onY, coordinator, rival }) => {
      const { cluster } = stage;
      const resume = stage.hold("settle");
      await stage.interrupt(coordinator, transaction(add(x), add(y)), {
        step: "write",
        reaching: onX,
      });
      await Promise.all([coordinator, cluster.addNode()].map((node) => node.start()));
      await sleep(START_MS);
      await Promise.all([...onX, ...onY].map((node) => cluster.decommission(node)));
      await assertBecomesHealthy(cluster.nodes);
      await assertPending(rival, x);

      resume();
      await stage.finish(15 * SECOND_MS);
      await stage.expect(rival, read(y), 1);
      await assertRegistersDisappear(cluster);
    },
  ),
];

/**
 * Runs transactions on new keys, and lets each send one RPC more than the last, until one sends
 * all.
 *
 * @param strike crashes the coordinator at least, and checks how the others recover
 */
async function interruptEverywhere(
  cluster: SimulatedCluster,
  coordinator: SimulatedNode,
  strike: (keys: readonly string[]) => Promise<void>,
): Promise<void> {
  const { network } = cluster;
  let isInterrupted = true;

  for (let limit = 0; isInterrupted; limit++) {
    const keys = ["a", "b", "c"].map((name) => `${limit}/${name}`) as [string, ...string[]];
    const stage = new TransactionStage(cluster, keys);
    let sentCount = 0;
    network.shouldDrop = (rpc) =>
      rpc.from === coordinator.id && stepsOf(rpc).length > 0 && ++sentCount > limit;
    stage.call(coordinator, transaction(...keys.map(add))).catch(endSimulation);
    await sleep(SETTLE_MS);

    isInterrupted = sentCount > limit;
    network.heal();
    await strike(keys);
    await cluster.startAll();
    await sleep(RECOVERY_MS);
    await stage.verify(coordinator);
  }
}

/** Checks that a list, which settles nothing, has all of some keys or none. Returns those. */
async function assertListedWhole(
  { replicator }: SimulatedNode,
  keys: readonly string[],
): Promise<string[]> {
  const query = { prefix: "", after: "", limit: 1_000, includeValues: false, r: "quorum" } as const;
  const { entries } = await replicator.coordinator.list(query);
  const listed = entries
    .map((entry) => assertFitForClients(entry).key)
    .filter((key) => keys.includes(key));
  invariant(listed.length % keys.length === 0, `A list has only [${listed}] of [${keys}]`);
  return listed;
}

async function assertPending({ id, replicator }: SimulatedNode, key: string): Promise<void> {
  const response = await replicator.handleRpc("Read", encode("ReadRequest", { keys: [key] }));
  const { pending } = decode("ReadResponse", response);
  invariant(pending.length > 0, `${id} does not report the intent of "${key}"`);
}
