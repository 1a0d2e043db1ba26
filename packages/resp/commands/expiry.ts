// Setting, reading and removing the expiry time of a key.
import type { StoredValue } from "../host.ts";
import { RefusalError, ReplyError } from "../reply.ts";
import { isInt64, quote, toInteger, toKey, toKeyword } from "./arguments.ts";
import { type Command, FIRST_KEY, modifyKey, readKey, renewKey } from "./command.ts";
import { Draft } from "./types.ts";

/** The longest time to live that the store accepts. */
const MAX_TTL_MS = 10n ** 13n;

/** Keeps the slack from taking much of a short life. */
const MAX_SLACK_SHARE_OF_TTL = 0.05;

/** The ways to give an expiry time, by their names as options of SET. */
export const TIME_FORMATS = {
  ex: { unitMs: 1000, isRelative: true, description: "in seconds from now" },
  px: { unitMs: 1, isRelative: true, description: "in milliseconds from now" },
  exat: { unitMs: 1000, isRelative: false, description: "as a Unix time in seconds" },
  pxat: { unitMs: 1, isRelative: false, description: "as a Unix time in milliseconds" },
};

type TimeFormat = (typeof TIME_FORMATS)[keyof typeof TIME_FORMATS];

/** Returns an expiry time in Unix milliseconds, given the time at which its command runs. */
export type Expiry = (now: number) => number;

const CONDITIONS = {
  nx: (current: number) => current === Infinity,
  xx: (current: number) => current !== Infinity,
  gt: (current: number, next: number) => next > current,
  lt: (current: number, next: number) => next < current,
};

type Condition = keyof typeof CONDITIONS;

/** Parses an expiry time. Only the EXPIRE family accepts zero and negative numbers. */
export function toExpiry(
  argument: Buffer,
  { unitMs, isRelative }: TimeFormat,
  options: { commandName: string; now: number; mustBePositive: boolean },
): Expiry {
  const invalid = `ERR invalid expire time in '${options.commandName}' command`;
  const now = BigInt(Math.floor(options.now));
  const ms = toInteger(argument) * BigInt(unitMs);
  const expiresAt = isRelative ? now + ms : ms;

  if (!isInt64(ms) || !isInt64(expiresAt) || (options.mustBePositive && ms <= 0n)) {
    throw new ReplyError(invalid);
  }
  if (expiresAt - now > MAX_TTL_MS) {
    throw new RefusalError("argument", `${invalid}: the limit is 317 years from now`);
  }
  return (runAt) => Number(ms) + (isRelative ? Math.floor(runAt) : 0);
}

/** Returns a value with another expiry time, or null if that time has come. */
export function withExpiry(
  stored: StoredValue,
  expiresAt: number | undefined,
  now: number,
): StoredValue | null {
  if (expiresAt !== undefined && expiresAt <= now) {
    return null;
  }
  return stored instanceof Draft
    ? new Draft(stored.content, expiresAt)
    : { value: stored.value, contentType: stored.contentType, expiresAt };
}

/** Whether a new expiry time extends a value's life by too little to be worth a write. */
export function isWithinSlack(
  { expiresAt: current = Infinity }: StoredValue,
  { expiresAt, now, slackMs }: { expiresAt: number; now: number; slackMs: number },
): boolean {
  const extensionMs = expiresAt - current;
  const limitMs = Math.min(slackMs, MAX_SLACK_SHARE_OF_TTL * (expiresAt - now));
  return extensionMs >= 0 && extensionMs < limitMs;
}

function toConditions(options: Buffer[]): Condition[] {
  const conditions = new Set<Condition>();
  for (const option of options) {
    const keyword = toKeyword(option);
    if (!Object.hasOwn(CONDITIONS, keyword)) {
      throw new ReplyError(`ERR Unsupported option ${quote(option)}`);
    }
    conditions.add(keyword as Condition);
  }

  if (conditions.has("nx") && conditions.size > 1) {
    throw new ReplyError("ERR NX and XX, GT or LT options at the same time are not compatible");
  }
  if (conditions.has("gt") && conditions.has("lt")) {
    throw new ReplyError("ERR GT and LT options at the same time are not compatible");
  }
  return [...conditions];
}

function expireCommand(name: string, format: TimeFormat): Command {
  return {
    name,
    group: "generic",
    summary: `Sets the expiry time of a key, ${format.description}. Options: NX, XX, GT, LT.`,
    arity: -3,
    access: "write",
    keys: FIRST_KEY,
    plan([key, time, ...options], client, renewalSlackMs = 0) {
      const conditions = toConditions(options);
      const now = client.host.keyspace.now();
      const expiry = toExpiry(time, format, { commandName: name, now, mustBePositive: false });
      const slackMs = format.isRelative && conditions.length === 0 ? renewalSlackMs : 0;

      return renewKey(toKey(key, client), slackMs, (current, runAt) => {
        const expiresAt = expiry(runAt);
        const holds = (condition: Condition) =>
          CONDITIONS[condition](current?.expiresAt ?? Infinity, expiresAt);
        if (current === undefined || !conditions.every(holds)) {
          return { result: 0 };
        }
        return isWithinSlack(current, { expiresAt, now: runAt, slackMs })
          ? { result: 1 }
          : { next: withExpiry(current, expiresAt, runAt), result: 1 };
      });
    },
  };
}

function ttlCommand(name: string, { unitMs, isRelative, description }: TimeFormat): Command {
  const replyOf = (current: StoredValue | undefined, now: number) => {
    if (current?.expiresAt === undefined) {
      return current === undefined ? -2 : -1;
    }
    return Math.round(Math.max(0, current.expiresAt - (isRelative ? now : 0)) / unitMs);
  };

  return {
    name,
    group: "generic",
    summary: `Returns the expiry time of a key, ${description}.`,
    arity: 2,
    access: "read",
    keys: FIRST_KEY,
    plan: ([key], client) => readKey(toKey(key, client), replyOf, "header"),
  };
}

export const EXPIRY_COMMANDS: Command[] = [
  expireCommand("expire", TIME_FORMATS.ex),
  expireCommand("pexpire", TIME_FORMATS.px),
  expireCommand("expireat", TIME_FORMATS.exat),
  expireCommand("pexpireat", TIME_FORMATS.pxat),
  ttlCommand("ttl", TIME_FORMATS.ex),
  ttlCommand("pttl", TIME_FORMATS.px),
  ttlCommand("expiretime", TIME_FORMATS.exat),
  ttlCommand("pexpiretime", TIME_FORMATS.pxat),
  {
    name: "persist",
    group: "generic",
    summary: "Removes the expiry time of a key.",
    arity: 2,
    access: "write",
    keys: FIRST_KEY,
    plan: ([key], client) =>
      modifyKey(toKey(key, client), (current, now) =>
        current?.expiresAt === undefined
          ? { result: 0 }
          : { next: withExpiry(current, undefined, now), result: 1 },
      ),
  },
];
