import { Semaphore } from "@dnd/async";
import type { Keyspace } from "../host.ts";
import { ReplyError } from "../reply.ts";
import { ScriptRunner } from "./runner.ts";
import { type Script, ScriptStore } from "./script_store.ts";

/**
 * One connection's use of scripts. Its calls take effect in their order, because clients send
 * SCRIPT LOAD or EVAL, and then EVALSHA in the same pipeline.
 */
export class ScriptClient {
  readonly runner: ScriptRunner = new ScriptRunner();
  readonly #store: ScriptStore;
  readonly #inOrder = new Semaphore(1);

  constructor(keyspace: Keyspace) {
    this.#store = ScriptStore.of(keyspace);
  }

  /** Returns a cached script, unless an earlier call, such as a flush, is still in progress. */
  peek(sha: string): Script | undefined {
    const { isIdle } = this.#inOrder;
    return isIdle ? this.#store.peek(sha) : undefined;
  }

  /** @throws {ReplyError} NOSCRIPT */
  find(sha: string): Promise<Script> {
    return this.#inOrder.run(async () => {
      const script = this.#store.peek(sha) ?? (await this.#store.get(sha));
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
        results.push((await this.#store.get(sha)) !== undefined);
      }
      return results;
    });
  }

  /** Stores the script of a SCRIPT LOAD. */
  load(script: Script): Promise<void> {
    return this.#inOrder.run(async () => {
      await this.#compile(script);
      await this.#store.add(script, { isLoaded: true });
    });
  }

  /** Stores the script of an EVAL, if that is possible. */
  offer(script: Script): Promise<Script> {
    return this.#inOrder.run(async () => {
      if (this.#store.peek(script.sha) === undefined) {
        await this.#compile(script);
        // Ignoring a failure is safe. This EVAL already has the source, and a later EVALSHA gets
        // NOSCRIPT, after which the client sends the source again.
        await this.#store.add(script, { isLoaded: false }).catch(() => undefined);
      }
      return script;
    });
  }

  flush(): Promise<void> {
    return this.#inOrder.run(() => this.#store.flush());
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
