// The loop behind `update()` and `transact()`, which repeats an attempt until it meets no conflict.
//
// Of all attempts that overlap, only one succeeds, and the others slow it down. If updates arrive
// at a fixed rate, a brief pause therefore leaves a crowd that grows faster than it is served, and
// a backoff within the timeout cannot thin it out. So after a conflict, one store's attempts on
// that key take turns, until none is waiting.
import { type ConsistencyLevel, DndError, type DndErrorCode } from "@dnd/api";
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
  waitingCount: number;
  /** How long the last two turns have taken. A single long one may have met a pause of the node. */
  durationsMs: [number, number];
}

/** For each store, the keys whose attempts are taking turns. */
const turnsByStore = new WeakMap<object, Map<string, Turns>>();

/** A call that is repeated after each conflict. */
export interface RetriedCall {
  /** The attempts of one store take turns with each other. */
  store: object;
  /** Completes the phrase "Cannot ..." in error messages, for example `update "user/1"`. */
  action: string;
  /** The key for which its first attempt may have to take a turn, if that is known. */
  key?: string;
  timeoutMs: number;
  signal?: AbortSignal | undefined;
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

/** A conflict is a write of a key after the attempt has read it. */
export type AttemptResult<T> = { kind: "done"; value: T } | { kind: "conflict"; key: string };

/**
 * Repeats an attempt, with exponential backoff and jitter. Only a conflict is retried: after any
 * error, a write may have been applied.
 */
export async function retryOnConflict<T>(
  call: RetriedCall,
  run: (attempt: Attempt) => Promise<AttemptResult<T>>,
): Promise<T> {
  const { store, signal, timeoutMs } = call;
  const deadline = performance.now() + timeoutMs;
  const retryCutoff = deadline - timeoutMs * RESERVED_SHARE;
  const attempt = (hasTurn: boolean) => run(createAttempt(call, { deadline, hasTurn }));
  let key = call.key !== undefined && isTakingTurns(store, call.key) ? call.key : undefined;
  let conflictCount = 0;

  for (let windowMs = INITIAL_WINDOW_MS; ; windowMs = Math.min(2 * windowMs, MAX_WINDOW_MS)) {
    const result: AttemptResult<T> | "too-late" = await (key === undefined
      ? attempt(false)
      : inTurn({ key, store }, () => attempt(true), { retryCutoff, signal }));
    if (result === "too-late") {
      throw contentionError(call, key as string, conflictCount);
    }
    if (result.kind === "done") {
      return result.value;
    }

    ({ key } = result);
    conflictCount++;
    const remainingShare = (deadline - performance.now()) / timeoutMs;
    const delayMs = Math.random() * windowMs * remainingShare ** URGENCY_EXPONENT;
    if (performance.now() + delayMs > retryCutoff) {
      throw contentionError(call, key, conflictCount);
    }
    // If the signal aborts the wait, the next step throws its reason.
    await sleep(delayMs, signal);
  }
}

export function isTakingTurns(store: object, key: string): boolean {
  return turnsByStore.get(store)?.has(key) === true;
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
  const turnsByKey = turnsByStore.get(store) ?? new Map<string, Turns>();
  const turns = turnsByKey.get(key) ?? {
    queue: new Semaphore(1),
    waitingCount: 0,
    durationsMs: [0, 0],
  };
  turnsByStore.set(store, turnsByKey.set(key, turns));

  const deadline = new Deadline({
    timeoutMs: Math.max(retryCutoff - performance.now(), 0),
    signal,
  });
  turns.waitingCount++;
  try {
    await turns.queue.acquire({ signal: deadline.signal });
  } catch {
    signal?.throwIfAborted();
    return "too-late";
  } finally {
    turns.waitingCount--;
    deadline.release();
  }

  const startedAt = performance.now();
  try {
    // In a long queue, every turn would otherwise go to a call that has too little time to use it.
    if (turns.waitingCount > 0 && startedAt + Math.min(...turns.durationsMs) > retryCutoff) {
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
      throw callError(call, "timeout", `timed out after ${timeoutMs} ms. Use a longer timeout`);
    }
    return { signal, timeoutMs: remainingMs };
  }

  async function awaitCaller<T>(compute: () => T | Promise<T>): Promise<T> {
    signal?.throwIfAborted();
    const limit = new Deadline(callOptions());
    try {
      return await limit.wait(Promise.resolve(compute()));
    } catch (error) {
      throw limit.hasExpired ? callError(call, "timeout", "timed out in its function") : error;
    } finally {
      limit.release();
    }
  }

  return { hasTurn, callOptions, awaitCaller };
}

/** A call that has only waited for its turn has made no write, so no precondition has failed. */
function contentionError(call: RetriedCall, key: string, conflictCount: number): DndError {
  const conflicts = `${conflictCount} ${conflictCount === 1 ? "conflict" : "conflicts"}`;
  const subject = key === call.key ? "the key" : JSON.stringify(key);
  const reason =
    `gave up after ${conflicts}, because other writes kept ${subject} busy for too much of the ` +
    `${call.timeoutMs} ms allowed. Nothing was written. Use increment(), which takes min and max, ` +
    "or patch(): they have no conflicts. Otherwise raise timeoutMs, or update the key less often";
  return callError(call, conflictCount === 0 ? "timeout" : "precondition-failed", reason);
}

function callError({ action }: RetriedCall, code: DndErrorCode, reason: string): DndError {
  return new DndError(code, `Cannot ${action}: ${reason}`, { outcome: "not-applied" });
}
