import { clearInterval, setInterval, withTimeout } from "@dnd/async";

const GIVE_UP_POLL_INTERVAL_MS = 25;

interface GatherOptions<T> {
  /** Whether one response makes the remaining ones unnecessary. Default: any response does. */
  isSufficient?: (response: T) => boolean;
  /** Polled during the wait, which ends once this returns true. Default: never. */
  shouldGiveUp?: (() => boolean) | undefined;
  signal?: AbortSignal | undefined;
}

/**
 * Waits for concurrent requests until one response is sufficient, all have settled, or the caller
 * gives up.
 *
 * @returns the responses received by then; failed requests are left out
 */
export async function gatherResponses<T>(
  requests: readonly Promise<T>[],
  { isSufficient = () => true, shouldGiveUp, signal }: GatherOptions<T>,
): Promise<T[]> {
  const responses: T[] = [];
  let pollTimer: NodeJS.Timeout | undefined;

  const finished = new Promise<void>((finish) => {
    const recorded = requests.map(async (request) => {
      const response = await request;
      responses.push(response);
      if (isSufficient(response)) {
        finish();
      }
    });
    void Promise.allSettled(recorded).then(() => finish());

    if (shouldGiveUp !== undefined) {
      // Give up only if the condition holds twice in a row. After the event loop was blocked,
      // timers fire before the waiting responses are read, so the peers briefly look silent.
      let heldBefore = shouldGiveUp();
      pollTimer = setInterval(() => {
        const holds = shouldGiveUp();
        if (holds && heldBefore) {
          finish();
        }
        heldBefore = holds;
      }, GIVE_UP_POLL_INTERVAL_MS);
    }
  });

  // An abort only ends the wait. The caller decides whether the responses so far are enough.
  await withTimeout(finished, { signal }).catch(() => undefined);
  clearInterval(pollTimer);
  return [...responses];
}
