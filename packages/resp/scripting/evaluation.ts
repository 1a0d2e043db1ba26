// One EVAL. The script runs inside a change function, and `redis.call` applies the plans of the
// ordinary commands to a local copy of its keys. The store sees only the final state, so a script
// has the same guarantees as INCR.
import assert from "node:assert/strict";
import { toKeyword } from "../commands/arguments.ts";
import { timeReply } from "../commands/client.ts";
import {
  type Args,
  type ClientState,
  type CommandLookup,
  type KeyPlan,
  hasArity,
  type PendingScript,
  usesKeys,
} from "../commands/command.ts";
import { contentOf } from "../commands/types.ts";
import { Workspace } from "../commands/workspace.ts";
import type { LikelyEffect } from "../host.ts";
import {
  asReply,
  INTERRUPTED,
  RefusalError,
  type Reply,
  ReplyError,
  toText,
  UnsupportedError,
} from "../reply.ts";
import { maxStepsFor } from "./invocation.ts";
import type { Script } from "./script_store.ts";

/** The commands that a script may call although they name no key. */
const KEYLESS_COMMANDS = ["echo", "ping", "time"];

/**
 * A script is expected to write after this many runs that all did. The script of a contended lock
 * must stay below that: its refusals are cheap, and disturb no holder, only if they are predicted.
 */
const MIN_CONSECUTIVE_WRITES = 16;

const READ_ONLY_SCRIPT = "ERR Write commands are not allowed from read-only scripts.";
const NO_WRITE_PERMISSION = "NOPERM No permissions to write the key of the script";

const NO_WRITES_SHEBANG = /^#!lua .*\bno-writes\b/;
const MAX_SHEBANG_BYTES = 256;

export interface EvalRequest {
  /** Returns the script, or a promise of it. It is called in the order of the commands. */
  findScript(): Script | Promise<Script>;
  lookUp(request: readonly Buffer[]): CommandLookup;
  keys: Buffer[];
  args: Buffer[];
  /** The store's keys for the declared keys that the script may read. */
  storeKeys: ReadonlySet<string>;
  /** Those of them that it may write. */
  writableKeys: ReadonlySet<string>;
  /** The declared keys that it may not read. */
  forbiddenKeys: ReadonlySet<string>;
  isReadOnly: boolean;
  client: ClientState;
}

/** What the commands of one run have done so far. */
interface Effects {
  readonly workspace: Workspace;
  /**
   * Set if the script has exceeded a limit, or tried to use a key that is not part of its
   * transaction. The script then fails, even if it catches the error.
   */
  violation?: ReplyError;
  /** The name of an unsupported command that the script has tried. */
  unsupported?: string;
}

export class Evaluation implements PendingScript {
  readonly #request: EvalRequest;
  readonly #usage = { interruptedMs: 0 };
  #finding: Promise<void> | undefined;
  #script: Script | undefined;
  /** Why the script cannot run. */
  #failure: Error | undefined;
  #hasRun = false;

  constructor(request: EvalRequest) {
    this.#request = request;
  }

  get likelyEffect(): LikelyEffect | undefined {
    return (this.#script?.consecutiveWrites ?? 0) >= MIN_CONSECUTIVE_WRITES ? "write" : undefined;
  }

  prepare(): void {
    const found = this.#request.findScript();
    if (found instanceof Promise) {
      this.#finding = found.then(
        (script) => void (this.#script = script),
        (error: Error) => void (this.#failure = error),
      );
    } else {
      this.#script = found;
    }
  }

  async wait(): Promise<void> {
    await this.#finding;
    if (this.#failure === undefined) {
      await this.#request.client.scripts.runner.whenReady(this.#script);
    } else if (!(this.#failure instanceof ReplyError)) {
      throw this.#failure;
    }
  }

  isReady(): boolean {
    const { runner } = this.#request.client.scripts;
    if (this.#failure instanceof ReplyError) {
      return true;
    }
    // The store may evaluate a change function again, for example after a lost Paxos round. That
    // run skips the cooldown: a slow script would otherwise be blocked by the cooldown of its own
    // first run, and might never commit.
    return (
      this.#script !== undefined && (this.#hasRun ? runner.hasEngine : runner.isReady(this.#script))
    );
  }

  /** Call it only after `isReady` has succeeded. The result may be `INTERRUPTED`. */
  run(workspace: Workspace): Reply {
    const { client, keys, args } = this.#request;
    if (this.#failure !== undefined) {
      throw this.#failure;
    }

    const script = this.#script;
    assert(script !== undefined, "a script runs only once it has been found");

    const effects: Effects = { workspace: new Workspace(workspace, workspace.now) };
    const call = (request: Buffer[]) => this.#call(request, effects);
    const isFirstRun = !this.#hasRun;
    this.#hasRun = true;
    const invocation = { keys, args, call, maxSteps: maxStepsFor(this.#inputBytes(workspace)) };
    const reply = client.scripts.runner.run(script, this.#usage, invocation);
    if (reply === INTERRUPTED) {
      this.#hasRun = false;
      return reply;
    }

    const { consecutiveWrites = 0 } = script;
    script.consecutiveWrites =
      effects.workspace.changes.size === 0 ? 0 : consecutiveWrites + Number(isFirstRun);

    if (effects.violation !== undefined) {
      throw effects.violation;
    }
    // Discard the writes of a script that has failed at an unsupported command. Its first half may
    // have taken a lock, for example, which the caller would never release after seeing the error.
    if (effects.unsupported !== undefined && reply instanceof ReplyError) {
      throw new UnsupportedError(effects.unsupported, reply.message);
    }
    // As in Redis, any other error leaves the earlier writes of the script in place.
    workspace.merge(effects.workspace);
    return reply;
  }

  /** A script without a key cannot write, so it stops with the other reads. */
  async runWithoutKey(signal: AbortSignal): Promise<Reply> {
    const { scripts, host } = this.#request.client;
    this.prepare();
    await this.#finding;
    return scripts.runner.runWhenReady(this.#script, () => {
      signal.throwIfAborted();
      return this.run(new Workspace({ get: () => undefined }, host.keyspace.now()));
    });
  }

  #inputBytes(workspace: Workspace): number {
    const { keys, args, storeKeys } = this.#request;
    const values = Array.from(storeKeys, (key) => contentOf(workspace.get(key)));
    return [...keys, ...args, ...values].reduce((sum, { length }) => sum + length, 0);
  }

  #call(request: Buffer[], effects: Effects): Reply {
    try {
      return this.#runCommand(request, effects);
    } catch (error) {
      if (error instanceof RefusalError) {
        const message = `${error.message}; the script has changed nothing`;
        effects.violation ??= new RefusalError(error.limit, message);
      }
      return asReply(error);
    }
  }

  #runCommand(request: Buffer[], effects: Effects): Reply {
    const { client } = this.#request;
    if (request[0] === undefined) {
      throw new ReplyError("ERR Please specify at least one argument for this redis lib call");
    }

    const { name, spec, args } = this.#request.lookUp(request);
    if (spec === undefined) {
      effects.unsupported = toKeyword(request[0]);
      throw new ReplyError("ERR Unknown Redis command called from script");
    }
    if (!hasArity(request, spec)) {
      throw new ReplyError("ERR Wrong number of args calling Redis command from script");
    }
    if (!("plan" in spec) || (!usesKeys(spec) && !KEYLESS_COMMANDS.includes(name))) {
      effects.unsupported = toKeyword(request[0]);
      throw new ReplyError("ERR This Redis command is not allowed from script");
    }
    if (spec.access === "write") {
      this.#checkMayWrite();
    }
    if (name === "time") {
      return timeReply(effects.workspace.now);
    }

    const plan = spec.plan(args as readonly Buffer[] as Args, client);
    if (plan.type === "reply") {
      return plan.reply;
    }
    assert(plan.type === "keys", "a script calls only commands that need not wait");
    this.#checkKeys(name, plan, effects);
    return plan.run(effects.workspace);
  }

  #checkKeys(name: string, { keys, writtenKeys = keys, kind }: KeyPlan, effects: Effects): void {
    const { storeKeys, writableKeys, forbiddenKeys } = this.#request;
    const foreign = keys.find((key) => !storeKeys.has(key));
    if (foreign !== undefined) {
      const rule = "a script can only use the keys that it declares, and has changed nothing";
      const error = forbiddenKeys.has(foreign)
        ? new ReplyError("NOPERM No permissions to access a key")
        : new UnsupportedError("eval on an undeclared key", `ERR ${name}: ${rule}`);
      effects.violation ??= error;
      throw error;
    }
    if (kind !== "read" && !writtenKeys.every((key) => writableKeys.has(key))) {
      throw new ReplyError(NO_WRITE_PERMISSION);
    }
  }

  #checkMayWrite(): void {
    const { isReadOnly, storeKeys, writableKeys } = this.#request;
    if (isReadOnly) {
      throw new ReplyError(READ_ONLY_SCRIPT);
    }
    if (storeKeys.size > 0 && writableKeys.size === 0) {
      throw new ReplyError(NO_WRITE_PERMISSION);
    }

    const { source } = this.#script as Script;
    if (NO_WRITES_SHEBANG.test(toText(source.subarray(0, MAX_SHEBANG_BYTES)))) {
      throw new ReplyError(READ_ONLY_SCRIPT);
    }
  }
}
