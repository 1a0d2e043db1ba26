import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import type { createClient } from "@dnd/client";

export type CreateClient = typeof createClient;

/**
 * Loads the `createClient` of a checkout.
 *
 * @throws {RangeError} if the checkout has not been built
 */
export async function importCreateClient(checkout: string): Promise<CreateClient> {
  const path = resolve(checkout, "packages/client/dist/mod.js");
  if (!existsSync(path)) {
    throw new RangeError(`"${checkout}" has no build of @dnd/client: run npm run build there`);
  }
  const exports = (await import(pathToFileURL(path).href)) as { createClient: CreateClient };
  return exports.createClient;
}

/** Returns the URLs in the order that makes one of them the home of a client with `inOrder`. */
export function startingAt(urls: readonly string[], home: number): string[] {
  const position = home % urls.length;
  return [...urls.slice(position), ...urls.slice(0, position)];
}
