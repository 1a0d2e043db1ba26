// The compare-and-set loop behind `update()`, shared by the HTTP client and the embedded node.
//
// Of all attempts that overlap, only one succeeds, and the others slow it down. If updates arrive
// at a fixed rate, a brief pause therefore leaves a crowd that grows faster than it is served, and
// a backoff within the timeout cannot thin it out. So after a conflict, one store's attempts on
// that key take turns, until none is waiting.
import {
  type ConsistencyLevel,
  DndError,
  type DndErrorCode,
  hasCode,
  isBytes,
  isJsonType,
  type Item,
  type KeyValue,
  type PutOptions,
  type UpdateOptions,
  type Updater,
  type UpdateResult,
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

/** The key that {@linkcode runUpdate} reads and writes. */
export interface UpdateTarget {
  key: string;
  store: Pick<KeyValue, "entry">;
  /** Writes conditionally, and keeps the expiry time unless `ttlMs` is given. */
  write: (value: unknown, options: PutOptions) => Promise<Omit<UpdateResult, "value">>;
}

interface Turns {
  queue: Semaphore;
  waitingCount: number;
  /** How long the last two turns have taken. A single long one may have met a pause of the node. */
  durationsMs: [number, number];
}

/** For each store, the keys whose updates are taking turns. */
const turnsByStore = new WeakMap<UpdateTarget["store"], Map<string, Turns>>();

/**
 * Repeats a read and a conditional write, with exponential backoff and jitter. Only a failed
 * precondition is retried: after any other error the write may have been applied.
 */
export async function runUpdate<T>(
  target: UpdateTarget,
  fn: Updater<T>,
  options: UpdateOptions & { timeoutMs: number },
): Promise<UpdateResult<T>> {
  const { key, store } = target;
  const { signal, timeoutMs } = options;
  const deadline = performance.now() + timeoutMs;
  const retryCutoff = deadline - timeoutMs * RESERVED_SHARE;
  let conflictCount = 0;

  for (let windowMs = INITIAL_WINDOW_MS; ; windowMs = Math.min(2 * windowMs, MAX_WINDOW_MS)) {
    const attempt = () => attemptUpdate(target, fn, { ...options, deadline });
    const isContended = conflictCount > 0 || turnsByStore.get(store)?.has(key) === true;
    const result = await (isContended
      ? inTurn(target, attempt, { retryCutoff, signal })
      : attempt());
    if (result === "too-late") {
      throw contentionError(key, conflictCount, timeoutMs);
    }
    if (result !== "conflict") {
      return result;
    }

    conflictCount++;
    const remainingShare = (deadline - performance.now()) / timeoutMs;
    const delayMs = Math.random() * windowMs * remainingShare ** URGENCY_EXPONENT;
    if (performance.now() + delayMs > retryCutoff) {
      throw contentionError(key, conflictCount, timeoutMs);
    }
    // If the signal aborts the wait, the next step throws its reason.
    await sleep(delayMs, signal);
  }
}

/** Runs an attempt in its turn. The result is `too-late` if that has not come in time. */
async function inTurn<T>(
  { key, store }: UpdateTarget,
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

/** Reads and writes once. A `conflict` is a write of the key between the two. */
async function attemptUpdate<T>(
  { key, store, write }: UpdateTarget,
  fn: Updater<T>,
  options: UpdateOptions & { timeoutMs: number; deadline: number },
): Promise<UpdateResult<T> | "conflict"> {
  const { w, raw, ttlMs, contentType, signal, timeoutMs, deadline } = options;
  const callOptions = () => {
    const remainingMs = Math.ceil(deadline - performance.now());
    if (remainingMs <= 0) {
      throw updateError("timeout", key, `timed out after ${timeoutMs} ms. Use a longer timeout`);
    }
    return { signal, timeoutMs: remainingMs };
  };

  const r = readLevelOf(options);
  const current = await store.entry<T>(key, { r, raw, ...callOptions() }).catch(rethrowUnapplied);
  const value = await runUpdater(() => fn(current?.value), { key, ...callOptions() });
  const typed = withContentType(value, { current, contentType });
  const condition = current === undefined ? { ifNoneMatch: "*" } : { ifMatch: current.version };

  try {
    const result = await write(typed.value, {
      w,
      ttlMs,
      contentType: typed.contentType,
      ...condition,
      ...callOptions(),
    });
    return { ...result, value };
  } catch (error) {
    if (hasCode(error, "precondition-failed")) {
      return "conflict";
    }
    throw error;
  }
}

/** The caller's function may throw on a stale value, so the read never settles for a minority. */
function readLevelOf({ r, w }: UpdateOptions): ConsistencyLevel {
  const mayExceedQuorum = w === "all" || (typeof w === "number" && w > 2);
  const level = r ?? (mayExceedQuorum ? w : "quorum");
  return level === "prefer-quorum" ? "quorum" : level;
}

/** A call that has only waited for its turn has made no write, so no precondition has failed. */
function contentionError(key: string, conflictCount: number, timeoutMs: number): DndError {
  const conflicts = `${conflictCount} ${conflictCount === 1 ? "conflict" : "conflicts"}`;
  const reason =
    `gave up after ${conflicts}, because other writes kept the key busy for too much of the ` +
    `${timeoutMs} ms allowed. Nothing was written. Use increment(), which takes min and max, or ` +
    "patch(): they have no conflicts. Otherwise raise timeoutMs, or update the key less often";
  return updateError(conflictCount === 0 ? "timeout" : "precondition-failed", key, reason);
}

function updateError(code: DndErrorCode, key: string, reason: string): DndError {
  const message = `Cannot update ${JSON.stringify(key)}: ${reason}`;
  return new DndError(code, message, { outcome: "not-applied" });
}

/** Waits for the caller's function, but not beyond the timeout or the signal. */
async function runUpdater<T>(
  compute: () => T | Promise<T>,
  { key, timeoutMs, signal }: { key: string; timeoutMs: number; signal: AbortSignal | undefined },
): Promise<T> {
  signal?.throwIfAborted();
  const deadline = new Deadline({ timeoutMs, signal });
  try {
    return await deadline.wait(Promise.resolve(compute()));
  } catch (error) {
    throw deadline.hasExpired
      ? updateError("timeout", key, "timed out computing the new value")
      : error;
  } finally {
    deadline.release();
  }
}

/**
 * Keeps the key's media type, unless the caller has chosen one, or has changed the kind of the
 * value: bytes, text or JSON.
 */
function withContentType(
  value: unknown,
  { current, contentType }: { current: Item<unknown> | undefined; contentType: string | undefined },
): { value: unknown; contentType: string | undefined } {
  if (contentType !== undefined || current === undefined) {
    return { value, contentType };
  }

  const isBinary = isBytes(value);
  const wasBinary = isBytes(current.value);
  if (isJsonType(current.contentType) && !isBinary && !wasBinary) {
    // With a JSON media type, a bare string would be taken as JSON that is already serialized.
    const json = typeof value === "string" ? JSON.stringify(value) : value;
    return { value: json, contentType: current.contentType };
  }

  const isSameKind = isBinary ? wasBinary : typeof value === "string" && !wasBinary;
  return { value, contentType: isSameKind ? current.contentType : undefined };
}

/** Marks a failed read as `not-applied`, which tells the caller that the update wrote nothing. */
function rethrowUnapplied(error: unknown): never {
  if (error instanceof DndError) {
    throw new DndError(error.code, error.message, {
      ...error,
      outcome: "not-applied",
      cause: error,
    });
  }
  throw error;
}
