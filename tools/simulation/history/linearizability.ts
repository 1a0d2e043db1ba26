// An exact linearizability checker for one key (Wing and Gong, 1993, with the memoization of Lowe,
// "Testing for Linearizability", 2017). It searches for an order of the calls that respects real
// time, and in which each outcome is what a single copy of the key would have returned.
//
// The specification includes versions: every write has a greater version than the one before it.
// A call whose outcome is unknown may take effect at any time after it began, or never.
//
// A degraded write is such a call, with one more freedom. An update that was already running when
// the write took effect may have missed it, and then discards it, even if a read has returned it.

/** A request of a client. A write without a value is a delete. */
export type Operation =
  | { kind: "read" }
  | { kind: "write"; value?: number; ifMatch?: string; ifNoneMatch?: "*" }
  | { kind: "increment"; by: number }
  | { kind: "touch" }
  /** A change function. It returns the value that it has found, and no version. */
  | { kind: "modify"; effect: "none" | "delete" | { add: number } };

export type Outcome =
  /**
   * The state that was read or written. A read of an absent key has neither a value nor a version.
   * The response to a repeated put or touch may omit the value.
   */
  | { status: "ok"; value?: number; version?: string; omitsValue?: boolean }
  /** A precondition has failed, or a touch has found no value. */
  | { status: "refused" }
  | { status: "not-applied" }
  | { status: "unknown" };

export interface Call {
  operation: Operation;
  outcome: Outcome;
  /** Positions in one sequence of all beginnings and ends. */
  start: number;
  end: number;
  /** Whether the call has named no level. Default: false. */
  mayDegrade?: boolean;
}

interface State {
  value: number | undefined;
  /** The latest version that a client was told. */
  version: string;
  /** Whether a call that returned no version has replaced that version since. */
  isVersionHidden: boolean;
}

/** A state that only degraded writes have replaced. */
interface Overwritten {
  state: State;
  /** The updates that began before this position may still build on the state. */
  until: number;
}

/** Whether the calls are linearizable on a key that is absent at first. */
export function isLinearizable(calls: readonly Call[]): boolean {
  const visited = new Set<string>();

  const search = (
    remaining: readonly Call[],
    state: State,
    overwritten: Overwritten[],
  ): boolean => {
    const completed = remaining.filter(({ outcome }) => outcome.status !== "unknown");
    if (completed.length === 0) {
      return true;
    }

    const position = JSON.stringify([remaining.map(({ start }) => start), state, overwritten]);
    if (visited.has(position)) {
      return false;
    }
    visited.add(position);

    const firstEnd = Math.min(...completed.map(({ end }) => end));
    return remaining.some((call, index) => {
      if (call.start >= firstEnd) {
        return false;
      }
      const continuesFrom = (base: State, stillOverwritten: Overwritten[]) => {
        const next = step(base, call);
        return next !== undefined && search(remaining.toSpliced(index, 1), next, stillOverwritten);
      };

      if (isUnconditionalWrite(call.operation)) {
        const isDegraded = call.mayDegrade === true && call.outcome.status === "unknown";
        return continuesFrom(state, isDegraded ? [...overwritten, { state, until: firstEnd }] : []);
      }
      return (
        continuesFrom(state, changes(state, call.operation) ? [] : overwritten) ||
        overwritten.some(
          (old) =>
            call.start < old.until &&
            changes(old.state, call.operation) &&
            continuesFrom(old.state, []),
        )
      );
    });
  };

  // Most unknown calls have had no effect, so the search tries them last.
  const withStatus = (...statuses: Outcome["status"][]) =>
    calls.filter(({ outcome }) => statuses.includes(outcome.status));
  const initial = { value: undefined, version: "", isVersionHidden: false };
  return search([...withStatus("ok", "refused"), ...withStatus("unknown")], initial, []);
}

/** Returns the state after a call, or undefined if the call cannot take effect in this state. */
function step(state: State, { operation, outcome }: Call): State | undefined {
  if (isRefused(state, operation)) {
    return outcome.status === "refused" ? state : undefined;
  }

  const value = valueAfter(state, operation);
  if (operation.kind === "modify") {
    const isPossible =
      outcome.status === "unknown" || (outcome.status === "ok" && outcome.value === state.value);
    const next = operation.effect === "none" ? state : { ...state, value, isVersionHidden: true };
    return isPossible ? next : undefined;
  }
  if (outcome.status === "unknown") {
    return { value, version: state.version, isVersionHidden: true };
  }
  if (outcome.status !== "ok" || (outcome.value !== value && outcome.omitsValue !== true)) {
    return undefined;
  }

  const { version } = outcome;
  if (version === undefined) {
    return state;
  }
  const isNewVersion = operation.kind !== "read" || state.isVersionHidden;
  const isExpected = isNewVersion ? version > state.version : version === state.version;
  return isExpected ? { value, version, isVersionHidden: false } : undefined;
}

function isUnconditionalWrite(operation: Operation): boolean {
  return operation.kind === "write" && (operation.ifMatch ?? operation.ifNoneMatch) === undefined;
}

function changes(state: State, operation: Operation): boolean {
  const isRead =
    operation.kind === "read" || (operation.kind === "modify" && operation.effect === "none");
  return !isRead && !isRefused(state, operation);
}

function isRefused({ value, version, isVersionHidden }: State, operation: Operation): boolean {
  if (operation.kind !== "write") {
    return operation.kind === "touch" && value === undefined;
  }
  if (operation.ifMatch !== undefined) {
    return value === undefined || isVersionHidden || operation.ifMatch !== version;
  }
  return operation.ifNoneMatch !== undefined && value !== undefined;
}

function valueAfter({ value }: State, operation: Operation): number | undefined {
  if (operation.kind === "increment") {
    return (value ?? 0) + operation.by;
  }
  if (operation.kind === "modify" && operation.effect !== "none") {
    return operation.effect === "delete" ? undefined : (value ?? 0) + operation.effect.add;
  }
  return operation.kind === "write" ? operation.value : value;
}
