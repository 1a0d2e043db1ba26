// Only the reads and writes of `tx` belong to a transaction. A function that calls `dnd.get()`
// where it means `tx.get()` would commit although that key has changed, so such calls are refused.
// The function is followed through its awaits by its asynchronous context, which browsers lack.
import { invalidArgument } from "./errors.ts";

/**
 * The key of the method by which a client or a node lets the adapters call it from the function of
 * `transact()`. It is registered, because an application may have several copies of this package.
 */
export const OUTSIDE_TRANSACT: unique symbol = Symbol.for("dnd.outsideTransact");

/** What {@linkcode OUTSIDE_TRANSACT} adds to a client or a node. */
export interface TransactExemption {
  /** Runs a call as if no function of `transact()` were running. */
  [OUTSIDE_TRANSACT]<T>(call: () => T): T;
}

/** Keeps a value for a function, and for everything that it starts. */
export interface AsyncScope<Value> {
  run<T>(value: Value, fn: () => T): T;
  getStore(): Value | undefined;
}

/** One call of a function of `transact()`. Work that it has started can outlive it. */
interface Run {
  store: object;
  isRunning: boolean;
}

/** The methods of `tx` that replace a method of the client, where the names differ. */
const REPLACEMENTS: Record<string, string> = { entries: "list", update: "get" };
const TX_METHODS = ["get", "entry", "list", "put", "delete", "increment", "patch", "touch"];

/** The runs around the current code. There are several if they belong to different clients. */
const scope = createAsyncScope<readonly Run[]>();

/** Creates an `AsyncLocalStorage`. Returns undefined if the runtime has none. */
export function createAsyncScope<Value>(): AsyncScope<Value> | undefined {
  // The module is looked up instead of imported, so that bundlers for browsers never see it.
  const hooks = globalThis.process?.getBuiltinModule?.("node:async_hooks");
  return hooks && new hooks.AsyncLocalStorage<Value>();
}

/** Calls the function of a transaction on `store`. */
export async function runInTransact<T>(store: object, fn: () => T | Promise<T>): Promise<T> {
  if (scope === undefined) {
    return fn();
  }

  const run = { store, isRunning: true };
  const outerRuns = scope.getStore()?.filter(({ isRunning }) => isRunning) ?? [];
  try {
    return await scope.run([...outerRuns, run], fn);
  } finally {
    run.isRunning = false;
  }
}

export function runOutsideTransact<T>(call: () => T): T {
  return scope?.getStore() === undefined ? call() : scope.run([], call);
}

/** @throws {DndError} `invalid-argument` if the caller is a function of `store.transact()` */
export function checkOutsideTransact(store: object, method: string): void {
  if (scope?.getStore()?.some((run) => run.isRunning && run.store === store) !== true) {
    return;
  }

  const replacement = REPLACEMENTS[method] ?? method;
  const remedy = TX_METHODS.includes(replacement) ? `tx.${replacement}()` : "the methods of tx";
  throw invalidArgument(
    `Cannot call ${method}() in the function of transact(), because it would not be part of the ` +
      `transaction. Use ${remedy}, where tx is the function's argument, or make the call before ` +
      "or after transact(), or on another client",
  );
}
