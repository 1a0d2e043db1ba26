import { useEffect, useMemo, useState } from "preact/hooks";

export const POLL_INTERVAL_MS = 1000;

/** How long a poll may take before the value that it is to replace counts as stale. */
const GRACE_MS = 3000;

/** How old a value is. Both times are from `Date.now()`, which also advances during sleep. */
export interface Freshness {
  /** When the value arrived. Undefined until one has. */
  receivedAt?: number | undefined;
  /** From when on the value must not pass for current. */
  staleAt?: number | undefined;
  /** The error of the latest attempt to update the value, if that failed. */
  error?: Error | undefined;
}

export interface Polled<T> extends Freshness {
  /** The latest successful result. It remains available while later polls fail. */
  value?: T | undefined;
}

export interface PollOptions {
  /** The pause after each result. */
  intervalMs?: number;
  /** How long `fetchValue` waits for a change, at most. */
  waitMs?: number;
}

/**
 * Calls `fetchValue` repeatedly while the tab is visible. If a dependency changes, the value is
 * dropped, because it answers another question, and polling restarts immediately.
 *
 * @param fetchValue receives the result of the previous poll, if that has succeeded, so that it can
 * wait for a change instead of fetching the same data again
 */
export function usePolling<T>(
  fetchValue: (signal: AbortSignal, previous?: T) => Promise<T>,
  dependencies: readonly unknown[],
  { intervalMs = POLL_INTERVAL_MS, waitMs = 0 }: PollOptions = {},
): Polled<T> {
  const question = useMemo(() => Symbol(), dependencies);
  const [state, setState] = useState<Polled<T> & { question?: symbol }>({});

  function update(change: Polled<T>): void {
    setState((current) => ({ ...(current.question === question && current), ...change, question }));
  }

  async function poll(signal: AbortSignal): Promise<void> {
    // A hidden tab does not poll, so its value is stale until the first result after its return.
    signal.addEventListener("abort", () => document.hidden && update({ staleAt: Date.now() }));
    let result: Polled<T> = {};

    while (!signal.aborted) {
      result = await fetchValue(signal, result.value).then(
        (value) => {
          const receivedAt = Date.now();
          const staleAt = receivedAt + intervalMs + waitMs + GRACE_MS;
          return { value, receivedAt, staleAt, error: undefined };
        },
        (error: Error) => ({ error, staleAt: Date.now() }),
      );
      if (!signal.aborted) {
        update(result);
        await delay(intervalMs);
      }
    }
  }

  useWhileVisible((signal) => void poll(signal), [question, intervalMs]);
  return state.question === question ? state : {};
}

/**
 * Runs an effect while the tab is visible. The effect's signal aborts when the tab is hidden, a
 * dependency changes or the component unmounts.
 */
export function useWhileVisible(
  effect: (signal: AbortSignal) => void,
  dependencies: readonly unknown[] = [],
): void {
  const isVisible = useIsTabVisible();

  useEffect(() => {
    if (!isVisible) {
      return;
    }

    const controller = new AbortController();
    effect(controller.signal);
    return () => controller.abort();
  }, [isVisible, ...dependencies]);
}

export function delay(delayMs: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, delayMs));
}

function useIsTabVisible(): boolean {
  const [isVisible, setIsVisible] = useState(!document.hidden);

  useEffect(() => {
    const update = (): void => setIsVisible(!document.hidden);
    document.addEventListener("visibilitychange", update);
    return () => document.removeEventListener("visibilitychange", update);
  }, []);

  return isVisible;
}
