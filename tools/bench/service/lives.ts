// The lives of keys that come and go, each with checks of its replies. A life has a key of its own,
// sends one command at a time and ends at its first failure, so the state of the key is known.
import { randomBytes, randomUUID } from "node:crypto";
import { crc32 } from "node:zlib";
import { check, type Send } from "./checked_commands.ts";
import { randomValueBytes } from "./data_set.ts";

const SESSION_TTL_SECONDS = 600;
const WINDOW_SECONDS = 60;
const LOCK_TTL_SECONDS = 30;

/** The probabilities with which a visit does more than read its session. */
const VISIT = { logout: 0.1, rewrite: 0.2, renewal: 0.3 };
const LOCK_CONTENTION = 0.2;

/** This close to its expiry time, a key may be present or absent. */
const EXPIRY_TOLERANCE_MS = 1000;

const RELEASE_SCRIPT =
  "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0";

/** The times are in milliseconds since the Unix epoch. */
export interface Reply {
  value: unknown;
  sentAt: number;
  receivedAt: number;
}

/**
 * Yields a command and receives its reply, or yields "idle" to wait for its user's next visit.
 * Returns its key if that is known to be gone.
 */
export type Life = Generator<Parameters<Send> | "idle", string | undefined, Reply>;

/** A session is created, read and renewed, until its user logs out or stays away for too long. */
export function* session(): Life {
  const key = `session:${randomUUID()}`;
  let { checksum, renewal } = yield* writeSession(key);
  const exists = (reply: Reply) => checkPresence(key, reply, renewal, SESSION_TTL_SECONDS);

  for (;;) {
    yield "idle";
    const read = yield ["get", key];
    if (!exists(read)) {
      return key;
    }
    check(crc32(read.value as Buffer) === checksum, "stale or damaged value", key);

    const choice = Math.random();
    if (choice < VISIT.logout) {
      exists(yield ["del", key]);
      return key;
    } else if (choice < VISIT.logout + VISIT.rewrite) {
      ({ checksum, renewal } = yield* writeSession(key));
    } else if (choice < VISIT.logout + VISIT.rewrite + VISIT.renewal) {
      const reply = yield ["expire", key, SESSION_TTL_SECONDS];
      if (!exists(reply)) {
        return key;
      }
      renewal = reply;
    }
  }
}

function* writeSession(
  key: string,
): Generator<Parameters<Send>, { checksum: number; renewal: Reply }, Reply> {
  const value = randomBytes(randomValueBytes());
  const renewal = yield ["set", key, value, "ex", SESSION_TTL_SECONDS];
  check(String(renewal.value) === "OK", "refused write", key);
  return { checksum: crc32(value), renewal };
}

/** One window of a rate limiter. Its key outlives it, so that a late INCR still finds the count. */
export function* limiter(): Life {
  const key = `limit:${randomUUID()}`;
  const endsAt = Date.now() + 1000 * WINDOW_SECONDS;

  for (let count = 1; Date.now() < endsAt; count++) {
    check((yield ["incr", key]).value === count, "wrong count", key);
    if (count === 1) {
      check((yield ["expire", key, 2 * WINDOW_SECONDS]).value === 1, "missing key", key);
    }
    yield "idle";
  }
  return undefined;
}

/** A lock is taken, sometimes refused to a rival, and released by a script, as in Redlock. */
export function* lock(): Life {
  const key = `lock:${randomUUID()}`;
  const token = randomUUID();
  const taken = yield ["set", key, token, "nx", "ex", LOCK_TTL_SECONDS];
  check(taken.value !== null, "refused lock", key);

  if (Math.random() < LOCK_CONTENTION) {
    const rival = yield ["set", key, randomUUID(), "nx", "ex", LOCK_TTL_SECONDS];
    if (rival.value !== null) {
      check(mayHaveExpired(rival, taken, LOCK_TTL_SECONDS), "lock with two holders", key);
      return undefined;
    }
  }

  checkPresence(key, yield ["eval", RELEASE_SCRIPT, 1, key, token], taken, LOCK_TTL_SECONDS);
  return key;
}

/** Reads a key whose life has ended, and whose tombstone may have been purged since. */
export function* revisit(key: string): Life {
  check((yield ["get", key]).value === null, "resurrected key", key);
  return undefined;
}

/** Returns whether a command has found its key, and checks that against its latest TTL. */
function checkPresence(key: string, reply: Reply, renewal: Reply, ttlSeconds: number): boolean {
  const isPresent = reply.value !== null && reply.value !== 0;
  if (isPresent) {
    const leastAgeMs = reply.sentAt - renewal.receivedAt;
    check(leastAgeMs < 1000 * ttlSeconds + EXPIRY_TOLERANCE_MS, "key outlives its TTL", key);
  } else {
    check(mayHaveExpired(reply, renewal, ttlSeconds), "missing key", key);
  }
  return isPresent;
}

function mayHaveExpired(reply: Reply, renewal: Reply, ttlSeconds: number): boolean {
  return reply.receivedAt - renewal.sentAt > 1000 * ttlSeconds - EXPIRY_TOLERANCE_MS;
}
