import { fstatSync } from "node:fs";
import process from "node:process";
import cliProgress, { type Options, type Params, type SingleBar } from "cli-progress";

/** Work that ends sooner shows no indicator. */
const DELAY_MS = 200;

/** The terminal has one line for progress, which belongs to the work that has advanced last. */
let shownBar: SingleBar | undefined;

interface ProgressOptions {
  total?: number | undefined;
  /** Whether the command's standard output is data, such as a backup or JSON. */
  printsData?: boolean | undefined;
}

/**
 * A one-line progress indicator on standard error, with the count, the rate and the remaining time.
 * It prints nothing unless standard error is a terminal.
 *
 * A command that prints data shows it only if the data goes to a file. From anywhere else the data
 * may reach the same terminal, which `kubectl exec -t` or `ssh -t` then saves as one stream.
 */
export class Progress {
  /** The expected final count. The bar is hidden if it is unknown or exceeded. */
  total: number | undefined;
  readonly #bar: SingleBar;
  readonly #startedAt: number = performance.now();
  readonly #isHidden: boolean;
  #count = 0;

  constructor(unit: string, { total, printsData = false }: ProgressOptions = {}) {
    this.total = total;
    this.#isHidden = printsData && !fstatSync(process.stdout.fd).isFile();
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
    } else if (!this.#isHidden && performance.now() - this.#startedAt >= DELAY_MS) {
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
