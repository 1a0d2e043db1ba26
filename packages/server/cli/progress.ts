import cliProgress, { type Options, type Params, type SingleBar } from "cli-progress";

/** Work that ends sooner shows no indicator. */
const DELAY_MS = 200;

/** The terminal has one line for progress, which belongs to the work that has advanced last. */
let shownBar: SingleBar | undefined;

/**
 * A one-line progress indicator on standard error, with the count, the rate and the remaining time.
 * It prints nothing unless standard error is a terminal.
 */
export class Progress {
  /** The expected final count. The bar is hidden if it is unknown or exceeded. */
  total: number | undefined;
  readonly #bar: SingleBar;
  readonly #startedAt: number = performance.now();
  #count = 0;

  constructor(unit: string, total?: number) {
    this.total = total;
    this.#bar = new cliProgress.SingleBar({
      format: (options, params) =>
        formatLine(params, { unit, options, elapsedMs: performance.now() - this.#startedAt }),
      barsize: 20,
      clearOnComplete: true,
      // The default switches the terminal's line wrapping off, and Ctrl-C would leave it so.
      linewrap: true,
    });
  }

  /** The number of units completed so far. */
  get count(): number {
    return this.#count;
  }

  add(increment: number): void {
    this.update(this.#count + increment);
  }

  update(count: number): void {
    this.#count = count;
    if (shownBar === this.#bar) {
      this.#bar.setTotal(this.total ?? 0);
      this.#bar.update(count);
    } else if (performance.now() - this.#startedAt >= DELAY_MS) {
      shownBar?.stop();
      shownBar = this.#bar;
      this.#bar.start(this.total ?? 0, count);
    }
  }

  /** Erases the indicator, whose timer would keep the process alive. */
  clear(): void {
    this.#bar.stop();
  }
}

function formatLine(
  { value, total, progress }: Params,
  { unit, options, elapsedMs }: { unit: string; options: Options; elapsedMs: number },
): string {
  const perSecond = (value * 1000) / elapsedMs;
  const throughput = `${formatNumber(value)} ${unit}  ${formatNumber(perSecond)}/s`;
  if (value === 0 || value > total) {
    return throughput;
  }

  const bar = `[${cliProgress.Format.BarFormat(progress, options)}] ${formatNumber(progress * 100)}%`;
  // The library's estimate uses only the last few updates, which arrive in bursts.
  return `${bar}  ${throughput}  ${formatNumber((total - value) / perSecond)} s remaining`;
}

function formatNumber(value: number): string {
  return Math.round(value).toLocaleString("en");
}
