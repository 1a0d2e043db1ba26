// A replica stores or reads an entry before it looks for an intent, and stores an intent before it
// reads the entry. Each scenario pauses the only replica that two quorums share, and lets the other
// request pass.
import { type Entry, isInternalKey } from "@dnd/protocol";
import type { SimulatedNode } from "../../cluster/node.ts";
import type { Operation } from "../../history/specification.ts";
import { invariant } from "../../invariant_violation.ts";
import { Latch } from "../long_work.ts";
import type { Scenario } from "../scenario.ts";
import {
  add,
  assertValues,
  read,
  SETTLE_MS,
  transaction,
  transactionScenario,
  write,
} from "./stage.ts";

/** A round of Paxos that changes nothing. */
const peek = (key: string): Operation => ({ kind: "modify", key, effect: "none" });

export const REPLICA_ORDER_SCENARIOS: readonly Scenario[] = [
  ...["local", "remote"].flatMap((where) => [
    {
      ...transactionScenario(
        `intent-during-${where}-read`,
        `reports an intent that has arrived while a ${where} replica was reading the key`,
        async (stage, { x, y, onX: [shared, unaware, away], coordinator, rival }) => {
          stage.holdAntiEntropy();
          stage.hold("intent", { to: [unaware] });
          stage.hold("read", { to: [away] });
          const release = stage.hold("read", { to: [unaware] });
          const latch = pauseRead(shared, x, where === "local" ? "read" : "readAll");
          const { outcome } = await stage.begin(
            where === "local" ? shared : rival,
            read(x),
            SETTLE_MS,
          );
          invariant(latch.isReached, "No read was paused");
          const reaching = [shared, unaware];
          await stage.interrupt(coordinator, transaction(add(x), add(y)), {
            step: "write",
            reaching,
          });

          latch.open();
          release();
          assertValues(await outcome, [1]);
          await stage.expect(rival, read(y), 1);
        },
      ),
      cacheBytes: 0,
    },
    transactionScenario(
      `intent-during-${where}-write`,
      `reports an intent that has arrived while a ${where} replica was storing a write`,
      async (stage, { x, y, onX: [shared, unaware, away], coordinator, rival }) => {
        stage.holdAntiEntropy();
        stage.hold("write", { to: [away] });
        const latch = pauseMerge(shared, ({ key }) => key === x);
        const { outcome } = await stage.begin(where === "local" ? shared : rival, write(x, 5));
        invariant(latch.isReached, "No write was paused");

        stage.hold("prepare", { to: [unaware] });
        stage.hold("intent", { to: [unaware] });
        stage.hold("write", { from: [coordinator] });
        await stage.begin(coordinator, transaction(read(x), add(y)));

        latch.open();
        assertValues(await outcome, [5]);
        await stage.expect(rival, read(y), 1);
      },
    ),
  ]),
  transactionScenario(
    "write-during-intent",
    "lets a transaction see a write that has arrived while a replica was storing its intent",
    async (stage, { x, y, onX: [shared, unaware, away], coordinator, rival }) => {
      stage.holdAntiEntropy();
      stage.hold("intent", { to: [unaware] });
      stage.hold("write", { to: [away] });
      stage.hold("write", { from: [coordinator] });
      const latch = pauseMerge(
        shared,
        ({ key, value }) => isInternalKey(key) && value?.length !== 0,
      );
      await stage.begin(coordinator, transaction(read(x), add(y)));
      invariant(latch.isReached, "No intent was paused");

      await stage.expect(rival, write(x, 5), 5);
      await stage.expect(rival, read(y), undefined);
      latch.open();
    },
  ),
  ...[false, true].map((isPaused) =>
    transactionScenario(
      isPaused ? "intent-during-vote" : "intent-between-votes",
      "does not let a round report a write before the transaction that has missed it, " +
        (isPaused
          ? "if the intent arrives during a vote"
          : "if the intent arrives between two votes"),
      async (stage, { x, y, onX: [early, late, away], onY: [writer], coordinator, rival }) => {
        stage.holdAntiEntropy();
        // A vote has read the proposal when it reads the entry.
        const vote = isPaused ? pauseRead(early, x, "readAll", "entry") : undefined;
        const resumeAway = stage.hold("prepare", { from: [rival], to: [away] });
        const prepare = stage.hold("prepare", { from: [rival], to: [late] });
        const { outcome } = await stage.begin(rival, peek(x));
        invariant(vote?.isReached ?? true, "No vote was paused");

        stage.hold("prepare", { from: [coordinator], to: [late] });
        stage.hold("intent", { to: [late] });
        stage.hold("write", { from: [coordinator] });
        await stage.begin(coordinator, transaction(read(x), add(y)));
        const reaching = isPaused ? [early, late] : [late];
        await stage.interrupt(writer, write(x, 5), { step: "write", reaching });

        vote?.open();
        prepare();
        assertValues(await outcome, [5]);
        resumeAway();
        await stage.expect(rival, read(y), 1);
      },
    ),
  ),
];

/** Pauses a replica before it next reads a key, by default in any form. */
function pauseRead(
  { map: { reader } }: SimulatedNode,
  key: string,
  method: "read" | "readAll",
  onlyForm?: "entry",
): Latch {
  const original = reader[method].bind(reader) as (...args: unknown[]) => Promise<unknown>;
  const latch = new Latch();

  Object.assign(reader, {
    async [method](keys: string | string[], form: string, ...rest: unknown[]) {
      if (!latch.isReached && [keys].flat().includes(key) && form === (onlyForm ?? form)) {
        await latch.pass();
      }
      return original(keys, form, ...rest);
    },
  });
  return latch;
}

/** Pauses a replica before it next stores a matching entry or register. */
function pauseMerge({ map }: SimulatedNode, matches: (entry: Entry) => boolean): Latch {
  const merge = map.merge.bind(map);
  const latch = new Latch();

  map.merge = async (entries, options) => {
    if (!latch.isReached && entries.some(matches)) {
      await latch.pass();
    }
    return merge(entries, options);
  };
  return latch;
}
