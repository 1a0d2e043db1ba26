// Every write command on a watched key `a`, in each state of that key. Each command has a form that
// leaves the key as it is, if it can have one. The other keys are the same for all commands.
import type { Command } from "./_test_connection.ts";

export const SHORT_TTL_MS = 1;

const FAR_SECONDS = "4102444800";
const FAR_MS = `${FAR_SECONDS}000`;

/** The commands that create each type. The writes below name the same member and value. */
const TYPES = {
  string: "SET a 1",
  hash: "HSET a m 1 n 2",
  set: "SADD a m n",
  "sorted set": "ZADD a 1 m 2 n",
};

const OTHER_KEYS = ["SET string 1", "SADD set m", "ZADD zset 1 m"];

const WRITES = `
  SET a 1, SET a 1 NX, SET a 1 XX, SET a 1 GET, SET a 1 NX GET, SET a 1 KEEPTTL, SET a 1 PXAT 1,
  SET a 1 XX PXAT 1, SET a 1 PXAT ${FAR_MS}, SETEX a 1000 1, PSETEX a 1000000 1, SETNX a 1,
  MSET a 1 none 1, MSETNX a 1 none 1, MSETNX a 1 string 1, GETSET a 1, GETDEL a, APPEND a "",
  GETEX a, GETEX a PERSIST, GETEX a EX 1000, GETEX a PXAT ${FAR_MS}, GETEX a PXAT 1, GETEX a EX 0,
  INCR a, DECR a, INCRBY a 0, DECRBY a 0, INCRBYFLOAT a 0, INCRBYFLOAT a inf,

  DEL a, DEL a a, DEL a none, DEL a string, UNLINK a, PERSIST a, FLUSHDB, FLUSHALL, SCRIPT FLUSH,
  EXPIRE a 1000, EXPIRE a 0, EXPIRE a 1000 NX, EXPIRE a 1000 XX, PEXPIRE a 1000000 GT,
  PEXPIRE a -1 LT, EXPIREAT a ${FAR_SECONDS}, PEXPIREAT a ${FAR_MS} GT, PEXPIREAT a ${FAR_MS} LT,
  RENAME a a, RENAME a none, RENAME none a, RENAME string a,
  RENAMENX a a, RENAMENX a none, RENAMENX a string, RENAMENX string a,
  COPY a none, COPY a a DB 1 REPLACE, COPY none a REPLACE, COPY string a, COPY string a REPLACE,

  HSET a m 1, HMSET a m 1, HSETNX a m 1, HSETNX a x 1, HDEL a m, HDEL a x, HDEL a m n,
  HINCRBY a m 0, HINCRBYFLOAT a m 0,

  SADD a m, SADD a x, SREM a m, SREM a x, SREM a m n, SPOP a 0, SPOP a 2,
  SMOVE a a m, SMOVE a set m, SMOVE a set x, SMOVE a string m, SMOVE set a m, SMOVE none a m,
  SUNIONSTORE a a, SUNIONSTORE a none, SUNIONSTORE set a, SINTERSTORE a a set,
  SINTERSTORE a set none, SDIFFSTORE a a a, SDIFFSTORE a a none,

  ZADD a 1 m, ZADD a 2 m, ZADD a 2 m 1 m, ZADD a NX 2 m, ZADD a XX 1 x, ZADD a GT 0 m,
  ZADD a LT CH 2 m, ZADD a INCR 0 m, ZADD a XX INCR 1 x, ZINCRBY a 0 m, ZINCRBY a 1 m,
  ZREM a m, ZREM a x, ZPOPMIN a, ZPOPMIN a 0, ZPOPMAX a 2, ZPOPMAX a 0,
  ZREMRANGEBYRANK a 0 0, ZREMRANGEBYRANK a 5 9, ZREMRANGEBYSCORE a 1 1, ZREMRANGEBYSCORE a 5 9,
  ZREMRANGEBYLEX a - +, ZREMRANGEBYLEX a [x [z,
  ZUNIONSTORE a 1 a, ZUNIONSTORE a 1 none, ZUNIONSTORE zset 1 a, ZINTERSTORE a 2 a zset,
  ZINTERSTORE a 2 zset none, ZDIFFSTORE a 2 a a, ZDIFFSTORE a 2 a none`;

const KEYS = ["a", "none", "string", "set", "zset"];

/** The state of `a`, which the commands reach once `SHORT_TTL_MS` has passed. */
export interface KeyState {
  title: string;
  commands: Command[];
  exists: boolean;
}

export const KEY_STATES: KeyState[] = [
  stateOf("absent", [], false),
  stateOf("deleted", [TYPES.string, "DEL a"], false),
  stateOf("expired", [`SET a 1 PX ${SHORT_TTL_MS}`], false),
  stateOf("expired after an update", [TYPES.set, `PEXPIRE a ${SHORT_TTL_MS}`], false),
  ...Object.entries(TYPES).flatMap(([type, create]) => [
    stateOf(`a ${type}`, [create], true),
    stateOf(`a ${type} with a TTL`, [create, `PEXPIREAT a ${FAR_MS}`], true),
  ]),
];

export const WATCHED_WRITES: Command[] = WRITES.split(",").map(toCommand);

/** The ways to send a write. Each returns no commands for a write that it cannot carry. */
export const CARRIERS: Record<string, (write: Command) => Command[]> = {
  alone: (write) => [write],
  "in a script": (write) =>
    /FLUSH|DB/.test(write.join())
      ? []
      : [["EVAL", "redis.pcall(unpack(ARGV))", String(KEYS.length), ...KEYS, ...write]],
  "in a block": (write) => [["MULTI"], ["INCR", "count"], write, ["EXEC"]],
};

/** Gives the keys of a command names that no other case has used, and so no earlier version. */
export function withFreshKeys(command: Command, caseNumber: number): Command {
  return command.map((word) => (KEYS.includes(word) ? `${word}:${caseNumber}` : word));
}

function stateOf(title: string, lines: string[], exists: boolean): KeyState {
  return { title, commands: [...lines, ...OTHER_KEYS].map(toCommand), exists };
}

function toCommand(line: string): Command {
  const words = line.trim().split(" ");
  return words.map((word) => (word === '""' ? "" : word));
}
