// That transactions end, and at what cost: nobody starves, and no work is done again for each key.
import { decode } from "@dnd/protocol";
import type { TransactionOperation } from "@dnd/replication";
import type { SimulatedCluster } from "../../cluster/cluster.ts";
import { tolerateFault } from "../../cluster/errors.ts";
import type { SimulatedNode } from "../../cluster/node.ts";
import { assertRegistersDisappear } from "../../cluster/registers.ts";
import { invariant } from "../../invariant_violation.ts";
import { SECOND_MS, sleep } from "../../virtual_time.ts";
import { keysStoredOnlyOn } from "../fixtures.ts";
import type { Scenario } from "../scenario.ts";
import {
  add,
  read,
  SETTLE_MS,
  type MessageKind,
  STEP_MS,
  stepsOf,
  transaction,
  transactionScenario,
  TransactionStage,
  write,
} from "./stage.ts";

const MIB = 1024 * 1024;

export const PROGRESS_SCENARIOS: readonly Scenario[] = [
  transactionScenario(
    "shared-counter",
    "decides the transactions that wait for one counter in one round",
    async (stage, { x, coordinator }) => {
      const countOf = countMessages(stage.cluster);
      await Promise.all(keysNamed("order", 10).map((key) => addToAll(coordinator, [x, key])));

      assertAtMost(countOf("decide"), 3, "copies of a decision were sent");
      // The history knows nothing of those increments.
      await coordinator.replicator.coordinator.execute({ op: "delete", key: x }, { w: "quorum" });
    },
  ),
  transactionScenario(
    "clean-end",
    "leaves a settler no work after a transaction, even one whose intent was outbid",
    async (stage, { x, y, onY, coordinator, rival }) => {
      const countOf = countMessages(stage.cluster);
      stage.hold("intent", { to: onY });
      await stage.begin(coordinator, transaction(add(x), add(y)));
      await stage.expect(rival, add(y), 1);
      await stage.finish();
      await assertRegistersDisappear(stage.cluster);

      assertAtMost(countOf("settle"), 0, "Prepares of a record were sent");
    },
  ),
  transactionScenario(
    "stream-of-unavailable-keys",
    "decides an update while transactions on unavailable keys keep joining its queue",
    async (stage, { x, y, onY, coordinator }) => {
      onY.forEach((node) => node.crash());
      await sleep(15 * SECOND_MS);
      const countOf = countMessages(stage.cluster);
      const doomed = keysStoredOnlyOn(stage.cluster, onY).slice(0, 5);
      let isWaiting = true;
      const clients = [y, ...doomed].map(async (key) => {
        while (isWaiting) {
          await addToAll(coordinator, [x, key]).catch(tolerateFault);
        }
      });
      const { status } = await stage.call(coordinator, add(x), 2 * SECOND_MS);
      isWaiting = false;
      const prepareCount = countOf("prepare", x);
      await Promise.all(clients);

      invariant(status === "ok", `The update is ${status}`);
      // One round finds the unavailable keys, and the next decides. A third is allowed for.
      assertAtMost(prepareCount, 3 * 3, "Prepares of the counter were sent");
      await stage.cluster.startAll();
      await sleep(15 * SECOND_MS);
    },
  ),
  {
    id: "transaction-with-many-abandoned-intents",
    title: "settles a transaction once on each node, however many intents it has placed",
    size: 4,
    replicationFactor: 3,
    async run(cluster, [coordinator]) {
      const keys = keysNamed("row", 60);
      const stage = new TransactionStage(cluster, ["x"]);
      const request = transaction(...keys.map(add));
      await stage.interrupt(coordinator, request, { step: "write", reaching: [] });
      const countOf = countMessages(cluster);
      await stage.finish();

      // Each of the three survivors may need two rounds on the three replicas of the record.
      assertAtMost(countOf("decide"), 3 * 2 * 3, "copies of the decision were sent");
    },
  },
  transactionScenario(
    "large-values",
    "waits longer for a transaction that has large values to store",
    async (stage, { x, y, coordinator, rival }) => {
      stage.cluster.network.serviceDelayMs = (rpc) =>
        rpc.from === coordinator.id && stepsOf(rpc).includes("decide") ? SETTLE_MS : 0;
      const countOf = countMessages(stage.cluster);
      const running = coordinator.replicator.coordinator.transact([
        { op: "get", key: x },
        { op: "put", key: `${y}/file`, value: Buffer.alloc(2 * MIB) },
      ]);
      await sleep(STEP_MS);
      await stage.expect(rival, write(x, 5), 5);
      await running;

      assertAtMost(countOf("settle"), 0, "Prepares of a record were sent");
    },
  ),
  {
    id: "transaction-shared-round-of-large-values",
    title: "places intents only for those transactions that fit into the decision of their round",
    size: 2,
    async run(cluster, [coordinator]) {
      const files = keysNamed("file", 2);
      const value = Buffer.alloc(5 * MIB);
      for (const key of files) {
        await coordinator.replicator.coordinator.execute({ op: "put", key, value }, { w: "all" });
      }

      const countOf = countMessages(cluster);
      const touchAndCount = (file: string) =>
        coordinator.replicator.coordinator.transact([
          ...["total", ...keysNamed(file, 16)].map(toIncrement),
          { op: "touch", key: file },
        ]);
      await Promise.all(files.map(touchAndCount));
      assertAtMost(countOf("intent", files[1]), 1, "intents of the second file were sent");
    },
  },
  transactionScenario(
    "slow-prepares",
    "finishes competing transactions whose Prepares take far longer than their intents",
    async (stage, { x, y, coordinator, rival }) => {
      stage.cluster.network.responseDelayMs = (rpc) =>
        stepsOf(rpc).includes("prepare") ? 1.5 * SECOND_MS : 0;
      const request = transaction(read(x), add(y));
      const { outcome } = await stage.begin(coordinator, request, 0.75 * SECOND_MS);
      const outcomes = await Promise.all([outcome, stage.call(rival, request)]);

      invariant(
        outcomes.some(({ status }) => status === "ok"),
        "Both transactions have failed",
      );
      stage.cluster.network.responseDelayMs = () => 0;
    },
  ),
  transactionScenario(
    "update-among-transactions",
    "decides an update of a key that the transactions of another node keep taking",
    async (stage, { x, y, coordinator, rival }) => {
      // The rival learns that a transaction has ended only once the next one has its intents.
      const { network } = stage.cluster;
      network.serviceDelayMs = (rpc) => (stepsOf(rpc).includes("decide") ? STEP_MS : 0);
      network.responseDelayMs = ({ name }) => (name === "Read" ? STEP_MS / 3 : 0);
      let isWaiting = true;
      const stream = async () => {
        while (isWaiting) {
          await coordinator.replicator.coordinator.transact([
            { op: "get", key: x },
            toIncrement(`${y}/count`),
          ]);
        }
      };
      const running = stream();
      await sleep(STEP_MS / 2);
      const { status } = await stage.call(rival, add(x), 2 * SECOND_MS);
      isWaiting = false;
      await running;

      invariant(status === "ok", `The update is ${status}`);
    },
  ),
];

function keysNamed(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, index) => `${prefix}/${index}`);
}

function toIncrement(key: string): TransactionOperation {
  return { op: "increment", key };
}

function addToAll({ replicator }: SimulatedNode, keys: readonly string[]): Promise<unknown> {
  return replicator.coordinator.transact(keys.map(toIncrement));
}

/** Returns a function that counts the answered Paxos messages of a step, by default on all keys. */
function countMessages({ network }: SimulatedCluster): (step: MessageKind, key?: string) => number {
  const seen: { step: MessageKind | undefined; key: string }[] = [];
  network.onResponse = (rpc) => {
    if (rpc.name === "Paxos") {
      const steps = stepsOf(rpc);
      const { messages } = decode("PaxosRequest", rpc.body);
      seen.push(...messages.map(({ key }, position) => ({ step: steps[position], key })));
    }
  };
  return (step, key) =>
    seen.filter((each) => each.step === step && each.key === (key ?? each.key)).length;
}

function assertAtMost(count: number, limit: number, what: string): void {
  invariant(count <= limit, `${count} ${what}, and at most ${limit} are needed`);
}
