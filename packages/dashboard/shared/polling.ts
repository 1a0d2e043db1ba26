import { useEffect, useState } from "preact/hooks";

export const POLL_INTERVAL_MS = 1000;

export interface PollState<T> {
  /** The latest successful result. It remains available while later polls fail. */
  value?: T;
  /** The error of the latest poll, if that poll failed. */
  error?: Error;
}

/**
 * Calls `fetchValue` repeatedly while the tab is visible, pausing after each result.
 * Polling restarts immediately when a dependency changes.
 *
 * @param fetchValue receives the previous result since the last restart, so that it can wait for a
 * change instead of fetching the same data again
 */
export function usePolling<T>(
  fetchValue: (signal: AbortSignal, previous?: T) => Promise<T>,
  dependencies: readonly unknown[] = [],
  intervalMs: number = POLL_INTERVAL_MS,
): PollState<T> {
  const [state, setState] = useState<PollState<T>>({});

  async function poll(signal: AbortSignal): Promise<void> {
    let previous: T | undefined;

    while (!signal.aborted) {
      const result: PollState<T> = await fetchValue(signal, previous).then(
        (value) => ({ value }),
        (error: Error) => ({ error }),
      );
      if (signal.aborted) {
        return;
      }

      previous = result.value ?? previous;
      setState((current) => ({ value: result.value ?? current.value, error: result.error }));
      await delay(intervalMs);
    }
  }

  useWhileVisible((signal) => void poll(signal), [intervalMs, ...dependencies]);
  return state;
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
