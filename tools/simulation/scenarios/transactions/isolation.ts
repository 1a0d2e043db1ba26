// A transaction against the reads, unconditional writes and updates of its keys.
import type { Operation } from "../../history/specification.ts";
import { invariant } from "../../invariant_violation.ts";
import { sleep } from "../../virtual_time.ts";
import type { Scenario } from "../scenario.ts";
import {
  add,
  assertValues,
  read,
  STEP_MS,
  transaction,
  transactionScenario,
  write,
} from "./stage.ts";

/** Each hides a key's intent from all but one replica, which must report it. */
const PENDING_SCENARIOS = ["remote", "local"].flatMap((where) =>
  ["read", "read-repair"].map((step) =>
    transactionScenario(
      `${where}-${step}`,
      `finishes a transaction whose intent a ${step} meets on a ${where} replica, before it answers`,
      async (stage, { x, y, onX: [holder, unaware, away], coordinator, rival }) => {
        const reader = where === "local" ? holder : rival;
        stage.holdAntiEntropy();
        stage.hold("intent", { to: [unaware] });
        stage.hold("read", { to: [away] });
        stage.hold("write", { to: [away] });
        const reaching = step === "read" ? [holder, unaware] : [unaware];
        await stage.interrupt(coordinator, transaction(add(x), add(y)), {
          step: "write",
          reaching,
        });

        await stage.expect(reader, read(x), 1);
        await stage.expect(rival, read(y), 1);
      },
    ),
  ),
);

export const ISOLATION_SCENARIOS: readonly Scenario[] = [
  ...PENDING_SCENARIOS,
  transactionScenario(
    "slow-commit",
    "shows no key of a transaction before all of them are committed",
    async (stage, { x, y, onY, coordinator, rival }) => {
      stage.hold("write", { from: [coordinator], to: onY });
      await stage.begin(coordinator, transaction(add(x), add(y)));

      await stage.expect(rival, read(x), 1);
      await stage.expect(rival, read(y), 1);
    },
  ),
  transactionScenario(
    "old-value",
    "does not make a read of a key with an intent wait for the old value",
    async (stage, { x, y, coordinator, rival }) => {
      await stage.expect(rival, write(x, 5), 5);
      stage.hold("decide");
      await stage.begin(coordinator, transaction(add(x), add(y)));

      await stage.expect(rival, read(x), 5);
    },
  ),
  transactionScenario(
    "write-after-intent",
    "acknowledges a write that a transaction has missed only after that transaction",
    async (stage, { x, y, coordinator, rival }) => {
      stage.hold("write", { from: [coordinator] });
      await stage.begin(coordinator, transaction(read(x), add(y)));

      await stage.expect(rival, write(x, 5), 5);
      await stage.expect(rival, read(y), 1);
    },
  ),
  transactionScenario(
    "write-before-intent",
    "lets a transaction see a write that came between its Prepare and its intent",
    async (stage, { x, y, coordinator, rival }) => {
      const release = stage.hold("intent");
      const { outcome } = await stage.begin(coordinator, transaction(read(x), add(y)));
      await stage.expect(rival, write(x, 5), 5);
      await stage.expect(rival, read(y), undefined);

      release();
      assertValues(await outcome, [5, 1]);
    },
  ),
  ...(["prepare", "intent"] as const).map((step) =>
    transactionScenario(
      `partial-write-at-${step}`,
      `writes back a value that a transaction has found on one replica, in the vote on its ${step}`,
      async (stage, { x, y, onX: [holder, , away], onY: [writer], coordinator, rival }) => {
        stage.holdAntiEntropy();
        stage.hold(step, { from: [coordinator], to: [away] });
        const release = stage.hold(step, { from: [coordinator] });
        const { outcome } = await stage.begin(coordinator, transaction(read(x), add(y)));
        await stage.interrupt(writer, write(x, 5), { step: "write", reaching: [holder] });
        release();
        assertValues(await outcome, [5, 1]);

        stage.hold("read", { to: [holder] });
        await stage.expect(rival, read(x), 5);
      },
    ),
  ),
  transactionScenario(
    "unfinished-update",
    "finishes an update that was decided and not committed, before it places its intent",
    async (stage, { x, y, coordinator, rival }) => {
      stage.hold("write", { from: [rival] });
      await stage.begin(rival, add(x));

      await stage.expect(coordinator, transaction(read(x), add(y)), 1, 1);
      await stage.expect(coordinator, read(x), 1);
    },
  ),
  transactionScenario(
    "outbid-intent",
    "starts a transaction again if an update has come between its Prepare and its intent",
    async (stage, { x, y, coordinator, rival }) => {
      const release = stage.hold("intent");
      const { outcome } = await stage.begin(coordinator, transaction(add(x), add(y)));
      stage.hold("write", { from: [rival] });
      await stage.begin(rival, add(x));

      release();
      assertValues(await outcome, [2, 1]);
    },
  ),
  transactionScenario(
    "votes-span-commit",
    "does not build on votes of which one predates a commit, and the other has only its resolution",
    async (stage, { x, y, onX: [early, late, away], coordinator, rival }) => {
      stage.holdAntiEntropy();
      stage.hold("intent", { to: [early] });
      stage.hold("write", { from: [coordinator], to: [late] });
      const decide = stage.hold("decide");
      await stage.begin(coordinator, transaction(add(x), add(y)));

      stage.hold("prepare", { from: [rival], to: [away] });
      const prepare = stage.hold("prepare", { from: [rival], to: [late] });
      const { outcome } = await stage.begin(rival, add(x));
      decide();
      await sleep(STEP_MS);
      prepare();
      assertValues(await outcome, [2]);
    },
  ),
  transactionScenario(
    "refusal-after-abort",
    "does not refuse a transaction by what it has read under an intent that it has lost",
    async (stage, { x, y, onY, coordinator, rival }) => {
      const isAbsent = (key: string): Operation => ({ kind: "check", key, ifNoneMatch: "*" });
      const release = stage.hold("intent", { to: onY });
      await stage.begin(coordinator, transaction(isAbsent(x), isAbsent(y), add(x)));

      await stage.expect(rival, write(x, 5), 5);
      await stage.expect(rival, write(y, 6), 6);
      release();
    },
  ),
  transactionScenario(
    "snapshot-of-returning-absence",
    "notices that a key was created and deleted while a transaction was reading",
    async (stage, { x, y, onX, onY, coordinator, rival }) => {
      const readY = stage.hold("read", { from: [rival], to: onY });
      const { outcome } = await stage.begin(rival, transaction(read(x), read(y)));
      await stage.expect(coordinator, transaction(add(x), add(y)), 1, 1);
      await sleep(STEP_MS);

      const readX = stage.hold("read", { from: [rival], to: onX });
      readY();
      await sleep(STEP_MS);
      await stage.expect(coordinator, transaction(write(x), add(y)), undefined, 2);
      readX();
      assertValues(await outcome, [undefined, 2]);
    },
  ),
  transactionScenario(
    "snapshot-of-busy-keys",
    "finishes a transaction that only reads, although its keys never stop changing",
    async (stage, { x, y, coordinator, rival }) => {
      stage.cluster.network.serviceDelayMs = ({ name }) => (name === "Read" ? STEP_MS : 0);
      let status: string | undefined;
      const { outcome } = await stage.begin(rival, transaction(read(x), read(y)), 0);
      void outcome.then((ended) => (status = ended.status));

      for (let count = 1; count <= 50 && status === undefined; count++) {
        await stage.expect(coordinator, transaction(add(x), add(y)), count, count);
      }
      invariant(status === "ok", `The reading transaction is ${status ?? "starving"}`);
    },
  ),
];
