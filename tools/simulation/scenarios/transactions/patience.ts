// Transactions whose intents ask others to wait for longer than a recovery may take.
import { ClientRequest } from "@dnd/replication";
import type { SimulatedNode } from "../../cluster/node.ts";
import { assertNoIntents } from "../../cluster/registers.ts";
import { invariant } from "../../invariant_violation.ts";
import { SECOND_MS, sleep } from "../../virtual_time.ts";
import type { Scenario } from "../scenario.ts";
import {
  add,
  assertValues,
  type Cast,
  read,
  RECOVERY_MS,
  SETTLE_MS,
  STEP_MS,
  stepsOf,
  transaction,
  transactionScenario,
  type TransactionStage,
  write,
} from "./stage.ts";

/** Two of these are close to the limit of a transaction. */
const LARGE_VALUE_BYTES = 7.5 * 2 ** 20;

/** More intents than a replica watches one by one within two seconds. */
const WIDE_KEY_COUNT = 5_000;

const DEATHS: Record<string, (stage: TransactionStage, cast: Cast) => unknown> = {
  crashes: (_, { coordinator }) => coordinator.crash(),
  hangs: ({ cluster }, { coordinator }) => cluster.network.stall(coordinator, 5 * SECOND_MS),
  async restarts(_, { coordinator }) {
    coordinator.crash();
    await coordinator.start();
  },
};

export const PATIENCE_SCENARIOS: readonly Scenario[] = [
  ...Object.entries(DEATHS).map(([death, strike]) =>
    transactionScenario(
      `slow-coordinator-${death}`,
      `makes a slow transaction whole in two seconds if its coordinator ${death}`,
      async (stage, cast) => {
        const { x, y, onY, coordinator, rival } = cast;
        const resume = stage.hold("write", { from: [coordinator], to: onY });
        await beginSlowly(stage, cast);

        await Promise.all([strike(stage, cast), sleep(RECOVERY_MS)]);
        await assertNoIntents(stage.cluster.nodes, 0);
        await stage.expect(rival, transaction(read(x), read(y)), 1, 1);
        resume();
      },
    ),
  ),
  transactionScenario(
    "large-coordinator-crashes",
    "frees the keys of the largest transaction in two seconds if its coordinator crashes",
    async (stage, { x, y, coordinator }) => {
      stage.hold("decide", { from: [coordinator] });
      void putLarge(coordinator, [x, y]);
      await sleep(STEP_MS);

      coordinator.crash();
      await assertNoIntents(stage.cluster.nodes, RECOVERY_MS);
    },
  ),
  transactionScenario(
    "slow-coordinator-lives",
    "does not abort a slow transaction while its coordinator answers probes",
    async (stage, cast) => {
      const { network } = stage.cluster;
      let settleCount = 0;
      network.shouldDrop = (rpc) => {
        settleCount += Number(stepsOf(rpc).includes("settle"));
        return false;
      };
      const resume = stage.hold("decide", { from: [cast.coordinator] });
      const { outcome } = await beginSlowly(stage, cast);

      await sleep(RECOVERY_MS);
      resume();
      assertValues(await outcome, [1, 1]);
      invariant(settleCount === 0, "Others have settled the transaction of a live coordinator");
    },
  ),
  transactionScenario(
    "large-coordinator-is-silent",
    "finishes a large transaction whose coordinator answers no probe",
    async (stage, { x, y, coordinator, rival }) => {
      const { network } = stage.cluster;
      const release = network.hold(({ name }) => name === "ProbeTransaction");
      // Delay each decision for longer than the replicas wait for a first attempt.
      network.serviceDelayMs = (rpc) =>
        rpc.from === coordinator.id && stepsOf(rpc).includes("decide")
          ? RECOVERY_MS - SETTLE_MS
          : 0;

      const isCommitted = await putLarge(coordinator, [x, y]);
      network.serviceDelayMs = () => 0;
      release();
      invariant(isCommitted, "Others have aborted every attempt");
      await stage.expect(rival, transaction(write(x), write(y)), undefined, undefined);
    },
  ),
  transactionScenario(
    "many-keys-and-a-busy-one",
    "finishes a transaction on many keys, although another node keeps updating one of them",
    async ({ cluster }, { coordinator, rival }) => {
      // Each step on all keys takes longer than a reservation lasts.
      cluster.network.serviceDelayMs = (rpc) => (stepsOf(rpc).length > 10 ? 1.2 * SECOND_MS : 0);
      const keys = [...Array.from({ length: 300 }, (_, index) => `many${index}`), "busy"];
      const increments = keys.map((key) => ({ op: "increment", key }) as const);
      const request = new ClientRequest({ timeoutMs: 60 * SECOND_MS });
      let status: string | undefined;
      void coordinator.replicator.coordinator.transact(increments, { request }).then(
        () => (status = "committed"),
        (error: Error) => (status = error.message),
      );

      while (status === undefined) {
        const update = rival.replicator.coordinator.execute({ op: "increment", key: "busy" });
        // The update may time out while the key has an intent.
        await Promise.allSettled([update, sleep(SETTLE_MS)]);
      }
      invariant(status === "committed", status);
      cluster.network.serviceDelayMs = () => 0;
    },
  ),
  {
    id: "transaction-wide-coordinator-crashes",
    title: "makes a transaction on thousands of keys whole in two seconds after a crash",
    size: 3,
    async run(cluster, [coordinator, observer]) {
      const keys = Array.from({ length: WIDE_KEY_COUNT }, (_, at) => `wide/${at}`);
      const next = { value: Uint8Array.of(1), contentType: "", expiresAt: undefined };
      const changes = new Map(keys.map((key) => [key, { next }]));
      let isDecided = false;
      cluster.network.maxLatencyMs = 1;
      cluster.network.shouldDrop = (rpc) => {
        const isCommit = rpc.from === coordinator.id && stepsOf(rpc).includes("write");
        isDecided ||= isCommit;
        return isCommit;
      };

      const change = () => ({ changes, result: undefined });
      // Ignoring the failure is safe: the crash causes it.
      coordinator.replicator.coordinator.modifyKeys(keys, change).catch(() => undefined);
      for (let waitedMs = 0; !isDecided && waitedMs < 5 * SECOND_MS; waitedMs += STEP_MS) {
        await sleep(STEP_MS);
      }
      coordinator.crash();
      await sleep(RECOVERY_MS);

      const storedCount = keys.filter((key) => observer.map.get(key) !== undefined).length;
      invariant(storedCount === keys.length, `A replica has only ${storedCount} of the keys`);
    },
  },
];

/** Puts large values, outside of the history. Resolves to whether that has succeeded. */
function putLarge({ replicator }: SimulatedNode, keys: readonly string[]): Promise<boolean> {
  const value = new Uint8Array(LARGE_VALUE_BYTES);
  const committed = replicator.coordinator.transact(keys.map((key) => ({ op: "put", key, value })));
  return committed.then(
    () => true,
    () => false,
  );
}

/** Starts a transaction whose step 1 takes a second, so that its intents ask for about six. */
async function beginSlowly(stage: TransactionStage, { x, y, coordinator }: Cast) {
  const resume = stage.hold("prepare", { from: [coordinator] });
  const begun = await stage.begin(coordinator, transaction(add(x), add(y)), SECOND_MS);
  resume();
  await sleep(STEP_MS);
  return begun;
}
