// Runs the jobs of one operation on the values of their keys. This is the body of a change
// function, so it cannot wait, and the store may call it several times.
import assert from "node:assert/strict";
import { performance } from "@dnd/async";
import { measureSetup, type Setup } from "../collections/setup.ts";
import type { KeyPlan } from "../commands/command.ts";
import { Draft } from "../commands/types.ts";
import { type KeyChange, NO_CHANGES, type Origin, Workspace } from "../commands/workspace.ts";
import { AbortingError, asReply, INTERRUPTED, LimitError, type Reply, sizeOf } from "../reply.ts";
import { MAX_BLOCKING_MS, startStopwatch } from "../stopwatch.ts";
import type { Job, JobResult } from "./job.ts";

/**
 * An operation whose commands have computed for this long takes on no further job. If the setup of
 * a collection took longer, they get as long as that, because another operation would repeat it.
 */
const TIME_SLICE_MS = 50;

/** The results of the jobs that have run, or undefined if memory has run out. */
export type Results = JobResult[] | undefined;

type Attempt = JobResult | "must-wait" | "out-of-memory";

interface Composed {
  changes: ReadonlyMap<string, KeyChange>;
  result: Results;
}

/**
 * Applies jobs in order, until one has to wait for its script or the time slice ends. If memory
 * runs out, it changes nothing.
 */
export function compose(jobs: readonly Job[], origin: Origin, now: number): Composed {
  const keyCount = jobs[0]?.keys.length ?? 1;
  const composed = measureSetup(keyCount, (setup) => applyAll(jobs, origin, now, setup));

  for (const change of composed.changes.values()) {
    if (change.next instanceof Draft) {
      const { value, contentType, expiresAt } = change.next;
      change.next = { value, contentType, expiresAt };
    }
  }
  return composed;
}

function applyAll(
  jobs: readonly Job[],
  origin: Origin,
  now: number,
  setup: Readonly<Setup>,
): Composed {
  const isOver = startTimer(jobs.length, setup);
  const results: JobResult[] = [];
  /** Has the changes of the jobs that have succeeded. */
  let applied: Workspace | undefined;

  for (const job of jobs) {
    if (results.length > 0 && isOver(TIME_SLICE_MS) && isOver(setup.cpuMs)) {
      break;
    }
    const own = new Workspace(applied ?? origin, now);
    const result = job.failure ?? apply(job, own, setup);
    if (result === "out-of-memory") {
      return { changes: NO_CHANGES, result: undefined };
    }
    if (result === "must-wait") {
      break;
    }

    results.push(result);
    if (Array.isArray(result)) {
      applied?.merge(own);
      applied ??= own;
    } else if (result instanceof LimitError) {
      // Do not spend the time or the memory again. Any other error may pass with newer values.
      job.failure = result;
    }
  }
  return { changes: applied?.changes ?? NO_CHANGES, result: results };
}

function apply(job: Job, workspace: Workspace, setup: Readonly<Setup>): Attempt {
  if (!job.plans.every(({ script }) => script?.isReady() ?? true)) {
    return "must-wait";
  }

  const isOver = startTimer(job.plans.length, setup);
  const replies: Reply[] = [];
  let neededBytes = 0;

  for (const plan of job.plans) {
    // The plans run without yielding, and each may run a script or return a large collection.
    if (replies.length > 0 && isOver(MAX_BLOCKING_MS)) {
      return timeoutError();
    }
    const bytesBefore = workspace.addedBytes;
    const reply = tryPlan(plan, workspace);
    if (reply === INTERRUPTED) {
      return "must-wait";
    }
    // As in Redis, any other error does not undo the other commands of its block.
    if (reply instanceof AbortingError) {
      return reply;
    }

    // The value of a `write` is part of its request, which has been charged.
    const addedBytes = plan.kind === "modify" ? workspace.addedBytes - bytesBefore : 0;
    neededBytes += sizeOf(reply) + addedBytes;
    if (!job.reserveUpTo(neededBytes)) {
      return "out-of-memory";
    }
    replies.push(reply);
  }
  return replies;
}

function tryPlan(plan: KeyPlan, workspace: Workspace): Reply {
  const { setCount } = workspace;
  try {
    const reply = plan.run(workspace);
    assert(plan.kind !== "read" || workspace.setCount === setCount, "a read changes nothing");
    return reply;
  } catch (error) {
    const reply = asReply(error);
    const isHarmless = reply instanceof AbortingError || workspace.setCount === setCount;
    assert(isHarmless, "a command fails only before it has changed a key");
    return reply;
  }
}

/** Returns a test of whether some CPU time has been used, apart from the setup of collections. */
function startTimer(itemCount: number, setup: Readonly<Setup>): (limitMs: number) => boolean {
  // The first item always runs, so a single one needs no system call.
  if (itemCount === 1) {
    return () => false;
  }

  const startedAt = performance.now();
  const readCpuMs = startStopwatch();
  const earlierSetupMs = setup.cpuMs;
  return (limitMs) =>
    performance.now() - startedAt >= limitMs &&
    readCpuMs() - (setup.cpuMs - earlierSetupMs) >= limitMs;
}

function timeoutError(): LimitError {
  return new LimitError(
    `ERR the commands of the transaction have exceeded ${MAX_BLOCKING_MS} ms, and have changed ` +
      "nothing; send fewer at a time",
  );
}
