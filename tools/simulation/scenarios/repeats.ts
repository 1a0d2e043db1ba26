// Calls that a client sends to several nodes. These scenarios cover what the client may conclude
// from the answers. receipts.ts and timestamps.ts cover what the nodes do with each copy.
import type { SimulatedNode } from "../cluster/node.ts";
import type { Outcome } from "../history/linearizability.ts";
import { Race } from "../history/race.ts";
import { randomClient, RepeatingClient, type Route } from "../history/repeating_client.ts";
import { invariant } from "../invariant_violation.ts";
import { pick, randomInt } from "../prng.ts";
import { MINUTE_MS, SECOND_MS, sleep } from "../virtual_time.ts";
import { assertEqual, putOf, send, withCopies } from "./copies.ts";
import { KEY } from "./fixtures.ts";
import { create, INCREMENT, interleaving, READ, STEP_MS } from "./interleaving.ts";
import { RECEIPT_SCENARIOS } from "./receipts.ts";
import type { Scenario } from "./scenario.ts";
import { TIMESTAMP_SCENARIOS } from "./timestamps.ts";

const RACING_CLIENT_COUNT = 6;
const CALLS_PER_CLIENT = 25;

/** The first copy arrives after the second has been applied, and is answered before it. */
const OVERTAKEN = [{ requestDelayMs: 1_500 }, { responseDelayMs: 1_000 }];
const LOST_REQUEST = { requestDelayMs: Infinity };
const LOST_RESPONSE = { responseDelayMs: Infinity };

export const REPEAT_SCENARIOS: readonly Scenario[] = [
  ...RECEIPT_SCENARIOS,
  ...TIMESTAMP_SCENARIOS,
  interleaving(
    "overtaken-create",
    "reports a create as successful whose first copy has found the value of the second",
    async (stage, [first]) => {
      await assertEnds(stage.callRepeatedly(clientOf(first, OVERTAKEN), create(1)), "ok");
    },
  ),
  withCopies(
    "overtaken-delete",
    "reports that a key existed although the first copy of its delete has found it absent",
    async (_stage, [first]) => {
      await send(first, putOf(1), { w: "all" });
      const remove = { op: "delete", key: KEY, ifNoneMatch: "0".repeat(19) } as const;
      const { existed } = await clientOf(first, OVERTAKEN).write(remove, { w: "quorum" });
      invariant(existed, "A delete has removed a value, and reported that there was none");
    },
  ),
  interleaving(
    "superseded-beside-lost-copy",
    "does not report a put as successful because a newer version has superseded its repeat",
    async (stage, [first]) => {
      await stage.call(first, { kind: "write", value: 1 });
      const client = clientOf(first, [LOST_REQUEST], -5 * SECOND_MS);
      await assertEnds(stage.callRepeatedly(client, { kind: "write", value: 2 }), "unknown");
    },
  ),
  interleaving(
    "superseded-beside-applied-copy",
    "does not apply a put again whose repeat is superseded while its first copy is unanswered",
    async (stage, [first, , , other]) => {
      const put = { kind: "write", value: 1 } as const;
      const outcome = stage.callRepeatedly(clientOf(first, [LOST_RESPONSE]), put);
      await sleep(STEP_MS);
      await stage.expect(other, READ, 1);
      await stage.call(other, { kind: "write", value: 2 });

      await outcome;
      await stage.expect(other, READ, 2);
    },
  ),
  {
    ...interleaving(
      "outdated-beside-applied-copy",
      "does not count an increment again whose receipt is forgotten while it is unanswered",
      async (stage, [first, , , other]) => {
        const outcome = stage.callRepeatedly(clientOf(first, [LOST_RESPONSE]), INCREMENT);
        await sleep(STEP_MS);
        await stage.callRepeatedly(clientOf(other, []), { kind: "increment", by: 10 });

        await outcome;
        await stage.expect(other, READ, 11);
      },
    ),
    maxReceipts: 0,
  },
  interleaving(
    "fallback-without-tag",
    "serves a client whose clock is wrong, with one more copy that is never repeated",
    async (stage, [first]) => {
      await stage.call(first, { kind: "write", value: 1 });
      const slow = clientOf(first, [], -5 * SECOND_MS);
      await assertEnds(stage.callRepeatedly(slow, { kind: "write", value: 10 }), "ok");

      const wrong = clientOf(first, [{}, {}, {}, LOST_RESPONSE], -5 * MINUTE_MS);
      await assertEnds(stage.callRepeatedly(wrong, INCREMENT), "ok");
      await stage.callRepeatedly(wrong, INCREMENT);
      await stage.expect(first, READ, 12);
    },
  ),
  {
    id: "racing-repeats",
    title: "applies competing calls exactly once, with late copies, lost messages and wrong clocks",
    size: 5,
    replicationFactor: 3,
    clockOffsetsMs: [0, -600, 600, 0, 15 * SECOND_MS],
    maxReceipts: 1,
    async run(cluster) {
      const race = new Race();
      const runClient = async () => {
        const client = randomClient(() => cluster.nodes);
        for (let count = 0; count < CALLS_PER_CLIENT; count++) {
          await sleep(randomInt(STEP_MS));
          await race.call(pick(cluster.nodes), 2 * SECOND_MS, client);
        }
      };
      cluster.network.lossRate = 0.02;
      await Promise.all(Array.from({ length: RACING_CLIENT_COUNT }, runClient));

      cluster.network.heal();
      await sleep(5 * SECOND_MS);
      await race.verify(pick(cluster.nodes));
      const decidedCount = race.count("ok") + race.count("refused");
      const isLively = decidedCount > (RACING_CLIENT_COUNT * CALLS_PER_CLIENT) / 2;
      invariant(isLively, `Only ${decidedCount} calls have had a definite result`);
    },
  },
];

/** Returns a client of one node that repeats after a second. Its first copies have these delays. */
function clientOf(
  node: SimulatedNode,
  delays: readonly Omit<Route, "node">[],
  clockErrorMs = 0,
): RepeatingClient {
  const remaining = [...delays];
  const nextRoute = () => ({ node, ...remaining.shift() });
  return new RepeatingClient({ nextRoute, clockErrorMs, hedgeDelayMs: SECOND_MS });
}

async function assertEnds(call: Promise<Outcome>, status: Outcome["status"]): Promise<void> {
  assertEqual("The outcome", (await call).status, status);
}
