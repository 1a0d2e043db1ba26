// Decides when scripts may run. They run on the event loop, inside change functions, which cannot
// wait. A script that may not run now therefore makes its change function do nothing, and the
// scheduler tries again later. That happens while the engine is loading, and during a cooldown,
// which leaves the event loop time for other work.
//
// Each script adds half its duration to a shared cooldown. Scripts may start until the remaining
// cooldown exceeds a limit. It is lower for a connection that has just run a slow script, and for
// that script on any connection, because a client may have a pool of them. After each slow script,
// the others therefore have the engine to themselves for a while.
//
// A script is charged its CPU time, because the process may be paused in the middle of it. The
// engine interrupts it by the elapsed time, so a script that had barely run starts again.
import { performance, sleep } from "@dnd/async";
import { INTERRUPTED, LimitError, type Reply } from "../reply.ts";
import { MAX_BLOCKING_MS, startStopwatch } from "../stopwatch.ts";
import type { LuaEngine } from "./engine.ts";
import { type Invocation, memoryLimitError, timeLimitError } from "./invocation.ts";
import type { Script } from "./script_store.ts";

const SLOW_SCRIPT_MS = 10;

/**
 * An interrupted script starts again until it has had this much CPU time. More would let an endless
 * script on a busy machine block the node several times.
 */
const MAX_INTERRUPTED_CPU_MS = 125;

/** The CPU time that remains for the scripts of a connection that has closed. */
const BUDGET_AFTER_CLOSE_MS = 250;

/**
 * How long the lower limit applies to a connection after a slow script. If the penalty never
 * expired, other connections could keep the cooldown above that limit, and starve the connection.
 */
const SLOW_SCRIPT_PENALTY_MS = 2000;

const COOLDOWN_PER_MS = 0.5;
const MAX_COOLDOWN_MS = { normal: 50, penalized: 5 };

/**
 * Loading an engine also starts a cooldown. Otherwise a series of scripts that each break the
 * engine at once would keep the event loop busy with reloading it.
 */
const COOLDOWN_AFTER_LOAD_MS = 30;

/**
 * How long penalized scripts leave the engine to another script that has waited for it. That script
 * still has to read its key from the replicas, and would otherwise lose every race for the engine.
 */
const RESERVATION_MS = 250;

// A process has one event loop, so all its nodes share the engine and the cooldown.
let engine: LuaEngine | undefined;
let loading: Promise<void> | undefined;
let cooldownEndsAt = 0;
let reservedUntil = 0;
/** When the penalty ends for each script whose last run was slow, by its SHA. */
const slowScripts = new Map<string, number>();

/** The CPU time of one command's interrupted runs. Its limit ends the retries on a busy machine. */
interface ScriptUsage {
  interruptedMs: number;
}

/** One connection's access to the engine. */
export class ScriptRunner {
  #penalizedUntil = 0;
  /** How much longer the scripts of this connection may run, in total. */
  #budgetMs = Infinity;

  get hasEngine(): boolean {
    return engine?.isUsable === true;
  }

  isReady(script?: Script): boolean {
    return this.hasEngine && this.#delayMs(script) <= 0;
  }

  /**
   * Waits until the engine is loaded and the cooldown allows a script. Another connection's script
   * may still run first, so the caller must check `isReady` again.
   */
  async whenReady(script?: Script): Promise<void> {
    if (this.isReady(script)) {
      return;
    }

    if (!this.hasEngine) {
      await (loading ??= loadEngine().finally(() => (loading = undefined)));
    }
    if (!this.#isPenalized(script)) {
      reservedUntil = Math.max(cooldownEndsAt, performance.now()) + RESERVATION_MS;
    }
    const delayMs = this.#delayMs(script);
    if (delayMs > 0) {
      await sleep(Math.ceil(delayMs));
    }
  }

  /** Calls `attempt` once the script may run, and again whenever it returns `INTERRUPTED`. */
  async runWhenReady(script: Script | undefined, attempt: () => Reply): Promise<Reply> {
    let reply: Reply = INTERRUPTED;
    while (reply === INTERRUPTED) {
      await this.whenReady(script);
      reply = this.isReady(script) ? attempt() : INTERRUPTED;
    }
    return reply;
  }

  /**
   * Runs a script, or only compiles it if there is no invocation. After `INTERRUPTED`, the caller
   * waits for the engine, and calls this again with the same `usage`.
   *
   * @throws {LimitError} also if an earlier script of the transaction has used up the engine
   */
  run(script: Script, usage: ScriptUsage, invocation?: Invocation): Reply {
    if (this.#budgetMs <= 0) {
      throw new LimitError("ERR the client has disconnected, and the script has changed nothing");
    }
    if (engine?.isUsable !== true) {
      throw memoryLimitError();
    }

    const startedAt = performance.now();
    const readCpuMs = startStopwatch();
    let reply: Reply = null;
    try {
      reply = engine.run(script, invocation);
      if (reply === INTERRUPTED) {
        usage.interruptedMs += readCpuMs();
        if (usage.interruptedMs >= MAX_INTERRUPTED_CPU_MS) {
          throw timeLimitError();
        }
      }
      return reply;
    } finally {
      const chargedMs = readCpuMs();
      this.#budgetMs -= chargedMs;
      // Other work has waited for all the elapsed time, but only a pause exceeds the time limit.
      extendCooldown(Math.min(performance.now() - startedAt, MAX_BLOCKING_MS));

      const hasBrokenEngine = !this.hasEngine && reply !== INTERRUPTED;
      if (chargedMs > SLOW_SCRIPT_MS || hasBrokenEngine) {
        this.#penalize(script);
      } else if (invocation !== undefined && reply !== INTERRUPTED) {
        slowScripts.delete(script.sha);
      }
    }
  }

  /**
   * A transaction can queue thousands of slow scripts, and destroying its socket must end that
   * load. An ordinary transaction fits in the time that remains, and is not cut short. A client
   * that has only sent a FIN may still be reading, so that does not close the runner.
   */
  close(): void {
    this.#budgetMs = Math.min(this.#budgetMs, BUDGET_AFTER_CLOSE_MS);
  }

  #penalize(script: Script): void {
    const now = performance.now();
    for (const [sha, endsAt] of slowScripts) {
      if (endsAt <= now) {
        slowScripts.delete(sha);
      }
    }
    this.#penalizedUntil = now + SLOW_SCRIPT_PENALTY_MS;
    slowScripts.set(script.sha, this.#penalizedUntil);
  }

  #isPenalized(script: Script | undefined): boolean {
    const scriptPenaltyEndsAt = (script && slowScripts.get(script.sha)) ?? 0;
    return performance.now() < Math.max(this.#penalizedUntil, scriptPenaltyEndsAt);
  }

  #delayMs(script: Script | undefined): number {
    const readyAt = this.#isPenalized(script)
      ? Math.max(cooldownEndsAt - MAX_COOLDOWN_MS.penalized, reservedUntil)
      : cooldownEndsAt - MAX_COOLDOWN_MS.normal;
    return readyAt - performance.now();
  }
}

function extendCooldown(durationMs: number): void {
  const startsAt = Math.max(cooldownEndsAt + durationMs, performance.now());
  cooldownEndsAt = startsAt + durationMs * COOLDOWN_PER_MS;
}

async function loadEngine(): Promise<void> {
  engine = undefined;
  const { LuaEngine } = await import("./engine.ts");
  engine = await LuaEngine.load();
  cooldownEndsAt = Math.max(cooldownEndsAt, performance.now() + COOLDOWN_AFTER_LOAD_MS);
}
