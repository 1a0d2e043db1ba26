import { EventEmitter } from "node:events";
import type { DndError } from "@dnd/api";
import { Semaphore, setTimerSource } from "@dnd/async";
import { type Clock, install } from "@sinonjs/fake-timers";
import { expect } from "chai";
import type { PeerTransport } from "../rpc/transport.ts";
import { Link } from "./link.ts";

const PEER = { id: "a", address: "a", isAlive: true };

describe("Link", () => {
  let clock: Clock;
  let link: Link;
  let transport: PeerTransport;

  /** Reports progress every 100 ms for a while, and never responds. It ignores its signal. */
  const movingFor =
    (movingMs: number): PeerTransport =>
    (_peer, { onProgress }) => {
      for (let delayMs = 100; delayMs <= movingMs; delayMs += 100) {
        setTimeout(() => onProgress?.(), delayMs);
      }
      return new Promise(() => {});
    };
  const respondingAfter =
    (delayMs: number): PeerTransport =>
    () =>
      new Promise((resolve) => setTimeout(resolve, delayMs, new Uint8Array()));

  beforeEach(() => {
    setTimerSource(globalThis);
    // A circuit breaker that an earlier test has stopped may still clear its last real timer.
    clock = install({
      toFake: ["setTimeout", "clearTimeout", "performance"],
      shouldClearNativeTimers: true,
    });
    link = new Link(PEER, {
      transport: (peer, request) => transport(peer, request),
      events: new EventEmitter(),
      probeSlots: new Semaphore(1),
      latencyOfOthersMs: () => 1,
    });
  });
  afterEach(() => {
    link.close();
    clock.uninstall();
  });

  for (const movingMs of [0, 12_000]) {
    it(`times a call out after 5 s of silence that follow ${movingMs} ms of progress`, async () => {
      transport = movingFor(movingMs);
      const ended = link
        .call("Repair", {})
        .catch(({ code }: DndError) => [code, performance.now()]);
      await clock.tickAsync(20_000);

      expect(await ended).to.deep.equal(["timeout", movingMs + 5_000]);
    });
  }

  it("has one ping in flight at a time, which does not affect its health", async () => {
    let sentCount = 0;
    transport = (peer, request) => {
      sentCount++;
      return respondingAfter(1_000)(peer, request);
    };
    for (let count = 0; count < 3; count++) {
      await clock.tickAsync(400);
      link.ping();
    }
    expect([sentCount, link.hasUnansweredPing, link.health]).to.deep.equal([1, true, "healthy"]);

    await clock.tickAsync(400);
    expect(link.hasUnansweredPing).to.equal(false);
  });

  it("takes no other response for that of a ping, and no stalled one for the usual", async () => {
    for (const delayMs of [1, 600, 1, 600]) {
      transport = respondingAfter(delayMs);
      link.ping();
      transport = respondingAfter(1);
      await Promise.all([link.call("Replicate", {}), clock.tickAsync(100)]);

      expect(link.hasUnansweredPing).to.equal(delayMs > 100);
      await clock.tickAsync(600);
    }

    expect(link.expectedPingMs).to.be.below(10);
  });

  it("goes from healthy through silent to unreachable, and back after a probe", async () => {
    transport = movingFor(0);
    void Promise.allSettled([link.call("Replicate", {})]);
    const healthAfter = (delayMs: number) => clock.tickAsync(delayMs).then(() => link.health);

    expect(await healthAfter(200)).to.equal("healthy");
    expect(await healthAfter(100)).to.equal("silent");
    expect(await healthAfter(5_000)).to.equal("silent");
    expect(await healthAfter(500)).to.equal("unreachable");
    transport = respondingAfter(1);
    expect(await healthAfter(3_000)).to.equal("healthy");
  });

  it("counts the progress of a large message as a response", async () => {
    transport = movingFor(2_000);
    void Promise.allSettled([link.call("Replicate", {})]);
    await clock.tickAsync(2_000);

    expect(link.health).to.equal("healthy");
  });

  it("blames the peer neither for a short timeout nor for an abandoned call", async () => {
    transport = movingFor(0);
    const controller = new AbortController();
    const calls = Promise.allSettled([
      link.call("GetStatus", {}, { timeoutMs: 1_000 }),
      link.call("GetStatus", {}, { signal: controller.signal }),
    ]);
    await clock.tickAsync(1_000);
    controller.abort();
    await calls;

    expect(link.failure).to.equal(undefined);
  });

  it("does not pass on the signal of a call that was abandoned as its response arrived", async () => {
    const controller = new AbortController();
    transport = () => Promise.resolve(new Uint8Array());
    const first = link.call("Read", {}, { signal: controller.signal });
    queueMicrotask(() => controller.abort());
    await first;

    transport = async (_peer, { signal }) => {
      signal.throwIfAborted();
      return new Uint8Array();
    };
    await link.call("Read", {});
  });

  it("takes neither a paced call nor a transfer for latency", async () => {
    transport = respondingAfter(100);
    void link.call("Read", { priority: "paced" });
    void link.call("Read", {}, { onProgress: () => {} });
    await clock.tickAsync(100);
    expect(link.latency.averageMs).to.equal(undefined);

    void link.call("Read", {});
    await clock.tickAsync(100);
    expect(link.latency.averageMs).to.equal(100);
  });
});
