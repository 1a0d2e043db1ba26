/** A value that is neither deleted nor expired, with its metadata. */
export interface StoredValue {
  value: Uint8Array;
  /** The media type. Default: `application/json`. */
  contentType?: string | undefined;
  /** When the value expires, in whole milliseconds since the Unix epoch. Default: never. */
  expiresAt?: number | undefined;
  /** The version, as in an ETag. The store assigns it, and ignores it in a new value. */
  version?: string;
}

/** What a {@linkcode ChangeFunction} makes of a key. */
export interface Changed<T> {
  /**
   * The new value, or `null` to delete the key. A new expiry time that is not after `now` deletes
   * it as well. Return `null` even if there is no current value, to make the deletion of an expired
   * one final. Default: the key stays as it is.
   */
  next?: StoredValue | null | undefined;
  /**
   * Whether deleting an absent key gives it a new version too, because the change stands for a
   * write and a delete. Default: false.
   */
  leavesTombstone?: boolean | undefined;
  result: T;
}

/** A key as a transaction finds it. */
export interface FoundKey<Value = StoredValue> {
  /** Undefined if the key is absent, deleted or expired. */
  current: Value | undefined;
  /** The version of its value or of its tombstone, and empty if it has neither. */
  version: string;
}

/** Like a {@linkcode ChangeFunction}, for several keys. It receives them in the given order. */
export type KeysChangeFunction<T> = (
  found: readonly FoundKey[],
  now: number,
) => { changes: ReadonlyMap<string, Omit<Changed<T>, "result">>; result: T };

/**
 * Computes the next state of a key from its value and the time, in whole milliseconds since the
 * Unix epoch. It may be called several times, so it must have no side effects, and must not modify
 * `current`. While clocks disagree, `current` may have an expiry time before `now`.
 */
export type ChangeFunction<T> = (current: StoredValue | undefined, now: number) => Changed<T>;

/**
 * What a change function nearly always does. A store may use that to choose the cheapest way to run
 * it: a `read` leaves the key as it is, and a `write` changes it. A wrong guess only costs time.
 */
export type LikelyEffect = "read" | "write";
