// The read and the conditional write behind `update()`, for the HTTP client and the embedded node.
import {
  decodeValue,
  hasCode,
  isBytes,
  isJsonType,
  type Item,
  type KeyValue,
  type PutOptions,
  rethrowUnapplied,
  type UpdateOptions,
  type Updater,
  type UpdateResult,
} from "@dnd/api";
import { type Attempt, type AttemptResult, readLevelOf, retryOnConflict } from "./retry.ts";

/** The key that {@linkcode runUpdate} reads and writes. */
export interface UpdateTarget {
  key: string;
  store: Pick<KeyValue, "entry">;
  /** Writes conditionally, and keeps the expiry time unless `ttlMs` is given. */
  write: (value: unknown, options: PutOptions) => Promise<Omit<UpdateResult, "value">>;
}

/** Repeats a read and a conditional write, until no other write has come between the two. */
export function runUpdate<T>(
  target: UpdateTarget,
  fn: Updater<T>,
  options: UpdateOptions & { timeoutMs: number },
): Promise<UpdateResult<T>> {
  const { key, store } = target;
  const { timeoutMs, signal, onConflict } = options;
  const call = {
    store,
    key,
    action: `update ${JSON.stringify(key)}`,
    timeoutMs,
    signal,
    onConflict,
  };
  return retryOnConflict(call, (attempt) => attemptUpdate(target, fn, options, attempt));
}

async function attemptUpdate<T>(
  { key, store, write }: UpdateTarget,
  fn: Updater<T>,
  options: UpdateOptions,
  { callOptions, awaitCaller }: Attempt,
): Promise<AttemptResult<UpdateResult<T>>> {
  const { w, raw, ttlMs, contentType } = options;
  const r = readLevelOf(options);
  const stored = await store
    .entry<Uint8Array>(key, { r, raw: true, ...callOptions() })
    .catch(rethrowUnapplied);
  const current =
    stored === undefined || raw === true
      ? stored
      : { ...stored, value: decodeValue(stored.value, stored.contentType, { rawNumbers: "all" }) };

  const value = await awaitCaller(() => fn(current?.value as T | undefined));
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
    return { kind: "done", value: { ...result, value } };
  } catch (error) {
    if (hasCode(error, "precondition-failed")) {
      return { kind: "conflict", key, turnKey: key };
    }
    throw error;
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
