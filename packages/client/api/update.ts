// The compare-and-set loop behind `update()`, shared by the HTTP client and the embedded node.
import { DndError } from "../errors.ts";
import type { KeyValue } from "./key_value.ts";
import type { PutOptions, UpdateOptions } from "./options.ts";
import type { UpdateResult } from "./results.ts";

// A conflict clears within a round trip, so these are far shorter than the delays after a failure.
const INITIAL_WINDOW_MS = 10;
const MAX_WINDOW_MS = 500;

/** A retry starts only if this share of the timeout is left, since a timeout hides its outcome. */
const RESERVED_SHARE = 0.1;

/** Computes a key's new value from its current one, which is undefined if the key is absent. */
export type Updater<T> = (current: T | undefined) => T | Promise<T>;

/** The key that {@linkcode runUpdate} reads and writes. */
export interface UpdateTarget<T> {
  key: string;
  store: Pick<KeyValue, "entry">;
  /** Writes conditionally, and keeps the expiry time unless `ttlMs` is given. */
  write: (value: T, options: PutOptions) => Promise<Omit<UpdateResult, "value">>;
}

/**
 * Repeats a read and a conditional write, with exponential backoff and jitter. Only a failed
 * precondition is retried: after any other error the write may have been applied.
 */
export async function runUpdate<T>(
  { key, store, write }: UpdateTarget<T>,
  fn: Updater<T>,
  options: UpdateOptions & { timeoutMs: number },
): Promise<UpdateResult<T>> {
  const { w, r = w, raw, ttlMs, contentType, signal, timeoutMs } = options;
  const deadline = performance.now() + timeoutMs;

  const callOptions = () => {
    const remainingMs = Math.ceil(deadline - performance.now());
    if (remainingMs <= 0) {
      const message = `Cannot update ${JSON.stringify(key)}: timed out after ${timeoutMs} ms`;
      throw new DndError("timeout", message, { status: 504, outcome: "not-applied" });
    }
    return { signal, timeoutMs: remainingMs };
  };

  for (let windowMs = INITIAL_WINDOW_MS; ; windowMs = Math.min(2 * windowMs, MAX_WINDOW_MS)) {
    const current = await store.entry<T>(key, { r, raw, ...callOptions() }).catch(rethrowUnapplied);
    const value = await fn(current?.value);
    const condition = current === undefined ? { ifNoneMatch: "*" } : { ifMatch: current.version };

    try {
      const result = await write(value, { w, ttlMs, contentType, ...condition, ...callOptions() });
      return { ...result, value };
    } catch (error) {
      const isConflict = error instanceof DndError && error.code === "precondition-failed";
      const delayMs = Math.random() * windowMs;
      if (!isConflict || performance.now() + delayMs > deadline - timeoutMs * RESERVED_SHARE) {
        throw error;
      }
      await sleep(delayMs, signal);
    }
  }
}

/** The error of a read has no outcome, but the caller of an update needs one. */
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

/** Resolves early if the signal aborts, which the next read then reports. */
function sleep(delayMs: number, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve) => {
    const finish = () => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", finish);
      resolve();
    };
    const timer = setTimeout(finish, delayMs);
    signal?.addEventListener("abort", finish);
  });
}
