import { withTimeout } from "@dnd/async";

/** A disk that takes longer is stalled, and the scrape goes on without its figures. */
const SAMPLE_TIMEOUT_MS = 1_500;

/**
 * Wraps a measurement that depends on the disk, so that it cannot block or fail a
 * scrape. Callers share the measurement in progress, so calls do not pile up on a stalled disk.
 *
 * @returns a function that resolves to undefined if the measurement fails or takes too long
 */
export function createSampler<T>(measure: () => Promise<T>): () => Promise<T | undefined> {
  let inProgress: Promise<T> | undefined;

  return async () => {
    inProgress ??= measure().finally(() => {
      inProgress = undefined;
    });
    // Ignore a failure, because the other metrics are needed most during a fault. `dnd_ready` and
    // the failure counters report the fault itself.
    return withTimeout(inProgress, { timeoutMs: SAMPLE_TIMEOUT_MS }).catch(() => undefined);
  };
}
