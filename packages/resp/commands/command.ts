// A command turns its arguments into a *plan*, without any I/O. Most plans are pure functions of
// the keys that they name. Several of those compose into one, which is all that a transaction or a
// script needs to be atomic.
import type {
  ChangeFunction,
  FlushRecord,
  Host,
  KeyCount,
  KeyScan,
  LikelyEffect,
  ReadDetail,
  Reserve,
  ScanPage,
  StoredValue,
} from "../host.ts";
import type { ProtocolVersion, Reply } from "../reply.ts";
import type { ScriptClient } from "../scripting/script_client.ts";
import type { Workspace } from "./workspace.ts";

/** What a command does to its keys. */
export interface KeyPlan extends AnyPlan {
  type: "keys";
  keys: readonly string[];
  /** The keys that need the command's permission, if the others are only read. Default: all. */
  writtenKeys: readonly string[] | undefined;
  /**
   * A `read` changes nothing, and a `write` ignores the old state. A `delete` needs that state only
   * for its reply. Only a `modify`, whose new state depends on the old one, always needs consensus.
   */
  kind: "read" | "write" | "delete" | "modify";
  /** May throw a `ReplyError`, but only before it has changed a key. */
  run: (workspace: Workspace) => Reply;
  /** What a `read` needs of its keys. The `version` comes with the header. Default: the value. */
  needs: ReadDetail | "version";
  /** For a `write`: whether its expiry time is a Unix time, instead of relative to `now`. */
  hasAbsoluteExpiry: boolean;
  /** For a `modify`: what it nearly always does. */
  likelyEffect: LikelyEffect | undefined;
  /** The size of the command's arguments. The session sets it. */
  inputBytes: number;
  script: PendingScript | undefined;
  /** For a command such as MGET: a plan for each key, and how their replies make its own. */
  perKey: { plans: readonly KeyPlan[]; combine: (replies: Reply[]) => Reply } | undefined;
}

/**
 * Delays a plan, and the rest of its block, until its script can run synchronously. That needs the
 * script's source and the Lua engine.
 */
export interface PendingScript {
  readonly likelyEffect: LikelyEffect | undefined;
  /** Called once, in the order of the connection's commands. */
  prepare(): void;
  /** Resolves when `isReady` is worth calling. */
  wait(): Promise<void>;
  /** Whether the plan may run now. */
  isReady(): boolean;
}

/**
 * The operations available to a command on whole databases, such as SCAN or DBSIZE. No other
 * command of its connection runs meanwhile.
 */
export interface Databases {
  /** A `type` hides the keys of other types, and costs a read of each key. */
  scan(request: KeyScan, type: string | undefined): Promise<ScanPage>;
  /** May leave out the keys that do not contain the substring. */
  scanAll(prefix: string, substring: string): AsyncIterable<string[]>;
  count(prefix: string, partitions: ReadonlySet<number> | undefined): Promise<KeyCount>;
  reserve: Reserve;
}

export interface DatabasePlan extends AnyPlan {
  type: "databases";
  /** The key prefixes that the command lists or deletes. */
  prefixes: string[];
  action: "flush" | ((databases: Databases) => Promise<Reply>);
  /** For a flush: starts its record, with the prefixes that remain after permissions. */
  startRecord?: (prefixes: readonly string[]) => FlushRecord | undefined;
  /** Throws if the client may no longer reach the prefixes. */
  checkPermissions?: () => void;
}

/** A command that uses no key of a database, but has to wait for something else. */
export interface TaskPlan extends AnyPlan {
  type: "task";
  /** Is called at once, without waiting for earlier commands. The signal stops reads. */
  run(signal: AbortSignal): Promise<Reply>;
}

/** A command whose reply is known at once. */
interface ReplyPlan extends AnyPlan {
  type: "reply";
  reply: Reply;
}

export type Plan = KeyPlan | DatabasePlan | TaskPlan | ReplyPlan;

interface AnyPlan {
  /** For a read that can take long: the first byte of its reply, unless it fails. */
  replyType?: ReplyType | undefined;
  /** Whether no other command of its connection may overlap it, whatever their keys. */
  isBarrier?: boolean;
}

/** An array, an integer, a bulk string or a verbatim string. */
export type ReplyType = "*" | ":" | "$" | "=";

/** The settings of one connection. */
export interface ClientState {
  readonly id: number;
  readonly host: Host;
  readonly scripts: ScriptClient;
  /** Set for the commands that a script calls. */
  readonly isScript?: boolean;
  protocol: ProtocolVersion;
  database: number;
  name: string | undefined;
  password: string | undefined;
}

/** What `COMMAND` and the documentation say about a command. */
export interface CommandSpec {
  /** In lowercase. A subcommand is named as in `client|id`. */
  name: string;
  group:
    | "connection"
    | "server"
    | "cluster"
    | "string"
    | "hash"
    | "set"
    | "sorted-set"
    | "generic"
    | "transactions"
    | "scripting";
  summary: string;
  /** The number of arguments including the name, or the negative of their minimum number. */
  arity: number;
  /** `public` needs no password, `read` any valid one, and `write` one that permits writing. */
  access: "public" | "read" | "write";
  /** The positions of the first and the last key, and the distance between keys. */
  keys?: [first: number, last: number, step: number];
  /** The position of a number, after which that many further keys follow. */
  keyCountAt?: number;
}

/** The arguments of a command after its name. The arity guarantees the ones that it requires. */
export type Args = readonly [Buffer, Buffer, Buffer, ...Buffer[]];

export interface Command extends CommandSpec {
  /** Set if `plan` can take far more time or memory than the size of its request suggests. */
  isCostly?: boolean;
  /** For a command that runs a script: its SHA-1, or undefined if the arguments name none. */
  scriptShaOf?: (args: readonly Buffer[]) => string | undefined;
  /**
   * @param renewalSlackMs is absent in transactions and scripts, whose renewals are exact
   * @throws {ReplyError} if an argument is invalid
   */
  plan(args: Args, client: ClientState, renewalSlackMs?: number): Plan;
}

export interface CommandLookup {
  name: string;
  /** Absent if the command is not supported. */
  spec: CommandSpec | Command | undefined;
  /** The arguments after the name, and after that of a subcommand. */
  args: Buffer[];
}

export const FIRST_KEY: CommandSpec["keys"] = [1, 1, 1];
export const EVERY_ARGUMENT: CommandSpec["keys"] = [1, -1, 1];

/** The plan of a command that needs no key. */
export function replyWith(reply: Reply): Plan {
  return { type: "reply", reply };
}

/** Gives every plan on keys the same fields, which keeps the code that reads them fast. */
export function onKeys(plan: Pick<KeyPlan, "keys" | "kind" | "run"> & Partial<KeyPlan>): KeyPlan {
  return {
    type: "keys",
    keys: plan.keys,
    writtenKeys: plan.writtenKeys,
    kind: plan.kind,
    run: plan.run,
    needs: plan.needs ?? "value",
    hasAbsoluteExpiry: plan.hasAbsoluteExpiry ?? false,
    likelyEffect: plan.likelyEffect,
    inputBytes: 0,
    script: plan.script,
    perKey: plan.perKey,
    replyType: plan.replyType,
    isBarrier: plan.isBarrier ?? false,
  };
}

/** The plan of a command that does the same to each of its keys, in a way that cannot fail. */
export function onEachKey(
  plans: readonly KeyPlan[],
  combine: (replies: Reply[]) => Reply,
  replyType?: ReplyType,
): KeyPlan {
  const { kind, needs, likelyEffect } = plans[0] as KeyPlan;
  const keys = plans.map((plan) => plan.keys[0] as string);
  const run = (workspace: Workspace) => combine(plans.map((plan) => plan.run(workspace)));
  return onKeys({ keys, kind, run, needs, likelyEffect, perKey: { plans, combine }, replyType });
}

/** The plan of a command that has to wait for something other than a key. */
export function task(run: (signal: AbortSignal) => Promise<Reply>): Plan {
  return { type: "task", run };
}

type ReplyOf = (current: StoredValue | undefined, now: number) => Reply;

export function readKey(key: string, replyOf: ReplyOf, needs: ReadDetail = "value"): KeyPlan {
  const run = (workspace: Workspace) => replyOf(workspace.get(key), workspace.now);
  return onKeys({ keys: [key], kind: "read", run, needs });
}

/** Replies with the number of keys that it has deleted. */
export function deleteKey(key: string): KeyPlan {
  const run = changing(key, (current) => ({ next: null, result: current ? 1 : 0 }));
  return onKeys({ keys: [key], kind: "delete", run });
}

/** Returns the `run` of a plan that applies a change to one key. */
export function changing(key: string, change: ChangeFunction<Reply>): KeyPlan["run"] {
  return (workspace) => {
    const { next, leavesTombstone, result } = change(workspace.get(key), workspace.now);
    if (next !== undefined) {
      workspace.set(key, next, leavesTombstone);
    }
    return result;
  };
}

export function modifyKey(
  key: string,
  change: ChangeFunction<Reply>,
  likelyEffect?: LikelyEffect,
): Plan {
  return onKeys({ keys: [key], kind: "modify", run: changing(key, change), likelyEffect });
}

/** The plan of a command that changes its key unless it fails. */
export function rewriteKey(key: string, change: ChangeFunction<Reply>): Plan {
  return modifyKey(key, change, "write");
}

export function renewKey(key: string, slackMs: number, change: ChangeFunction<Reply>): Plan {
  return modifyKey(key, change, slackMs > 0 ? "read" : undefined);
}

export function hasArity({ length }: readonly Buffer[], { arity }: CommandSpec): boolean {
  return arity < 0 ? length >= -arity : length === arity;
}

/** Whether a command itself reads or writes the keys that it names, unlike EVAL and WATCH. */
export function usesKeys(spec: Pick<CommandSpec, "keys" | "keyCountAt" | "group">): boolean {
  const namesKeys = spec.keys !== undefined || spec.keyCountAt !== undefined;
  return namesKeys && spec.group !== "scripting" && spec.group !== "transactions";
}

/** Returns the arguments of a request that are keys. */
export function keyArguments(request: readonly Buffer[], spec: CommandSpec): Buffer[] {
  const { keys, keyCountAt } = spec;
  const [first, last, step] = keys ?? [0, 0, 1];
  const end = (last < 0 ? request.length + last : last) + 1;
  const fixed = keys ? request.slice(first, end).filter((_, index) => index % step === 0) : [];
  if (keyCountAt === undefined) {
    return fixed;
  }

  const count = Math.max(0, Number(request[keyCountAt]?.toString()));
  return fixed.concat(request.slice(keyCountAt + 1, keyCountAt + 1 + count));
}
