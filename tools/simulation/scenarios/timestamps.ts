// Timestamps: all copies of an unconditional write create the same entry, or are refused.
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
  putOf,
  send,
  sendPartly,
  sendRun,
  timed,
  withCopies,
} from "./copies.ts";
import { KEY } from "./fixtures.ts";
import type { Scenario } from "./scenario.ts";

export const TIMESTAMP_SCENARIOS: readonly Scenario[] = [
  withCopies(
    "late-put",
    "lets a late copy of a put undo neither an update nor a newer write",
    async (_stage, [first, , , other]) => {
      const put = timed(first, putOf(1));
      const ack = await send(first, put, { attempt: 1 });
      await send(first, ADD_ONE);
      assertSameResponse(await send(other, put), ack);
      // A first copy that finds its version is another client's call, which has had no effect.
      await assertFails(send(other, put, { attempt: 1 }), "superseded");
      await assertValue(first, 2);

      await send(first, DELETE);
      await assertFails(send(other, put), "superseded");
      await assertValue(first, undefined);
    },
  ),
  withCopies(
    "puts-with-equal-checksums",
    "takes no put for the repeat of another, although their values have the same CRC-32",
    async (_stage, [first, , , other]) => {
      const [value, twin] = [Buffer.from("plumless"), Buffer.from("buckeroo")];
      const textPut = { op: "put", key: KEY, value } as const;
      const put = { ...timed(first, textPut), ...textPut };
      await send(first, put);
      const [result] = await sendRun(other, [{ ...put, value: twin }], 2);
      const found = await first.replicator.coordinator.execute({ op: "get", key: KEY });
      const expected = result === "superseded" ? value : twin;
      assertEqual("The value", Buffer.from(found?.value ?? []).toString(), expected.toString());

      const keyedPut = { ...keyed(first, textPut), ...textPut };
      await send(first, keyedPut);
      await assertFails(send(other, { ...keyedPut, value: twin }), "invalid-argument");
    },
  ),
  withCopies(
    "repeat-of-partial-put",
    "replicates the repeat of a put whose first copy has reached only one replica",
    async (stage, [first, second, third, writer]) => {
      stage.holdAntiEntropy();
      const put = timed(first, putOf(1));
      await sendPartly(stage, writer, put, { step: "write", reaching: [first] });

      await send(first, put);
      const isReplicated = second.disk.has(KEY) || third.disk.has(KEY);
      invariant(isReplicated, "Only one replica has a put that was acknowledged at quorum");
    },
  ),
  withCopies(
    "repeated-put-with-ttl",
    "lets a late copy of a put neither extend its TTL nor revive its value",
    async (_stage, [first, , , other]) => {
      const put = timed(first, putOf(1, { ttlMs: 3 * SECOND_MS }));
      const ack = await send(first, put, { attempt: 1 });

      for (const expected of [1, undefined]) {
        await sleep(2 * SECOND_MS);
        assertSameResponse(await send(other, put), ack);
        await assertValue(first, expected);
      }
    },
  ),
  withCopies(
    "repeated-run-of-writes",
    "judges a run of writes by its last timestamp",
    async (_stage, [first, , , other]) => {
      const run = [putOf(1), DELETE, putOf(3)].map((write, index) => timed(first, write, index));
      assertEqual("The result", await sendRun(first, run, 1), ["ok", "ok", "ok"]);
      assertEqual("The repeat's result", await sendRun(other, run, 2), ["ok", "ok", "ok"]);
      await assertValue(first, 3);
    },
  ),
  withCopies(
    "doubtful-timestamps",
    "refuses a timestamp that is far from its time, or that a node with a doubtful clock gets",
    async ({ cluster }, [first, , , other]) => {
      for (const leadMs of [-3 * MINUTE_MS, MINUTE_MS]) {
        await assertFails(send(other, timed(first, putOf(1), leadMs)), "outdated");
      }

      cluster.network.isolate([first]);
      first.clockOffsetMs = 5 * SECOND_MS;
      assertEqual("The time for tags", first.replicator.coordinator.timeForTags, undefined);
      await assertFails(send(first, timed(other, putOf(1)), { w: "one" }), "outdated");

      cluster.network.heal();
      await sleep(5 * SECOND_MS);
      await send(first, timed(other, putOf(2)));
      await assertValue(other, 2);
    },
  ),
];
