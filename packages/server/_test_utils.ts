import { setTimeout } from "node:timers/promises";
import type { Admission } from "@dnd/replication";

/** Bounds every wait and request. It only ends a failing test, so it can be very generous. */
export const DEADLINE_MS = 90_000;

/** For calls to an embedded node, whose default timeout is too short on an overloaded machine. */
export const GENEROUS_TIMEOUT = { timeoutMs: DEADLINE_MS };

/** Longer than several deadlines, so that a failure is reported by the wait that caused it. */
export const TEST_TIMEOUT_MS = 4 * DEADLINE_MS;

const POLL_INTERVAL_MS = 200;

/** Retries a function until it succeeds. At the deadline, rethrows its last error. */
export async function eventually<T>(attempt: () => T | Promise<T>): Promise<T> {
  const deadline = performance.now() + DEADLINE_MS;

  while (true) {
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() > deadline) {
        throw error;
      }
    }
    await setTimeout(POLL_INTERVAL_MS);
  }
}

/** Polls a condition until it is true. A condition that throws counts as false. */
export async function waitUntil(
  description: string,
  condition: () => boolean | Promise<boolean>,
): Promise<void> {
  await eventually(async () => {
    if (!(await condition())) {
      throw new Error(`Timed out waiting until ${description}`);
    }
  });
}

/** Returns the keys `key0`, `key1` and so on, in the order in which a node lists them. */
export function generateKeys(count: number): string[] {
  return Array.from({ length: count }, (_, index) => `key${index}`).sort();
}

/** Concurrency limits without a backlog, for tests of admission control alone. */
export const IDLE_LIMITS: ConstructorParameters<typeof Admission>[0] = {
  isOverloadedBy: () => false,
  queuedCount: 0,
};
