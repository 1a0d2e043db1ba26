import { setTimerSource } from "@dnd/async";
import { type Clock, install } from "@sinonjs/fake-timers";
import { expect } from "chai";
import { withRedactedKeys } from "../redaction.ts";
import { Activity } from "./activity.ts";

describe("Activity", () => {
  let clock: Clock;
  let lines: string[];
  let activity: Activity;

  beforeEach(() => {
    clock = install({
      toFake: ["setTimeout", "clearTimeout", "performance", "Date"],
      shouldClearNativeTimers: true,
    });
    setTimerSource(globalThis);
    lines = [];
    const log = (_fields: object, message = "") => void lines.push(message);
    const logger = { trace() {}, debug() {}, info: log, warn: log, error: log };
    activity = new Activity(100, withRedactedKeys(logger));
  });

  afterEach(() => {
    clock.uninstall();
    setTimerSource();
  });

  function record(key: string, durationMs: number, queuedMs = 0): void {
    const outcome = { command: "get", key, sizeBytes: 1, queuedMs };
    activity.record(outcome, { api: "http", client: "10.0.0.1:1" }, durationMs);
  }

  function backlogFor(durationMs: number): void {
    for (let elapsedMs = 0; elapsedMs < durationMs; elapsedMs += 10) {
      clock.tick(10);
      activity.overload.recordBacklog();
    }
  }

  it("blames contention or a transaction's lock only if that explains the duration", () => {
    const cases = [
      [{ queuedMs: 950 }, "put"],
      [{ queuedMs: 950, conflictMs: 10 }, "put"],
      [{ queuedMs: 700, queuePosition: 2 }, "put"],
      [{ queuedMs: 950, queuePosition: 2 }, "contended put"],
      [{ queuedMs: 950, conflictMs: 950 }, "contended put"],
      [{ queuedMs: 0, queuePosition: 200 }, "contended put"],
      [{ queuedMs: 0, intentWaitMs: 10 }, "put"],
      [{ queuedMs: 950, conflictMs: 950, intentWaitMs: 900 }, "put (behind a transaction's lock)"],
    ] as const;

    for (const [waits, command] of cases) {
      const outcome = { command: "put", key: "k", sizeBytes: 1, ...waits };
      activity.record(outcome, { api: "http", client: "client" }, 1_000);
      expect(activity.report().slowOperations[0]).to.include({ command });
    }
  });

  it("does not count conflicts with other nodes as a backlog", () => {
    const outcome = { command: "put", key: "k", sizeBytes: 1, queuedMs: 5_000, conflictMs: 4_900 };

    activity.record(outcome, { api: "http", client: "client" }, 5_000);

    expect(activity.overload.backlogMs).to.equal(0);
  });

  it("keeps the last 128 slow operations, newest first", () => {
    for (let index = 0; index < 200; index++) {
      record(`slow${index}`, 100);
      record("quick", 99);
    }

    const keys = activity.slowOperations.map(({ key }) => key);
    expect([keys.length, keys[0], keys.at(-1)]).to.deep.equal([128, "slow199", "slow72"]);
  });

  it("reports the slowest operation of a busy spell for an hour", () => {
    const reportedKeys = () => activity.report().slowOperations.map(({ key }) => key);
    record("slowest", 900);
    for (let index = 0; index < 200; index++) {
      record(`slow${index}`, 100);
    }

    expect(reportedKeys()).to.have.length(128).and.to.include.members(["slowest", "slow199"]);
    clock.tick(3_600_001);
    expect(reportedKeys()).to.have.length(128).and.not.to.include("slowest");
  });

  it("logs one summary a minute, without a whole key", () => {
    for (let second = 0; second < 60; second++) {
      record(`session:SecretId${second}`, 100 + second);
      clock.tick(1_000);
    }
    clock.tick(600_000);

    expect(lines).to.have.length(2);
    expect(lines[1]).to.match(
      /^slow operations: 55 .* get <session:#\w+> from 10.0.0.1:1, took 159/,
    );
    expect(lines.join()).to.not.include("Secret");
  });

  it("reports a lasting backlog once, and until soon after its end", () => {
    backlogFor(30_000);
    expect(activity.overload.issues[0]).to.include({ code: "overloaded" });
    expect(lines).to.have.length(1);

    clock.tick(11_000);
    expect(activity.overload.issues).to.deep.equal([]);
  });

  it("takes no occasional burst for overload", () => {
    for (let burst = 0; burst < 10; burst++) {
      backlogFor(2_000);
      clock.tick(10_000);
    }

    expect(lines).to.deep.equal([]);
  });

  it("counts many long waits as a backlog, but not a few, nor long operations", () => {
    const recordEvery = (intervalMs: number, queuedMs: number) => {
      for (let count = 0; count < 50; count++) {
        clock.tick(intervalMs);
        record("key", 5_000, queuedMs);
      }
    };

    recordEvery(100, 10);
    recordEvery(5_000, 4_990);
    expect(activity.overload.isOverloaded).to.equal(false);

    recordEvery(100, 4_990);
    expect(activity.overload.isOverloaded).to.equal(true);
  });
});
