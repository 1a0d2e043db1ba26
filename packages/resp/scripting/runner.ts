// Decides when scripts may run. They run on the event loop, inside change functions, which cannot
// wait. A script that may not run now therefore makes its change function do nothing, and the
// scheduler tries again later. That happens while the engine is loading, and while the event loop
// is owed a rest.
//
// Each script earns the event loop a rest of half its duration. Scripts go on until the rest that
// is owed exceeds a limit, which is lower for a connection that has just run a slow script. After
// each slow script, the other connections therefore have the engine to themselves for a while.
import { setTimeout } from "node:timers/promises";
import type { Reply } from "../reply.ts";
import type { LuaEngine } from "./engine.ts";
import { type Invocation, stoppedScriptError } from "./invocation.ts";
import type { Script } from "./script_store.ts";

const SLOW_SCRIPT_MS = 10;

/** Without an end, fast scripts that keep the engine busy would starve such a connection. */
const SLOW_SCRIPT_PENALTY_MS = 2000;

const REST_PER_MS = 0.5;
const MAX_OWED_REST_MS = { normal: 50, penalized: 5 };

/** A script can break an engine faster than a new one loads, so the load earns a rest as well. */
const REST_AFTER_LOAD_MS = 30;

// A process has one event loop, so its nodes share the engine and the rest.
let engine: LuaEngine | undefined;
let loading: Promise<void> | undefined;
let restedAt = 0;

/** One connection's access to the engine. */
export class ScriptRunner {
  #penalizedUntil = 0;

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
   * @throws {LimitError} also if an earlier script of the transaction has used up the engine
   */
  run(script: Script, invocation?: Invocation): Reply {
    if (engine?.isUsable !== true) {
      throw stoppedScriptError("memory");
    }

    const startedAt = performance.now();
    try {
      return engine.run(script, invocation);
    } finally {
      const durationMs = performance.now() - startedAt;
      restedAt = Math.max(restedAt, startedAt) + durationMs * (1 + REST_PER_MS);
      if (durationMs > SLOW_SCRIPT_MS || !this.hasEngine) {
        this.#penalizedUntil = performance.now() + SLOW_SCRIPT_PENALTY_MS;
      }
    }
  }

  get #delayMs(): number {
    const now = performance.now();
    return restedAt - now - MAX_OWED_REST_MS[now < this.#penalizedUntil ? "penalized" : "normal"];
  }
}

async function loadEngine(): Promise<void> {
  engine = undefined;
  const { LuaEngine } = await import("./engine.ts");
  engine = await LuaEngine.load();
  restedAt = Math.max(restedAt, performance.now() + REST_AFTER_LOAD_MS);
}
