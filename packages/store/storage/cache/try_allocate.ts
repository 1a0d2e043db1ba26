/** Returns undefined if the system refuses the memory, which the cache can always do without. */
export function tryAllocate<T>(allocate: () => T): T | undefined {
  try {
    return allocate();
  } catch {
    return undefined;
  }
}
