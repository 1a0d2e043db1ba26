import { resultWithin } from "@dnd/async";

export const NDJSON = "application/x-ndjson";

/** Yields the items of a stream, and `heartbeat` after each `intervalMs` without one. */
export async function* withHeartbeats<T>(
  items: AsyncGenerator<T, void>,
  heartbeat: string,
  intervalMs: number,
): AsyncGenerator<T | string, void> {
  try {
    while (true) {
      const next = items.next();
      const settled = Promise.allSettled([next]);
      while ((await resultWithin(settled, intervalMs)) === undefined) {
        yield heartbeat;
      }
      const item = await next;
      if (item.done === true) {
        return;
      }
      yield item.value;
    }
  } finally {
    await items.return();
  }
}
