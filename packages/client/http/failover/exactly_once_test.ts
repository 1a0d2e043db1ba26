// Random calls of a real client, while requests are delayed, lost and refused at random.
import type { DndError } from "@dnd/api";
import { sleep } from "@dnd/async";
import type { Clock } from "@sinonjs/fake-timers";
import { expect } from "chai";
import {
  connectTo,
  crash,
  delay,
  FakeCluster,
  type Fault,
  hang,
  loseResponse,
  refusal,
  refuseTags,
  settle,
  useVirtualTime,
} from "./_test_utils.ts";

const RUN_COUNT = 150;
const CALL_COUNT = 30;

interface Outcome {
  /** The position of the call, which is also the value that it writes. */
  id: number;
  key: string;
  op: "get" | "put" | "increment";
  value?: unknown;
  error?: DndError;
}

/** Returns a function that picks an element (Park and Miller's generator). */
function createPicker(seed: number): <T>(choices: readonly T[]) => T {
  let state = ((seed * 1_000_003) % 2_147_483_646) + 1;
  return <T>(choices: readonly T[]) => {
    state = (state * 48_271) % 2_147_483_647;
    return choices[state % choices.length] as T;
  };
}

async function simulate(clock: Clock, seed: number): Promise<void> {
  const pick = createPicker(seed);
  const cluster = new FakeCluster();
  const overload = refusal("too-many-requests", 429);
  const shed: Fault = (serve) => serve(() => pick([overload, undefined]));
  const faults = [hang, crash, loseResponse, refuseTags, shed];
  const chaos: Fault = async (serve, request) => {
    await sleep(pick([1, 1, 1, 20, 150, 400, 3_000]));
    return pick([pick(faults), delay(0), delay(0, pick([1, 300, 3_000]))])(serve, request);
  };
  cluster.faults = { a: chaos, b: chaos, c: chaos };
  const client = connectTo(cluster, pick([{}, {}, { urls: ["http://a"] }]));

  const calls: Promise<Outcome>[] = [];
  for (let id = 1; id <= CALL_COUNT; id++) {
    const [key, op] = [pick(["k", "l", "m"]), pick(["get", "put", "increment"] as const)];
    const send = {
      get: () => client.get(key, { r: "quorum" }),
      put: () => client.put(key, id, { w: "quorum" }),
      increment: () => client.increment(key, { by: id, w: "quorum" }),
    }[op];
    calls.push(
      send().then(
        (value) => ({ id, key, op, value }),
        (error: DndError) => ({ id, key, op, error }),
      ),
    );
    const pauseMs = pick([0, 0, 0, 50, 1_000]);
    if (pauseMs > 0) {
      await clock.tickAsync(pauseMs);
    }
  }
  const outcomes = await settle(clock, Promise.all(calls));
  await client.close();
  await clock.tickAsync(7_000);

  expect(clock.countTimers(), "the timers that are left").to.equal(0);
  check(outcomes, cluster.values as number[]);
}

function check(outcomes: readonly Outcome[], applied: readonly number[]): void {
  const writes = outcomes.filter(({ op }) => op !== "get");
  const failedIds = writes.filter(({ error }) => error !== undefined).map(({ id }) => id);
  for (const { id, error } of writes) {
    const ifFailed = error?.outcome === "not-applied" ? [0] : [0, 1];
    const count = applied.filter((each) => each === id).length;
    expect(count, `the effects of call ${id}`).to.be.oneOf(error === undefined ? [1] : ifFailed);
  }

  for (const { id, key, op, value, error } of outcomes) {
    const previous = writes.findLast(
      (write) => write.key === key && write.id < id && write.error === undefined,
    );
    if (error !== undefined) {
      continue;
    }
    if (op === "get") {
      // A write with an unknown outcome may take effect at any later time.
      const allowed = [previous?.id, ...failedIds.filter((each) => each < id)];
      expect(allowed, `the value of call ${id}`).to.include(value);
    } else if (previous !== undefined) {
      expect(applied.indexOf(id), `the position of call ${id}`).to.be.above(
        applied.indexOf(previous.id),
      );
    }
  }
}

describe("A client on a faulty network", () => {
  const time = useVirtualTime();

  it("applies each write at most once and in order, and reports its true outcome", async () => {
    const replayed = process.env["DND_SEED"];
    const seeds = Array.from({ length: RUN_COUNT }, (_, index) => index + 1);

    for (const seed of replayed === undefined ? seeds : [Number(replayed)]) {
      time.clock.reset();
      await simulate(time.clock, seed).catch((cause: Error) => {
        throw new Error(`Replay with DND_SEED=${seed}: ${cause.message}`, { cause });
      });
    }
  });
});
