import { mock } from "node:test";
import { SharedDeadlines, sleep } from "@dnd/async";
import { createEntry } from "@dnd/store/replica";
import { expect } from "chai";
import { blackhole, LiveCluster, type LiveNode, textEntry, textOf } from "../_test_utils.ts";
import { ClientRequest } from "../gate/client_request.ts";
import { soleResult } from "./operation.ts";

const KEYS = Array.from({ length: 30 }, (_, index) => `user/${index}`);
const PUTS = KEYS.map((key) => [{ op: "put", ...textEntry(key, key) }] as const);
const GETS = KEYS.map((key) => [{ op: "get", key }] as const);

describe("A batch of keys with the same replicas", () => {
  let cluster: LiveCluster;
  let node: LiveNode;

  beforeEach(async () => {
    cluster = new LiveCluster();
    [node] = (await cluster.addBalanced(3)) as [LiveNode];
    await sleep(3_000);
  });
  afterEach(() => cluster[Symbol.asyncDispose]());

  it("shares one message for each replica and phase", async () => {
    cluster.network.rpcs.length = 0;

    await Promise.all(node.replicator.coordinator.executeAll(PUTS));

    const names = cluster.network.rpcs.map(({ name }) => name);
    expect(names.filter((name) => name === "Read" || name === "Replicate")).to.deep.equal([
      "Read",
      "Replicate",
      "Replicate",
    ]);
  });

  it("does not count as a missed quorum if its caller cancels it", async () => {
    let failureCount = 0;
    node.replicator.events.on("quorumFailure", () => failureCount++);
    cluster.network.intercept = ({ name }) => (name === "Read" ? blackhole() : undefined);
    const controller = new AbortController();
    const request = new ClientRequest({ signal: controller.signal });
    const ended = Promise.allSettled(node.replicator.coordinator.executeAll(GETS, { request }));

    controller.abort();
    await ended;
    await sleep(200);

    expect(failureCount).to.equal(0);
  });

  it("starts no timer that would keep the process alive if it is empty", () => {
    const timers = mock.method(SharedDeadlines.prototype, "after");

    const results = node.replicator.coordinator.executeAll([]);

    timers.mock.restore();
    expect([results, timers.mock.callCount()]).to.deep.equal([[], 0]);
  });

  it("is not delayed by a key that waits for its repair", async () => {
    const { coordinator } = node.replicator;
    await Promise.all(coordinator.executeAll(PUTS, { w: "all" }));
    await node.map.merge([createEntry(textEntry("user/0", "newer"), Date.now() + 1_000)]);
    cluster.network.intercept = ({ name }) => (name === "Replicate" ? blackhole() : undefined);
    const startedAt = performance.now();

    const [repaired, ...others] = coordinator.executeAll(GETS, { r: "quorum" });
    const outcome = repaired?.catch((error: unknown) => error);
    const texts = (await Promise.all(others)).map(({ results }) => textOf(soleResult(results)));

    expect(texts).to.deep.equal(KEYS.slice(1));
    expect(performance.now() - startedAt).to.be.below(100);
    expect(await outcome).to.include({ code: "quorum-unavailable" });
  });
});
