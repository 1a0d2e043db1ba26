// Builds keys that sort, and reads them in full pages.
import { inspect } from "node:util";
import type { Client } from "@dnd/client";

export function key(...parts: (string | number)[]): string {
  return parts.map(encodePart).join("/");
}

function encodePart(part: string | number): string {
  if (typeof part === "string") {
    // Text of 16 digits would equal a padded number, so escape its first digit too.
    const escaped = part.replaceAll("%", "%25").replaceAll("/", "%2F");
    return /^\d{16}$/.test(part) ? `%3${part}` : escaped;
  }
  checkInteger("A key part that is not text", part, 0);
  return String(part).padStart(16, "0");
}

/** Gives 7 and "7" the same key. It also takes the `JSON.rawJSON` of a 64-bit id. */
export function idText(id: unknown): string {
  if (typeof id !== "string" && !Number.isSafeInteger(id) && !JSON.isRawJSON(id)) {
    throw new TypeError(`An id must be text or an exact integer, not ${inspect(id)}`);
  }
  return typeof id === "string" ? id : JSON.stringify(id);
}

export function checkInteger(name: string, value: number, min: number, max = 2 ** 53 - 1): void {
  if (typeof value !== "number" || value !== Math.floor(value) || value < min || value > max) {
    throw new RangeError(`${name} must be an integer from ${min} to ${max}, not ${inspect(value)}`);
  }
}

export async function readPage<T>(
  dnd: Pick<Client, "entries">,
  prefix: string,
  size: number,
  start?: string,
) {
  checkInteger("The page size", size, 1);
  const entries = dnd.entries<T>({ prefix, start, limit: size + 1, values: true, r: "quorum" });
  const items = await Array.fromAsync(entries);
  return { items: items.slice(0, size), next: items[size]?.key };
}
