// The loop behind `update()` and `transact()`, which repeats an attempt until it meets no conflict.
//
// Of all attempts that overlap, only one succeeds, and the others slow it down. If updates arrive
// at a fixed rate, a brief pause therefore leaves a crowd that grows faster than it is served, and
// a backoff within the timeout cannot thin it out. So after a conflict, one store's attempts on
// that key take turns, until none is waiting.
//
// Only the calls that write a key take turns for it, because those that just read it cause each
// other no conflict. A call that is made by the function of a call that has a turn takes none. It
// would wait for that function, or for another that is waiting in the same way.
import {
  type Conflict,
  type ConsistencyLevel,
  createAsyncScope,
  DndError,
  type RetryOptions,
} from "@dnd/api";
import { Deadline, performance, Semaphore, sleep } from "@dnd/async";

// The bounds of the backoff window. A conflicting write is over within a round trip, so the first
// window is far shorter than that of `Backoff`, which waits for a failed node.
const INITIAL_WINDOW_MS = 10;
const MAX_WINDOW_MS = 2_000;

/**
 * With plain exponential backoff, a caller that keeps losing waits ever longer, and newer callers
 * starve it. The window therefore also shrinks as the deadline approaches: to half after 8% of the
 * timeout, and to a tenth after 25%.
 */
const URGENCY_EXPONENT = 8;

/**
 * A retry starts only if this share of the timeout is left. A later one would probably time out,
 * and the caller would not know whether the update was applied.
 */
const RESERVED_SHARE = 0.1;

interface Turns {
  queue: Semaphore;
  /** How long the last two turns have taken. A single long one may have met a pause of the node. */
  durationsMs: [number, number];
}

/** For each store, the keys whose attempts are taking turns. */
const turnsByStore = new WeakMap<object, Map<string, Turns>>();

/**
 * Follows the function of an attempt that has a turn. Browsers cannot follow a function through
 * its awaits, and so cannot recognize a nested call. No call takes turns there.
 */
const turnScope = createAsyncScope<{ isRunning: boolean }>();

/** A call that is repeated after each conflict. */
export interface RetriedCall extends RetryOptions {
  /** The attempts of one store take turns with each other. */
  store: object;
  /** Completes the phrase "Cannot ..." in error messages, for example `update "user/1"`. */
  action: string;
  /** The key for which its first attempt may have to take a turn, if that is known. */
  key?: string;
  timeoutMs: number;
}

/** What an attempt may use. */
export interface Attempt {
  /** Whether the attempt has the turn of a key. */
  hasTurn: boolean;
  /** Returns the options for a call on the store, or throws `timeout` if no time is left. */
  callOptions: () => { timeoutMs: number; signal: AbortSignal | undefined };
  /** Waits for the caller's function, but not beyond the timeout or the signal. */
  awaitCaller: <T>(compute: () => T | Promise<T>) => Promise<T>;
}

/**
 * A conflict is a write of `key` after the attempt has read it. The next attempt takes a turn for
 * `turnKey`, which must be a key that it writes.
 */
export type AttemptResult<T> =
  { kind: "done"; value: T } | { kind: "conflict"; key: string; turnKey: string | undefined };

/**
 * Repeats an attempt, with exponential backoff and jitter. Only a conflict is retried: after any
 * error, a write may have been applied.
 */
export async function retryOnConflict<T>(
  call: RetriedCall,
  run: (attempt: Attempt) => Promise<AttemptResult<T>>,
): Promise<T> {
  const { store, signal, timeoutMs, onConflict } = call;
  const startedAt = performance.now();
  const deadline = startedAt + timeoutMs;
  const retryCutoff = deadline - timeoutMs * RESERVED_SHARE;
  let turnKey = call.key !== undefined && mustTakeTurn(store, call.key) ? call.key : undefined;
  /** The latest conflict, with the number of the attempt that follows it. */
  let conflict: Omit<Conflict, "elapsedMs"> | undefined;

  async function attemptOnce(hasTurn: boolean): Promise<AttemptResult<T>> {
    const attempt = createAttempt(call, { deadline, hasTurn });
    if (conflict !== undefined && onConflict !== undefined) {
      const report = { ...conflict, elapsedMs: performance.now() - startedAt };
      await attempt.awaitCaller(() => onConflict(report));
    }
    return run(attempt);
  }

  for (let windowMs = INITIAL_WINDOW_MS; ; windowMs = Math.min(2 * windowMs, MAX_WINDOW_MS)) {
    const result: AttemptResult<T> | "too-late" = await (turnKey === undefined
      ? attemptOnce(false)
      : inTurn({ key: turnKey, store }, () => attemptOnce(true), { retryCutoff, signal }));
    if (result === "too-late") {
      throw contentionError(call, conflict);
    }
    if (result.kind === "done") {
      return result.value;
    }

    turnKey = mayTakeTurns() ? result.turnKey : undefined;
    conflict = { attempt: (conflict?.attempt ?? 1) + 1, key: result.key };
    const remainingShare = (deadline - performance.now()) / timeoutMs;
    const delayMs = Math.random() * windowMs * remainingShare ** URGENCY_EXPONENT;
    if (performance.now() + delayMs > retryCutoff) {
      throw contentionError(call, conflict);
    }
    // If the signal aborts the wait, the next step throws its reason.
    await sleep(delayMs, signal);
  }
}

/** Whether the current call has to queue behind others before it writes a key. */
export function mustTakeTurn(store: object, key: string): boolean {
  return turnsByStore.get(store)?.has(key) === true && mayTakeTurns();
}

function mayTakeTurns(): boolean {
  return turnScope !== undefined && turnScope.getStore()?.isRunning !== true;
}

/** The caller's function may throw on a stale value, so the read never settles for a minority. */
export function readLevelOf({
  r,
  w,
}: Partial<Record<"r" | "w", ConsistencyLevel>>): ConsistencyLevel {
  const mayExceedQuorum = w === "all" || (typeof w === "number" && w > 2);
  const level = r ?? (mayExceedQuorum ? w : "quorum");
  return level === "prefer-quorum" ? "quorum" : level;
}

/** Runs an attempt in its turn. The result is `too-late` if that has not come in time. */
async function inTurn<T>(
  { key, store }: { key: string; store: object },
  attempt: () => Promise<T>,
  { retryCutoff, signal }: { retryCutoff: number; signal: AbortSignal | undefined },
): Promise<T | "too-late"> {
  signal?.throwIfAborted();
  const turnsByKey = turnsByStore.getOrInsertComputed(store, () => new Map<string, Turns>());
  const turns = turnsByKey.getOrInsertComputed(key, () => ({
    queue: new Semaphore(1),
    durationsMs: [0, 0],
  }));

  const deadline = new Deadline({
    timeoutMs: Math.max(retryCutoff - performance.now(), 0),
    signal,
  });
  try {
    await turns.queue.acquire({ signal: deadline.signal });
  } catch {
    signal?.throwIfAborted();
    return "too-late";
  } finally {
    deadline.release();
  }

  const startedAt = performance.now();
  try {
    // In a long queue, every turn would otherwise go to a call that has too little time to use it.
    if (turns.queue.waitingCount > 0 && startedAt + Math.min(...turns.durationsMs) > retryCutoff) {
      return "too-late";
    }
    return await attempt().finally(() => {
      turns.durationsMs = [turns.durationsMs[1], performance.now() - startedAt];
    });
  } finally {
    turns.queue.release();
    if (turns.queue.isIdle) {
      turnsByKey.delete(key);
    }
  }
}

function createAttempt(
  call: RetriedCall,
  { deadline, hasTurn }: { deadline: number; hasTurn: boolean },
): Attempt {
  const { signal, timeoutMs } = call;

  function callOptions(): ReturnType<Attempt["callOptions"]> {
    const remainingMs = Math.ceil(deadline - performance.now());
    if (remainingMs <= 0) {
      throw timeoutError(call, `timed out after ${timeoutMs} ms. Use a longer timeout`);
    }
    return { signal, timeoutMs: remainingMs };
  }

  async function awaitCaller<T>(compute: () => T | Promise<T>): Promise<T> {
    signal?.throwIfAborted();
    const limit = new Deadline(callOptions());
    // Work that the function starts can outlive it, and is then no longer nested in it.
    const scope = { isRunning: true };
    try {
      const result = hasTurn ? turnScope?.run(scope, compute) : compute();
      return await limit.wait(Promise.resolve(result as T | Promise<T>));
    } catch (error) {
      throw limit.hasExpired ? timeoutError(call, "timed out in its function") : error;
    } finally {
      scope.isRunning = false;
      limit.release();
    }
  }

  return { hasTurn, callOptions, awaitCaller };
}

/** A call that has only waited for its turn has read nothing, so it has met no conflict. */
function contentionError(
  call: RetriedCall,
  conflict: Omit<Conflict, "elapsedMs"> | undefined,
): DndError {
  const { attempt = 1, key = call.key } = conflict ?? {};
  const conflicts = `${attempt - 1} ${attempt === 2 ? "conflict" : "conflicts"}`;
  const subject = key === call.key ? "the key" : JSON.stringify(key);
  const message =
    `Cannot ${call.action}: gave up after ${conflicts}, because other writes kept ${subject} ` +
    `busy for too much of the ${call.timeoutMs} ms allowed. Nothing was written. Use increment(), ` +
    "which takes min and max, or patch(): they have no conflicts. Otherwise raise timeoutMs, or " +
    "update the key less often";
  const code = conflict === undefined ? "timeout" : "conflict";
  return new DndError(code, message, { outcome: "not-applied", key });
}

function timeoutError({ action }: RetriedCall, reason: string): DndError {
  return new DndError("timeout", `Cannot ${action}: ${reason}`, { outcome: "not-applied" });
}
