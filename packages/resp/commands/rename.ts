// Moving and copying a value of any type, with its expiry time.
import type { StoredValue } from "../host.ts";
import { DATABASE_COUNT } from "../keys.ts";
import { OK, type Reply, ReplyError } from "../reply.ts";
import { syntaxError, toInteger, toKey, toKeyword } from "./arguments.ts";
import { type Args, type ClientState, type Command, onKeys, type Plan } from "./command.ts";

const MAX_INT32 = 2 ** 31 - 1;

/** A draft must not be shared, because its later versions reuse its memory. */
function copyOf({ value, contentType, expiresAt }: StoredValue): StoredValue {
  return { value, contentType, expiresAt };
}

function planRename([from, to]: Args, client: ClientState, mayReplace: boolean): Plan {
  const [source, destination] = [toKey(from, client), toKey(to, client)];
  const replyOf = (isRenamed: boolean): Reply => (mayReplace ? OK : Number(isRenamed));

  return onKeys({
    keys: [source, destination],
    kind: "modify",
    run(workspace) {
      const value = workspace.get(source);
      if (value === undefined) {
        throw new ReplyError("ERR no such key");
      }
      if (source === destination || (!mayReplace && workspace.get(destination) !== undefined)) {
        return replyOf(false);
      }
      workspace.set(destination, value);
      workspace.set(source, null);
      return replyOf(true);
    },
  });
}

function parseCopyOptions(
  args: readonly Buffer[],
  client: ClientState,
): { database: number; mayReplace: boolean } {
  const options = { database: client.database, mayReplace: false };
  for (let index = 0; index < args.length; index++) {
    const keyword = toKeyword(args[index] as Buffer);
    if (keyword === "replace") {
      options.mayReplace = true;
    } else if (keyword === "db" && index + 1 < args.length) {
      options.database = toDatabase(args[++index] as Buffer);
    } else {
      throw syntaxError();
    }
  }

  if (options.database !== 0 && client.host.clusterState !== undefined) {
    throw new ReplyError("ERR Copying to another database is not allowed in cluster mode");
  }
  return options;
}

function toDatabase(argument: Buffer): number {
  const database = Number(toInteger(argument));
  if (database > MAX_INT32 || database < -MAX_INT32 - 1) {
    const range = `${-MAX_INT32 - 1} and ${MAX_INT32}`;
    throw new ReplyError(`ERR value is out of range, value must between ${range}`);
  }
  if (database < 0 || database >= DATABASE_COUNT) {
    throw new ReplyError("ERR DB index is out of range");
  }
  return database;
}

function planCopy([from, to, ...options]: Args, client: ClientState): Plan {
  const { database, mayReplace } = parseCopyOptions(options, client);
  const [source, destination] = [toKey(from, client), toKey(to, { ...client, database })];
  if (source === destination) {
    throw new ReplyError("ERR source and destination objects are the same");
  }

  return onKeys({
    keys: [source, destination],
    writtenKeys: [destination],
    kind: "modify",
    run(workspace) {
      const value = workspace.get(source);
      if (value === undefined || (!mayReplace && workspace.get(destination) !== undefined)) {
        return 0;
      }
      workspace.set(destination, copyOf(value));
      return 1;
    },
  });
}

const ON_TWO_KEYS: Pick<Command, "group" | "access" | "keys"> = {
  group: "generic",
  access: "write",
  keys: [1, 2, 1],
};

export const RENAME_COMMANDS: Command[] = [
  {
    ...ON_TWO_KEYS,
    name: "rename",
    summary: "Renames a key, and replaces any key of the new name.",
    arity: 3,
    plan: (args, client) => planRename(args, client, true),
  },
  {
    ...ON_TWO_KEYS,
    name: "renamenx",
    summary: "Renames a key, unless a key of the new name exists.",
    arity: 3,
    plan: (args, client) => planRename(args, client, false),
  },
  {
    ...ON_TWO_KEYS,
    name: "copy",
    summary: "Copies a key. Options: DB, REPLACE.",
    arity: -3,
    plan: planCopy,
  },
];
