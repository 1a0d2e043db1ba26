// Scripts whose replies show how values and errors pass between Lua and Redis.
import { createHash } from "node:crypto";
import type { Command } from "./_test_connection.ts";

const NUMBERS = [
  ...["0", "-0", "3.99", "-3.99", "0.1", "1/3", "1e15", "1e17", "1e21", "1e-7", "1700000000123"],
  ...["2^31", "-2^31 - 1", "2^53 + 2", "2^63", "-2^63", "1e308", "math.huge", "-math.huge"],
];

const FORMATS = [
  "%d",
  "%i",
  "%20d",
  "%-20d|",
  "%020d",
  "%+d",
  "%.15d",
  "%x",
  "%X",
  "%016x",
  "%o",
  "%u",
];
const FORMATTED = [
  "7",
  "-7",
  "-0.5",
  "2^31",
  "-2^31 - 1",
  "1700000000123.9",
  "'4294967296'",
  "2^62",
];

const RETURNED = [
  ...NUMBERS,
  ...["0/0", "nil", "true", "false", "''", "'a\\0b\\255'", "1, 2", "type", "{}", "KEYS", "ARGV"],
  ...["{ 1, nil, 3 }", "{ true, false, 'a', 1.5, { {}, { 2 } } }", "{ a = 1 }", "{ [2] = 1 }"],
  ...[
    "{ ok = 'a\\r\\nb' }",
    "{ err = 'MY a\\nb' }",
    "{ err = '' }",
    "{ err = 1, 2 }",
    "{ ok = 1 }",
  ],
  ...["{ ok = 'a', err = 'B c' }", "{ { err = 'A b' }, { ok = 'c' } }", "#ARGV[1]"],
  ...["'x'", "'MY x'", "'-MY x'", "1", ""].map((text) => `redis.error_reply(${text})`),
  ...["'x'", "1"].map((text) => `redis.status_reply(${text})`),
  ...["''", "ARGV[1]", "1", ""].map((text) => `redis.sha1hex(${text})`),
  ...["tostring(1700000000123)", "tostring(2^53)", "10 / 4 .. ''", "tonumber('0x10')"],
  ...["tonumber('123456789abc', 16)", "tonumber('z', 36)", "tonumber('x')", "ARGV[2] + 1"],
  ...["string.format('%5.2f%% %s %q', 1.005, 2, 'a')", "unpack({ 1, 2, 3 }, 2)"],
  ...["string.sub('abc', 2, 2^40)", "('abc'):sub(-2^40, 2)", "string.sub('abc', '2')"],
  ...["redis.replicate_commands()", "redis.log(redis.LOG_DEBUG, 'text')", "redis.setresp(2)"],
  ...FORMATS.flatMap((format) => FORMATTED.map((n) => `string.format('${format}', ${n})`)),
  ...NUMBERS.map((number) => `redis.call('echo', ${number})`),
];

const CALLS = [
  ...["", "'get'", "'get', {}", "'get', nil", "'get', true", "'multi'", "'eval', 'return 1', 0"],
  ...["'ping'", "'get', KEYS[1]", "'set', KEYS[1], ARGV[1]", "'mget', KEYS[1], KEYS[1]"],
  ...["'incr', KEYS[1]", "'hget', KEYS[1], 'f'", "'del', KEYS[1]", "'hset', KEYS[1], 1, 2"],
  ...["'hgetall', KEYS[1]", "'type', KEYS[1]", "'del', KEYS[1]"],
];

const DESCRIBE = `
  local function describe(value)
    if type(value) ~= 'table' then return type(value) .. ' ' .. tostring(value) end
    local parts = { tostring(value.ok), tostring(value.err) }
    for _, element in ipairs(value) do parts[#parts + 1] = describe(element) end
    return parts
  end`;

const SOURCES = [
  ...RETURNED.map((expression) => `return ${expression}`),
  ...CALLS.flatMap((call) => [
    `return redis.call(${call})`,
    `${DESCRIBE} return describe(redis.pcall(${call}))`,
    `${DESCRIBE} return describe({ pcall(redis.call, ${call}) })`,
  ]),
  ...[
    "",
    "return (",
    "error('boom')",
    "\n\nerror('boom', 0)",
    "error()",
    "error({ err = 'MY x' })",
  ],
  ...["return missing", "created = 1", "return nil + 1", "return string.format('%d', 'x') .. ''"],
  ...["#!lua\nreturn 1", "#!lua flags=no-writes\nreturn redis.call('del', KEYS[1])"],
  "return redis.pcall('nosuchcommand')",
  "redis.call('set', KEYS[1], 'kept') error('after a write')",
  "return redis.call('get', KEYS[1])",
];

const SHA = createHash("sha1").update("return ARGV").digest("hex");

export const SCRIPT_COMMANDS: Command[] = [
  ...SOURCES.map((source) => ["EVAL", source, "1", "a", "\0\xff", "41"]),
  ...["-1", "2", "x", "01"].map((keyCount) => ["EVAL", "return 1", keyCount, "a"]),
  ["SCRIPT", "FLUSH"],
  ["EVALSHA", SHA, "0"],
  ["EVALSHA", "short", "x"],
  ["SCRIPT", "LOAD", "return ("],
  ["SCRIPT", "LOAD", "return ARGV"],
  ["SCRIPT", "EXISTS", SHA, SHA.toUpperCase(), "other"],
  ["EVALSHA", SHA.toUpperCase(), "0", "x"],
  ["EVALSHA_RO", SHA, "1", "a", "x"],
  ["SCRIPT", "FLUSH", "later"],
  ["SCRIPT", "FLUSH", "ASYNC"],
  ["SCRIPT", "EXISTS", SHA],
  ["SCRIPT", "EXISTS"],
  ["SCRIPT"],
];
