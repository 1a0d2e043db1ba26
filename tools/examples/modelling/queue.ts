// The states of a job. A job is always exactly one key, so deleting that key cancels it.
// A lease is the same job, due later, so nothing has to look for the jobs of dead workers.
//
// Each claim raises `attempts`. A state that a worker has lost therefore never returns, and is the
// fence: no clock decides whether a worker may commit.
import { randomUUIDv7 } from "node:crypto";
import { inspect } from "node:util";
import type { Transaction } from "@dnd/client";
import { key } from "./keys.ts";
import type { Writes } from "./once.ts";
import type { Store } from "./tenants.ts";

export type Job = { id: string; payload: unknown; dueMs: number; attempts: number; error?: string };
export type Handler = (job: Job, signal: AbortSignal) => Promise<Writes | void>;
export type Policy = { leaseMs: number; retryMs: number; maxAttempts: number };

/** A job that has been cancelled or taken is `skipped` before its claim, and `discarded` after. */
export type Outcome = "completed" | "failed" | "dead" | "skipped" | "discarded";

/** Returns the job's id. */
export function enqueue(tx: Transaction, payload: unknown, delayMs = 0): string {
  const dueMs = Date.now() + Math.ceil(delayMs);
  if (typeof delayMs !== "number" || !Number.isSafeInteger(dueMs)) {
    throw new RangeError(`delayMs must be a number of milliseconds, not ${inspect(delayMs)}`);
  }
  const id = randomUUIDv7();
  tx.put(key("jobs", id), { id, payload, dueMs, attempts: 0 });
  return id;
}

/** Returns false if the job is neither waiting nor running. */
export async function cancel(tx: Transaction, id: string): Promise<boolean> {
  if ((await tx.get(key("jobs", id))) === undefined) {
    return false;
  }
  tx.delete(key("jobs", id));
  return true;
}

/** Claims a job, runs it, and completes it or schedules a retry. */
export async function attempt(
  dnd: Store,
  job: Job,
  handle: Handler,
  policy: Policy,
): Promise<Outcome> {
  const name = key("jobs", job.id);

  /** Writes only if the job is still in this state, and then returns it as it was stored. */
  const ifStill = (state: Pick<Job, "dueMs" | "attempts">, writes: Writes) =>
    dnd.transact(async (tx) => {
      const stored = await tx.get<Job>(name);
      if (stored?.attempts !== state.attempts || stored.dueMs !== state.dueMs) {
        return undefined;
      }
      await writes(tx);
      return stored;
    });

  if (job.attempts >= policy.maxAttempts) {
    const dead = await ifStill(job, async (tx) => {
      tx.put(key("dead-jobs", job.id), await tx.get(name));
      tx.delete(name);
    });
    return dead === undefined ? "skipped" : "dead";
  }

  const lease = { dueMs: Date.now() + policy.leaseMs, attempts: job.attempts + 1 };
  const signal = AbortSignal.timeout(policy.leaseMs);
  const claimed = await ifStill(job, (tx) => tx.patch(name, lease));
  if (claimed === undefined) {
    return "skipped";
  }

  try {
    const writes = await handle({ ...claimed, ...lease }, signal);
    const completed = await ifStill(lease, async (tx) => {
      tx.delete(name);
      if (typeof writes === "function") {
        await writes(tx);
      }
    });
    return completed === undefined ? "discarded" : "completed";
  } catch (error) {
    // If the completion has committed despite the error, the job is gone, and this does nothing.
    const dueMs = Date.now() + policy.retryMs * 2 ** Math.min(job.attempts, 20);
    await ifStill(lease, (tx) => tx.patch(name, { dueMs, error: String(error) }));
    return "failed";
  }
}
