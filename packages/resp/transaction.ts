// Runs the plans of a transaction. A command outside of MULTI is a transaction of one.
import { DndError } from "@dnd/api";
import { type DatabasePlan, modify, type Plan, readStep, type Step } from "./commands/command.ts";
import type { Keyspace, Reserve } from "./host.ts";
import { type Reply, ReplyError } from "./reply.ts";
import { OUT_OF_MEMORY, type Scheduler } from "./scheduler.ts";

/** The memory that a step takes while it waits. */
const STEP_BYTES = 2048;

interface Context {
  keyspace: Keyspace;
  scheduler: Scheduler;
  reserve: Reserve;
}

/** A failure of the store, and whether the transaction can have changed anything. */
export class StoreFailure extends Error {
  readonly mayHaveApplied: boolean;

  constructor(cause: unknown, { mayHaveApplied }: { mayHaveApplied: boolean }) {
    super(cause instanceof DndError ? cause.message : "Internal error; see the log", { cause });
    this.mayHaveApplied = mayHaveApplied;
  }
}

/**
 * Resolves to one reply for each plan, once all of them have ended.
 *
 * @throws {StoreFailure}
 */
export async function runTransaction(plans: readonly Plan[], context: Context): Promise<Reply[]> {
  const { scheduler, reserve } = context;
  const keys: string[] = [];
  let databasePlanCount = 0;
  for (const plan of plans) {
    if (plan.type === "keys") {
      plan.steps.forEach(({ key }) => keys.push(key));
    } else {
      databasePlanCount++;
    }
  }
  if (!reserve(keys.length * (1 + databasePlanCount) * STEP_BYTES)) {
    throw new StoreFailure(OUT_OF_MEMORY, { mayHaveApplied: false });
  }

  const failures: unknown[] = [];
  let mayHaveApplied = false;
  const track = async (work: Promise<Reply>, isWrite: boolean): Promise<Reply> => {
    try {
      const reply = await work;
      mayHaveApplied ||= isWrite;
      return reply;
    } catch (error) {
      if (error instanceof ReplyError) {
        return error;
      }
      mayHaveApplied ||= isWrite && !(error instanceof DndError && error.outcome === "not-applied");
      failures.push(error);
      return null;
    }
  };

  // All steps are submitted before any barrier, so that those on one key are not separated.
  const ownKeys = new Set(databasePlanCount > 0 ? keys : []);
  const submitted = plans.map((plan) => {
    const steps = plan.type === "keys" ? plan.steps : stepsOnOwnKeys(plan, ownKeys);
    const replies = steps.map((step) =>
      track(scheduler.submit(step, reserve), step.kind !== "read"),
    );
    return { plan, stepReplies: Promise.all(replies) };
  });

  const replies = await Promise.all(
    submitted.map(async ({ plan, stepReplies }) => {
      if (plan.type === "keys") {
        return plan.combine(await stepReplies);
      }

      const run = async () => {
        const existing = (await stepReplies).filter((key) => typeof key === "string");
        const onDelete = () => (mayHaveApplied = true);
        return runOnDatabases(plan, context, { ownKeys, existing, onDelete });
      };
      return track(scheduler.exclusively(run), plan.deletesKeys);
    }),
  );

  if (failures.length > 0) {
    throw new StoreFailure(failures[0], { mayHaveApplied });
  }
  return replies;
}

/**
 * A command on whole databases must see a transaction's own keys as they are at its place in the
 * transaction. It handles them with steps, whose reply is the key if it then exists.
 */
function stepsOnOwnKeys({ prefixes, deletesKeys }: DatabasePlan, ownKeys: Set<string>): Step[] {
  return [...ownKeys]
    .filter((key) => prefixes.some((prefix) => key.startsWith(prefix)))
    .map((key) =>
      deletesKeys
        ? modify(key, () => ({ next: null, result: null }))
        : readStep(key, (current) => (current === undefined ? null : key)),
    );
}

/** Runs a command on the other keys. The existing own keys are added to its first page. */
function runOnDatabases(
  plan: DatabasePlan,
  { keyspace, scheduler, reserve }: Context,
  options: { ownKeys: Set<string>; existing: string[]; onDelete: () => void },
): Promise<Reply> {
  const { ownKeys, existing, onDelete } = options;

  return plan.run({
    reserve,
    async scan(prefix, position, count) {
      const { keys, next } = await keyspace.scan({ prefix, position, count });
      return { keys: [...existing.splice(0), ...keys.filter((key) => !ownKeys.has(key))], next };
    },
    async delete(keys) {
      if (keys.length > 0) {
        onDelete();
        await scheduler.delete(keys);
      }
    },
  });
}
