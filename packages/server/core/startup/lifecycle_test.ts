import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { pino } from "pino";
import { FailureLog } from "../failure_log.ts";
import { Lifecycle } from "./lifecycle.ts";

describe("Lifecycle", () => {
  let lifecycle: Lifecycle;
  let closed: string[];

  beforeEach(() => {
    const logger = pino({ level: "silent" });
    lifecycle = new Lifecycle(logger, new FailureLog(logger));
    closed = [];
  });

  function startComponent(name: string): void {
    lifecycle.onClose(async () => {
      await setImmediate();
      closed.push(name);
    });
  }

  it("closes components in reverse order", async () => {
    startComponent("store");
    startComponent("gossip");

    await lifecycle.close();

    assert.deepEqual(closed, ["gossip", "store"]);
  });

  it("makes a second call wait for the shutdown that is in progress", async () => {
    startComponent("store");

    void lifecycle.close();
    await lifecycle.close();

    assert.deepEqual(closed, ["store"]);
  });

  it("closes the remaining components if one fails to close", async () => {
    const error = new Error("Cannot close");
    startComponent("store");
    lifecycle.onClose(() => Promise.reject(error));

    await assert.rejects(lifecycle.close(), error);

    assert.deepEqual(closed, ["store"]);
  });
});
