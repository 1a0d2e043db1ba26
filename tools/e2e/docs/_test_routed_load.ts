// The application that runs while operations.md grows and shrinks a cluster. Its arguments are the
// URLs of all nodes, including those that have yet to start. It ends at the first failed request or
// wrong value, and reports its successes to the page by creating files:
//
// - `routing-works`, once all nodes are in balance and only replicas coordinate its operations;
// - `load-passed`, if every key has its expected value after SIGTERM.
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import process from "node:process";
import { setTimeout } from "node:timers/promises";
import { createClient } from "@dnd/client";

const WORKER_COUNT = 3;
const COUNTERS_PER_WORKER = 10;
const INITIAL_KEY_COUNT = 200;

/** Limits the request rate, which leaves CPU time for rebalancing and for other tests. */
const THINK_TIME_MS = 100;

/** Without routing, about half of the operations in a window would reach no replica. */
const WINDOW_MS = 3_000;
const MIN_OPERATIONS_PER_WINDOW = 30;

const urls = process.argv.slice(2);
const token = process.env["DND_TOKEN"];
const client = createClient({ urls, token });
const acknowledged = new Map<string, number>();
const stopping = new AbortController();

async function put(key: string, value: number): Promise<void> {
  await client.put(key, value);
  acknowledged.set(key, value);
}

async function verify(key: string): Promise<void> {
  assert.deepEqual({ key, value: await client.get(key) }, { key, value: acknowledged.get(key) });
}

/** Each key has a single writer, so a read must return the last acknowledged value. */
async function runWorker(worker: number): Promise<void> {
  for (let sequence = 0; !stopping.signal.aborted; sequence++) {
    await put(`value/${worker}/${sequence}`, sequence);
    await verify(`value/${worker}/${Math.floor(sequence / 2)}`);

    const counter = `counter/${worker}/${sequence % COUNTERS_PER_WORKER}`;
    await client.increment(counter);
    acknowledged.set(counter, (acknowledged.get(counter) ?? 0) + 1);
    await verify(counter);

    await setTimeout(THINK_TIME_MS);
  }
}

async function countOperations(): Promise<{ replica: number; nonReplica: number }> {
  const counts = { replica: 0, nonReplica: 0 };
  for (const url of urls) {
    const response = await fetch(`${url}/metrics`, {
      headers: { authorization: `Bearer ${token}` },
    });
    const metrics = await response.text();
    counts.replica += Number(/coordinator="replica"\} (\d+)/.exec(metrics)?.[1]);
    counts.nonReplica += Number(/coordinator="non-replica"\} (\d+)/.exec(metrics)?.[1]);
  }
  return counts;
}

/** Returns whether the cluster has fully grown, and asserts that no partition then spans groups. */
async function hasGrown(): Promise<boolean> {
  const { members, owners, pendingPartitions } = await client.ring();
  const settled = members.filter(({ assigned, inSync }) => assigned === inSync);
  if (settled.length < urls.length || pendingPartitions > 0) {
    return false;
  }

  const groups = owners.map((list) => list.map((index) => members[index]?.group).join(""));
  assert.deepEqual(new Set(groups), new Set(["111", "222"]));
  return true;
}

async function isRouting(): Promise<boolean> {
  const before = await countOperations();
  await setTimeout(WINDOW_MS);
  const after = await countOperations();

  const isBusy = after.replica - before.replica >= MIN_OPERATIONS_PER_WINDOW;
  return isBusy && after.nonReplica === before.nonReplica;
}

async function watchRouting(): Promise<void> {
  while (!stopping.signal.aborted) {
    if ((await hasGrown()) && (await isRouting())) {
      await writeFile("routing-works", "");
      return;
    }
    await setTimeout(1_000);
  }
}

process.once("SIGTERM", () => stopping.abort());
await Promise.all(
  Array.from({ length: INITIAL_KEY_COUNT }, (_, index) => put(`old/${index}`, index)),
);
console.log("The load is running");

const workers = Array.from({ length: WORKER_COUNT }, (_, worker) => runWorker(worker));
await Promise.all([...workers, watchRouting()]);
await Promise.all([...acknowledged.keys()].map(verify));
await client.close();

console.log(`Verified ${acknowledged.size} keys`);
await writeFile("load-passed", "");
