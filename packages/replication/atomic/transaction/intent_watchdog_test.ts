import { mock } from "node:test";
import { performance, sleep } from "@dnd/async";
import type { Intent } from "@dnd/protocol";
import { expect } from "chai";
import { blackhole, StaticCluster, type TestNode } from "../../_test_utils.ts";
import type { HeldIntent } from "../../replica/intent_table.ts";
import { IntentWatchdog } from "./intent_watchdog.ts";

/** Gives a node new intents of one transaction, and returns its table of them. */
function placeIntents(node: TestNode, keys: string[]): Map<string, HeldIntent> {
  const held = node.intents.held as Map<string, HeldIntent>;
  const intent = { record: "record" } as Intent;
  keys.forEach((key) => held.set(key, { intent, ballot: "", since: performance.now() }));
  return held;
}

describe("IntentWatchdog", () => {
  afterEach(() => mock.reset());

  it("lets the replicas of a key begin one after the other", async () => {
    await using cluster = await StaticCluster.create(3);
    const startTimes = new Set<number>();
    const watchdogs = cluster.nodes.map((node) => {
      placeIntents(node, ["k"]);
      mock.method(node.intents, "verify", () => {
        startTimes.add(performance.now());
        return blackhole();
      });
      return new IntentWatchdog(node);
    });

    await sleep(2_000);
    watchdogs.forEach((watchdog) => watchdog.close());

    expect(startTimes.size).to.equal(3);
  });

  it("leaves a large transaction that has ended time to resolve its intents", async () => {
    await using cluster = await StaticCluster.create(1);
    const node = cluster.node(0);
    const keys = Array.from({ length: 2_500 }, (_, index) => `user/${index}`);
    const held = placeIntents(node, keys);
    // The transaction ends when the watchdog first asks, and resolves only its first intent.
    mock.method(node.settler, "awaitEnd", async () => void held.delete("user/0"));
    const attempted = new Set<string>();
    mock.method(node.intents, "verify", async (key: string) => {
      attempted.add(key);
      await (key === "user/0" ? undefined : blackhole());
    });
    const watchdog = new IntentWatchdog(node);

    await sleep(2_000);
    const attemptedEarly = attempted.size;
    await sleep(1_000);
    watchdog.close();

    expect([attemptedEarly, attempted.size]).to.deep.equal([2, keys.length]);
  });
});
