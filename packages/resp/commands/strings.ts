// Reading and writing values.
import type { StoredValue } from "../host.ts";
import { OK } from "../reply.ts";
import { AppendedString } from "./appended_string.ts";
import {
  arityError,
  checkStringLength,
  syntaxError,
  toInteger,
  toKey,
  toKeyword,
  toPairs,
} from "./arguments.ts";
import {
  changing,
  type ClientState,
  type Command,
  EVERY_ARGUMENT,
  FIRST_KEY,
  type KeyPlan,
  modifyKey,
  onEachKey,
  onKeys,
  type Plan,
  readKey,
  renewKey,
  rewriteKey,
} from "./command.ts";
import { type Expiry, isWithinSlack, TIME_FORMATS, toExpiry, withExpiry } from "./expiry.ts";
import { Draft, stringLengthOf, stringOf, stringTypeOf, typeOf } from "./types.ts";

/** The options of SET and GETEX. Two different ones for the same field are a syntax error. */
interface Options {
  condition?: "nx" | "xx";
  reply?: "get";
  expiry?: keyof typeof TIME_FORMATS | "keepttl" | "persist";
  time?: Buffer;
}

type OptionFields = Record<string, "condition" | "reply" | "expiry">;

const TIME_OPTIONS: OptionFields = { ex: "expiry", px: "expiry", exat: "expiry", pxat: "expiry" };
const GETEX_OPTIONS: OptionFields = { ...TIME_OPTIONS, persist: "expiry" };
const SET_OPTIONS: OptionFields = {
  ...TIME_OPTIONS,
  keepttl: "expiry",
  nx: "condition",
  xx: "condition",
  get: "reply",
};

function parseOptions(args: Buffer[], fields: OptionFields): Options {
  const keywords: Partial<Record<OptionFields[string], string>> = {};
  let time: Buffer | undefined;

  for (let index = 0; index < args.length; index++) {
    const keyword = toKeyword(args[index] as Buffer);
    const field = Object.hasOwn(fields, keyword) ? fields[keyword] : undefined;
    if (field === undefined || (keywords[field] ?? keyword) !== keyword) {
      throw syntaxError();
    }
    keywords[field] = keyword;

    if (keyword in TIME_FORMATS) {
      time = args[++index];
      if (time === undefined) {
        throw syntaxError();
      }
    }
  }
  return { time, ...keywords } as Options;
}

function expiryOf({ expiry, time }: Options, commandName: string, now: number): Expiry | undefined {
  const format = TIME_FORMATS[expiry as keyof typeof TIME_FORMATS];
  return time && toExpiry(time, format, { commandName, now, mustBePositive: true });
}

/** The plan of SET and its older variants. */
function set(
  commandName: string,
  [key, value]: readonly [Buffer, Buffer],
  options: Options,
  client: ClientState,
): KeyPlan {
  const expiry = expiryOf(options, commandName, client.host.keyspace.now());
  checkStringLength(value.length, client);

  const { condition, reply } = options;
  const isBlind = !condition && !reply && options.expiry !== "keepttl";
  const storeKey = toKey(key, client);
  return onKeys({
    keys: [storeKey],
    kind: isBlind ? "write" : "modify",
    hasAbsoluteExpiry: options.expiry === "exat" || options.expiry === "pxat",
    likelyEffect: condition === undefined ? "write" : undefined,
    run: changing(storeKey, (current, now) => {
      const isRefused = condition === (current === undefined ? "xx" : "nx");
      if (isRefused) {
        return { result: reply === "get" ? valueOf(current) : null };
      }

      // `now` may come from a fast clock. Comparing a kept expiry with it would end a lease early.
      const stored = { value, contentType: stringTypeOf(value) };
      const next =
        options.expiry === "keepttl"
          ? { ...stored, expiresAt: current?.expiresAt }
          : withExpiry(stored, expiry?.(now), now);
      return { next, leavesTombstone: true, result: reply === "get" ? valueOf(current) : OK };
    }),
  });
}

function valueOf(current: StoredValue | undefined): Uint8Array | null {
  return current ? stringOf(current).subarray() : null;
}

function valueIfString(current: StoredValue | undefined): Uint8Array | null {
  return current && typeOf(current) === "string" ? current.value : null;
}

/** The plan that sets pairs of a key and a value. */
function setAll(commandName: string, args: readonly Buffer[], client: ClientState): KeyPlan {
  if (args.length % 2 === 1) {
    throw arityError(commandName);
  }
  const plans = toPairs(args).map((pair) => set(commandName, pair, {}, client));
  return onEachKey(plans, () => OK);
}

/** The plan of SETNX and MSETNX. */
function setIfAbsent(commandName: string, args: readonly Buffer[], client: ClientState): Plan {
  const { keys, run } = setAll(commandName, args, client);
  return onKeys({
    keys,
    kind: "modify",
    run(workspace) {
      if (keys.some((key) => workspace.get(key) !== undefined)) {
        return 0;
      }
      run(workspace);
      return 1;
    },
  });
}

/** Negative offsets count from the end. Redis moves those before the start to the first byte. */
function rangeOf(value: AppendedString | Uint8Array, start: bigint, end: bigint): Uint8Array {
  const toIndex = (offset: bigint) =>
    Math.max(0, Number(offset) + (offset < 0n ? value.length : 0));
  const isReversed = start < 0n && end < 0n && start > end;
  // Copy the range. A view would keep the whole value in memory, while the budget is charged only
  // for the range.
  return Buffer.from(value.subarray(toIndex(start), isReversed ? 0 : toIndex(end) + 1));
}

const READS_KEY = { group: "string", access: "read", keys: FIRST_KEY } as const;
const WRITES_KEY = { group: "string", access: "write", keys: FIRST_KEY } as const;

export const STRING_COMMANDS: Command[] = [
  {
    ...READS_KEY,
    name: "get",
    summary: "Returns the value of a key.",
    arity: 2,
    plan: ([key], client) => readKey(toKey(key, client), valueOf),
  },
  {
    ...READS_KEY,
    name: "strlen",
    summary: "Returns the length of a value.",
    arity: 2,
    plan: ([key], client) => readKey(toKey(key, client), stringLengthOf, "type"),
  },
  {
    ...READS_KEY,
    name: "getrange",
    summary: "Returns the bytes of a value from one offset to another.",
    arity: 4,
    plan([key, from, to], client) {
      const [start, end] = [toInteger(from), toInteger(to)];
      return readKey(toKey(key, client), (current) => rangeOf(stringOf(current), start, end));
    },
  },
  {
    ...READS_KEY,
    name: "mget",
    summary: "Returns the values of several keys, as of one moment.",
    arity: -2,
    keys: EVERY_ARGUMENT,
    plan(keys, client) {
      const plans = keys.map((key) => readKey(toKey(key, client), valueIfString));
      return onEachKey(plans, (values) => values, "*");
    },
  },
  {
    ...WRITES_KEY,
    name: "set",
    summary: "Sets the value of a key. Options: NX, XX, GET, EX, PX, EXAT, PXAT, KEEPTTL.",
    arity: -3,
    plan: ([key, value, ...options], client) =>
      set("set", [key, value], parseOptions(options, SET_OPTIONS), client),
  },
  {
    ...WRITES_KEY,
    name: "setex",
    summary: "Sets the value of a key, and its time to live in seconds.",
    arity: 4,
    plan: ([key, time, value], client) =>
      set("setex", [key, value], { expiry: "ex", time }, client),
  },
  {
    ...WRITES_KEY,
    name: "psetex",
    summary: "Sets the value of a key, and its time to live in milliseconds.",
    arity: 4,
    plan: ([key, time, value], client) =>
      set("psetex", [key, value], { expiry: "px", time }, client),
  },
  {
    ...WRITES_KEY,
    name: "setnx",
    summary: "Sets the value of a key if it does not exist.",
    arity: 3,
    plan: ([key, value], client) => setIfAbsent("setnx", [key, value], client),
  },
  {
    ...WRITES_KEY,
    name: "msetnx",
    summary: "Sets the values of several keys if none of them exists.",
    arity: -3,
    keys: [1, -1, 2],
    plan: (args, client) => setIfAbsent("msetnx", args, client),
  },
  {
    ...WRITES_KEY,
    name: "getset",
    summary: "Sets the value of a key, and returns the previous one.",
    arity: 3,
    plan: ([key, value], client) => set("getset", [key, value], { reply: "get" }, client),
  },
  {
    ...WRITES_KEY,
    name: "mset",
    summary: "Sets the values of several keys.",
    arity: -3,
    keys: [1, -1, 2],
    plan: (args, client) => setAll("mset", args, client),
  },
  {
    ...WRITES_KEY,
    name: "getdel",
    summary: "Deletes a key, and returns its value.",
    arity: 2,
    plan: ([key], client) =>
      modifyKey(toKey(key, client), (current) => ({ next: null, result: valueOf(current) })),
  },
  {
    ...WRITES_KEY,
    name: "getex",
    summary: "Returns a value, and changes its expiry time. Options: EX, PX, EXAT, PXAT, PERSIST.",
    arity: -2,
    plan([key, ...rest], client, renewalSlackMs = 0) {
      const options = parseOptions(rest, GETEX_OPTIONS);
      if (options.expiry === undefined) {
        return readKey(toKey(key, client), valueOf);
      }

      const slackMs = ["ex", "px"].includes(options.expiry) ? renewalSlackMs : 0;
      return renewKey(toKey(key, client), slackMs, (current, now) => {
        if (current === undefined) {
          return { result: null };
        }
        // Redis reports a missing key or WRONGTYPE before an invalid expiry time, so the time is
        // parsed only here.
        const content = stringOf(current);
        const expiresAt = expiryOf(options, "getex", now)?.(now);
        const isUnchanged =
          expiresAt === undefined
            ? current.expiresAt === undefined
            : isWithinSlack(current, { expiresAt, now, slackMs });
        if (isUnchanged) {
          return { result: content.subarray() };
        }
        return { next: withExpiry(current, expiresAt, now), result: content.subarray() };
      });
    },
  },
  {
    ...WRITES_KEY,
    name: "append",
    summary: "Appends bytes to a value.",
    arity: 3,
    plan: ([key, suffix], client) =>
      rewriteKey(toKey(key, client), (current) => {
        const content = stringOf(current);
        checkStringLength(content.length + suffix.length, client);
        const appended = new AppendedString(content, suffix);
        return { next: new Draft(appended, current?.expiresAt), result: appended.length };
      }),
  },
];
