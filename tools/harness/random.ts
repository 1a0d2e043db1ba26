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

/** Returns a UUID of version 7 (RFC 9562), which begins with the current time. */
export function uuidV7(): string {
  const time = Date.now().toString(16).padStart(12, "0");
  // What follows the version digit is the same as in version 4.
  return `${time.slice(0, 8)}-${time.slice(8)}-7${crypto.randomUUID().slice(15)}`;
}
