// A replica stores or reads an entry before it looks for a lock, and stores a lock before it reads
// the entry. Each scenario pauses the only replica that two quorums share, and lets the other
// request pass.
import { type Entry, isInternalKey } from "@dnd/protocol";
import type { SimulatedNode } from "../../cluster/node.ts";
import type { Operation } from "../../history/specification.ts";
import { invariant } from "../../invariant_violation.ts";
import { Gate } from "../long_work.ts";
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
        `lock-during-${where}-read`,
        `reports a lock that has arrived while a ${where} replica was reading the key`,
        async (stage, { x, y, onX: [shared, unlocked, away], coordinator, rival }) => {
          stage.holdAntiEntropy();
          stage.hold("lock", { to: [unlocked] });
          stage.hold("read", { to: [away] });
          const release = stage.hold("read", { to: [unlocked] });
          const gate = pauseRead(shared, x, where === "local" ? "read" : "readAll");
          const { outcome } = await stage.begin(
            where === "local" ? shared : rival,
            read(x),
            SETTLE_MS,
          );
          invariant(gate.isReached, "No read was paused");
          const reaching = [shared, unlocked];
          await stage.interrupt(coordinator, transaction(add(x), add(y)), {
            step: "write",
            reaching,
          });

          gate.open();
          release();
          assertValues(await outcome, [1]);
          await stage.expect(rival, read(y), 1);
        },
      ),
      cacheBytes: 0,
    },
    transactionScenario(
      `lock-during-${where}-write`,
      `reports a lock that has arrived while a ${where} replica was storing a write`,
      async (stage, { x, y, onX: [shared, unlocked, away], coordinator, rival }) => {
        stage.holdAntiEntropy();
        stage.hold("write", { to: [away] });
        const gate = pauseMerge(shared, ({ key }) => key === x);
        const { outcome } = await stage.begin(where === "local" ? shared : rival, write(x, 5));
        invariant(gate.isReached, "No write was paused");

        stage.hold("prepare", { to: [unlocked] });
        stage.hold("lock", { to: [unlocked] });
        stage.hold("write", { from: [coordinator] });
        await stage.begin(coordinator, transaction(read(x), add(y)));

        gate.open();
        assertValues(await outcome, [5]);
        await stage.expect(rival, read(y), 1);
      },
    ),
  ]),
  transactionScenario(
    "write-during-lock",
    "lets a transaction see a write that has arrived while a replica was storing its lock",
    async (stage, { x, y, onX: [shared, unlocked, away], coordinator, rival }) => {
      stage.holdAntiEntropy();
      stage.hold("lock", { to: [unlocked] });
      stage.hold("write", { to: [away] });
      stage.hold("write", { from: [coordinator] });
      const gate = pauseMerge(
        shared,
        ({ key, value }) => isInternalKey(key) && value?.length !== 0,
      );
      await stage.begin(coordinator, transaction(read(x), add(y)));
      invariant(gate.isReached, "No lock was paused");

      await stage.expect(rival, write(x, 5), 5);
      await stage.expect(rival, read(y), undefined);
      gate.open();
    },
  ),
  ...[false, true].map((isPaused) =>
    transactionScenario(
      isPaused ? "lock-during-vote" : "lock-between-votes",
      "does not let a round report a write before the transaction that has missed it, " +
        (isPaused ? "if the lock arrives during a vote" : "if the lock arrives between two votes"),
      async (stage, { x, y, onX: [early, late, away], onY: [writer], coordinator, rival }) => {
        stage.holdAntiEntropy();
        // A vote has read the proposal when it reads the entry.
        const vote = isPaused ? pauseRead(early, x, "readAll", "entry") : undefined;
        const resumeAway = stage.hold("prepare", { from: [rival], to: [away] });
        const prepare = stage.hold("prepare", { from: [rival], to: [late] });
        const { outcome } = await stage.begin(rival, peek(x));
        invariant(vote?.isReached ?? true, "No vote was paused");

        stage.hold("prepare", { from: [coordinator], to: [late] });
        stage.hold("lock", { to: [late] });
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
): Gate {
  const original = reader[method].bind(reader) as (...args: unknown[]) => Promise<unknown>;
  const gate = new Gate();

  Object.assign(reader, {
    async [method](keys: string | string[], form: string, ...rest: unknown[]) {
      if (!gate.isReached && [keys].flat().includes(key) && form === (onlyForm ?? form)) {
        await gate.pass();
      }
      return original(keys, form, ...rest);
    },
  });
  return gate;
}

/** Pauses a replica before it next stores a matching entry or register. */
function pauseMerge({ map }: SimulatedNode, matches: (entry: Entry) => boolean): Gate {
  const merge = map.merge.bind(map);
  const gate = new Gate();

  map.merge = async (entries, options) => {
    if (!gate.isReached && entries.some(matches)) {
      await gate.pass();
    }
    return merge(entries, options);
  };
  return gate;
}
