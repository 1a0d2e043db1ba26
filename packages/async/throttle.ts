// Some work becomes due on all replicas at the same moment, so a quorum cannot avoid the busy ones.
// The pacer alone would let it run until requests are slow, and at another speed on each replica,
// so that anti-entropy would scan the difference. Such work runs at a fixed rate instead.
import { sleep } from "./delay.ts";
import { type Pacer, SLICE_ENTRIES } from "./pacer.ts";
import { performance } from "./timers.ts";

const MAX_MS_PER_ITEM = 2;

/** Clients' writes wait for the commit of each slice, so it is small unless the work lags. */
const SMALL_SLICE_ITEMS = 16;
const MAX_LAG_MS = 5_000;

/** The options of a {@linkcode Throttle}. */
export interface ThrottleOptions {
  /** About how many items there are. If there are more, none is held back beyond `withinMs`. */
  total: number;
  /** The rate is 500 items a second, or more to finish within this many milliseconds. */
  withinMs: number;
  /** Lifts the limit while something is waiting for the work. Default: never. */
  isUrgent?: () => boolean | Promise<boolean>;
}

/**
 * Spreads work evenly over time, while there are requests.
 *
 * @example
 * ```ts
 * import { Pacer, Throttle } from "@dnd/async";
 *
 * const throttle = new Throttle(new Pacer(), { total: 2, withinMs: 60_000 });
 * for await (const { slice } of throttle.slicesOf(["first", "second"])) {
 *   console.log(slice.length); // 2
 * }
 * ```
 */
export class Throttle {
  readonly #pacer: Pacer;
  readonly #msPerItem: number;
  readonly #isUrgent: () => boolean | Promise<boolean>;
  readonly #endsAt: number;
  #dueAt = performance.now();

  constructor(pacer: Pacer, { total, withinMs, isUrgent = () => false }: ThrottleOptions) {
    this.#pacer = pacer;
    this.#msPerItem = Math.min(MAX_MS_PER_ITEM, withinMs / Math.max(total, 1));
    this.#endsAt = this.#dueAt + withinMs;
    this.#isUrgent = isUrgent;
  }

  /** Yields each slice of a page when it is due, with the `overdueMs` for {@linkcode Pacer.run}. */
  async *slicesOf<T>(page: readonly T[]): AsyncGenerator<{ slice: T[]; overdueMs: number }> {
    const remaining = [...page];
    while (remaining.length > 0) {
      const overdueMs = performance.now() - Math.min(this.#dueAt, this.#endsAt);
      const isLimited = overdueMs < MAX_LAG_MS && !this.#pacer.isIdle && !(await this.#isUrgent());
      if (isLimited && overdueMs < 0) {
        await sleep(-overdueMs);
      }

      const slice = remaining.splice(0, isLimited ? SMALL_SLICE_ITEMS : SLICE_ENTRIES);
      this.#dueAt = Math.min(this.#dueAt, performance.now()) + slice.length * this.#msPerItem;
      yield { slice, overdueMs };
    }
  }
}
