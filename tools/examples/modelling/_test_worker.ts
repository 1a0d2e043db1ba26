// A worker process, which counts the completions of each job in `done/<payload>`. Its argument is
// a `WorkerSettings` in JSON.
import process from "node:process";
import { setTimeout } from "node:timers/promises";
import { createClient } from "@dnd/client";
import { key } from "./keys.ts";
import type { Handler } from "./queue.ts";
import { work } from "./worker.ts";

export interface WorkerSettings {
  /** The first is the node that it watches. */
  urls: string[];
  /** After this many jobs, it prints a line for each job, and never finishes it. */
  hangsAfter?: number;
  clockOffsetMs?: number;
}

const settings = JSON.parse(process.argv[2] ?? "") as WorkerSettings;
const { urls, hangsAfter = Infinity, clockOffsetMs = 0 } = settings;

const realNow = Date.now.bind(Date);
Date.now = () => realNow() + clockOffsetMs;

// Standard input ends if the test's process dies.
process.stdin.resume().on("end", () => process.exit());

let startedCount = 0;
const handle: Handler = async ({ payload }) => {
  if (++startedCount > hangsAfter) {
    console.log(payload);
    await new Promise(() => {});
  }
  await setTimeout(20);
  return (tx) => tx.increment(key("done", payload as number));
};

await work(createClient({ urls, inOrder: true }), handle, {
  signal: new AbortController().signal,
  concurrency: 4,
  leaseMs: 3_000,
  retryMs: 1,
  maxAttempts: Infinity,
  onError: () => {}, // Calls are expected to fail when a node is killed.
});
