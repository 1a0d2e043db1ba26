// An exact linearizability checker (Wing and Gong, 1993, with the memoization of Lowe, "Testing for
// Linearizability", 2017). It searches for an order of the calls that respects real time, and in
// which each outcome is what a single copy of the keys would have returned. All keys of a history
// are one object, and a transaction is one call, so this is also strict serializability.
//
// The documented guarantees leave three freedoms:
//
// - A call whose outcome is unknown may take effect at any time after it began, or never.
// - A degraded write is such a call. Moreover, an update or a transaction that was already running
//   when the write took effect may have missed it, even if a read has returned it. If it changes
//   the key, it discards the write.
// - The moment at which a value expires is not linearizable. Any call may find the value absent,
//   but only if it ends at least a TTL after the write began.
import {
  ABSENT,
  apply,
  isRefused,
  isWrite,
  type Operation,
  type Result,
  type State,
} from "./specification.ts";

export interface Transaction {
  kind: "transaction";
  operations: readonly Operation[];
}

export type Outcome =
  /** A transaction has one result for each operation. */
  | ({ status: "ok"; results?: Result[] } & Result)
  /** In a transaction, `index` is the position of the operation that was refused. */
  | { status: "refused"; index?: number }
  | { status: "not-applied" }
  | { status: "unknown" };

export interface Call {
  operation: Operation | Transaction;
  outcome: Outcome;
  /** Positions in one sequence of all beginnings and ends. */
  start: number;
  end: number;
  /** Bounds of what the clocks have shown during the call, in milliseconds. Default: none. */
  startedAt?: number;
  endedAt?: number;
  /** Whether the call has named no level. Default: false. */
  mayDegrade?: boolean;
}

interface KeyState {
  current: State;
  /** The states that only degraded writes have replaced, for calls that began before `until`. */
  overwritten: readonly { state: State; until: number }[];
}

type Store = Readonly<Record<string, KeyState>>;

const UNWRITTEN: KeyState = { current: ABSENT, overwritten: [] };

/** Whether the calls are linearizable on keys that are absent at first. */
export function isLinearizable(calls: readonly Call[]): boolean {
  const visited = new Set<string>();

  const search = (remaining: readonly Call[], store: Store): boolean => {
    const completed = remaining.filter(({ outcome }) => outcome.status !== "unknown");
    if (completed.length === 0) {
      return true;
    }

    const position = JSON.stringify([remaining.map(({ start }) => start), store]);
    if (visited.has(position)) {
      return false;
    }
    visited.add(position);

    const firstEnd = Math.min(...completed.map(({ end }) => end));
    return remaining.some(
      (call, index) =>
        call.start < firstEnd &&
        storesAfter(store, call, firstEnd).some((next) =>
          search(remaining.toSpliced(index, 1), next),
        ),
    );
  };

  // Most unknown calls have had no effect, so the search tries them last.
  const withStatus = (...statuses: Outcome["status"][]) =>
    calls.filter(({ outcome }) => statuses.includes(outcome.status));
  const initial = Object.fromEntries(calls.flatMap(keysOf).map((key) => [key, UNWRITTEN]));
  return search([...withStatus("ok", "refused"), ...withStatus("unknown")], initial);
}

export function operationsOf(request: Operation | Transaction): readonly Operation[] {
  return request.kind === "transaction" ? request.operations : [request];
}

/**
 * Returns every store that a call can leave, and none if it cannot take effect in this one. Its
 * outcome says what has become of each operation, so each key can be considered on its own.
 *
 * @param now the latest position at which the call can take effect
 */
function storesAfter(store: Store, call: Call, now: number): Store[] {
  return keysOf(call).reduce(
    (stores, key) =>
      keyStatesAfter(store[key] ?? UNWRITTEN, key, call, now).flatMap((next) =>
        stores.map((each) => ({ ...each, [key]: next })),
      ),
    [store],
  );
}

function keyStatesAfter(before: KeyState, key: string, call: Call, now: number): KeyState[] {
  const { current, overwritten } = before;
  const { operation, outcome, start, mayDegrade = false } = call;

  if (operation.kind === "write" && (operation.ifMatch ?? operation.ifNoneMatch) === undefined) {
    const isDegraded = mayDegrade && outcome.status === "unknown";
    const kept = isDegraded ? [...overwritten, { state: current, until: now }] : [];
    const next = run(current, key, call);
    return next === undefined ? [] : [{ current: next, overwritten: kept }];
  }

  const writes = outcome.status === "refused" ? [] : operationsOf(operation).filter(isWrite);
  const missed = overwritten.filter(({ until }) => writes.length > 0 && start < until);

  const states = [current, ...missed.map(({ state }) => state)];
  const views = states.flatMap((state) => viewsOf(state, call));

  return views.flatMap((view) => {
    const next = run(view, key, call);
    if (next === undefined) {
      return [];
    }
    if (writes.some((write) => keyOf(write) === key)) {
      return { current: next, overwritten: [] };
    }
    // A read of the current value may have revealed its version.
    return view === current ? { current: next, overwritten } : before;
  });
}

/** Returns the ways in which a call can find a state. */
function viewsOf(state: State, { outcome, endedAt = Infinity }: Call): State[] {
  const { expiresAt } = state;
  const mayHaveExpired =
    expiresAt !== undefined && (outcome.status === "unknown" || expiresAt <= endedAt);
  return mayHaveExpired ? [state, { ...state, value: undefined, expiresAt: undefined }] : [state];
}

/** Returns a key's state after a call, or undefined if that state contradicts the outcome. */
function run(before: State, key: string, call: Call): State | undefined {
  const { operation, outcome, startedAt = 0 } = call;
  const refusedIndex = outcome.status === "refused" ? (outcome.index ?? 0) : Infinity;
  const results = outcome.status === "ok" ? (outcome.results ?? [outcome]) : [];
  let state: State | undefined = before;

  for (const [index, each] of operationsOf(operation).entries()) {
    if (state !== undefined && keyOf(each) === key && index <= refusedIndex) {
      const isExpected: boolean = isRefused(state, each) === (index === refusedIndex);
      state = isExpected ? apply(state, each, { result: results[index], startedAt }) : undefined;
    }
  }
  return state !== undefined && outcome.status === "refused" ? before : state;
}

function keysOf({ operation }: Call): string[] {
  return [...new Set(operationsOf(operation).map(keyOf))];
}

function keyOf({ key = "" }: Operation): string {
  return key;
}
