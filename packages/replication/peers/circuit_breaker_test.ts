import assert from "node:assert/strict";
import { DndError } from "@dnd/api";
import { Semaphore } from "@dnd/async";
import { expect } from "chai";
import { blackhole, until } from "../_test_utils.ts";
import { CircuitBreaker } from "./circuit_breaker.ts";

describe("CircuitBreaker", () => {
  const options = { isFast: true, signal: undefined };
  let isPeerUp: boolean;
  let breaker: CircuitBreaker;

  beforeEach(() => {
    isPeerUp = false;
    breaker = new CircuitBreaker(async () => isPeerUp, new Semaphore(1));
  });
  afterEach(() => breaker.stop());

  const fail = (error: Error, signal?: AbortSignal) =>
    assert.rejects(breaker.run(() => Promise.reject(error), { ...options, signal }));

  it("rejects requests without sending them after a failure", async () => {
    await fail(new Error("Connection refused"));
    await assert.rejects(
      breaker.run(() => assert.fail("sent"), options),
      { code: "unreachable", outcome: "not-applied" },
    );
  });

  it("limits the probes of a peer that has reset a connection once one goes unanswered", async () => {
    let probeCount = 0;
    const probeSlots = new Semaphore(1);
    breaker = new CircuitBreaker(() => new Promise(() => probeCount++), probeSlots);

    await fail(new Error("Connection reset"));
    expect({ probeCount, isLimited: !probeSlots.isIdle }).to.eql({
      probeCount: 1,
      isLimited: false,
    });

    await until("a second probe is sent", () => probeCount > 1);
    expect(probeSlots.isIdle).to.equal(false);
  });

  it("closes when a background probe succeeds", async () => {
    await fail(new Error("Connection refused"));
    isPeerUp = true;

    await until("the circuit is closed", () => breaker.failure === undefined);
  });

  it("stays closed if the peer responds with an error", async () => {
    await fail(new DndError("internal", "The disk is full"));
    expect(breaker.failure).to.equal(undefined);
  });

  it("opens if another node responds at the peer's address", async () => {
    await fail(new DndError("wrong-node", "This is another node"));
    expect(breaker.failure).to.include({ code: "wrong-node" });
  });

  it("stays closed if the caller abandons a request", async () => {
    await fail(new Error("Aborted"), AbortSignal.abort());
    expect(breaker.failure).to.equal(undefined);
  });

  it("stays closed if other requests succeeded while the failed one was in flight", async () => {
    const failsLast = async () => {
      await breaker.run(async () => "response", options);
      throw new Error("Connection reset");
    };

    await assert.rejects(breaker.run(failsLast, options));
    expect(breaker.failure).to.equal(undefined);
  });

  it("reports a silent peer as unresponsive until it responds to anything", async () => {
    void breaker.run(blackhole, options);
    await until("the peer counts as silent", () => !breaker.isResponsive);

    await breaker.run(async () => "response", options);
    expect(breaker.isResponsive).to.equal(true);
  });
});
