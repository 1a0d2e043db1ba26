// The same commands for dnd's Redis port and for Redis.
import { Redis } from "ioredis";
import {
  type Case,
  chunksOf,
  fieldsOf,
  type Interface,
  PAGE_SIZE,
  type PreparedRun,
  singleKey,
} from "./features.ts";

const SCRIPT = "for _ = 1, ARGV[1] do redis.call('INCR', KEYS[1]) end";

export function connectRedis(
  name: string,
  url: string,
  pids: readonly number[],
): Interface & Disposable {
  const redis = new Redis(url);
  const filled = new Set<string>();

  /** Fills a collection with a case's fields once, before its first run. */
  const onCollection = (
    fill: (key: string, fields: string[]) => Promise<unknown>,
    run: (key: string) => Promise<unknown>,
  ): PreparedRun => ({
    async prepare({ prefix, size }: Case) {
      const key = singleKey(prefix);
      if (!filled.has(key)) {
        filled.add(key);
        await fill(key, fieldsOf(size));
      }
      return { run: () => run(key) };
    },
  });
  const fillHash = (key: string, fields: string[]) =>
    redis.hset(
      key,
      fields.flatMap((field, index) => [field, index]),
    );

  const runs: Interface["runs"] = {
    get: ({ prefix }) => redis.get(singleKey(prefix)),
    put: ({ prefix, value }) => redis.set(singleKey(prefix), value),
    "put-if": ({ prefix, value }) => redis.set(singleKey(prefix), value, "XX"),
    delete: ({ prefix }) => redis.del(singleKey(prefix)),
    touch: ({ prefix }) => redis.expire(singleKey(prefix), 3_600),
    async increment({ prefix, size }) {
      for (let call = 0; call < size; call++) {
        await redis.incr(singleKey(prefix));
      }
    },
    "batch-get": async ({ keys }) =>
      (await redis.mget(keys)).filter((value) => value !== null).length,
    "batch-put": ({ keys, value }) => redis.mset(keys.flatMap((key) => [key, value])),
    async scan({ prefix }) {
      const keys = new Set<string>();
      for await (const page of redis.scanStream({ match: `${prefix}*`, count: PAGE_SIZE })) {
        (page as string[]).forEach((key) => keys.add(key));
      }
      return keys.size;
    },
    hset: onCollection(fillHash, (key) => redis.hset(key, "field7", Math.random())),
    hget: onCollection(fillHash, (key) => redis.hget(key, "field7")),
    hgetall: onCollection(fillHash, async (key) => Object.keys(await redis.hgetall(key)).length),
    sadd: onCollection(
      (key, members) => redis.sadd(key, members),
      (key) => redis.sadd(key, Math.random()),
    ),
    leaderboard: onCollection(
      (key, members) => redis.zadd(key, ...members.flatMap((member, index) => [index, member])),
      async (key) => {
        await redis.zincrby(key, 1, "field7");
        await redis.zrevrange(key, 0, 9, "WITHSCORES");
      },
    ),
    transaction: ({ prefix, size }) =>
      redis.multi(Array.from({ length: size }, () => ["incr", singleKey(prefix)])).exec(),
    script: ({ prefix, size }) => redis.eval(SCRIPT, 1, singleKey(prefix), size),
  };

  return {
    name,
    pids,
    runs,
    async store(entries) {
      for (const chunk of chunksOf(entries, PAGE_SIZE)) {
        await redis.mset(chunk.flat());
      }
    },
    [Symbol.dispose]: () => redis.disconnect(),
  };
}
