// Receipts: an update with an idempotency key is applied at most once, wherever its copies arrive.
import type { DndError } from "@dnd/api";
import { ChangeType } from "@dnd/protocol";
import { assertRegistersDisappear, expireRegisters, registersOf } from "../cluster/registers.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { MINUTE_MS, SECOND_MS, sleep } from "../virtual_time.ts";
import { assertFails } from "./assertions.ts";
import {
  ADD_ONE,
  assertEqual,
  assertSameResponse,
  assertValue,
  DELETE,
  keyed,
  openLane,
  putOf,
  send,
  sendPartly,
  sendRun,
  timed,
  withCopies,
} from "./copies.ts";
import { KEY } from "./fixtures.ts";
import { awaitThat, Latch } from "./long_work.ts";
import { STEP_MS } from "./interleaving.ts";
import type { Scenario } from "./scenario.ts";

const CREATE = putOf(7, { ifNoneMatch: "*" });
const FIRST = { attempt: 1 };

export const RECEIPT_SCENARIOS: readonly Scenario[] = [
  withCopies(
    "copies-on-all-nodes",
    "counts an increment once that all nodes get at the same time, and gives them one answer",
    async ({ cluster }, [first]) => {
      const increment = keyed(first, ADD_ONE);
      const acks = await Promise.all(
        cluster.nodes.map((node, index) => send(node, increment, { attempt: index + 1 })),
      );

      const last = await send(first, increment);
      acks.forEach((ack) => assertSameResponse(ack, last));
      await assertValue(first, 1);
    },
  ),
  withCopies(
    "repeat-after-other-writes",
    "keeps a receipt through a change function and through an unconditional write",
    async (stage, [first, , , proposer, other]) => {
      const increment = keyed(first, ADD_ONE);
      const ack = await send(proposer, increment, FIRST);

      await stage.call(first, { kind: "modify", effect: { add: 10 } });
      assertSameResponse(await send(other, increment), ack);
      await assertValue(first, 11);

      await send(first, putOf(100));
      assertSameResponse(await send(other, increment), ack);
      await assertValue(first, 100);
    },
  ),
  withCopies(
    "receipt-on-minority",
    "has a majority accept a receipt before it reports the recorded response",
    async (stage, [first, , third, proposer, other]) => {
      stage.holdAntiEntropy();
      const increment = keyed(first, ADD_ONE);
      await sendPartly(stage, proposer, increment, { step: "accept", reaching: [first] });
      // This overrules the proposal, so only the receipt gives the next round a reason to Accept.
      await send(first, putOf(100), { w: "all" });

      stage.hold("prepare", other, [third]);
      const ack = await send(other, increment);
      stage.hold("prepare", third, [first]);
      assertSameResponse(await send(third, increment), ack);
      await assertValue(first, 100);
    },
  ),
  withCopies(
    "late-copy-after-refusal",
    "does not let a late copy take a lock after its caller was told that it is held",
    async (_stage, [first, , , other]) => {
      await send(first, putOf(1), { w: "all" });
      const create = keyed(first, CREATE);
      await assertFails(send(first, create), "precondition-failed");

      await send(first, DELETE);
      await assertFails(send(other, create, FIRST), "precondition-failed");
      await assertValue(first, undefined);
    },
  ),
  {
    ...withCopies(
      "forgotten-receipts",
      "refuses the copies that a forgotten receipt may stand for, and no other first copy",
      async (_stage, [first, , , other]) => {
        const delayed = keyed(first, ADD_ONE, -SECOND_MS);
        const repeated = keyed(first, ADD_ONE);
        await send(first, repeated, FIRST);
        await send(first, keyed(first, ADD_ONE), FIRST);
        await assertFails(send(other, repeated), "outdated");
        await send(other, delayed, FIRST);

        const overtaken = keyed(first, ADD_ONE);
        await send(first, overtaken);
        await send(first, keyed(first, ADD_ONE), FIRST);
        await assertFails(send(other, overtaken, FIRST), "outdated");
        await assertValue(first, 5);
      },
    ),
    maxReceipts: 0,
  },
  {
    ...withCopies(
      "outbid-run",
      "reports a run as not applied that was proposed, outbid and then refused",
      async (stage, [first, , , other]) => {
        const release = stage.hold("accept", other, stage.cluster.nodes);
        const run = [keyed(other, ADD_ONE), keyed(other, ADD_ONE)];
        const results = other.replicator.coordinator.executeRun(run).then(
          (all) =>
            all.map((each) => (each.status === "rejected" ? (each.reason as DndError) : undefined)),
          (error: DndError) => run.map(() => error),
        );
        await sleep(STEP_MS);
        await send(first, keyed(first, ADD_ONE));
        await send(first, keyed(first, ADD_ONE));
        release();

        const outcomes = (await results).map((error) => error?.outcome);
        assertEqual("The outcomes", outcomes, ["not-applied", "not-applied"]);
        await assertValue(first, 2);
      },
    ),
    maxReceipts: 0,
  },
  {
    ...withCopies(
      "traces-of-receipts",
      "applies a late copy that is older than forgotten receipts, but none of theirs again",
      async (_stage, [first, , , other]) => {
        const addMore = async (count: number) => {
          for (let added = 0; added < count; added++) {
            await sleep(10);
            await send(first, keyed(first, ADD_ONE));
          }
        };
        const [late, applied] = [keyed(first, ADD_ONE), keyed(first, ADD_ONE)];
        await send(first, applied);
        await addMore(4);
        await send(other, late);
        await assertFails(send(other, applied), "outdated");

        await addMore(15);
        await assertFails(send(other, applied), "outdated");
        await assertValue(first, 21);
      },
    ),
    maxReceipts: 1,
  },
  withCopies(
    "acknowledged-receipts",
    "keeps only the latest receipt of a lane, and refuses the late copies of the earlier ones",
    async (_stage, [first, , , other]) => {
      const inLane = openLane(first);
      const unacknowledged = openLane(first)(ADD_ONE);
      const ack = await send(first, unacknowledged, FIRST);
      const acknowledged = inLane(ADD_ONE);
      await send(first, acknowledged, FIRST);
      for (let count = 0; count < 30; count++) {
        await send(first, inLane(ADD_ONE), { ...FIRST, w: "all" });
      }

      const bytes = (await registersOf(first)).reduce(
        (sum, { value }) => sum + (value?.length ?? 0),
        0,
      );
      invariant(bytes > 0 && bytes < 600, `The registers for two lanes have ${bytes} bytes`);
      await assertFails(send(other, acknowledged), "outdated");
      assertSameResponse(await send(other, unacknowledged), ack);
      await assertValue(first, 32);
    },
  ),
  ...[0, 1].map((maxReceipts) => ({
    ...withCopies(
      maxReceipts === 0 ? "forgotten-lane" : "trace-of-lane",
      `refuses an acknowledged update once its lane has left ${maxReceipts === 0 ? "nothing" : "only a trace"}`,
      async (_stage, [first, , , other]) => {
        const inLane = openLane(first);
        const [repeated, overtaken] = [inLane(ADD_ONE), inLane(ADD_ONE)];
        await send(first, repeated, FIRST);
        await send(first, overtaken);
        await send(first, inLane(ADD_ONE), FIRST);
        for (let count = 0; count < 3; count++) {
          await sleep(10);
          await send(first, keyed(first, ADD_ONE), FIRST);
        }

        await assertFails(send(other, repeated), "outdated");
        await assertFails(send(other, overtaken, FIRST), "outdated");
        await assertValue(first, 6);
      },
    ),
    maxReceipts,
  })),
  withCopies(
    "slow-repeat",
    "answers a repeat that comes more than a minute and many updates later",
    async (_stage, [first, , , other]) => {
      const increment = keyed(first, ADD_ONE);
      const ack = await send(first, increment);
      for (let count = 0; count < 20; count++) {
        await sleep(5 * SECOND_MS);
        await send(first, keyed(first, ADD_ONE), FIRST);
      }

      assertSameResponse(await send(other, increment), ack);
      await assertValue(first, 21);
    },
  ),
  withCopies(
    "bounded-increments",
    "sells each item once, and does not let a late copy buy one after its caller was refused",
    async ({ cluster }, [first, , , other]) => {
      const purchase = { op: "increment", key: KEY, by: -1, min: 0 } as const;
      await send(first, putOf(3), { w: "all" });
      const results = await Promise.all(
        cluster.nodes.map((node) => sendRun(node, [keyed(node, purchase)], 1)),
      );
      const expected = ["ok", "ok", "ok", "out-of-range", "out-of-range"];
      assertEqual("The results", results.flat().sort(), expected);

      const refused = { ...keyed(first, purchase), ...purchase };
      await assertFails(send(first, refused), "out-of-range");
      await send(first, ADD_ONE);
      await assertFails(send(other, refused, FIRST), "out-of-range");
      await assertFails(send(other, { ...refused, min: -1 }), "invalid-argument");
      await assertValue(first, 1);
    },
  ),
  withCopies(
    "copy-after-sweep",
    "refuses an idempotency key that is so old or so far ahead that it could outlast its receipt",
    async ({ cluster }, [first, , , other]) => {
      await assertFails(send(first, keyed(first, ADD_ONE, MINUTE_MS)), "outdated");
      const increment = keyed(first, ADD_ONE);
      await send(first, increment);

      await assertRegistersDisappear(cluster);
      await assertFails(send(other, increment, FIRST), "outdated");
      await assertValue(first, 1);
    },
  ),
  withCopies(
    "old-receipt-returns",
    "does not report an undecided update as applied when a replica returns with its receipt",
    async (stage, [first, second, away, proposer]) => {
      const resumeAntiEntropy = stage.holdAntiEntropy();
      const increment = keyed(first, ADD_ONE);
      await sendPartly(stage, proposer, increment, { step: "accept", reaching: [away] });
      await away.stop();
      resumeAntiEntropy();
      await send(first, { op: "increment", key: KEY, by: 10 });
      await expireRegisters(stage.cluster);
      await sleep(5 * SECOND_MS);

      await away.start();
      const sweep = pauseSweep(away);
      await sleep(5 * SECOND_MS);
      invariant((await registersOf(away)).length > 0, `${away.id} has removed its registers`);
      stage.hold("prepare", first, [second]);
      await assertFails(send(first, increment), "outdated");
      await assertValue(first, 10);
      sweep.open();
    },
  ),
  withCopies(
    "receipt-in-sweep",
    "keeps the receipts of a proposal that a sweep finishes",
    async (stage, [first, second, away, proposer, other]) => {
      // An old proposal makes the sweep of this replica start a round, which finds the new one.
      stage.holdAntiEntropy();
      await sendPartly(stage, proposer, ADD_ONE, { step: "accept", reaching: [away] });
      await away.stop();
      await expireRegisters(stage.cluster);
      const increment = keyed(first, ADD_ONE);
      await sendPartly(stage, other, increment, { step: "write", reaching: [] });

      await away.start();
      await awaitThat("a sweep has finished the proposal", () => second.disk.has(KEY));
      await send(first, increment);
      await assertValue(first, 1);
    },
  ),
  withCopies(
    "receipt-after-handoff",
    "recognizes a repeat after all replicas of its key have been replaced by new members",
    async ({ cluster }, [first, second, third, proposer, other]) => {
      const increment = keyed(first, ADD_ONE);
      const ack = await send(proposer, increment, FIRST);

      await cluster.addNode().start();
      await sleep(3 * SECOND_MS);
      for (const replica of [first, second, third]) {
        await cluster.decommission(replica);
      }
      assertSameResponse(await send(other, increment), ack);
      await assertValue(other, 1);
    },
  ),
  withCopies(
    "repeated-lease",
    "lets a late copy of an update neither extend its TTL nor revive its value",
    async (_stage, [first, , , other]) => {
      const lease = keyed(first, { ...CREATE, ttlMs: 3 * SECOND_MS });
      const ack = await send(first, lease, FIRST);

      for (const expected of [7, undefined]) {
        await sleep(2 * SECOND_MS);
        assertSameResponse(await send(other, lease), ack);
        await assertValue(first, expected);
      }
    },
  ),
  withCopies(
    "refused-copy-in-run",
    "skips the updates that follow a refused one in its run",
    async (_stage, [first, , , other]) => {
      const run = [0, -3 * MINUTE_MS, 0].map((leadMs) => keyed(first, ADD_ONE, leadMs));
      assertEqual("The result", await sendRun(other, run, 1), ["ok", "outdated", "outdated"]);
      await assertValue(first, 1);
    },
  ),
  withCopies(
    "followed-first-copy",
    "does not apply the repeat of a failed update after a later write of the same request",
    async (_stage, [first, , , other]) => {
      await send(first, putOf(1), { w: "all" });
      const run = [keyed(first, CREATE), keyed(first, DELETE)];
      for (const [index, node] of [first, other].entries()) {
        const results = await sendRun(node, run, index + 1);
        assertEqual("The result", results, ["precondition-failed", "ok"]);
      }

      // A write of another kind is a run of its own.
      await send(first, putOf(1), { w: "all" });
      const create = keyed(first, CREATE);
      await assertFails(send(first, create, { ...FIRST, isFollowed: true }), "precondition-failed");
      await send(first, timed(first, DELETE), FIRST);
      await assertFails(send(other, create, { isFollowed: true }), "precondition-failed");
      await assertValue(first, undefined);
    },
  ),
  withCopies(
    "repeat-at-all",
    "acknowledges a repeat at w=all only once every replica has the update",
    async (stage, [first, second, third]) => {
      const increment = keyed(first, ADD_ONE);
      const releases = [first, second].map((node) => stage.hold("write", node, [third]));
      stage.holdAntiEntropy();

      const [original] = await Promise.allSettled([send(first, increment, { ...FIRST, w: "all" })]);
      const [repeat] = await Promise.allSettled([send(second, increment, { w: "all" })]);
      assertEqual("The outcome", [original.status, repeat.status], ["rejected", "rejected"]);

      releases.forEach((release) => release());
      await sleep(5 * SECOND_MS);
      await send(second, increment, { w: "all" });
      invariant(third.disk.has(KEY), `${third.id} lacks an update that was acknowledged at w=all`);
      await assertValue(first, 1);
    },
  ),
  withCopies(
    "watched-repeats",
    "shows watchers one change for a call, however many copies it has",
    async ({ cluster }, [first, , , watcher]) => {
      const takeChanges = await watch(watcher);
      const calls = [
        [keyed, ADD_ONE],
        [keyed, DELETE],
        [timed, putOf(5)],
        [timed, DELETE],
      ] as const;

      for (const [tag, write] of calls) {
        const copy = tag(first, write);
        for (const [index, node] of cluster.nodes.entries()) {
          await send(node, copy, { attempt: index + 1 });
        }
        const type = write === DELETE ? ChangeType.delete : ChangeType.put;
        assertEqual("The list of changes", await takeChanges(), [type]);
      }
    },
  ),
  withCopies(
    "watched-receipts",
    "shows watchers nothing of a round that only leaves a receipt",
    async (_stage, [first, , , watcher]) => {
      // Write before the subscription, because a feed drops a version that it has already emitted.
      const value = Buffer.from("1");
      await send(first, { op: "put", key: "live", value }, { w: "all" });
      await send(first, { op: "put", key: "expired", value, ttlMs: SECOND_MS }, { w: "all" });
      await sleep(5 * SECOND_MS);
      const takeChanges = await watch(watcher);

      for (const key of ["live", "expired", "absent", "absent"]) {
        const update = keyed(first, { op: "delete", key, ifMatch: "0".repeat(19) });
        await assertFails(send(first, update), "precondition-failed");
        assertEqual(`The list of changes of "${key}"`, await takeChanges(), []);
      }
    },
  ),
];

/** Returns a function that waits for the changes since its last call, and returns their types. */
async function watch({ replicator }: SimulatedNode): Promise<() => Promise<ChangeType[]>> {
  const types: ChangeType[] = [];
  replicator.changeFeed.on("change", (changes) => types.push(...changes.map(({ type }) => type)));
  await replicator.changeFeed.subscribe();
  return async () => {
    await sleep(SECOND_MS);
    return types.splice(0);
  };
}

/** Keeps a node from removing its registers, until the returned latch is opened. */
function pauseSweep({ map }: SimulatedNode): Latch {
  const latch = new Latch();
  const purge = map.purge.bind(map);
  map.purge = async (registers) => {
    await latch.pass();
    return purge(registers);
  };
  return latch;
}
