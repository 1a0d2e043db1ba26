// A transaction can have thousands of keys. If it sent a message for all of them at once, it would
// hold the event loop for long, and every other request would queue behind those messages.

export const CHUNK_KEYS = 250;

/** One chunk is encoded while the replicas work on the other. */
const CONCURRENT_CHUNKS = 2;

/** Runs a step for a few chunks of the items at a time. It starts no chunk after a failure. */
export async function mapInChunks<Item, T>(
  items: readonly Item[],
  step: (chunk: readonly Item[]) => Promise<T>[],
): Promise<T[]> {
  if (items.length <= CHUNK_KEYS) {
    return Promise.all(step(items));
  }

  const results: T[][] = [];
  let nextIndex = 0;
  let hasFailed = false;
  const runChunks = async () => {
    while (!hasFailed && nextIndex * CHUNK_KEYS < items.length) {
      const index = nextIndex++;
      const chunk = items.slice(index * CHUNK_KEYS, (index + 1) * CHUNK_KEYS);
      results[index] = await Promise.all(step(chunk));
    }
  };

  try {
    await Promise.all(Array.from({ length: CONCURRENT_CHUNKS }, runChunks));
  } catch (error) {
    hasFailed = true;
    throw error;
  }
  return results.flat();
}

/** The failure of some keys, before anything was decided. Commands without them can start again. */
export class KeyError extends Error {
  readonly causes: ReadonlyMap<string, unknown>;

  constructor(causes: ReadonlyMap<string, unknown>) {
    super("Some keys of the round have failed");
    this.causes = causes;
  }
}

/**
 * Runs a step for all keys, by default at once. It finds all that fail, or each would cost another
 * round.
 */
export async function forEachKey<Item extends { key: string }, T>(
  items: readonly Item[],
  step: (item: Item, position: number) => Promise<T>,
  map: typeof mapInChunks = (all, start) => Promise.all(start(all)),
): Promise<T[]> {
  const failures = new Map<string, unknown>();
  const results = await map([...items.entries()], (chunk) =>
    chunk.map(([position, item]) =>
      step(item, position).catch((error: unknown) => void failures.set(item.key, error)),
    ),
  );
  if (failures.size > 0) {
    throw new KeyError(failures);
  }
  return results as T[];
}
