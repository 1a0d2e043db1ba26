import { invalidArgument } from "@dnd/api";
import { processMemoryBytes } from "../../directory/process_memory.ts";

const MIB = 1024 * 1024;

/** The default size of the cache. It is small, because the map shares an application's memory. */
export const DEFAULT_CACHE_BYTES: number = 32 * MIB;

const MIN_CACHE_BYTES = MIB;

/** An item's address has 32 bits, and counts in units of 8 bytes. */
const MAX_CACHE_BYTES = 32 * 1024 * MIB;

/**
 * Checks the size of a cache.
 *
 * @param option the option and its value as the user has given them, for the error
 * @throws {DndError} `invalid-argument`
 */
export function checkCacheBytes(bytes: number, option = `cacheBytes ${bytes}`): void {
  if (!Number.isInteger(bytes) || bytes < MIN_CACHE_BYTES || bytes > MAX_CACHE_BYTES) {
    throw invalidArgument(
      `Invalid ${option}: expected a size from 1 MiB (${MIN_CACHE_BYTES} bytes) to 32 GiB, in whole bytes`,
    );
  }

  const memoryBytes = processMemoryBytes();
  if (bytes >= memoryBytes) {
    throw invalidArgument(
      `Invalid ${option}: this process may use only ${Math.floor(memoryBytes / MIB)} MiB of memory in all. Choose a smaller cache`,
    );
  }
}
