// Decides when scripts may run. They run on the event loop, inside change functions, which cannot
// wait. A script that may not run now therefore makes its change function do nothing, and the
// scheduler tries again later. That happens while the engine is loading, and while the event loop
// is owed a rest.
//
// Each script earns the event loop a rest of half its duration. Scripts go on until the rest that
// is owed exceeds a limit, which is lower for a connection whose last script was slow. After each
// slow script, the other connections therefore have the engine to themselves for a while.
import { setTimeout } from "node:timers/promises";
import { type Reply, ReplyError } from "../reply.ts";
import type { Invocation, LuaEngine } from "./engine.ts";
import { MAX_HEAP_BYTES } from "./heap.ts";
import type { Script } from "./script_store.ts";

/** The scripts of one transaction on one key share this time. */
export const SCRIPT_TIMEOUT_MS = 250;

const SLOW_SCRIPT_MS = 10;
const REST_PER_MS = 0.5;
const MAX_OWED_REST_MS = { afterFastScript: 50, afterSlowScript: 5 };

const LIMITS = {
  time: `its time limit of ${SCRIPT_TIMEOUT_MS} ms`,
  memory: `its memory limit of ${MAX_HEAP_BYTES / 2 ** 20} MiB, or nested too deeply`,
};

/** A script was stopped. Unlike after its other errors, none of its writes remain. */
export class LimitError extends ReplyError {
  constructor(limit: keyof typeof LIMITS) {
    super(`ERR the script has exceeded ${LIMITS[limit]}, and has changed nothing`);
  }
}

// A process has one event loop, so its nodes share the engine and the rest.
let engine: LuaEngine | undefined;
let loading: Promise<void> | undefined;
let restedAt = 0;

/** One connection's access to the engine. */
export class ScriptRunner {
  #maxOwedRestMs: number = MAX_OWED_REST_MS.afterFastScript;

  get hasEngine(): boolean {
    return engine?.isUsable === true;
  }

  get isReady(): boolean {
    return this.hasEngine && this.#delayMs <= 0;
  }

  /** Waits for the engine and the rest. Another script may then still run first. */
  async whenReady(): Promise<void> {
    if (!this.hasEngine) {
      await (loading ??= loadEngine().finally(() => (loading = undefined)));
    }
    if (this.#delayMs > 0) {
      await setTimeout(Math.ceil(this.#delayMs));
    }
  }

  /**
   * Runs a script, or only compiles it if there is no invocation.
   *
   * @param enteredAt when the caller found the runner ready, by `performance.now()`
   * @throws {LimitError} also if an earlier script since then has used up the time or the engine
   */
  run(script: Script, invocation: Invocation | undefined, enteredAt: number): Reply {
    const startedAt = performance.now();
    const timeoutMs = enteredAt + SCRIPT_TIMEOUT_MS - startedAt;
    if (engine?.isUsable !== true || timeoutMs <= 0) {
      throw new LimitError(timeoutMs <= 0 ? "time" : "memory");
    }

    try {
      return engine.run(script, invocation, timeoutMs);
    } finally {
      const durationMs = performance.now() - startedAt;
      restedAt = Math.max(restedAt, startedAt) + durationMs * (1 + REST_PER_MS);
      const { afterFastScript, afterSlowScript } = MAX_OWED_REST_MS;
      this.#maxOwedRestMs = durationMs > SLOW_SCRIPT_MS ? afterSlowScript : afterFastScript;
    }
  }

  get #delayMs(): number {
    return restedAt - performance.now() - this.#maxOwedRestMs;
  }
}

async function loadEngine(): Promise<void> {
  engine = undefined;
  const { LuaEngine } = await import("./engine.ts");
  engine = await LuaEngine.load();
}
