// Builds keys that sort, and reads them in full pages.
import type { Client } from "@dnd/client";

export function key(...parts: (string | number)[]): string {
  return parts.map(encodePart).join("/");
}

function encodePart(part: string | number): string {
  if (typeof part === "string") {
    return part.replaceAll("%", "%25").replaceAll("/", "%2F");
  }
  if (!Number.isSafeInteger(part) || part < 0) {
    throw new RangeError(`Expected a non-negative integer, not ${part}`);
  }
  return String(part).padStart(16, "0");
}

export async function readPage<T>(dnd: Client, prefix: string, size: number, start?: string) {
  const entries = dnd.entries<T>({ prefix, start, limit: size + 1, values: true });
  const items = await Array.fromAsync(entries);
  return { items: items.slice(0, size), next: items[size]?.key };
}
