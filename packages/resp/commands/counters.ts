// Counters are ordinary values that hold a number as decimal text.
import type { StoredValue } from "../host.ts";
import { FLOAT_BUFFER_BYTES, formatSum, type LongDouble, parseLongDouble } from "../long_double.ts";
import { ReplyError, toText } from "../reply.ts";
import { isInt64, toInteger, toKey } from "./arguments.ts";
import { type Command, FIRST_KEY, type Plan, rewriteKey } from "./command.ts";
import { stringOf, stringTypeOf } from "./types.ts";

function increment(key: string, by: bigint): Plan {
  return rewriteKey(key, (current) => {
    const sum = addIntegers(current ? toInteger(digitsOf(current)) : 0n, by);
    return { next: withNumber(current, String(sum)), result: sum };
  });
}

/** Returns enough of a value to tell that it is too long for a number, without copying the rest. */
function digitsOf(current: StoredValue): Uint8Array {
  return stringOf(current).subarray(0, FLOAT_BUFFER_BYTES);
}

/** Keeps the media type, so that a JSON counter of an HTTP client remains one. */
function withNumber(current: StoredValue | undefined, text: string): StoredValue {
  const value = Buffer.from(text);
  const contentType = current ? current.contentType : stringTypeOf(value);
  return { value, contentType, expiresAt: current?.expiresAt };
}

export function toFloat(
  bytes: Uint8Array,
  complaint: string = "value is not a valid float",
): LongDouble {
  const number = bytes.length < FLOAT_BUFFER_BYTES ? parseLongDouble(toText(bytes)) : undefined;
  if (number === undefined) {
    throw new ReplyError(`ERR ${complaint}`);
  }
  return number;
}

export function addIntegers(a: bigint, b: bigint): bigint {
  if (!isInt64(a + b)) {
    throw new ReplyError("ERR increment or decrement would overflow");
  }
  return a + b;
}

export function addFloats(a: LongDouble, b: LongDouble): string {
  const sum = formatSum(a, b);
  if (sum === undefined) {
    throw new ReplyError("ERR increment would produce NaN or Infinity");
  }
  return sum;
}

const COUNTER = { group: "string", access: "write", keys: FIRST_KEY } as const;

export const COUNTER_COMMANDS: Command[] = [
  {
    ...COUNTER,
    name: "incr",
    summary: "Adds 1 to a signed 64-bit integer.",
    arity: 2,
    plan: ([key], client) => increment(toKey(key, client), 1n),
  },
  {
    ...COUNTER,
    name: "decr",
    summary: "Subtracts 1 from a signed 64-bit integer.",
    arity: 2,
    plan: ([key], client) => increment(toKey(key, client), -1n),
  },
  {
    ...COUNTER,
    name: "incrby",
    summary: "Adds a number to a signed 64-bit integer.",
    arity: 3,
    plan: ([key, by], client) => increment(toKey(key, client), toInteger(by)),
  },
  {
    ...COUNTER,
    name: "decrby",
    summary: "Subtracts a number from a signed 64-bit integer.",
    arity: 3,
    plan([key, argument], client) {
      const by = -toInteger(argument);
      if (!isInt64(by)) {
        throw new ReplyError("ERR decrement would overflow");
      }
      return increment(toKey(key, client), by);
    },
  },
  {
    ...COUNTER,
    name: "incrbyfloat",
    summary: "Adds a number to a floating-point number. Hexadecimal notation is an error.",
    arity: 3,
    plan: ([key, by], client) =>
      rewriteKey(toKey(key, client), (current) => {
        const sum = addFloats(current ? toFloat(digitsOf(current)) : 0n, toFloat(by));
        return { next: withNumber(current, sum), result: sum };
      }),
  },
];
