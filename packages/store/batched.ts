const MAX_ITEMS = 500;
const MAX_BYTES = 4 * 1024 * 1024;

/**
 * Gathers what comes while `run` is busy and hands it over as the next group: many that wait share one disk flush, or one
 * request to another node. Groups are small enough to leave the event loop to others now and then.
 *
 * @param run takes a group and gives a result for each item, in their order; an `Error` among them rejects its item alone
 * @param bytesOf about how much memory an item takes, if that is worth counting
 */
export function batched<T, R>(
  run: (group: T[]) => Promise<(R | Error)[]>,
  bytesOf: (item: T) => number = () => 0,
): (item: T) => Promise<R> {
  /** The group that still takes items. */
  let open: { items: T[]; bytes: number; results: Promise<(R | Error)[]> } | undefined;
  let earlier: Promise<unknown> = Promise.resolve();

  const runInTurn = async (items: T[]) => {
    await earlier;
    // Whom the last group has woken may join.
    await new Promise((resume) => setImmediate(resume));
    if (open?.items === items) open = undefined;
    return run(items);
  };

  return async (item) => {
    const bytes = bytesOf(item);
    if (open === undefined || open.items.length >= MAX_ITEMS || open.bytes + bytes > MAX_BYTES) {
      const items: T[] = [];
      open = { items, bytes: 0, results: runInTurn(items) };
      // Without the results, which may be large.
      earlier = Promise.allSettled([open.results]).then(() => undefined);
    }
    open.bytes += bytes;
    const index = open.items.push(item) - 1;
    const result = (await open.results)[index];
    if (result instanceof Error) throw result;
    return result as R;
  };
}
