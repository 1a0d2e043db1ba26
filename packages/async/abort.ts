// Adding a listener to an `AbortSignal` takes time in proportion to the listeners it already has,
// and thousands of requests may share one signal. Here, a signal has one listener and a set.
const callbacksBySignal = new WeakMap<AbortSignal, Set<() => void>>();

/** Calls `callback` when the signal aborts. It is not called if the signal has already aborted. */
export function onAbort(signal: AbortSignal | undefined, callback: () => void): void {
  if (signal === undefined) {
    return;
  }

  const existing = callbacksBySignal.get(signal);
  if (existing !== undefined) {
    existing.add(callback);
    return;
  }

  const callbacks = new Set([callback]);
  callbacksBySignal.set(signal, callbacks);
  signal.addEventListener("abort", () => callbacks.forEach((notify) => notify()), { once: true });
}

/** Reverts {@linkcode onAbort}. */
export function offAbort(signal: AbortSignal | undefined, callback: () => void): void {
  if (signal !== undefined) {
    callbacksBySignal.get(signal)?.delete(callback);
  }
}

/** Browsers have no `process`, so the module is looked up instead of imported. */
const nodeEvents = (
  globalThis as { process?: Partial<NodeJS.Process> }
).process?.getBuiltinModule?.("node:events");

/** Creates a controller whose signal may have any number of listeners without a warning. */
export function createSharedController(): AbortController {
  const controller = new AbortController();
  nodeEvents?.setMaxListeners(0, controller.signal);
  return controller;
}
