// Runs the jobs that have waited together, as the cheapest operation of the store that can do their
// work. On one key, that is a read, a write, a delete or a change. On several, it is a transaction.
//
//   - The operation ends early, between two jobs, if a script has to wait or if the jobs have held
//     the event loop for long. The remaining jobs become another operation.
//   - If the store is always writable, only jobs that need the same kind of operation share one.
//     A SET and a GET would otherwise become a change, which needs a majority. Reads may join a
//     change that is needed anyway, because they can be repeated if it fails.
import { DndError } from "@dnd/api";
import { awaitTurn, needsTurn } from "../collections/turns.ts";
import { Unloaded } from "../commands/types.ts";
import type { Origin } from "../commands/workspace.ts";
import type {
  ChangeHints,
  FoundKey,
  Keyspace,
  LikelyEffect,
  ReadDetail,
  Requester,
  StoredValue,
  ValueHeader,
} from "../host.ts";
import { toText } from "../reply.ts";
import { compose, type Results } from "./compose.ts";
import { type Context, type Job, keysOfAll, kindOf, OUT_OF_MEMORY, tooLargeError } from "./job.ts";
import { JobRequester } from "./progress.ts";

const ABSENT: Origin = { get: () => undefined };

/** Stands in for a key that exists. The reply to a delete does not depend on the value. */
const PRESENT: Origin = { get: () => new Unloaded({ size: 0 }) };

/**
 * Settles every job, and never rejects. After a failure of the store, the remaining jobs fail with
 * it, except those that do not need the majority that a change may have lacked.
 */
export async function runJobs(waiting: readonly Job[]): Promise<void> {
  for (let first = waiting[0]; first !== undefined; first = waiting[0]) {
    const { isAlwaysWritable = false } = first.context.keyspace;
    const jobs = isAlwaysWritable ? takeSameKind(waiting) : waiting;
    try {
      for (const { script } of first.plans) {
        if (script !== undefined) {
          await script.wait();
        }
      }

      const results = await runOperation(jobs, first.context);
      if (results === undefined) {
        jobs.forEach(({ context }) => (context.isOutOfMemory = true));
        throw OUT_OF_MEMORY;
      }
      results.forEach((result, index) => jobs[index]?.resolve(result));
      waiting = waiting.slice(results.length);
    } catch (error) {
      const mayContinue = isAlwaysWritable && kindOf(jobs) === "modify";
      const fails = ({ kind }: Job) => !mayContinue || kind === "modify";
      waiting.filter(fails).forEach((job) => job.reject(error));
      waiting = waiting.filter((job) => !fails(job));
    }
  }
}

/** Returns the first jobs that are of one kind. Reads may also follow a change. */
function takeSameKind(jobs: readonly Job[]): readonly Job[] {
  const firstKind = jobs[0]?.kind;
  const end = jobs.findIndex(
    ({ kind }) => kind !== firstKind && !(firstKind === "modify" && kind === "read"),
  );
  return end === -1 ? jobs : jobs.slice(0, end);
}

/** Runs as many of the jobs as it can. All are of the connection that the context names. */
function runOperation(jobs: readonly Job[], context: Context): Promise<Results> {
  const { keyspace } = context;
  const keys = keysOfAll(jobs);
  const kind = kindOf(jobs);
  const needsMajority = (job: Job) =>
    job.needsVersions || (kind === "read" && job.context.needsMajority);
  if (keys.length > 1 || jobs.some(needsMajority)) {
    return transact(keys, jobs, context);
  }

  const key = keys[0] as string;
  if (kind === "read") {
    return read(key, jobs, context);
  }
  if (kind === "write") {
    return write(key, jobs, context);
  }
  if (kind === "delete" && keyspace.isAlwaysWritable === true) {
    return remove(key, jobs, context);
  }

  const change = (current: StoredValue | undefined, now: number) => {
    const { changes, result } = compose(jobs, { get: () => current }, now);
    const changed = changes.get(key);
    return { next: changed?.next, leavesTombstone: changed?.leavesTombstone, result };
  };
  return keyspace.modify(key, change, hintsOf(jobs));
}

export async function getUnloaded(
  keyspace: Keyspace,
  key: string,
  options: { includeType: boolean; requester?: Requester },
): Promise<StoredValue | undefined> {
  if (keyspace.getHeader === undefined) {
    return keyspace.get(key, options.requester);
  }
  const header = await keyspace.getHeader(key, options);
  return header && new Unloaded(header);
}

async function read(
  key: string,
  jobs: readonly Job[],
  { keyspace, signal }: Context,
): Promise<Results> {
  const isAbandoned = () => signal.aborted || jobs.every(({ context }) => context.isOutOfMemory);
  const detail = detailOf(jobs);
  let current: StoredValue | undefined;
  if (!isAbandoned()) {
    const requester = new JobRequester(jobs, isAbandoned);
    current = await (detail === "value"
      ? keyspace.get(key, requester)
      : getUnloaded(keyspace, key, { includeType: detail === "type", requester }));
  }

  const readAt = keyspace.now();
  if (detail === "value" && current !== undefined && needsTurn(current)) {
    await awaitTurn(current);
  }
  if (isAbandoned()) {
    signal.throwIfAborted();
    return undefined;
  }
  return compose(jobs, { get: () => current }, readAt).result;
}

async function write(key: string, jobs: readonly Job[], { keyspace }: Context): Promise<Results> {
  // Evaluate at time 0, so that a relative expiry time equals its time to live. The store starts
  // that when it runs the write.
  const { changes, result } = compose(jobs, ABSENT, 0);
  const next = changes.get(key)?.next;
  if (next && result !== undefined) {
    const lastApplied = jobs[result.findLastIndex((each) => Array.isArray(each))];
    const { value, contentType, expiresAt } = next;
    await (lastApplied?.plans.at(-1)?.hasAbsoluteExpiry === true
      ? keyspace.put(key, next, undefined, new JobRequester(jobs))
      : keyspace.put(key, { value, contentType }, expiresAt, new JobRequester(jobs)));
  }
  return result;
}

async function remove(key: string, jobs: readonly Job[], { keyspace }: Context): Promise<Results> {
  // Evaluate before the delete, because a job that exceeds a limit must not have changed anything.
  const { changes, result } = compose(jobs, PRESENT, 0);
  const wasAbsent = changes.size > 0 && !(await keyspace.delete(key, new JobRequester(jobs)));
  return wasAbsent ? compose(jobs, ABSENT, 0).result : result;
}

async function transact(
  keys: readonly string[],
  jobs: readonly Job[],
  context: Context,
): Promise<Results> {
  try {
    if (kindOf(jobs) === "read") {
      return await readAll(keys, jobs, context);
    }
    const change = (found: readonly FoundKey[], now: number) =>
      compose(jobs, originOf(keys, found), now);
    return await context.keyspace.modifyAll(keys, change, hintsOf(jobs));
  } catch (error) {
    if (!(error instanceof DndError) || error.code !== "value-too-large") {
      throw error;
    }
    // The jobs may be too large only together.
    return jobs.length > 1
      ? runOperation(jobs.slice(0, jobs.length / 2), context)
      : [tooLargeError(toText(Buffer.from(error.message)), context)];
  }
}

async function readAll(
  keys: readonly string[],
  jobs: readonly Job[],
  { keyspace, signal }: Context,
): Promise<Results> {
  const beforeLoad = (bytes: number) => {
    if (jobs[0]?.reserveUpTo(bytes) === false) {
      throw OUT_OF_MEMORY;
    }
  };

  signal.throwIfAborted();
  const options = { detail: detailOf(jobs), requester: new JobRequester(jobs), signal, beforeLoad };
  const found = await keyspace.getAll(keys, options);
  signal.throwIfAborted();
  return compose(jobs, originOf(keys, found), keyspace.now()).result;
}

function originOf(
  keys: readonly string[],
  found: readonly FoundKey<StoredValue | ValueHeader>[],
): Origin {
  const byKey = new Map<string, (typeof found)[number] | undefined>();
  keys.forEach((key, position) => byKey.set(key, found[position]));
  return {
    get(key) {
      const current = byKey.get(key)?.current;
      return current === undefined || "value" in current ? current : new Unloaded(current);
    },
    versionOf: (key) => byKey.get(key)?.version,
  };
}

function detailOf(jobs: readonly Job[]): ReadDetail {
  const isNeeded = (detail: ReadDetail) =>
    jobs.some(({ plans }) => plans.some(({ needs }) => needs === detail));
  if (isNeeded("value")) {
    return "value";
  }
  return isNeeded("type") ? "type" : "header";
}

function hintsOf(jobs: readonly Job[]): ChangeHints {
  return {
    requester: new JobRequester(jobs),
    likelyEffect: likelyEffectOf(jobs),
    inputBytes: jobs.reduce((sum, { inputBytes }) => sum + inputBytes, 0),
  };
}

/** One likely write makes the whole a write, and only reads make it a read. */
function likelyEffectOf(jobs: readonly Job[]): LikelyEffect | undefined {
  let isRead = true;
  for (const { plans } of jobs) {
    for (const { kind, script, likelyEffect } of plans) {
      const effect = kind === "read" ? "read" : (script?.likelyEffect ?? likelyEffect);
      if (effect === "write") {
        return "write";
      }
      isRead &&= effect === "read";
    }
  }
  return isRead ? "read" : undefined;
}
