// Runs the plans of a transaction. A command outside of MULTI is a transaction of one.
import { DndError } from "@dnd/api";
import { keysOf, type Plan } from "./commands/command.ts";
import { type Context, DatabaseView } from "./database_view.ts";
import { KeyRequester } from "./progress.ts";
import { LimitError, OK, type Reply, ReplyError, sizeOf } from "./reply.ts";
import { OUT_OF_MEMORY, type Transaction } from "./scheduler.ts";

/** The memory that a step takes while it waits. */
const STEP_BYTES = 2048;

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
export async function runTransaction(
  plans: readonly Plan[],
  context: Context & Transaction,
): Promise<Reply[]> {
  const { scheduler, reserve } = context;
  const keys = plans.flatMap(keysOf);
  const view = new DatabaseView(plans.some(({ type }) => type === "databases") ? keys : []);
  const planned = plans.map((plan) => ({ plan, steps: view.stepsOf(plan) }));
  const stepCount = planned.reduce((count, { steps }) => count + steps.length, 0);
  if (!reserve(Math.max(keys.length, stepCount) * STEP_BYTES)) {
    throw new StoreFailure(OUT_OF_MEMORY, { mayHaveApplied: false });
  }

  const failures: unknown[] = [];
  let mayHaveApplied = false;
  const onWrite = () => void (mayHaveApplied = true);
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

  const withinMemory = (reply: Reply) => {
    if (!reserve(sizeOf(reply))) {
      throw OUT_OF_MEMORY;
    }
    return reply;
  };

  // A command on whole databases is a barrier in the scheduler. All steps are submitted before any
  // such barrier, which would otherwise split the steps on one key into two operations, and so
  // break the transaction's atomicity on that key.
  const submitted = planned.map(({ plan, steps }) => {
    if (plan.type === "task") {
      const requester = new KeyRequester(plan.keys[0] ?? "", [context]);
      const run = () => plan.run(onWrite, context.signal, requester);
      const changesKeys = plan.keys.length > 0;
      const reply = changesKeys ? scheduler.withKeys(plan.keys, run) : run();
      return { plan, parts: Promise.all([track(reply.then(withinMemory), changesKeys)]) };
    }

    const replies = steps.map((step) =>
      track(scheduler.submit(step, context), step.kind !== "read"),
    );
    return { plan, parts: Promise.all(replies) };
  });

  const isLimitError = (reply: Reply) => reply instanceof LimitError;
  // A key that has exceeded a limit is missing from the view for the rest of the transaction.
  let viewError: Reply | undefined;
  const replies = await Promise.all(
    submitted.map(async ({ plan, parts }) => {
      if (plan.type === "task") {
        return (await parts)[0] ?? null;
      }
      if (plan.type === "keys") {
        return (await parts).find(isLimitError) ?? plan.combine(await parts);
      }

      const { action } = plan;
      const run = async () => {
        const ownReplies = await parts;
        view.update(ownReplies);
        viewError ??= ownReplies.find(isLimitError);
        if (action === "flush") {
          await view.flush(plan, context, { ownReplies, onWrite });
          return viewError ?? OK;
        }

        plan.checkPermissions?.();
        return viewError ?? action(view.open(plan, context));
      };
      return track(scheduler.exclusively(run), action === "flush");
    }),
  );

  if (failures.length > 0) {
    throw new StoreFailure(failures[0], { mayHaveApplied });
  }
  return replies;
}
