// Who ends a transaction if its coordinator is slow or dead, and that it takes effect only once.
import { nextVersion } from "@dnd/store/replica";
import { tolerateFault } from "../../cluster/errors.ts";
import type { SimulatedNode } from "../../cluster/node.ts";
import type { Transaction } from "../../history/linearizability.ts";
import { idempotencyKeyAt } from "../../history/repeating_client.ts";
import { toRequest } from "../../history/requests.ts";
import { invariant } from "../../invariant_violation.ts";
import { SECOND_MS, sleep } from "../../virtual_time.ts";
import { assertFails } from "../assertions.ts";
import { sendPaxos } from "../interleaving.ts";
import type { Scenario } from "../scenario.ts";
import {
  add,
  assertCounts,
  assertValues,
  read,
  SETTLE_MS,
  STEP_MS,
  stepsOf,
  transaction,
  transactionScenario,
} from "./stage.ts";

export const SETTLING_SCENARIOS: readonly Scenario[] = [
  transactionScenario(
    "update-meets-intent",
    "builds an update on a transaction that was decided and not committed",
    async (stage, { x, y, coordinator, rival }) => {
      await stage.interrupt(coordinator, transaction(add(x), add(y)), {
        step: "write",
        reaching: [],
      });

      await stage.expect(rival, add(x), 2);
      await stage.expect(rival, read(y), 1);
    },
  ),
  transactionScenario(
    "abort-from-ahead",
    "aborts a transaction whose ballot is ahead of the settler's clock, which then starts again",
    async (stage, { x, y, onY, coordinator, rival }) => {
      // Too far ahead for a reservation, which is waited for, and too near for a wrong clock.
      const ballot = nextVersion(Date.now() + 1.8 * SECOND_MS);
      await Promise.all(onY.map((node) => sendPaxos(node, { key: y, ballot })));
      const release = stage.hold("decide", { from: [coordinator] });
      const { outcome } = await stage.begin(coordinator, transaction(add(x), add(y)), SETTLE_MS);

      // The write waits for the intent without a ballot of its own.
      await stage.expect(rival, { kind: "write", key: x, value: 5 }, 5);
      await stage.expect(rival, read(y), undefined);
      release();
      assertValues(await outcome, [6, 1]);
    },
  ),
  transactionScenario(
    "outbid-decision",
    "does not run a transaction again whose decision a settler has finished",
    async (stage, { x, y, onX: [, second, third], coordinator, rival }) => {
      stage.holdAntiEntropy();
      const release = stage.hold("decide", { from: [coordinator], to: [second, third] });
      const { outcome } = await stage.begin(coordinator, transaction(add(x), add(y)));
      stage.hold("settle", { from: [rival], to: [third] });
      await stage.expect(rival, add(x), 2);

      release();
      assertValues(await outcome, [1, 1]);
    },
  ),
  transactionScenario(
    "competing-settlers",
    "gives one outcome to two settlers, of which only one finds the decision",
    async (stage, { x, y, onX: [holder, , third], onY: [finder], coordinator, rival }) => {
      stage.holdAntiEntropy();
      const request = transaction(add(x), add(y));
      await stage.interrupt(coordinator, request, { step: "decide", reaching: [holder] });

      stage.hold("settle", { from: [rival], to: [holder] });
      const releases = [
        stage.hold("decide", { from: [rival] }),
        stage.hold("end", { from: [rival] }),
      ];
      const { outcome } = await stage.begin(rival, add(x), SETTLE_MS);
      stage.hold("settle", { from: [finder], to: [third] });
      stage.hold("write", { from: [finder] });
      await stage.begin(finder, add(y));

      releases.forEach((release) => release());
      assertValues(await outcome, [2]);
    },
  ),
  transactionScenario(
    "slow-settler",
    "shows no key of a transaction before its settler has committed all of them",
    async (stage, { x, y, onY, coordinator, rival }) => {
      const [settler] = onY;
      await stage.interrupt(coordinator, transaction(add(x), add(y)), {
        step: "write",
        reaching: [],
      });
      stage.hold("write", { from: [settler], to: onY });
      stage.hold("read", { from: [rival], to: [settler] });
      await stage.begin(settler, add(x), SETTLE_MS);

      await stage.expect(rival, read(x), 1);
      await stage.expect(rival, read(y), 1);
    },
  ),
  transactionScenario(
    "timeout-behind-intent",
    "tells the members of a round that has timed out behind an intent that they were not applied",
    async (stage, { x, y, coordinator, rival }) => {
      stage.hold("settle");
      await stage.interrupt(coordinator, transaction(add(x), add(y)), {
        step: "write",
        reaching: [],
      });

      const calls = [STEP_MS, SETTLE_MS].map((timeoutMs) => stage.call(rival, add(x), timeoutMs));
      for (const result of await Promise.allSettled(calls)) {
        const status = result.status === "fulfilled" ? result.value.status : String(result.reason);
        invariant(status === "not-applied", `An update behind an intent has ended as ${status}`);
      }
    },
  ),
  transactionScenario(
    "ended-without-resolution",
    "replaces the intent of a transaction that has ended, although its other key is unavailable",
    async (stage, { x, y, onY, coordinator, rival }) => {
      stage.hold("resolution", { from: [coordinator] });
      await stage.expect(coordinator, transaction(add(x), add(y)), 1, 1);
      await sleep(STEP_MS);
      const resume = stage.hold("write", { to: onY });

      await stage.expect(rival, add(x), 2);
      resume();
    },
  ),
  transactionScenario(
    "late-resolution",
    "keeps a proposal that has replaced an intent, when the resolution arrives after it",
    async (stage, { x, y, coordinator, rival }) => {
      const resolution = stage.hold("resolution", { from: [coordinator] });
      await stage.expect(coordinator, transaction(add(x), add(y)), 1, 1);
      stage.hold("write", { from: [rival] });
      await stage.begin(rival, add(x), SETTLE_MS);
      resolution();
      await sleep(STEP_MS);

      await stage.expect(coordinator, add(x), 3);
    },
  ),
  transactionScenario(
    "timeout-after-decision",
    "does not report a transaction as not applied once it has sent its decision",
    async (stage, { x, y, coordinator }) => {
      stage.hold("write", { from: [coordinator] });

      const { status } = await stage.call(coordinator, transaction(add(x), add(y)), STEP_MS);
      invariant(status === "unknown", `A transaction that timed out in its commit is ${status}`);
    },
  ),
  transactionScenario(
    "slow-coordinator",
    "waits longer for a transaction each time that it has aborted it",
    async (stage, { x, y, coordinator, rival }) => {
      const { network } = stage.cluster;
      network.serviceDelayMs = (rpc) =>
        rpc.from === coordinator.id && stepsOf(rpc).includes("decide") ? SETTLE_MS : 0;
      let status: string | undefined;
      const { outcome } = await stage.begin(coordinator, transaction(add(x), add(y)));
      void outcome.then((ended) => (status = ended.status));

      for (let value = 0; status === undefined; value++) {
        await stage.expect(rival, { kind: "write", key: x, value }, value);
        await sleep(STEP_MS);
      }
      invariant(status === "ok", `The slow transaction is ${status}`);
    },
  ),
  ...(["write", "resolution", "end"] as const).map((step) =>
    transactionScenario(
      `repeat-after-lost-${step}`,
      `recognizes the repeat of a transaction whose ${step} was lost, after another update`,
      async (stage, { onX: [host], coordinator, rival }) => {
        const send = sender(transaction(add("first"), add("second")));
        stage.hold(step, { from: [coordinator] });
        send(coordinator).catch(tolerateFault);
        await sleep(STEP_MS);

        await host.replicator.coordinator.execute({ op: "increment", key: "first" });
        await send(rival);
        await assertCounts(rival, { first: 2, second: 1 });
      },
    ),
  ),
  transactionScenario(
    "repeat-in-another-order",
    "refuses a repeat whose operations are swapped, or that shares only the least key",
    async (_, { coordinator, rival }) => {
      const idempotencyKey = idempotencyKeyAt(Date.now());
      const send = (node: SimulatedNode, ...keys: string[]) =>
        sender(transaction(...keys.map(add)), idempotencyKey)(node);
      await send(coordinator, "c", "b", "d");

      await send(rival, "c", "b", "d");
      await assertFails(send(rival, "d", "b", "c"), "invalid-argument");
      await assertFails(send(rival, "a", "b"), "invalid-argument");
      // A member that looks only at the first key must find the receipt too.
      await assertFails(send(rival, "c"), "invalid-argument");
      await assertCounts(rival, { a: 0, b: 1, c: 1, d: 1 });
    },
  ),
  ...(["decide", "end"] as const).map((step) =>
    transactionScenario(
      `receipt-under-${step === "decide" ? "intent" : "resolution"}`,
      `keeps the receipts of a key that has had an intent, and whose ${step} was lost`,
      async (stage, { coordinator, rival }) => {
        const send = sender(transaction(add("first")));
        await send(rival);
        stage.hold(step, { from: [coordinator] });
        sender(transaction(read("first"), add("second")))(coordinator).catch(tolerateFault);
        await sleep(STEP_MS);

        await send(rival);
        await assertCounts(rival, { first: 1 });
      },
    ),
  ),
  ...(["decide", "end"] as const).map((step) =>
    transactionScenario(
      `attempt-under-${step === "decide" ? "intent" : "resolution"}`,
      `applies an update once that a transaction has finished, and whose ${step} was then lost`,
      async (stage, { x, y, onX: [, second, third], coordinator, rival }) => {
        stage.holdAntiEntropy();
        const release = stage.hold("accept", { from: [rival], to: [second, third] });
        const { outcome } = await stage.begin(rival, add(x));
        stage.hold("prepare", { from: [coordinator], to: [third] });
        stage.hold(step, { from: [coordinator] });
        await stage.begin(coordinator, transaction(read(x), add(y)), 2 * STEP_MS);

        release();
        assertValues(await outcome, [1]);
      },
    ),
  ),
];

/** Returns a function that sends a transaction through a node, always with one idempotency key. */
function sender(
  { operations }: Transaction,
  idempotencyKey = idempotencyKeyAt(Date.now()),
): (node: SimulatedNode) => Promise<unknown> {
  return ({ replicator }) =>
    replicator.coordinator.transact(operations.map(toRequest), { idempotencyKey });
}
