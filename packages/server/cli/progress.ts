import process from "node:process";

const RENDER_INTERVAL_MS = 200;
const BAR_WIDTH = 20;
export const CLEAR_LINE = "\r\u001b[K";

/**
 * A one-line progress indicator on standard error, with the count, the rate and the remaining time.
 * It prints nothing unless standard error is a terminal.
 */
export class Progress {
  /** The expected final count. The bar is hidden if it is unknown or exceeded. */
  total: number | undefined;
  readonly #unit: string;
  readonly #startedAt: number = performance.now();
  #renderedAt: number | undefined;
  #count = 0;

  constructor(unit: string, total?: number) {
    this.#unit = unit;
    this.total = total;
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

    const now = performance.now();
    const isDue = now - (this.#renderedAt ?? this.#startedAt) >= RENDER_INTERVAL_MS;
    if (process.stderr.isTTY && isDue) {
      this.#renderedAt = now;
      process.stderr.write(CLEAR_LINE + this.#render(now - this.#startedAt));
    }
  }

  /** Erases the indicator. */
  clear(): void {
    if (this.#renderedAt !== undefined) {
      process.stderr.write(CLEAR_LINE);
    }
  }

  #render(elapsedMs: number): string {
    const perSecond = (this.#count * 1000) / elapsedMs;
    const throughput = `${formatNumber(this.#count)} ${this.#unit}  ${formatNumber(perSecond)}/s`;
    if (this.total === undefined || this.#count <= 0 || this.#count > this.total) {
      return throughput;
    }

    const fraction = this.#count / this.total;
    const bar = "#".repeat(fraction * BAR_WIDTH).padEnd(BAR_WIDTH);
    const percent = formatNumber(fraction * 100);
    const remainingSeconds = formatNumber((this.total - this.#count) / perSecond);
    return `[${bar}] ${percent}%  ${throughput}  ${remainingSeconds} s remaining`;
  }
}

function formatNumber(value: number): string {
  return Math.round(value).toLocaleString("en");
}
