// The commands with which an operator looks for slow commands and large keys.
import type { SlowLog, SlowLogEntry, StoredValue } from "../host.ts";
import { unescapeKey } from "../keys.ts";
import { isUnderAny } from "../permissions.ts";
import { OK, type Reply, ReplyError } from "../reply.ts";
import { syntaxError, toAtLeast, toInteger, toKey, toKeyword } from "./arguments.ts";
import { type ClientState, type Command, readKey, replyWith } from "./command.ts";
import { contentOf, Unloaded } from "./types.ts";

const DEFAULT_ENTRY_COUNT = 10;

/** About what the store keeps for each key besides its name and its value. */
const OVERHEAD_BYTES = 130;

const DATABASE_PREFIX = /^redis\/\d+\//;

/** The log names the keys of all clients, so a password must be valid for the whole server. */
function slowLogOf({ host, password }: ClientState): SlowLog | undefined {
  if (!isUnderAny(host.authenticate(password)?.admin ?? [], "")) {
    throw new ReplyError("NOPERM SLOWLOG needs an admin token without a prefix");
  }
  return host.slowLog;
}

/** The six fields of https://redis.io/docs/latest/commands/slowlog-get/, without any value. */
function toReply(entry: SlowLogEntry): Reply {
  const { id, timeMs, durationMs, api, command, key, client, clientName = "", scriptSha } = entry;
  const isRedis = api === "redis";
  const name = isRedis ? key && unescapeKey(key.replace(DATABASE_PREFIX, "")) : undefined;
  const keys = key === undefined ? [] : [name ?? Buffer.from(key)];
  const script = scriptSha === undefined ? [] : [scriptSha];
  const args = [...(isRedis ? command.split("|") : [command]), ...script, ...keys];
  return [
    id,
    Math.floor(timeMs / 1000),
    Math.round(durationMs * 1000),
    args,
    client,
    isRedis ? clientName : api,
  ];
}

function valueBytesOf(stored: StoredValue): number {
  return stored instanceof Unloaded ? stored.size : contentOf(stored).length;
}

const SLOWLOG = { group: "server", access: "read" } as const;

export const DIAGNOSTIC_COMMANDS: Command[] = [
  {
    ...SLOWLOG,
    name: "slowlog|get",
    summary: "Returns this node's latest slow operations, without values. Needs an admin token.",
    arity: -2,
    isCostly: true,
    plan(args, client) {
      const entries = slowLogOf(client)?.entries() ?? [];
      if (args.length > 1) {
        throw syntaxError();
      }
      const reason = "count should be greater than or equal to -1";
      const count = args.length === 0 ? DEFAULT_ENTRY_COUNT : toAtLeast(-1, args[0], reason);
      return replyWith(entries.slice(0, count === -1 ? undefined : count).map(toReply));
    },
  },
  {
    ...SLOWLOG,
    name: "slowlog|len",
    summary: "Returns the number of slow operations that this node keeps. Needs an admin token.",
    arity: 2,
    plan: (_args, client) => replyWith(slowLogOf(client)?.entries().length ?? 0),
  },
  {
    ...SLOWLOG,
    name: "slowlog|reset",
    summary: "Forgets this node's slow operations. Needs an admin token.",
    arity: 2,
    plan(_args, client) {
      slowLogOf(client)?.reset();
      return replyWith(OK);
    },
  },
  {
    name: "memory|usage",
    group: "server",
    summary: "Returns about how many bytes a key takes on each replica. SAMPLES is ignored.",
    arity: -3,
    access: "read",
    keys: [2, 2, 1],
    plan([key, ...options], client) {
      for (let index = 0; index < options.length; index += 2) {
        const [option, count] = options.slice(index, index + 2) as [Buffer, Buffer?];
        if (toKeyword(option) !== "samples" || count === undefined || toInteger(count) < 0n) {
          throw syntaxError();
        }
      }
      const usageOf = (stored: StoredValue | undefined) =>
        stored === undefined ? null : OVERHEAD_BYTES + key.length + valueBytesOf(stored);
      return readKey(toKey(key, client), usageOf, "header");
    },
  },
];
