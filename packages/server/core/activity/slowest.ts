// Which slow operations are reported. In a busy spell, the latest cover only a moment, and would
// displace the slowest, which are those that an operator looks for.

export const MAX_SLOW_OPERATIONS = 128;

const SLOWEST_COUNT = 10;
const SLOWEST_WINDOW_MS = 3_600_000;

interface Timed {
  timeMs: number;
  durationMs: number;
}

/** Returns the slowest operations of the last hour. */
export function selectSlowest<T extends Timed>(operations: readonly T[]): T[] {
  const sinceMs = Date.now() - SLOWEST_WINDOW_MS;
  return operations
    .filter(({ timeMs }) => timeMs >= sinceMs)
    .sort((a, b) => b.durationMs - a.durationMs)
    .slice(0, SLOWEST_COUNT);
}

/** Returns the slowest operations, and as many of the latest as fit beside them, newest first. */
export function selectSlowOperations<T extends Timed>(operations: readonly T[]): T[] {
  const newestFirst = operations.toSorted((a, b) => b.timeMs - a.timeMs);
  const byPriority = new Set([...selectSlowest(newestFirst), ...newestFirst]);
  const kept = new Set([...byPriority].slice(0, MAX_SLOW_OPERATIONS));
  return newestFirst.filter((operation) => kept.has(operation));
}
