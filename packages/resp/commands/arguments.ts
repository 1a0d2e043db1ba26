// Reading the arguments of a command, with the error texts of Redis 7.
import { databasePrefix, escapeKey } from "../keys.ts";
import { RefusalError, ReplyError, toText } from "../reply.ts";
import type { ClientState } from "./command.ts";

const INTEGER = /^(0|-?[1-9]\d*)$/;
const MAX_INTEGER_LENGTH = "-9223372036854775808".length;
export const MAX_QUOTED_BYTES = 128;

export function syntaxError(): ReplyError {
  return new ReplyError("ERR syntax error");
}

export function arityError(commandName: string): ReplyError {
  return new ReplyError(`ERR wrong number of arguments for '${commandName}' command`);
}

/** Returns the start of an argument for an error message. As in C, a NUL byte ends it. */
export function quote(argument: Buffer, maxBytes: number = MAX_QUOTED_BYTES): string {
  return argument.toString("latin1", 0, maxBytes).split("\0")[0] ?? "";
}

/** Returns the name of a command or an option in lowercase. */
export function toKeyword(argument: Buffer): string {
  // Keywords are so short that a loop is faster than `toString`.
  const length = Math.min(argument.length, MAX_QUOTED_BYTES);
  let keyword = "";
  for (let index = 0; index < length; index++) {
    keyword += String.fromCharCode(argument[index] ?? 0);
  }
  return keyword.toLowerCase();
}

/** Groups an even number of arguments. */
export function toPairs(args: readonly Buffer[]): [Buffer, Buffer][] {
  return Array.from({ length: args.length / 2 }, (_, index) => [
    args[2 * index] as Buffer,
    args[2 * index + 1] as Buffer,
  ]);
}

export function isInt64(integer: bigint): boolean {
  return BigInt.asIntN(64, integer) === integer;
}

/** Parses a signed 64-bit integer in its shortest decimal form. */
export function toInteger(
  bytes: Uint8Array,
  complaint: string = "value is not an integer or out of range",
): bigint {
  const text = bytes.length <= MAX_INTEGER_LENGTH ? toText(bytes) : "";
  const integer = INTEGER.test(text) ? BigInt(text) : undefined;
  if (integer === undefined || !isInt64(integer)) {
    throw new ReplyError(`ERR ${complaint}`);
  }
  return integer;
}

/** Parses a number with a lower bound. A malformed one gets the same complaint as a smaller one. */
export function toAtLeast(min: number, argument: Buffer, complaint: string): number {
  const number = Number(toInteger(argument, complaint));
  if (number < min) {
    throw new ReplyError(`ERR ${complaint}`);
  }
  return number;
}

/** Like {@linkcode toKey}, but returns undefined for a key that is too long. */
export function toKeyIfValid(key: Buffer, { database, host }: ClientState): string | undefined {
  const { maxKeyBytes } = host.keyspace;
  if (key.length > maxKeyBytes) {
    return undefined;
  }
  // A unit of UTF-16 takes at most three bytes, so few keys have to be measured.
  const storeKey = databasePrefix(database) + escapeKey(key);
  const fits = 3 * storeKey.length <= maxKeyBytes || Buffer.byteLength(storeKey) <= maxKeyBytes;
  return fits ? storeKey : undefined;
}

/** Returns the store's key for a key in the client's database. */
export function toKey(key: Buffer, client: ClientState): string {
  const storeKey = toKeyIfValid(key, client);
  if (storeKey === undefined) {
    const limit = client.host.keyspace.maxKeyBytes - databasePrefix(client.database).length;
    throw new RefusalError(
      "key-size",
      `ERR key of ${key.length} bytes is too long: the limit is ${limit} bytes, and a byte that ` +
        "is not UTF-8 counts as 5",
    );
  }
  return storeKey;
}

export function checkStringLength(bytes: number, { host }: ClientState): void {
  const { maxValueBytes } = host.keyspace;
  if (bytes > maxValueBytes) {
    throw new RefusalError(
      "value-size",
      `ERR string exceeds maximum allowed size: it has ${bytes} bytes, and the limit is ` +
        `${maxValueBytes} (--max-value-bytes)`,
    );
  }
}
