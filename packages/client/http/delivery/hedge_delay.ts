import { performance } from "@dnd/async";

/** A healthy node is rarely slower than this, and a user rarely notices it. */
export const MIN_DELAY_MS = 100;

/** A node is silent once it has had this many times as long as another needed for an answer. */
export const SILENCE_RATIO = 3;

/** The delay leaves this much room above the slowest of the recent responses. */
const HEADROOM = 1.5;

/** The first request also has to connect, and the code on both sides may not be compiled yet. */
const INITIAL_DELAY_MS = 200;

/** How soon a slow response is forgotten: within seconds, but not before a few faster ones. */
const DECAY_MS = 5_000;
const MAX_DECAY_PER_SAMPLE = 0.25;

/** How long requests of one kind wait before they are hedged. It follows their recent latency. */
export class HedgeDelay {
  readonly #minMs: number;
  #delayMs = INITIAL_DELAY_MS;
  #sampledAt = performance.now();

  constructor(minMs: number = MIN_DELAY_MS) {
    this.#minMs = minMs;
  }

  get ms(): number {
    return Math.max(this.#delayMs, this.#minMs);
  }

  /** @param previousMs the delay when the request was sent */
  addSample(latencyMs: number, previousMs: number): void {
    const now = performance.now();
    const decay = Math.min((now - this.#sampledAt) / DECAY_MS, MAX_DECAY_PER_SAMPLE);
    this.#sampledAt = now;

    // At most double the delay, or one pause of this process would prevent hedges for a long time.
    const wantedMs = Math.min(latencyMs * HEADROOM, 2 * previousMs);
    this.#delayMs = Math.max(wantedMs, this.#delayMs + (wantedMs - this.#delayMs) * decay);
  }
}
