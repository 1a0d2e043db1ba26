// A command does no I/O. It turns its arguments into a plan, mostly of pure functions from the
// state of one key to the next. Several of those compose into one, which is all that a transaction
// needs to be atomic on that key.
import type { ChangeFunction, Host, Reserve, ScanPage, StoredValue } from "../host.ts";
import type { ProtocolVersion, Reply } from "../reply.ts";

/** What a command does to one key. `change` may throw a `ReplyError`, and then has no effect. */
export interface Step {
  key: string;
  /** A `read` changes nothing, and a `write` ignores the old state. Neither needs consensus. */
  kind: "read" | "write" | "modify";
  change: ChangeFunction<Reply>;
}

export interface KeyPlan {
  type: "keys";
  steps: Step[];
  /** Makes the command's reply from those of its steps. */
  combine(replies: Reply[]): Reply;
}

/** What a command on whole databases can do. No other command of its connection runs meanwhile. */
export interface Databases {
  scan(prefix: string, position: number, count: number): Promise<ScanPage>;
  delete(keys: string[]): Promise<void>;
  reserve: Reserve;
}

export interface DatabasePlan {
  type: "databases";
  /** The key prefixes that the command lists or deletes. */
  prefixes: string[];
  deletesKeys: boolean;
  run(databases: Databases): Promise<Reply>;
}

export type Plan = KeyPlan | DatabasePlan;

/** The settings of one connection. */
export interface ClientState {
  readonly id: number;
  readonly host: Host;
  protocol: ProtocolVersion;
  database: number;
  name: string | undefined;
  password: string | undefined;
}

/** What `COMMAND` and the documentation say about a command. */
export interface CommandSpec {
  /** In lowercase. A subcommand is named as in `client|id`. */
  name: string;
  group: "connection" | "server" | "string" | "generic" | "transactions";
  summary: string;
  /** The number of arguments including the name, or the negative of their minimum number. */
  arity: number;
  /** `public` needs no password, `read` any valid one, and `write` one that permits writing. */
  access: "public" | "read" | "write";
  /** The positions of the first and the last key, and the distance between keys. */
  keys?: [first: number, last: number, step: number];
}

/** The arguments of a command after its name. The arity guarantees the ones that it requires. */
export type Args = readonly [Buffer, Buffer, Buffer, ...Buffer[]];

export interface Command extends CommandSpec {
  /** Set if `plan` can take far more time or memory than the size of its request suggests. */
  isCostly?: boolean;
  /** @throws {ReplyError} if an argument is invalid */
  plan(args: Args, client: ClientState): Plan;
}

export const FIRST_KEY: CommandSpec["keys"] = [1, 1, 1];
export const EVERY_ARGUMENT: CommandSpec["keys"] = [1, -1, 1];

/** The plan of a command that needs no key. */
export function replyWith(reply: Reply): Plan {
  return { type: "keys", steps: [], combine: () => reply };
}

/** The plan of a command on one key. */
export function onKey(step: Step): Plan {
  return { type: "keys", steps: [step], combine: ([reply = null]) => reply };
}

export function readStep(
  key: string,
  replyOf: (current: StoredValue | undefined, now: number) => Reply,
): Step {
  return { key, kind: "read", change: (current, now) => ({ result: replyOf(current, now) }) };
}

export function modify(key: string, change: ChangeFunction<Reply>): Step {
  return { key, kind: "modify", change };
}
