// Redis commands, blocks and scripts whose cost depends on transactions.
import { check, type Send } from "../service/checked_commands.ts";
import { sessionKey } from "../service/data_set.ts";

const VALUE = "v".repeat(100);

/** Each worker has keys of its own, so that its requests conflict with no others. */
const KEYS_PER_WORKER = 2000;

export type RedisCall = (send: Send, index: number, worker: number) => Promise<unknown>;

export interface RedisCase {
  name: string;
  requestsPerPut: number;
  concurrency: number | undefined;
  call: RedisCall;
}

async function runBlock(send: Send, commands: Parameters<Send>[]): Promise<void> {
  const sent = [send("multi"), ...commands.map((command) => send(...command)), send("exec")];
  const replies = (await Promise.all(sent)).at(-1);
  check(Array.isArray(replies) && replies.length === commands.length, "failed block", "exec");
}

function ownKeys(count: number, index: number, worker: number): string[] {
  return Array.from(
    { length: count },
    (_, at) => `own:${worker}:${(index + at) % KEYS_PER_WORKER}`,
  );
}

function setAll(send: Send, keys: string[]): Promise<unknown> {
  return send("mset", ...keys.flatMap((key) => [key, VALUE]));
}

function onKeys(name: string, count: number, call: RedisCall): RedisCase {
  const concurrency = count > 100 ? 2 : 8;
  return { name: `${name}-${count}`, requestsPerPut: 4 / count, concurrency, call };
}

const reads = [50, 500].map((count) =>
  onKeys("mget", count, (send, index) => {
    const first = Math.max(0, index - count);
    return send("mget", ...Array.from({ length: count }, (_, at) => sessionKey(first + at)));
  }),
);

const writes = [10, 500].flatMap((count) => [
  onKeys("mset", count, (send, index, worker) => setAll(send, ownKeys(count, index, worker))),
  // A key must exist for its delete to write anything, so subtract the row above.
  onKeys("mset-and-del", count, async (send, index, worker) => {
    const keys = ownKeys(count, index, worker);
    await setAll(send, keys);
    await send("del", ...keys);
  }),
  onKeys("block", count, (send, index, worker) =>
    runBlock(
      send,
      ownKeys(count, index, worker).map((key) => ["set", key, VALUE]),
    ),
  ),
]);

export const REDIS_CASES: readonly RedisCase[] = [
  ...reads,
  ...writes,
  {
    name: "block-10000",
    requestsPerPut: 0,
    concurrency: 1,
    call: (send, index) =>
      runBlock(
        send,
        Array.from({ length: 10_000 }, (_, at) => ["set", `block:${index}:${at}`, VALUE]),
      ),
  },
  {
    name: "block-common-key",
    requestsPerPut: 0.5,
    concurrency: 30,
    call: (send, _index, worker) =>
      runBlock(send, [
        ["incr", "count:all"],
        ["incr", `count:${worker}`],
      ]),
  },
  {
    name: "block-one-key",
    requestsPerPut: 0.5,
    concurrency: undefined,
    call: (send, index) =>
      runBlock(send, [
        ["incr", `window:${index}`],
        ["expire", `window:${index}`, 3600],
      ]),
  },
];
