// These scenarios test atomic/read_only_update.ts of @dnd/replication.
import type { Operation } from "../history/specification.ts";
import { invariant } from "../invariant_violation.ts";
import { SECOND_MS, sleep } from "../virtual_time.ts";
import { assertWithin } from "./assertions.ts";
import { KEY } from "./fixtures.ts";
import { create, INCREMENT, interleaving, STEP_MS } from "./interleaving.ts";
import type { Scenario } from "./scenario.ts";

const DELETE: Operation = { kind: "write" };
const TOUCH: Operation = { kind: "touch" };
const INSPECT: Operation = { kind: "modify", effect: "none" };

export const READ_ONLY_UPDATE_SCENARIOS: readonly Scenario[] = [
  interleaving(
    "refusals-write-nothing",
    "writes nothing for updates that leave an absent, present or deleted key as it is",
    async (stage, nodes) => {
      let commitCount = 0;
      nodes.forEach(({ map }) => map.on("commit", () => commitCount++));
      const assertWritesNothing = async (operation: Operation) => {
        await sleep(STEP_MS);
        commitCount = 0;
        await Promise.all(nodes.slice(0, 3).map((replica) => stage.call(replica, operation)));
        invariant(commitCount === 0, `${JSON.stringify(operation)} made ${commitCount} commits`);
      };

      await assertWritesNothing(TOUCH);
      await stage.expect(nodes[0], create(1), 1);
      await assertWritesNothing(create(2));
      await assertWritesNothing(INSPECT);
      await stage.call(nodes[0], DELETE);
      await assertWritesNothing({ kind: "modify", effect: "delete" });
    },
  ),
  interleaving(
    "change-without-read",
    "starts the round at once if the local copy predicts a change",
    async (stage, [first]) => {
      const release = stage.cluster.network.hold(({ name }) => name === "Read");
      await assertWithin(STEP_MS, stage.expect(first, create(1), 1));
      release();
    },
  ),
  interleaving(
    "refusal-from-stale-copy",
    "decides an update by the quorum's record, and not by the local copy that predicts a refusal",
    async (stage, [stale, , , writer]) => {
      await stage.call(writer, { kind: "write", value: 1 });
      await sleep(STEP_MS);
      stage.holdAntiEntropy();
      stage.hold("write", writer, [stale]);

      await stage.call(writer, { kind: "write", value: 2 });
      await stage.expect(stale, INSPECT, 2);
      await stage.call(writer, DELETE);
      await stage.expect(stale, create(3), 3);
    },
  ),
  interleaving(
    "refusal-from-partial-delete",
    "completes a partial delete before it reports that the key is absent",
    async (stage, [first, , , writer]) => {
      await stage.call(writer, { kind: "write", value: 1 });
      await sleep(STEP_MS);
      stage.holdAntiEntropy();
      await stage.interrupt(writer, DELETE, { step: "write", reaching: [first] });
      await stage.call(first, TOUCH);
      first.crash();
    },
  ),
  interleaving(
    "change-behind-refusal",
    "runs a round for a batch of which only a later command changes the key",
    async (stage, [first, , , other]) => {
      await stage.expect(first, create(1), 1);
      await sleep(STEP_MS);
      const addOne: Operation = { kind: "modify", effect: { add: 1 } };
      stage.holdAntiEntropy();
      const release = stage.hold("write", first);
      const batch = Promise.all([stage.call(first, create(5)), stage.call(first, addOne)]);
      await sleep(STEP_MS);

      // Only a proposal can tell the other two replicas of the change.
      stage.hold("prepare", other, [first]);
      await stage.expect(other, INCREMENT, 3);
      release();
      await batch;
    },
  ),
  interleaving(
    "refusal-with-local-proposal",
    "finishes the proposal that its own replica has, instead of reporting the state before it",
    async (stage, [first, , , proposer]) => {
      await stage.interrupt(proposer, INCREMENT, { step: "write", reaching: [] });
      await stage.expect(first, INSPECT, 1);
    },
  ),
  interleaving(
    "refusal-of-expired-value",
    "finishes an accepted renewal, instead of reporting that the value has expired",
    async (stage, [first, second, , proposer]) => {
      // The first replica misses everything, so only the quorum read shows an expired value.
      stage.holdAntiEntropy();
      stage.hold("write", second, [first]);
      // With its vote, the proposer would stop at a write-back, before it has proposed anything.
      stage.hold("prepare", proposer, [first]);
      stage.hold("accept", proposer, [first]);
      const value = Buffer.from("1");
      const { coordinator } = second.replicator;
      await stage.call(second, { kind: "write", value: 1 });
      await coordinator.execute({ op: "put", key: KEY, value, ttlMs: SECOND_MS }, { w: "quorum" });
      await stage.interrupt(proposer, TOUCH, { step: "write", reaching: [] });
      await sleep(SECOND_MS);

      await stage.expect(first, INSPECT, 1);
    },
  ),
];
