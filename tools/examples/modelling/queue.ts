// The states of a job. A job is always exactly one key, which sorts by the time at which it is due.
// A lease is the same job, due later, so nothing has to look for the jobs of dead workers.
//
// Each claim raises `attempts`, which is part of the key. A key that a worker has lost therefore
// never returns, and its presence is the fence: no clock decides whether a worker may commit.
import type { Client, Transaction } from "@dnd/client";
import { key } from "./keys.ts";
import type { Writes } from "./once.ts";

export type Job = { id: string; payload: unknown; dueMs: number; attempts: number; error?: string };
export type Handler = (job: Job, signal: AbortSignal) => Promise<Writes | void>;
export type Policy = { leaseMs: number; retryMs: number; maxAttempts: number };

const jobKey = (job: Job) => key("jobs", job.dueMs, job.id, job.attempts);

export function enqueue(tx: Transaction, payload: unknown, delayMs = 0): void {
  const job = { id: crypto.randomUUID(), payload, dueMs: Date.now() + delayMs, attempts: 0 };
  tx.put(jobKey(job), job);
}

/** Replaces a job by some writes, unless another worker has taken it. */
function replace(dnd: Client, job: Job, writes: Writes | void): Promise<boolean> {
  return dnd.transact(async (tx) => {
    if ((await tx.get(jobKey(job))) === undefined) {
      return false;
    }
    tx.delete(jobKey(job));
    if (typeof writes === "function") {
      await writes(tx);
    }
    return true;
  });
}

/** Claims a job, runs it, and completes it or schedules a retry. */
export async function attempt(dnd: Client, job: Job, handle: Handler, policy: Policy) {
  if (job.attempts >= policy.maxAttempts) {
    await replace(dnd, job, (tx) => tx.put(key("dead-jobs", job.id), job));
    return;
  }
  const leased = { ...job, dueMs: Date.now() + policy.leaseMs, attempts: job.attempts + 1 };
  const signal = AbortSignal.timeout(policy.leaseMs);
  if (!(await replace(dnd, job, (tx) => tx.put(jobKey(leased), leased)))) {
    return;
  }
  try {
    await replace(dnd, leased, await handle(leased, signal));
  } catch (error) {
    // If the completion has committed despite the error, the job is gone, and this does nothing.
    const dueMs = Date.now() + policy.retryMs * 2 ** job.attempts;
    const retry = { ...leased, dueMs, error: String(error) };
    await replace(dnd, leased, (tx) => tx.put(jobKey(retry), retry));
  }
}
