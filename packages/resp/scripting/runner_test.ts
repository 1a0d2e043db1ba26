import process from "node:process";
import { mock } from "node:test";
import { performance, sleep } from "@dnd/async";
import { expect } from "chai";
import { connect, MemoryHost } from "../_test_host.ts";
import { MAX_BLOCKING_MS } from "../stopwatch.ts";
import { setTimeLimit } from "./_test_utils.ts";
import { LuaEngine } from "./engine.ts";
import { LuaHeap } from "./heap.ts";
import { ScriptRunner } from "./runner.ts";

const INCREMENT = ["eval", "return redis.call('incr', KEYS[1])", "1", "key"];

/** Blocks the thread in the next call of a method of the heap, without using any CPU time. */
function pauseIn(method: "reallocate" | "restore", durationMs: number): void {
  const paused = mock.method(
    LuaHeap.prototype,
    method,
    function (this: LuaHeap, ...args: [number, number, number]) {
      paused.mock.restore();
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, durationMs);
      return this[method](...args);
    },
  );
}

describe("A slow machine", () => {
  afterEach(() => mock.reset());

  const transaction = ["multi", INCREMENT, "expire key 9", "exec"];
  for (const [title, commands, reply] of [
    ["a script", [INCREMENT], ":2"],
    ["a transaction", transaction, "*2 :2 :1"],
  ] satisfies [string, (string | string[])[], string][]) {
    it(`does not fail ${title}`, async () => {
      const send = connect(new MemoryHost());
      await send(INCREMENT);
      // The next script takes 600 ms, all of which count as CPU time.
      mock.method(process, "threadCpuUsage", () => ({ user: performance.now() * 1000, system: 0 }));
      pauseIn("reallocate", 600);

      expect((await send(...commands)).at(-1)).to.equal(reply);
    });
  }
});

describe("A pause of the process", () => {
  afterEach(() => mock.reset());

  const transaction = ["multi", "incr key", INCREMENT, "incr key", "exec"];
  const keyless = ["eval", "return 7", "0"];
  for (const [title, method, commands, reply] of [
    ["a script in a pipeline", "reallocate", ["incr key", INCREMENT, "incr key"], ":4"],
    ["a script without a key", "reallocate", [keyless], ":7"],
    ["the compilation of a script", "reallocate", [["eval", "return 8", "0"]], ":8"],
    ["a script in a transaction", "reallocate", transaction, "*3 :2 :3 :4"],
    ["a transaction between its commands", "restore", transaction, "*3 :2 :3 :4"],
  ] satisfies [string, keyof LuaHeap, (string | string[])[], string][]) {
    it(`does not fail ${title}`, async () => {
      const send = connect(new MemoryHost());
      await send(INCREMENT, keyless);
      setTimeLimit(250);
      pauseIn(method, method === "restore" ? MAX_BLOCKING_MS : 300);

      expect((await send(...commands)).at(-1)).to.equal(reply);
    });
  }

  it("does not lower the priority of a script", async () => {
    const runner = new ScriptRunner();
    const script = { source: Buffer.from("return 1"), sha: "paused" };
    await runner.whenReady();
    let now = performance.now() + 500;
    mock.method(performance, "now", () => now);
    mock.method(LuaEngine.prototype, "run", () => (now += 60));

    runner.run(script, { interruptedMs: 0 });

    expect(runner.isReady(script)).to.equal(true);
  });
});

describe("After a script has broken the engine", () => {
  const hostile = { source: Buffer.from("return 2"), sha: "hostile" };
  let culprit: ScriptRunner;
  let now: number;

  beforeEach(async () => {
    culprit = new ScriptRunner();
    await culprit.whenReady();
    // Let any cooldown or reservation of an earlier test end, before the clock is stopped.
    await sleep(400);
    now = performance.now();
    mock.method(performance, "now", () => now);
    mock.method(LuaEngine.prototype, "run", function (this: LuaEngine) {
      this.isUsable = false;
      return null;
    });
    culprit.run(hostile, { interruptedMs: 0 });
  });
  afterEach(() => mock.reset());

  it("only its connection has to pause once the engine is loaded again", async () => {
    await culprit.whenReady();

    expect([culprit.isReady(), new ScriptRunner().isReady()]).to.deep.equal([false, true]);
    now += 100;
    expect(culprit.isReady()).to.equal(true);
  });

  it("its connection is treated like any other after 2 s", async () => {
    now += 2_000;
    await culprit.whenReady();

    expect(culprit.isReady()).to.equal(true);
  });

  it("its connection leaves time to a script that has waited for the engine", async () => {
    await new ScriptRunner().whenReady();

    now += 100;
    expect(culprit.isReady()).to.equal(false);
    now += 200;
    expect(culprit.isReady()).to.equal(true);
  });
});
