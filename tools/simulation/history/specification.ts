// What a single copy of a key would do with each operation: the specification against which
// linearizability.ts checks a history.
//
// It includes versions: every write has a greater version than the one before it.

/** A request of a client for one key. A write without a value is a delete. */
export type Operation = { /** Default: the first key of the history. */ key?: string } & (
  | { kind: "read" }
  | ({ kind: "write"; value?: number; ttlMs?: number } & Precondition)
  | { kind: "increment"; by: number; ttlMs?: number }
  | { kind: "touch"; ttlMs?: number }
  /** A change function. It returns the value that it has found, and no version. */
  | { kind: "modify"; effect: "none" | "delete" | { add: number } }
  /** Occurs only in a transaction, and returns nothing. */
  | ({ kind: "check" } & Precondition)
);

interface Precondition {
  ifMatch?: string;
  ifNoneMatch?: "*";
}

/**
 * The state that was read or written. A read of an absent key has neither a value nor a version.
 * A put or touch that is repeated, or in a transaction, may omit the value.
 */
export interface Result {
  value?: number;
  version?: string;
  omitsValue?: boolean;
}

export interface State {
  value: number | undefined;
  /** The latest version that a client was told. */
  version: string;
  /** Whether a call that returned no version has replaced that version since. */
  isVersionHidden: boolean;
  /** The earliest time at which the value may expire, or undefined if it has no TTL. */
  expiresAt: number | undefined;
}

export const ABSENT: State = {
  value: undefined,
  version: "",
  isVersionHidden: false,
  expiresAt: undefined,
};

/** Whether a precondition fails, or a touch finds no value. */
export function isRefused(state: State, operation: Operation): boolean {
  const { value, version, isVersionHidden } = state;
  if (operation.kind !== "write" && operation.kind !== "check") {
    return operation.kind === "touch" && value === undefined;
  }
  if (operation.ifMatch !== undefined) {
    return value === undefined || isVersionHidden || operation.ifMatch !== version;
  }
  return operation.ifNoneMatch !== undefined && value !== undefined;
}

export function isWrite(operation: Operation): boolean {
  const { kind } = operation;
  return kind === "modify" ? operation.effect !== "none" : kind !== "read" && kind !== "check";
}

/**
 * Returns the state after an operation that is not refused, or undefined if the operation cannot
 * have this result.
 *
 * @param result undefined if the client has not seen it
 * @param startedAt the earliest time from which the operation's TTL may count
 */
export function apply(
  state: State,
  operation: Operation,
  { result, startedAt }: { result: Result | undefined; startedAt: number },
): State | undefined {
  const next = isWrite(operation)
    ? { ...state, ...contentAfter(state, operation, startedAt), isVersionHidden: true }
    : state;
  if (result === undefined || operation.kind === "check") {
    return next;
  }
  if (operation.kind === "modify") {
    return result.value === state.value ? next : undefined;
  }
  if (result.value !== next.value && result.omitsValue !== true) {
    return undefined;
  }

  const { version } = result;
  if (version === undefined) {
    return next;
  }
  const isExpected = next.isVersionHidden ? version > next.version : version === next.version;
  return isExpected ? { ...next, version, isVersionHidden: false } : undefined;
}

function contentAfter(
  state: State,
  operation: Operation,
  startedAt: number,
): Pick<State, "value" | "expiresAt"> {
  const { value } = state;
  const ttlMs = "ttlMs" in operation ? operation.ttlMs : undefined;
  const expiresAt = ttlMs === undefined ? undefined : startedAt + ttlMs;

  if (operation.kind === "increment") {
    return value === undefined
      ? { value: operation.by, expiresAt }
      : { value: value + operation.by, expiresAt: state.expiresAt };
  }
  if (operation.kind === "modify") {
    const { effect } = operation;
    return { value: typeof effect === "object" ? (value ?? 0) + effect.add : undefined, expiresAt };
  }
  return { value: operation.kind === "write" ? operation.value : value, expiresAt };
}
