import FakeTimers from "@sinonjs/fake-timers";
import { expect } from "chai";
import type { Send } from "./checked_commands.ts";
import { Churn } from "./churn.ts";
import { TOMBSTONES_PER_COMMAND } from "./options.ts";
import { CHURN_SHARE } from "./workload.ts";

const STEP_COUNT = 10_000;
const STEP_MS = 200;

/** What a faulty store ignores, and the problem that reveals it. */
const FAULTS = {
  deletes: "resurrected key",
  expiry: "key outlives its TTL",
  renewals: "missing key",
  overwrites: "stale or damaged value",
  increments: "wrong count",
  conditions: "lock with two holders",
};

/** Runs half an hour of churn against a model of Redis. */
async function run(ignored?: string) {
  const entries = new Map<unknown, { value: unknown; expiresAt: number }>();
  const send: Send = async (command, ...args) => {
    const key = command === "eval" ? args[2] : args[0];
    const entry = entries.get(key) ?? { value: null, expiresAt: Infinity };
    entries.set(key, entry);
    if (entry.expiresAt <= Date.now() && ignored !== "expiry") {
      entry.value = null;
    }

    const exists = entry.value !== null;
    const expiresAt = Date.now() + 1000 * Number(args.at(-1));
    switch (command) {
      case "get":
        return entry.value;
      case "set":
        if (exists && args.includes("nx") && ignored !== "conditions") {
          return null;
        }
        entry.value = exists && ignored === "overwrites" ? entry.value : args[1];
        entry.expiresAt = expiresAt;
        return "OK";
      case "incr":
        entry.value = ignored === "increments" ? 1 : Number(entry.value) + 1;
        return entry.value;
      case "expire":
        entry.expiresAt = ignored === "renewals" ? entry.expiresAt : expiresAt;
        return Number(exists);
      default:
        entry.value = ignored === "deletes" ? entry.value : null;
        return Number(exists);
    }
  };

  const churn = new Churn();
  const problems = new Set<string>();
  const clock = FakeTimers.install({ toFake: ["Date"] });
  for (let step = 0; step < STEP_COUNT; step++) {
    await churn.step(send).catch(({ message }: Error) => problems.add(message));
    clock.tick(STEP_MS);
  }
  clock.uninstall();
  return { problems: [...problems], keyCount: entries.size };
}

describe("Churn", () => {
  it("accepts a correct store, and creates about as many keys as are seeded", async () => {
    const { problems, keyCount } = await run();
    expect(problems).to.deep.equal([]);
    expect((CHURN_SHARE * keyCount) / STEP_COUNT).to.be.closeTo(TOMBSTONES_PER_COMMAND, 0.08);
  });

  for (const [ignored, problem] of Object.entries(FAULTS)) {
    it(`rejects a store that ignores ${ignored}`, async () => {
      expect((await run(ignored)).problems).to.deep.equal([`wrong reply (${problem})`]);
    });
  }
});
