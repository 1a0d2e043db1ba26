import { clearInterval, performance, setInterval } from "@dnd/async";

const CHECK_INTERVAL_MS = 1_000;
const MIN_PAUSE_MS = 10_000;

/**
 * Calls `onPause` when the process resumes after SIGSTOP, a suspended machine or a blocked event
 * loop. Like a restarted node, it may have missed writes in the meantime.
 *
 * @returns a function that stops the detector
 */
export function detectPauses(onPause: () => void): () => void {
  let lastCheckAt = performance.now();

  const timer = setInterval(() => {
    const now = performance.now();
    if (now - lastCheckAt > MIN_PAUSE_MS) {
      onPause();
    }
    lastCheckAt = now;
  }, CHECK_INTERVAL_MS).unref();

  return () => clearInterval(timer);
}
