import assert from "node:assert/strict";
import { DndError } from "@dnd/api";
import { Semaphore } from "@dnd/async";
import { expect } from "chai";
import { until } from "../_test_utils.ts";
import { CircuitBreaker } from "./circuit_breaker.ts";

describe("CircuitBreaker", () => {
  const options = { isFast: true };
  let isPeerUp: boolean;
  let breaker: CircuitBreaker;

  beforeEach(() => {
    isPeerUp = false;
    breaker = new CircuitBreaker(async () => isPeerUp, new Semaphore(1));
  });
  afterEach(() => breaker.stop());

  const fail = (error: Error) => breaker.end(breaker.begin(options), error);
  const succeed = () => breaker.end(breaker.begin(options), "answered");

  it("refuses requests after a failure", () => {
    fail(new Error("Connection refused"));
    assert.throws(() => breaker.begin(options), { code: "unreachable", outcome: "not-applied" });
  });

  it("limits the probes of a peer that has reset a connection once one goes unanswered", async () => {
    let probeCount = 0;
    const probeSlots = new Semaphore(1);
    breaker = new CircuitBreaker(() => new Promise(() => probeCount++), probeSlots);

    fail(new Error("Connection reset"));
    expect({ probeCount, isLimited: !probeSlots.isIdle }).to.eql({
      probeCount: 1,
      isLimited: false,
    });

    await until("a second probe is sent", () => probeCount > 1);
    expect(probeSlots.isIdle).to.equal(false);
  });

  it("closes when a background probe succeeds", async () => {
    fail(new Error("Connection refused"));
    isPeerUp = true;

    await until("the circuit is closed", () => breaker.failure === undefined);
  });

  it("stays closed if the peer responds with an error", () => {
    fail(new DndError("internal", "The disk is full"));
    expect(breaker.failure).to.equal(undefined);
  });

  it("opens if another node responds at the peer's address", () => {
    fail(new DndError("wrong-node", "This is another node"));
    expect(breaker.failure).to.include({ code: "wrong-node" });
  });

  it("stays closed if the caller abandons a request", () => {
    breaker.end(breaker.begin(options), "abandoned");
    expect(breaker.failure).to.equal(undefined);
  });

  it("stays closed if other requests succeeded while the failed one was in flight", () => {
    const attempt = breaker.begin(options);
    succeed();
    breaker.end(attempt, new Error("Connection reset"));

    expect(breaker.failure).to.equal(undefined);
  });

  it("reports a silent peer as unresponsive until it responds to anything", async () => {
    breaker.begin(options);
    await until("the peer counts as silent", () => !breaker.isResponsive);

    succeed();
    expect(breaker.isResponsive).to.equal(true);
  });
});
