// Finding, counting and deleting keys.
import { nextIteration, performance } from "@dnd/async";
import { countedPartitions } from "../cluster/commands.ts";
import { compileGlob, type Glob } from "../glob.ts";
import type { Host } from "../host.ts";
import { databasePrefix, databasePrefixesOf, escapePrefix, unescapeKey } from "../keys.ts";
import { RefusalError, type Reply, ReplyError, toText } from "../reply.ts";
import { syntaxError, toInteger, toKey, toKeyword } from "./arguments.ts";
import {
  type ClientState,
  type Command,
  type Databases,
  deleteKey,
  EVERY_ARGUMENT,
  FIRST_KEY,
  onEachKey,
  type Plan,
  readKey,
} from "./command.ts";
import { typeOf } from "./types.ts";

const DEFAULT_SCAN_COUNT = 10;
const MAX_PAGE_KEYS = 1000;

/** Matching a page of long keys against a hostile pattern yields to other work this often. */
const TIME_SLICE_MS = 5;

/** The memory that a key in a reply takes, besides its bytes. */
const LISTED_KEY_BYTES = 64;

/** A pattern in terms of the store's keys. */
interface Selection {
  prefix: string;
  substring: string;
  /** Returns the Redis keys that match, and reserves their memory. */
  select: (storeKeys: string[]) => Promise<string[]>;
}

/** The plan of a command that lists the matching keys of the client's database. */
function listing(
  client: ClientState,
  pattern: string,
  run: (selection: Selection, databases: Databases) => Promise<Reply>,
): Plan {
  const database = databasePrefix(client.database);

  return {
    type: "databases",
    prefixes: [database],
    replyType: "*",
    action(databases) {
      // A compiled glob takes far more memory than its pattern. It is compiled only when the
      // command runs, so that the commands that wait in a pipeline do not each hold one.
      const glob = compileGlob(pattern, client.host.keyspace.maxKeyBytes);
      const prefix = database + escapePrefix(glob.prefix);

      const select = async (storeKeys: string[]) => {
        const escapedKeys = storeKeys.map((key) => key.slice(database.length));
        const keys = await filterKeys(escapedKeys, glob);
        reserveKeys(databases, keys);
        return keys;
      };
      return run({ prefix, substring: glob.substring, select }, databases);
    },
  };
}

async function filterKeys(escapedKeys: string[], glob: Glob): Promise<string[]> {
  const matching: string[] = [];
  let sliceStartedAt = performance.now();

  for (const escaped of escapedKeys) {
    const key = unescapeKey(escaped);
    if (key !== undefined && glob.matches(key)) {
      matching.push(toText(key));
    }
    if (performance.now() - sliceStartedAt > TIME_SLICE_MS) {
      await nextIteration();
      sliceStartedAt = performance.now();
    }
  }
  return matching;
}

function reserveKeys({ reserve }: Databases, keys: string[]): void {
  // Each key counts twice, because it is in memory both as text and in the encoded reply.
  if (!reserve(keys.reduce((bytes, key) => bytes + 2 * key.length + LISTED_KEY_BYTES, 0))) {
    throw new RefusalError(
      "capacity",
      "OOM not enough memory for this many keys: use SCAN with a small COUNT",
    );
  }
}

/** Redis reads a cursor with `strtoul`: an empty one is 0, and a negative one wraps around. */
export function toPosition(cursor: Buffer): number {
  const text = toText(cursor);
  if (!/^([+-]?\d{1,20})?$/.test(text) || BigInt(text.replace("-", "")) >= 2n ** 64n) {
    throw new ReplyError("ERR invalid cursor");
  }
  return Math.min(Number(BigInt.asUintN(64, BigInt(text))), Number.MAX_SAFE_INTEGER);
}

interface ScanOptions {
  pattern: string;
  count: number;
  type?: string;
}

export function parseScanOptions(args: Buffer[], { hasTypes }: { hasTypes: boolean }): ScanOptions {
  const options: ScanOptions = { pattern: "*", count: DEFAULT_SCAN_COUNT };

  for (let index = 0; index < args.length; index += 2) {
    const keyword = toKeyword(args[index] as Buffer);
    const value = args[index + 1];
    if (keyword === "match" && value !== undefined) {
      options.pattern = toText(value);
    } else if (keyword === "count" && value !== undefined && toInteger(value) > 0n) {
      options.count = Math.min(Number(toInteger(value)), MAX_PAGE_KEYS);
    } else if (keyword === "type" && hasTypes && value !== undefined) {
      options.type = toKeyword(value);
    } else {
      throw syntaxError();
    }
  }
  return options;
}

function flush(
  args: readonly Buffer[],
  { name, host, prefixes }: { name: string; host: Host; prefixes: string[] },
): Plan {
  // The command waits for the deletes even with ASYNC. In Redis, that option postpones only the
  // freeing of memory, so clients expect the keys to be gone when they get the reply.
  if (args.length > 1 || !args.every((mode) => ["sync", "async"].includes(toKeyword(mode)))) {
    throw syntaxError();
  }

  return {
    type: "databases",
    prefixes,
    action: "flush",
    startRecord: (permitted) => host.recordFlush?.(name, permitted),
  };
}

function countOnes(replies: Reply[]): Reply {
  return replies.filter((reply) => reply === 1).length;
}

const DELETE: Command = {
  name: "del",
  group: "generic",
  summary: "Deletes keys, and returns how many existed.",
  arity: -2,
  access: "write",
  keys: EVERY_ARGUMENT,
  plan(keys, client) {
    const plans = keys.map((key) => deleteKey(toKey(key, client)));
    return onEachKey(plans, countOnes);
  },
};

export const GENERIC_COMMANDS: Command[] = [
  DELETE,
  { ...DELETE, name: "unlink", summary: "The same as DEL." },
  {
    name: "exists",
    group: "generic",
    summary: "Returns how many of the keys exist.",
    arity: -2,
    access: "read",
    keys: EVERY_ARGUMENT,
    plan(keys, client) {
      const plans = keys.map((key) =>
        readKey(toKey(key, client), (current) => (current ? 1 : 0), "header"),
      );
      return onEachKey(plans, countOnes, ":");
    },
  },
  {
    name: "type",
    group: "generic",
    summary: "Returns `string`, `hash`, `set` or `zset`, or `none` if the key does not exist.",
    arity: 2,
    access: "read",
    keys: FIRST_KEY,
    plan: ([key], client) =>
      readKey(
        toKey(key, client),
        (current) => ({ simple: current ? typeOf(current) : "none" }),
        "type",
      ),
  },
  {
    name: "scan",
    group: "generic",
    summary: "Lists keys page by page. Options: MATCH, COUNT, TYPE.",
    arity: -2,
    access: "read",
    plan([cursor, ...options], client) {
      const position = toPosition(cursor);
      const { pattern, count, type } = parseScanOptions(options, { hasTypes: true });

      return listing(client, pattern, async ({ prefix, select }, databases) => {
        const { keys, next } = await databases.scan({ prefix, position, count }, type);
        return [String(next ?? 0), await select(keys)];
      });
    },
  },
  {
    name: "keys",
    group: "generic",
    summary: "Lists all keys that match a pattern.",
    arity: 2,
    access: "read",
    plan: ([pattern], client) =>
      listing(client, toText(pattern), async ({ prefix, substring, select }, databases) => {
        const pages: string[][] = [];
        for await (const keys of databases.scanAll(prefix, substring)) {
          pages.push(await select(keys));
        }
        return pages.flat();
      }),
  },
  {
    name: "dbsize",
    group: "server",
    summary:
      "Counts the keys of the database, by scanning it. On the cluster port, the node's share.",
    arity: 1,
    access: "read",
    plan: (_args, { database, host }) => ({
      type: "databases",
      prefixes: [databasePrefix(database)],
      replyType: ":",
      async action(databases) {
        const count = await databases.count(databasePrefix(database), countedPartitions(host));
        return count.keyCount;
      },
    }),
  },
  {
    name: "flushdb",
    group: "server",
    summary: "Deletes the keys of the database, each on its own.",
    arity: -1,
    access: "write",
    plan: (args, { database, host }) =>
      flush(args, { name: "FLUSHDB", host, prefixes: [databasePrefix(database)] }),
  },
  {
    name: "flushall",
    group: "server",
    summary:
      "Deletes the keys of all databases, each on its own. On the cluster port, only database 0.",
    arity: -1,
    access: "write",
    plan: (args, { host }) =>
      flush(args, { name: "FLUSHALL", host, prefixes: databasePrefixesOf(host) }),
  },
];
