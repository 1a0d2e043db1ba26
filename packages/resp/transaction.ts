// Runs the plans of a transaction. A command outside of MULTI is a transaction of one.
import { DndError } from "@dnd/api";
import {
  type DatabasePlan,
  keysOf,
  modify,
  type Plan,
  readStep,
  type Step,
} from "./commands/command.ts";
import type { Keyspace, Reserve } from "./host.ts";
import { type Reply, ReplyError, sizeOf } from "./reply.ts";
import { OUT_OF_MEMORY, type Scheduler } from "./scheduler.ts";

/** The memory that a step takes while it waits. */
const STEP_BYTES = 2048;

interface Context {
  keyspace: Keyspace;
  scheduler: Scheduler;
  reserve: Reserve;
  /** Aborts when the client has gone. */
  signal: AbortSignal;
}

/** A key of the transaction that exists, as the reply of a step. */
type OwnKey = [key: string, hasExpiry: 0 | 1];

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
  const keys = plans.flatMap(keysOf);
  const databasePlanCount = plans.filter(({ type }) => type === "databases").length;
  if (!reserve(keys.length * (1 + databasePlanCount) * STEP_BYTES)) {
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
  const ownKeys = new Set(databasePlanCount > 0 ? keys : []);
  const submitted = plans.map((plan) => {
    if (plan.type === "task") {
      const run = () => plan.run(onWrite, context.signal);
      const changesKeys = plan.keys.length > 0;
      const reply = changesKeys ? scheduler.withKeys(plan.keys, run) : run();
      return { plan, parts: Promise.all([track(reply.then(withinMemory), changesKeys)]) };
    }

    const steps = plan.type === "keys" ? plan.steps : stepsOnOwnKeys(plan, ownKeys);
    const replies = steps.map((step) =>
      track(scheduler.submit(step, context), step.kind !== "read"),
    );
    return { plan, parts: Promise.all(replies) };
  });

  const replies = await Promise.all(
    submitted.map(async ({ plan, parts }) => {
      if (plan.type === "task") {
        return (await parts)[0] ?? null;
      }
      if (plan.type === "keys") {
        return plan.combine(await parts);
      }

      const run = async () => {
        const existing = (await parts).filter((part) => Array.isArray(part)) as OwnKey[];
        return runOnDatabases(plan, context, { ownKeys, existing, onWrite });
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
 * Returns the steps with which a command on whole databases handles the transaction's *own keys*,
 * those that its other commands name. In `MULTI; SET a 1; KEYS *; DEL a; EXEC`, KEYS must list `a`,
 * although the store never contains it. Each step replies with an `OwnKey` if it is to be listed.
 */
function stepsOnOwnKeys(
  { prefixes, deletesKeys, filter }: DatabasePlan,
  ownKeys: Set<string>,
): Step[] {
  return [...ownKeys]
    .filter((key) => prefixes.some((prefix) => key.startsWith(prefix)))
    .map((key) =>
      deletesKeys
        ? modify(key, () => ({ next: null, result: null }))
        : readStep(key, (current) =>
            current === undefined || filter?.(current) === false
              ? null
              : [key, current.expiresAt === undefined ? 0 : 1],
          ),
    );
}

/**
 * Runs a command on whole databases over the keys that the transaction does not name. The own keys
 * that `stepsOnOwnKeys` has found to exist are added to the first page.
 */
function runOnDatabases(
  plan: DatabasePlan,
  { keyspace, scheduler, reserve, signal }: Context,
  options: { ownKeys: Set<string>; existing: OwnKey[]; onWrite: () => void },
): Promise<Reply> {
  const { ownKeys, existing, onWrite } = options;
  const takeExisting = () => existing.splice(0).map(([key]) => key);
  const readSignal = plan.deletesKeys ? undefined : signal;
  readSignal?.throwIfAborted();

  return plan.run({
    reserve,
    async scan(prefix, position, count) {
      const { keys, next } = await keyspace.scan({ prefix, position, count }, signal);
      const others = keys.filter((key) => !ownKeys.has(key));
      const passing = plan.filter ? await scheduler.filter(others, plan.filter) : others;
      return { keys: [...takeExisting(), ...passing], next };
    },
    async *scanAll(prefix, substring = "") {
      const purpose = plan.deletesKeys ? "flush" : "scan";
      for await (const keys of keyspace.scanAll({ prefix, substring, purpose }, readSignal)) {
        yield [...takeExisting(), ...keys.filter((key) => !ownKeys.has(key))];
      }
    },
    async count(prefix) {
      const own = existing.filter(([key]) => key.startsWith(prefix));
      const others = await keyspace.count(prefix, ownKeys, signal);
      return {
        keyCount: others.keyCount + own.length,
        expiringCount: own.reduce((sum, [, hasExpiry]) => sum + hasExpiry, others.expiringCount),
      };
    },
    async delete(keys) {
      if (keys.length > 0) {
        onWrite();
        await keyspace.deleteAll(keys);
      }
    },
  });
}
