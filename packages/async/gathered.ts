/** Options of {@linkcode gathered}. */
export interface GatherOptions<Item> {
  /**
   * Only items of one group form a set, and one without a group stays alone. Default: one group.
   */
  groupOf?: (item: Item) => unknown;
}

interface OpenSet<Item, Result> {
  items: Item[];
  results: Promise<Promise<Result>[]>;
}

/**
 * Turns a function of a set into a function of one item. The items that are passed before the next
 * microtask form a set. Unlike with `batched`, no set waits for I/O or for another set, and each
 * item ends on its own.
 *
 * @param run returns one promise for each item, in order. If it fails, so do all items.
 * @example
 * ```ts
 * import { gathered } from "@dnd/async";
 *
 * const setSizeOf = gathered((keys: string[]) => keys.map(async () => keys.length));
 * console.log((await Promise.all([setSizeOf("a"), setSizeOf("b")])).join()); // 2,2
 * ```
 */
export function gathered<Item, Result>(
  run: (items: Item[]) => Promise<Result>[] | Promise<Promise<Result>[]>,
  { groupOf = () => true }: GatherOptions<Item> = {},
): (item: Item) => Promise<Result> {
  let openSets: Map<unknown, OpenSet<Item, Result>> | undefined;

  function open(group: unknown): OpenSet<Item, Result> {
    const items: Item[] = [];
    const results = Promise.resolve().then(() => {
      openSets = undefined;
      return run(items);
    });
    const set = { items, results };
    if (group !== undefined) {
      (openSets ??= new Map()).set(group, set);
    }
    return set;
  }

  return async (item) => {
    const group = groupOf(item);
    const { items, results } = openSets?.get(group) ?? open(group);
    const position = items.push(item) - 1;
    return await ((
      await results
    )[position] as Promise<Result>);
  };
}
