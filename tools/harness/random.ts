// These choices are not seeded: a run depends on the scheduler, so a seed could not replay it.
import { randomInt } from "node:crypto";

/** Returns a random element of a list that is not empty. */
export function sample<T>(items: readonly T[]): T {
  return items[randomInt(items.length)] as T;
}

/** Returns a copy of a list in random order. */
export function shuffle<T>(items: readonly T[]): T[] {
  const result: T[] = [];
  for (const item of items) {
    result.splice(randomInt(result.length + 1), 0, item);
  }

  return result;
}
