// What is left of a transaction once its registers have been swept, or its tombstones purged.
import { decode, isRecordKey, ownerOf, type PaxosMessage } from "@dnd/protocol";
import { tolerateFault } from "../../cluster/errors.ts";
import { assertBecomesHealthy } from "../../cluster/health.ts";
import { passHours, skipHours } from "../../cluster/hours.ts";
import { assertRegistersDisappear, expireRegisters, registersOf } from "../../cluster/registers.ts";
import { invariant } from "../../invariant_violation.ts";
import { SECOND_MS, sleep } from "../../virtual_time.ts";
import { assertFails, assertPurged, assertStored } from "../assertions.ts";
import { keyed, send } from "../copies.ts";
import { deleteKey, KEY, keysStoredOnlyOn, put, rankNodes } from "../fixtures.ts";
import { sendPaxos } from "../interleaving.ts";
import type { Scenario } from "../scenario.ts";
import {
  add,
  read,
  RECOVERY_MS,
  SETTLE_MS,
  STEP_MS,
  stepsOf,
  transaction,
  transactionScenario,
  TransactionStage,
} from "./stage.ts";

/** Longer than a sweep needs, and shorter than the timeout of an RPC. */
const PAUSE_MS = 4 * SECOND_MS;

export const AGING_SCENARIOS: readonly Scenario[] = [
  transactionScenario(
    "aborted-decision-returns",
    "does not commit a decision that returns after its abort has been swept",
    async (stage, { x, y, onX: [holder, second], coordinator, rival }) => {
      const resumeRepair = stage.holdAntiEntropy();
      const request = transaction(add(x), add(y));
      await stage.interrupt(coordinator, request, { step: "decide", reaching: [holder] });
      holder.crash();
      resumeRepair();
      await stage.expect(rival, add(x), 1);
      await sleep(RECOVERY_MS);
      await expireRegisters(stage.cluster);
      const kept = await registersOf(second);
      invariant(!kept.some(({ key }) => isRecordKey(ownerOf(key))), "The abort has not been swept");

      stage.holdAntiEntropy();
      stage.hold("end", { to: [holder] });
      stage.hold("decide", { to: [holder] });
      stage.hold("read", { from: [holder] });
      await stage.cluster.startAll();
      await sleep(10 * SECOND_MS);
      await stage.finish(15 * SECOND_MS);
      await assertRegistersDisappear(stage.cluster);
      await stage.expect(rival, read(y), undefined);
    },
  ),
  transactionScenario(
    "decision-after-purge",
    "does not store a decision that arrives after the tombstone of its abort has been purged",
    async (stage, { x, y, onX, coordinator, rival }) => {
      const { cluster } = stage;
      let decision: Uint8Array = new Uint8Array();
      cluster.network.shouldDrop = (rpc) => {
        const isDecision = rpc.from === coordinator.id && stepsOf(rpc).includes("decide");
        decision = isDecision ? rpc.body : decision;
        return isDecision;
      };
      await stage.interrupt(coordinator, transaction(add(x), add(y)), {
        step: "write",
        reaching: [],
      });
      cluster.network.heal();
      await coordinator.start();
      await stage.expect(rival, add(x), 1);
      await sleep(RECOVERY_MS);
      await passHours(4);
      invariant(!onX.some(({ disk }) => disk.keys.some(isRecordKey)), "The record is not purged");

      const message = decode("PaxosRequest", decision).messages[0] as PaxosMessage;
      await Promise.all(onX.map((node) => sendPaxos(node, message)));
      await assertRegistersDisappear(cluster);
      await stage.expect(rival, read(y), undefined);
    },
  ),
  transactionScenario(
    "old-intent",
    "does not sweep an intent whose record has been out of reach",
    async (stage, { x, y, coordinator, rival }) => {
      const others = stage.cluster.nodes.filter((node) => node !== rival);
      stage.hold("settle", { from: others });
      await stage.interrupt(coordinator, transaction(add(x), add(y)), {
        step: "write",
        reaching: [],
      });
      await expireRegisters(stage.cluster);

      await stage.expect(rival, add(y), 2);
      await coordinator.start();
      await stage.finish(15 * SECOND_MS);
      await assertRegistersDisappear(stage.cluster);
    },
  ),
  ...["commit", "abort"].map((ending) =>
    transactionScenario(
      `pause-over-swept-${ending}`,
      `does not let a coordinator that was paused until after a sweep undo a settler's ${ending}`,
      async (stage, { x, y, onX: [holder, second, third], coordinator, rival }) => {
        const { network } = stage.cluster;
        stage.holdAntiEntropy();
        const decide = stage.hold("decide", { from: [coordinator], to: [second, third] });
        const { outcome } = await stage.begin(coordinator, transaction(add(x), add(y)));

        // After an abort, the holder keeps the decision, and it is in the coordinator's quorum.
        const isAborted = ending === "abort";
        stage.hold("settle", { from: [rival], to: [isAborted ? holder : third] });
        if (isAborted) {
          stage.hold("decide", { to: [holder], from: [rival] });
          stage.hold("end", { to: [holder] });
          stage.hold("settle", { from: [holder] });
          stage.hold("settle", { to: [third], from: [coordinator] });
        }
        await stage.expect(rival, add(x), isAborted ? 1 : 2);
        await stage.expect(rival, add(y), isAborted ? 1 : 2);

        network.responseDelayMs = (rpc) => (rpc.from === coordinator.id ? PAUSE_MS : 0);
        decide();
        await sleep(STEP_MS);
        network.responseDelayMs = () => 0;
        await expireRegisters(stage.cluster);
        const { status } = await outcome;
        invariant(status === "unknown", `A transaction whose record was swept is ${status}`);
      },
    ),
  ),
  transactionScenario(
    "decision-without-intents",
    "sweeps the record of a transaction whose coordinator has died after its resolutions",
    async (stage, { x, y, coordinator }) => {
      const { network } = stage.cluster;
      network.shouldDrop = (rpc) => stepsOf(rpc).includes("end");
      await stage.expect(coordinator, transaction(add(x), add(y)), 1, 1);
      await sleep(STEP_MS);
      coordinator.crash();
      network.heal();

      await coordinator.start();
      await assertRegistersDisappear(stage.cluster);
    },
  ),
  transactionScenario(
    "refusal-in-shared-round",
    "never applies an update whose repeat was refused in a round that it shared with a transaction",
    async (stage, { x, y, onX: [holder, ...others], coordinator, rival }) => {
      await stage.expect(rival, { kind: "increment", key: x, by: 1, ttlMs: SETTLE_MS }, 1);
      const resumeRepair = stage.holdAntiEntropy();
      const persist = keyed(rival, { op: "touch", key: x });
      stage.hold("accept", { from: [rival], to: others });
      send(rival, persist, { attempt: 1 }).catch(tolerateFault);
      await sleep(STEP_MS);
      rival.crash();
      holder.crash();
      resumeRepair();
      await sleep(SETTLE_MS);

      await Promise.all([
        assertFails(send(coordinator, persist), "not-found"),
        stage.expect(coordinator, transaction(read(x), add(y)), undefined, 1),
      ]);
      await sleep(STEP_MS);
      await expireRegisters(stage.cluster);
      await stage.cluster.startAll();
      await sleep(RECOVERY_MS);
      await expireRegisters(stage.cluster);
      await stage.expect(coordinator, read(x), undefined);
    },
  ),
  {
    id: "transaction-of-forgotten-quorum",
    title: "quarantines what two forgotten replicas have decided about a deleted key",
    size: 5,
    replicationFactor: 3,
    async run(cluster) {
      const [absent, alsoAbsent, ...others] = rankNodes(cluster, KEY);
      const [node] = others;
      const [other] = keysStoredOnlyOn(cluster, [absent, alsoAbsent, node]) as [string];
      await put(node, { key: KEY, w: "all" });
      cluster.network.isolate([absent, alsoAbsent]);
      [absent, alsoAbsent].forEach(({ id }) => node.members.remove(id));
      await assertBecomesHealthy(others);
      await deleteKey(node);
      await sleep(SECOND_MS);
      await skipHours(3);
      assertPurged([node]);

      const stage = new TransactionStage(cluster, [KEY, other]);
      const resume = stage.hold("write", { from: [absent, alsoAbsent] });
      await stage.call(absent, transaction(add(other), { kind: "touch", key: KEY }), SETTLE_MS);
      const records = (await registersOf(absent)).filter(({ key }) => isRecordKey(ownerOf(key)));
      invariant(records.length > 0, "The forgotten replicas have decided nothing");

      cluster.network.heal();
      await assertBecomesHealthy(cluster.nodes);
      resume();
      await stage.finish(15 * SECOND_MS);
      await assertRegistersDisappear(cluster);
      assertStored(cluster.nodes, { key: KEY, value: undefined });
    },
  },
];
