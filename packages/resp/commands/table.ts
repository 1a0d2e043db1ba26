// The table of all commands, and COMMAND, which describes it.
import { CLUSTER_COMMANDS } from "../cluster/commands.ts";
import { ALGEBRA_COMMANDS } from "../collections/algebra.ts";
import { HASH_COMMANDS } from "../collections/hashes.ts";
import { SET_COMMANDS } from "../collections/sets.ts";
import { SORTED_SET_COMMANDS } from "../collections/sorted_sets.ts";
import { OK, RefusalError, type Reply, ReplyError } from "../reply.ts";
import { arityError, MAX_QUOTED_BYTES, quote, toKeyword } from "./arguments.ts";
import { CLIENT_COMMANDS } from "./client.ts";
import {
  type Command,
  type CommandLookup,
  type CommandSpec,
  EVERY_ARGUMENT,
  hasArity,
  keyArguments,
  replyWith,
  usesKeys,
} from "./command.ts";
import { COUNTER_COMMANDS } from "./counters.ts";
import { DIAGNOSTIC_COMMANDS } from "./diagnostics.ts";
import { EXPIRY_COMMANDS } from "./expiry.ts";
import { GENERIC_COMMANDS } from "./generic.ts";
import { RENAME_COMMANDS } from "./rename.ts";
import { scriptCommands } from "./scripts.ts";
import { STRING_COMMANDS } from "./strings.ts";

/** Limits the names in one request, because each short name produces a much larger reply. */
const MAX_DESCRIBED_COMMANDS = 1000;

const TRANSACTION = { group: "transactions", arity: 1, access: "read" } as const;

/** The commands that the session carries out itself, and that a transaction does not queue. */
const SESSION_COMMANDS: CommandSpec[] = [
  { ...TRANSACTION, name: "multi", summary: "Starts a transaction." },
  {
    ...TRANSACTION,
    name: "exec",
    summary: "Runs a transaction, unless a watched key has changed.",
  },
  { ...TRANSACTION, name: "discard", summary: "Abandons a transaction." },
  {
    ...TRANSACTION,
    name: "watch",
    summary: "Makes the next EXEC depend on keys staying as they are.",
    arity: -2,
    keys: EVERY_ARGUMENT,
  },
  {
    name: "reset",
    group: "connection",
    summary: "Returns the connection to its initial state.",
    arity: 1,
    access: "public",
  },
  {
    name: "quit",
    group: "connection",
    summary: "Closes the connection, after the replies to earlier commands.",
    arity: -1,
    access: "public",
  },
];

/** A transaction queues it. Otherwise the session also forgets the watched keys. */
const UNWATCH: Command = {
  ...TRANSACTION,
  name: "unwatch",
  summary: "Stops watching all keys.",
  plan: () => replyWith(OK),
};

const INTROSPECTION = { group: "server", access: "read", isCostly: true } as const;

const INTROSPECTION_COMMANDS: Command[] = [
  {
    ...INTROSPECTION,
    name: "command",
    summary: "Describes all commands.",
    arity: -1,
    plan: () => replyWith(Array.from(TOP_LEVEL_COMMANDS.values(), describe)),
  },
  {
    ...INTROSPECTION,
    name: "command|count",
    summary: "Returns the number of commands.",
    arity: 2,
    isCostly: false,
    plan: () => replyWith(TOP_LEVEL_COMMANDS.size),
  },
  {
    ...INTROSPECTION,
    name: "command|info",
    summary: "Describes the named commands.",
    arity: -2,
    plan: (names) => replyWith(named(names, "command|info").map((spec) => spec && describe(spec))),
  },
  {
    ...INTROSPECTION,
    name: "command|getkeys",
    summary: "Returns the keys of a command.",
    arity: -3,
    isCostly: false,
    plan: (request) => replyWith(findKeys(request)),
  },
  {
    ...INTROSPECTION,
    name: "command|docs",
    summary: "Returns the summaries of the named commands.",
    arity: -2,
    plan(names) {
      const docs = named(names, "command|docs")
        .filter((spec) => spec !== null)
        .map(({ name, summary, group }) => [name, new Map(Object.entries({ summary, group }))]);
      return replyWith(new Map(docs as [string, Reply][]));
    },
  },
];

const CONTAINER = { arity: -2, access: "read" } as const;

/** The commands that only select a subcommand. */
const CONTAINERS: CommandSpec[] = [
  { ...CONTAINER, name: "client", group: "connection", summary: "Connection settings." },
  { ...CONTAINER, name: "cluster", group: "cluster", summary: "The slot map." },
  { ...CONTAINER, name: "config", group: "server", summary: "Server parameters." },
  { ...CONTAINER, name: "memory", group: "server", summary: "Memory use." },
  { ...CONTAINER, name: "slowlog", group: "server", summary: "Slow commands." },
  { ...CONTAINER, name: "script", group: "scripting", summary: "Stored scripts." },
];

const WITH_SUBCOMMANDS = new Set([...CONTAINERS.map(({ name }) => name), "command"]);

const HELP_COMMANDS = Array.from(WITH_SUBCOMMANDS, (container): Command => ({
  ...INTROSPECTION,
  name: `${container}|help`,
  group: CONTAINERS.find(({ name }) => name === container)?.group ?? "server",
  summary: "Lists the supported subcommands.",
  arity: 2,
  plan: () => replyWith(help(container)),
}));

/**
 * The commands and subcommands that a {@linkcode Session} implements. Any other gets an error.
 *
 * @example
 * ```ts
 * import { SUPPORTED_COMMANDS } from "@dnd/resp";
 *
 * console.log(SUPPORTED_COMMANDS.some(({ name }) => name === "lpush")); // false
 * ```
 */
export const SUPPORTED_COMMANDS: readonly CommandSpec[] = [
  ...STRING_COMMANDS,
  ...COUNTER_COMMANDS,
  ...HASH_COMMANDS,
  ...SET_COMMANDS,
  ...SORTED_SET_COMMANDS,
  ...ALGEBRA_COMMANDS,
  ...GENERIC_COMMANDS,
  ...RENAME_COMMANDS,
  ...EXPIRY_COMMANDS,
  ...SESSION_COMMANDS,
  UNWATCH,
  ...scriptCommands(lookUp),
  ...CLIENT_COMMANDS,
  ...DIAGNOSTIC_COMMANDS,
  ...CLUSTER_COMMANDS,
  ...INTROSPECTION_COMMANDS,
  ...HELP_COMMANDS,
];

const COMMANDS = new Map([...SUPPORTED_COMMANDS, ...CONTAINERS].map((spec) => [spec.name, spec]));

const TOP_LEVEL_COMMANDS = new Map(COMMANDS.entries().filter(([name]) => !name.includes("|")));

export function lookUp(request: readonly Buffer[]): CommandLookup {
  const keyword = toKeyword(request[0] ?? Buffer.alloc(0));
  const spec = TOP_LEVEL_COMMANDS.get(keyword);
  // The table's copy of a name is interned, which makes all later comparisons with it cheap.
  const name = spec?.name ?? keyword;

  if (request[1] !== undefined && WITH_SUBCOMMANDS.has(name)) {
    const fullName = `${name}|${toKeyword(request[1])}`;
    return { name: fullName, spec: COMMANDS.get(fullName), args: request.slice(2) };
  }
  return { name, spec, args: request.slice(1) };
}

export function unsupportedError([name = Buffer.alloc(0), ...args]: readonly Buffer[]): ReplyError {
  if (args[0] !== undefined && WITH_SUBCOMMANDS.has(toKeyword(name))) {
    const container = quote(name).toUpperCase();
    return new ReplyError(`ERR unknown subcommand '${quote(args[0])}'. Try ${container} HELP.`);
  }

  let quoted = "";
  for (const argument of args) {
    if (quoted.length < MAX_QUOTED_BYTES) {
      quoted += `'${quote(argument, MAX_QUOTED_BYTES - quoted.length)}' `;
    }
  }
  return new ReplyError(
    `ERR unknown command '${quote(name)}', with args beginning with: ${quoted}`,
  );
}

/** Cluster clients ask for the keys of a command that has the flag `movablekeys`. */
function findKeys(request: readonly Buffer[]): Buffer[] {
  const { spec } = lookUp(request);
  if (spec === undefined) {
    throw new ReplyError("ERR Invalid command specified");
  }
  if (spec.keys === undefined && spec.keyCountAt === undefined) {
    throw new ReplyError("ERR The command has no key arguments");
  }
  if (!hasArity(request, spec)) {
    throw new ReplyError("ERR Invalid number of arguments specified for command");
  }
  return keyArguments(request, spec);
}

function subcommandsOf(container: string): CommandSpec[] {
  return SUPPORTED_COMMANDS.filter(({ name }) => name.startsWith(`${container}|`));
}

function help(container: string): Reply {
  const heading = `${container.toUpperCase()} <subcommand> [<arg> ...]. Subcommands are:`;
  const lines = subcommandsOf(container).flatMap(({ name, summary }) => [
    name.slice(container.length + 1).toUpperCase(),
    `    ${summary}`,
  ]);
  return [heading, ...lines].map((simple) => ({ simple }));
}

/** Returns the commands with the given names, or all of them if there are no names. */
function named(names: readonly Buffer[], commandName: string): (CommandSpec | null)[] {
  if (names.length > MAX_DESCRIBED_COMMANDS) {
    const limit = `at most ${MAX_DESCRIBED_COMMANDS} commands`;
    throw new RefusalError("request-size", `${arityError(commandName).message}: name ${limit}`);
  }
  return names.length === 0
    ? [...TOP_LEVEL_COMMANDS.values()]
    : names.map((name) => COMMANDS.get(toKeyword(name)) ?? null);
}

/** The ten fields of https://redis.io/docs/latest/commands/command/. */
function describe({ name, arity, access, keys, keyCountAt, group }: CommandSpec): Reply {
  const readsKeys = usesKeys({ keys, keyCountAt, group }) ? "readonly" : undefined;
  const flag = { public: "no_auth", read: readsKeys, write: "write" }[access];
  const flags = new Set(flag === undefined ? [] : [{ simple: flag }]);
  if (keyCountAt !== undefined) {
    // Without this flag, key positions of zero would mean that the command has no keys.
    flags.add({ simple: "movablekeys" });
  }
  const [categories, tips, keySpecs] = [new Set<Reply>(), new Set<Reply>(), new Set<Reply>()];
  const subcommands = subcommandsOf(name).map(describe);

  const positions = keys ?? [0, 0, 0];
  return [name, arity, flags, ...positions, categories, tips, keySpecs, subcommands];
}
