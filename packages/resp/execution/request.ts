// Hands the plans of a request, which is a command or a MULTI block, to the scheduler. Nearly every
// request has only plans on keys, and simply is one job.
import type { DatabasePlan, KeyPlan, Plan, TaskPlan } from "../commands/command.ts";
import { AbortingError, asReply, OK, type Reply, sizeOf } from "../reply.ts";
import { DatabaseView } from "./database_view.ts";
import {
  type Context,
  isUnapplied,
  Job,
  type JobResult,
  kindOf,
  OUT_OF_MEMORY,
  tooLargeError,
} from "./job.ts";
import type { Scheduler } from "./scheduler.ts";

/** The memory that each key of a plan takes while it waits. */
const KEY_BYTES = 2048;

/**
 * Resolves to one reply for each plan, or to the reason for which none has changed a key. If the
 * store fails, it rejects once all parts of the request have ended.
 */
export function runRequest(
  plans: readonly Plan[],
  context: Context,
  scheduler: Scheduler,
): Promise<JobResult> {
  const isOrdinary = plans.every((plan) => plan.type === "keys" && plan.isBarrier !== true);
  const view = isOrdinary ? undefined : new DatabaseView(plans, context);
  const job = new Job(view?.keyPlans ?? (plans as KeyPlan[]), context);
  const parts = splitByKey(job);
  const excess = parts === undefined ? excessOf(job) : undefined;
  if (excess !== undefined) {
    return Promise.resolve(tooLargeError(`${excess}. Use fewer keys`, context));
  }
  if (!context.reserve(job.plans.reduce((sum, { keys }) => sum + keys.length, 0) * KEY_BYTES)) {
    return Promise.reject(OUT_OF_MEMORY);
  }

  // Start the tasks and look for the scripts in the order of the commands, so that EVALSHA finds
  // what SCRIPT LOAD has stored before it.
  const tasks: Promise<Reply>[] = [];
  for (const plan of plans) {
    if (plan.type === "keys") {
      plan.script?.prepare();
    } else if (plan.type === "task") {
      tasks.push(runTask(plan, context));
    }
  }
  if (view === undefined) {
    return submit(job, parts, scheduler);
  }

  // A task, such as a script without keys, can abort its block, so the job has to wait for it. A
  // barrier keeps the job's place among the connection's commands meanwhile.
  const endedTasks = tasks.length === 0 ? undefined : Promise.allSettled(tasks);
  const isBarrier = plans.some((plan) => plan.type === "databases" || plan.isBarrier === true);
  const run = (each: Scheduler) =>
    runMixed(plans, view, context, endedTasks, () => submit(job, parts, each));
  return isBarrier || (tasks.length > 0 && job.plans.length > 0)
    ? scheduler.exclusively(run)
    : run(scheduler);
}

function submit(job: Job, parts: Job[] | undefined, scheduler: Scheduler): Promise<JobResult> {
  if (parts !== undefined) {
    return runParts(job, parts, scheduler);
  }
  return job.plans.length === 0 ? Promise.resolve([]) : scheduler.submit(job);
}

/** Describes how a job is too large for the store, if that is known before any key is read. */
function excessOf({ keys, plans, inputBytes, context }: Job): string | undefined {
  const { maxKeys, maxWrittenBytes } = context.keyspace.transactionLimits;
  if (keys.length > maxKeys) {
    return `It has ${keys.length} keys, and the limit is ${maxKeys}`;
  }
  if (keys.length === 1 || inputBytes <= maxWrittenBytes) {
    return undefined;
  }

  const bytesByKey = new Map<string, number>();
  for (const plan of plans.filter(({ kind }) => kind !== "read")) {
    const share = plan.kind === "write" ? Math.ceil(plan.inputBytes / plan.keys.length) : 0;
    plan.keys.forEach((key) => bytesByKey.set(key, share));
  }
  const bytes = bytesByKey.values().reduce((sum, each) => sum + each, 0);
  return bytes > maxWrittenBytes
    ? `It writes ${bytes} bytes, and the limit is ${maxWrittenBytes}`
    : undefined;
}

/**
 * Returns a job for each key, if the store is always writable and each can do without a majority.
 * The request then gives up its atomicity to stay available.
 */
function splitByKey({ keys, plans, needsVersions, context }: Job): Job[] | undefined {
  const needsMajority = needsVersions || context.needsMajority;
  if (keys.length <= 1 || context.keyspace.isAlwaysWritable !== true || needsMajority) {
    return undefined;
  }

  const parts = plans.flatMap((plan) => plan.perKey?.plans ?? plan);
  const groups = [...Map.groupBy(parts, (part) => part.keys[0]).values()];
  return parts.every((part) => part.keys.length === 1) &&
    groups.every((group) => kindOf(group) !== "modify")
    ? groups.map((group) => new Job(group, context))
    : undefined;
}

/** Runs the jobs of {@linkcode splitByKey}, and makes the result of the whole from theirs. */
async function runParts(whole: Job, parts: Job[], scheduler: Scheduler): Promise<JobResult> {
  await Promise.allSettled(parts.map((part) => scheduler.submit(part)));

  const replies = new Map<KeyPlan, Reply>();
  for (const part of parts) {
    const result = await part.result;
    // The other keys have been changed, so a key that exceeds a limit fails only its own plans.
    part.plans.forEach((plan, at) =>
      replies.set(plan, Array.isArray(result) ? (result[at] ?? null) : result),
    );
  }
  const replyTo = (plan: KeyPlan) => replies.get(plan) ?? null;
  return whole.plans.map((plan) =>
    plan.perKey ? plan.perKey.combine(plan.perKey.plans.map(replyTo)) : replyTo(plan),
  );
}

/**
 * Runs a request that has more than plans on keys: first its tasks, then its job, and then its
 * commands on whole databases. Without tasks, the job is submitted before this returns.
 */
async function runMixed(
  plans: readonly Plan[],
  view: DatabaseView,
  context: Context,
  endedTasks: Promise<PromiseSettledResult<Reply>[]> | undefined,
  runJob: () => Promise<JobResult>,
): Promise<JobResult> {
  // A task or a listing fails when its client has gone, but the writes of its block must go on.
  const failures: unknown[] = [];
  const taskReplies = (endedTasks === undefined ? [] : await endedTasks).map((task) =>
    task.status === "fulfilled" ? task.value : void failures.push(task.reason),
  );
  const result = taskReplies.find((reply) => reply instanceof AbortingError) ?? (await runJob());
  if (!Array.isArray(result)) {
    return result;
  }

  const [ofTasks, ofJob] = [taskReplies.values(), result.values()];
  const replies: Reply[] = [];
  let refusal: AbortingError | undefined;
  for (const plan of plans) {
    if (plan.type !== "databases") {
      const source = plan.type === "task" ? ofTasks : ofJob;
      replies.push(plan.type === "reply" ? plan.reply : (source.next().value ?? null));
      continue;
    }

    const ownReplies = view.hasKeyPlan(plan) ? (ofJob.next().value as Reply[]) : [];
    try {
      const reply = refusal ?? (await runOnDatabases(plan, view, context, ownReplies));
      // A listing that is too large aborts its block, unless the job has already changed a key.
      refusal = reply instanceof AbortingError ? reply : undefined;
      if (refusal !== undefined && !context.mayHaveApplied) {
        return refusal;
      }
      replies.push(reply);
    } catch (error) {
      context.mayHaveApplied ||= plan.action === "flush" && !isUnapplied(error);
      failures.push(error);
    }
  }
  if (failures.length > 0) {
    throw failures[0];
  }
  return replies;
}

async function runTask(plan: TaskPlan, { signal, reserve }: Context): Promise<Reply> {
  const reply = await plan.run(signal).catch(asReply);
  if (!reserve(sizeOf(reply))) {
    throw OUT_OF_MEMORY;
  }
  return reply;
}

async function runOnDatabases(
  plan: DatabasePlan,
  view: DatabaseView,
  context: Context,
  ownReplies: Reply[],
): Promise<Reply> {
  try {
    if (plan.action !== "flush") {
      return await plan.action(view.open(plan, ownReplies));
    }
    await view.flush(plan, ownReplies);
    context.mayHaveApplied = true;
    return OK;
  } catch (error) {
    return asReply(error);
  }
}
