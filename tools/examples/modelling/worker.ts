// Runs the jobs that are due, until its signal aborts. A watch keeps a local copy of the queue,
// because each list of it would have to step over the tombstones of all recent jobs.
//
// The copy may lag, which is safe because a claim checks that its job is unchanged. Only the watch
// removes a job from the copy, so a claim that fails for any reason is tried again.
import { setTimeout } from "node:timers/promises";
import { checkInteger } from "./keys.ts";
import { attempt, type Handler, type Job, type Policy } from "./queue.ts";
import type { Store } from "./tenants.ts";

export interface WorkOptions extends Partial<Policy> {
  signal: AbortSignal;
  concurrency?: number;
  /** How often to look in the local copy for jobs that have become due. */
  tickMs?: number;
  onError?: (error: unknown) => void;
}

const MAX_TIMER_MS = 2 ** 31 - 1;

/** Ends early if the signal aborts. */
const sleep = (ms: number, signal: AbortSignal) => setTimeout(ms, 0, { signal }).catch(() => 0);

export async function work(dnd: Store, handle: Handler, options: WorkOptions): Promise<void> {
  const { signal, concurrency = 16, tickMs = 250, onError = console.error } = options;
  const { leaseMs = 30_000, retryMs = 1_000, maxAttempts = 5 } = options;
  checkInteger("concurrency", concurrency, 1, Infinity);
  checkInteger("maxAttempts", maxAttempts, 1, Infinity);
  checkInteger("leaseMs", leaseMs, 1, MAX_TIMER_MS);
  checkInteger("retryMs", retryMs, 0, MAX_TIMER_MS);
  checkInteger("tickMs", tickMs, 1, MAX_TIMER_MS);

  const jobs = new Map<string, Job>();
  const running = new Map<Job, Promise<unknown>>();
  let wakeUp = new AbortController();

  async function watchJobs(): Promise<void> {
    jobs.clear();
    const changes = dnd.watch<Job>({ prefix: "jobs/", initial: true, values: true, signal });
    for await (const change of changes) {
      if (change.type === "put") {
        jobs.set(change.key, change.value);
        if (change.value.dueMs <= Date.now()) {
          wakeUp.abort();
        }
      } else if (change.type === "delete" || change.type === "expire") {
        jobs.delete(change.key);
      } else if (change.type === "reset") {
        jobs.clear();
      }
    }
  }

  async function runJob(job: Job): Promise<void> {
    if ((await attempt(dnd, job, handle, { leaseMs, retryMs, maxAttempts })) === "discarded") {
      throw new Error(`Discarded the writes of job ${job.id}: it was cancelled or lost its lease`);
    }
  }

  let watching: Promise<unknown> | undefined;
  while (!signal.aborted) {
    watching ??= watchJobs()
      .catch(onError)
      .finally(() => (watching = undefined));
    wakeUp = new AbortController();

    for (const [name, job] of [...jobs]) {
      const isDue = job.dueMs <= Date.now() && jobs.get(name) === job;
      if (isDue && !running.has(job) && !signal.aborted) {
        const run = runJob(job)
          .catch(onError)
          .finally(() => running.delete(job));
        running.set(job, run);
      }
      if (running.size >= concurrency) {
        await Promise.race(running.values());
      }
    }
    await sleep(tickMs, AbortSignal.any([signal, wakeUp.signal]));
  }
  await Promise.all(running.values());
}
