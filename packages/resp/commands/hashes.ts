// Hashes. A hash is one value, so each operation on the store reads or rewrites all of it.
import { OK, type Reply, ReplyError, toText } from "../reply.ts";
import { arityError, toInteger, toKey } from "./arguments.ts";
import {
  type ClientState,
  type Command,
  FIRST_KEY,
  modifyKey,
  type Plan,
  readKey,
} from "./command.ts";
import { addFloats, addIntegers, toFloat } from "./counters.ts";
import { type Changes, EditedHash, type Fields } from "./edited_hash.ts";
import { contentOf, Draft, fieldsOf, fromField, toField } from "./types.ts";

function readHash(key: Buffer, client: ClientState, replyOf: (fields: Fields) => Reply): Plan {
  return readKey(toKey(key, client), (current) => replyOf(fieldsOf(current)));
}

type Edit = (fields: Fields) => { changes: Changes; result: Reply };

function editHash(key: Buffer, client: ClientState, edit: Edit): Plan {
  return modifyKey(toKey(key, client), (current) => {
    const fields = fieldsOf(current);
    const { changes, result } = edit(fields);
    if (changes.size === 0) {
      return { result };
    }

    const content = contentOf(current);
    const previous = content instanceof EditedHash ? content : { fields, length: content.length };
    const hash = new EditedHash(previous, changes);
    checkHashLength(hash.length, client);
    return { next: hash.fields.size === 0 ? null : new Draft(hash, current?.expiresAt), result };
  });
}

function checkHashLength(bytes: number, { host }: ClientState): void {
  const { maxValueBytes } = host.keyspace;
  if (bytes > maxValueBytes) {
    throw new ReplyError(
      `ERR hash exceeds maximum allowed size: it takes ${bytes} bytes or more as JSON, and the ` +
        `limit is ${maxValueBytes} (--max-value-bytes)`,
    );
  }
}

function valueOf(fields: Fields, name: Buffer): Buffer | null {
  const value = fields.get(toField(name));
  return value === undefined ? null : fromField(value);
}

function setCommand(name: string, summary: string, replyOf: (added: number) => Reply): Command {
  return {
    ...WRITES_HASH,
    name,
    summary,
    arity: -4,
    plan([key, ...pairs], client) {
      if (pairs.length % 2 === 1) {
        throw arityError(name);
      }

      return editHash(key, client, (fields) => {
        const changes = new Map<string, string>();
        let nameBytes = 0;
        for (let index = 0; index < pairs.length; index += 2) {
          // V8 hashes a string above 16 KiB by its length alone, so a map of many such names takes
          // quadratic time to fill. Stop as soon as they cannot fit.
          const field = toField(pairs[index] as Buffer);
          nameBytes += changes.has(field) ? 0 : field.length;
          checkHashLength(nameBytes, client);
          changes.set(field, toField(pairs[index + 1] as Buffer));
        }
        const added = [...changes.keys()].filter((field) => !fields.has(field));
        return { changes, result: replyOf(added.length) };
      });
    },
  };
}

const READS_HASH = { group: "hash", access: "read", keys: FIRST_KEY } as const;
const WRITES_HASH = { group: "hash", access: "write", keys: FIRST_KEY } as const;

export const HASH_COMMANDS: Command[] = [
  setCommand("hset", "Sets fields, and returns how many are new.", (added) => added),
  setCommand("hmset", "Sets fields.", () => OK),
  {
    ...WRITES_HASH,
    name: "hsetnx",
    summary: "Sets a field if it does not exist.",
    arity: 4,
    plan: ([key, name, value], client) =>
      editHash(key, client, (fields) =>
        fields.has(toField(name))
          ? { changes: new Map(), result: 0 }
          : { changes: new Map([[toField(name), toField(value)]]), result: 1 },
      ),
  },
  {
    ...WRITES_HASH,
    name: "hdel",
    summary: "Deletes fields, and with the last one the key.",
    arity: -3,
    plan: ([key, ...names], client) =>
      editHash(key, client, (fields) => {
        const existing = names.map(toField).filter((name) => fields.has(name));
        const changes = new Map(existing.map((name) => [name, null]));
        return { changes, result: changes.size };
      }),
  },
  {
    ...WRITES_HASH,
    name: "hincrby",
    summary: "Adds a number to a field that holds a signed 64-bit integer.",
    arity: 4,
    plan([key, name, argument], client) {
      const by = toInteger(argument);
      return editHash(key, client, (fields) => {
        const value = valueOf(fields, name);
        const sum = addIntegers(value ? toInteger(value, "hash value is not an integer") : 0n, by);
        return { changes: new Map([[toField(name), String(sum)]]), result: sum };
      });
    },
  },
  {
    ...WRITES_HASH,
    name: "hincrbyfloat",
    summary: "Adds a number to a field that holds a floating-point number.",
    arity: 4,
    plan([key, name, argument], client) {
      const by = toFloat(argument);
      if (by === "infinite") {
        throw new ReplyError("ERR value is NaN or Infinity");
      }
      return editHash(key, client, (fields) => {
        const value = valueOf(fields, name);
        const sum = addFloats(value ? toFloat(value, "hash value is not a float") : 0n, by);
        return { changes: new Map([[toField(name), sum]]), result: sum };
      });
    },
  },
  {
    ...READS_HASH,
    name: "hget",
    summary: "Returns the value of a field.",
    arity: 3,
    plan: ([key, name], client) => readHash(key, client, (fields) => valueOf(fields, name)),
  },
  {
    ...READS_HASH,
    name: "hmget",
    summary: "Returns the values of several fields.",
    arity: -3,
    plan: ([key, ...names], client) =>
      readHash(key, client, (fields) => {
        // A request can name one large field many times, and the memory for a reply is reserved
        // only after it is built. Each field is therefore decoded once, and its repeats share that
        // buffer.
        const existing = names.filter((name) => fields.has(toField(name)));
        const distinct = new Map(existing.map((name) => [toText(name), name]));
        const values = new Map([...distinct].map(([text, name]) => [text, valueOf(fields, name)]));
        return names.map((name) => values.get(toText(name)) ?? null);
      }),
  },
  {
    ...READS_HASH,
    name: "hgetall",
    summary: "Returns all fields and their values.",
    arity: 2,
    plan: ([key], client) =>
      readHash(
        key,
        client,
        (fields) =>
          new Map([...fields].map(([name, value]) => [toText(fromField(name)), fromField(value)])),
      ),
  },
  {
    ...READS_HASH,
    name: "hkeys",
    summary: "Returns the names of all fields.",
    arity: 2,
    plan: ([key], client) => readHash(key, client, (fields) => [...fields.keys()].map(fromField)),
  },
  {
    ...READS_HASH,
    name: "hvals",
    summary: "Returns the values of all fields.",
    arity: 2,
    plan: ([key], client) => readHash(key, client, (fields) => [...fields.values()].map(fromField)),
  },
  {
    ...READS_HASH,
    name: "hexists",
    summary: "Returns whether a field exists.",
    arity: 3,
    plan: ([key, name], client) =>
      readHash(key, client, (fields) => Number(fields.has(toField(name)))),
  },
  {
    ...READS_HASH,
    name: "hlen",
    summary: "Returns the number of fields.",
    arity: 2,
    plan: ([key], client) => readHash(key, client, (fields) => fields.size),
  },
];
