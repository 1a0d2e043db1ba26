import { hasCode } from "@dnd/api";
import { Semaphore } from "@dnd/async";
import type { Host } from "../host.ts";
import { ReplyError } from "../reply.ts";
import { ScriptRunner } from "./runner.ts";
import { type Script, ScriptStore } from "./script_store.ts";

const OUTAGE_CODES = ["quorum-unavailable", "not-ready", "timeout"] as const;

/**
 * One connection's use of scripts. Its calls take effect in their order, because clients send
 * SCRIPT LOAD or EVAL, and then EVALSHA in the same pipeline.
 *
 * The replicas of a script can be down while those of its key are up. The script then counts as
 * absent, so that the client sends its source, which this node keeps in memory.
 */
export class ScriptClient {
  readonly runner: ScriptRunner = new ScriptRunner();
  readonly #host: Host;
  readonly #store: ScriptStore;
  readonly #inOrder = new Semaphore(1);

  constructor(host: Host) {
    this.#host = host;
    this.#store = ScriptStore.of(host.keyspace);
  }

  /** Returns a cached script, unless an earlier call, such as a flush, is still in progress. */
  peek(sha: string): Script | undefined {
    const { isIdle } = this.#inOrder;
    return isIdle ? this.#store.peek(sha) : undefined;
  }

  /** @throws {ReplyError} NOSCRIPT */
  find(sha: string): Promise<Script> {
    return this.#inOrder.run(async () => {
      const script = this.#store.peek(sha) ?? (await this.#get(sha));
      if (script === undefined) {
        throw noScriptError();
      }
      return script;
    });
  }

  /**
   * Serves SCRIPT EXISTS. It bypasses this node's cache: the client may send its EVALSHA to another
   * node, which finds the script only if the store has it.
   */
  exist(shas: string[], signal: AbortSignal): Promise<boolean[]> {
    return this.#inOrder.run(async () => {
      const results: boolean[] = [];
      for (const sha of shas) {
        signal.throwIfAborted();
        results.push((await this.#get(sha)) !== undefined);
      }
      return results;
    });
  }

  /** Stores the script of a SCRIPT LOAD. */
  load(script: Script): Promise<void> {
    return this.#inOrder.run(async () => {
      await this.#compile(script);
      await this.#add(script, { isLoaded: true });
    });
  }

  /** Stores the script of an EVAL, if that is possible. */
  offer(script: Script): Promise<Script> {
    return this.#inOrder.run(async () => {
      if (this.#store.peek(script.sha) === undefined) {
        await this.#compile(script);
        // Ignoring a failure is safe. This EVAL already has the source, and a later EVALSHA gets
        // NOSCRIPT, after which the client sends the source again.
        await this.#add(script, { isLoaded: false }).catch(() => undefined);
      }
      return script;
    });
  }

  flush(): Promise<void> {
    return this.#inOrder.run(async () => {
      const record = this.#host.recordFlush?.("SCRIPT FLUSH", []);
      try {
        await this.#store.flush((count) => record?.onDeleted(count));
      } catch (error) {
        record?.end("failed");
        throw error;
      }
      record?.end("completed");
    });
  }

  async #get(sha: string): Promise<Script | undefined> {
    try {
      return await this.#store.get(sha);
    } catch (error) {
      if (!this.#isOutage(error)) {
        throw error;
      }
      return undefined;
    }
  }

  async #add(script: Script, options: { isLoaded: boolean }): Promise<void> {
    try {
      await this.#store.add(script, options);
    } catch (error) {
      if (!this.#isOutage(error)) {
        throw error;
      }
      this.#store.addToCache(script, options);
    }
  }

  /** Whether a script's replicas are down. A loading node serves no key, and answers LOADING. */
  #isOutage(error: unknown): boolean {
    return this.#host.isLoading !== true && hasCode(error, ...OUTAGE_CODES);
  }

  /** @throws {ReplyError} if the script is not valid Lua */
  async #compile(script: Script): Promise<void> {
    const usage = { interruptedMs: 0 };
    const reply = await this.runner.runWhenReady(script, () => this.runner.run(script, usage));
    if (reply instanceof ReplyError) {
      throw reply;
    }
  }
}

export function noScriptError(): ReplyError {
  return new ReplyError("NOSCRIPT No matching script. Please use EVAL.");
}
