// Proposals give up their values once these are committed, and lose nothing else. A record that
// would not fit into its register is never proposed.
import type { TransactionOperation } from "@dnd/replication";
import { nextVersion } from "@dnd/store/replica";
import { tolerateFault } from "../../cluster/errors.ts";
import type { SimulatedNode } from "../../cluster/node.ts";
import { assertRegistersDisappear, assertRegistersShrink } from "../../cluster/registers.ts";
import { idempotencyKeyAt } from "../../history/repeating_client.ts";
import { SECOND_MS, sleep } from "../../virtual_time.ts";
import { assertFails } from "../assertions.ts";
import type { Nodes, Scenario } from "../scenario.ts";
import { assertCounts, BALLAST, SETTLE_MS, STEP_MS, TransactionStage } from "./stage.ts";

const add = (key: string) => ({ op: "increment", key }) as const;
const MIB = 1024 * 1024;
const LARGE = [add("a"), add("b"), BALLAST];

export const SHRINKING_SCENARIOS: readonly Scenario[] = [
  shrinking(
    "record",
    "keeps no copy of the values of a transaction, even on a replica that was down",
    async ({ cluster }, [node, , absent]) => {
      await transact(node, LARGE);
      absent.crash();
      await transact(node, LARGE);
      await assertRegistersShrink(cluster.nodes);

      await absent.start();
      await assertRegistersShrink(cluster.nodes, 30 * SECOND_MS);
      await assertCounts(absent, { a: 2, b: 2 });
    },
  ),
  shrinking(
    "missed",
    "undoes nothing when a replica returns that has missed the end of a transaction",
    async (stage, [node, peer, absent]) => {
      const to = [absent];
      const releases = (["write", "resolution", "end"] as const).map((step) =>
        stage.hold(step, { to }),
      );
      await transact(node, LARGE);
      absent.crash();
      releases.forEach((release) => release());
      await assertRegistersShrink(stage.cluster.nodes);
      await transact(peer, [{ op: "delete", key: "a" }, add("b")]);

      await absent.start();
      await assertRegistersShrink(stage.cluster.nodes, 30 * SECOND_MS);
      await assertRegistersDisappear(stage.cluster);
      await assertCounts(absent, { a: 0, b: 2 });
    },
  ),
  shrinking(
    "settled",
    "keeps the values of a record until a settler has committed them, and no longer",
    async (stage, [node, peer]) => {
      stage.holdAntiEntropy();
      stage.hold("write", { from: [node] });
      transact(node, LARGE).catch(tolerateFault);
      await sleep(SETTLE_MS);
      node.crash();

      await assertRegistersShrink(stage.cluster.nodes, 5 * SECOND_MS);
      await assertCounts(peer, { a: 1, b: 1 });
    },
  ),
  shrinking(
    "outcome",
    "does not run a transaction again whose record has shrunk before its coordinator looks",
    async (stage, [node, peer, third]) => {
      stage.holdAntiEntropy();
      const release = stage.hold("decide", { from: [node] });
      const outcome = transact(node, LARGE);
      await sleep(STEP_MS);
      const resume = stage.hold("settle", { to: [third] });
      await transact(peer, [add("a")]);
      resume();
      await assertRegistersShrink(stage.cluster.nodes);

      release();
      await outcome;
      await assertCounts(peer, { a: 2, b: 1 });
    },
  ),
  shrinking(
    "receipts",
    "recognizes a repeat by a record that has shrunk, if the resolutions were lost",
    async (stage, [node, peer]) => {
      const idempotencyKey = idempotencyKeyAt(Date.now());
      stage.holdAntiEntropy();
      stage.hold("resolution", { from: [node] });
      await transact(node, LARGE, idempotencyKey);
      await assertRegistersShrink(stage.cluster.nodes);
      node.crash();

      await transact(peer, LARGE, idempotencyKey);
      await assertCounts(peer, { a: 1, b: 1 });
    },
  ),
  shrinking(
    "update",
    "keeps the receipt of an update, and no copy of its value",
    async ({ cluster }, [node, peer]) => {
      const update = { ...BALLAST, idempotencyKey: idempotencyKeyAt(Date.now()) };
      await node.replicator.coordinator.execute(update);
      await assertRegistersShrink(cluster.nodes);

      await peer.replicator.coordinator.execute({ op: "delete", key: BALLAST.key });
      await peer.replicator.coordinator.execute(update);
      await assertCounts(peer, { [BALLAST.key]: 0 });
    },
  ),
  {
    id: "transaction-record-too-large",
    title: "refuses a transaction whose names and new values fit into a record only separately",
    size: 1,
    async run(_, [node]) {
      const longKeys = Array.from({ length: 1_100 }, (_, at) => String(at).padEnd(2_000, "x"));
      const version = nextVersion(Date.now());
      await node.map.merge(longKeys.map((key) => ({ key, version, value: Buffer.from("1") })));

      await assertFails(writeFirst(node, ["written", ...longKeys], 15 * MIB), "value-too-large");
      await assertCounts(node, { written: 0 });
    },
  },
  {
    id: "transaction-shared-record-too-large",
    title: "gives each transaction its own record if their results fit only separately",
    size: 1,
    async run(_, [node]) {
      // The first one occupies the shared key, so that the others wait for the same round.
      const sizes = [1, 3 * MIB, 15 * MIB];
      await Promise.all(sizes.map((bytes, at) => writeFirst(node, [`part${at}`, "shared"], bytes)));
      await assertCounts(node, { part0: 1, part1: 1, part2: 1 });
    },
  },
];

/** Reads some keys, and gives the first a value of this size, which counts as 1. */
function writeFirst(
  node: SimulatedNode,
  keys: [string, ...string[]],
  bytes: number,
): Promise<void> {
  const next = { value: Buffer.from("1".padEnd(bytes)) };
  const change = () => ({ changes: new Map([[keys[0], { next }]]), result: undefined });
  return node.replicator.coordinator.modifyKeys(keys, change);
}

function shrinking(
  id: string,
  title: string,
  script: (stage: TransactionStage, nodes: Nodes) => Promise<void>,
): Scenario {
  return {
    id: `transaction-shrinking-${id}`,
    title,
    size: 3,
    run: (cluster, nodes) => script(new TransactionStage(cluster, ["a", "b"]), nodes),
  };
}

function transact(
  { replicator }: SimulatedNode,
  operations: readonly TransactionOperation[],
  idempotencyKey?: string,
): Promise<unknown> {
  return replicator.coordinator.transact(operations, { idempotencyKey });
}
