// Frequent signs of life on the streams of watchers that ask for them, so that an idle client
// notices within a second that its node hangs, or is cut off from the other nodes.
import type { ServerResponse } from "node:http";
import { WATCH_PULSE } from "@dnd/api";
import { setTimeout } from "@dnd/async";
import type { CutOffMonitor } from "./watch_cut_off.ts";

/** With many streams, the interval grows, so that the pulses take a small share of the CPU. */
const MAX_PULSES_PER_SECOND = 2_000;

/** Writes a pulse to each of its streams, between their events. */
export class WatchPulse {
  readonly #monitor: CutOffMonitor;
  readonly #streams = new Set<ServerResponse>();
  #isRunning = false;

  constructor(monitor: CutOffMonitor) {
    this.#monitor = monitor;
  }

  /** The fields of a pulse: the time until the next one, and whether this node lacks a majority. */
  get fields(): string {
    const cutOff = this.#monitor.isCutOff ? `${WATCH_PULSE.cutOffField}: true\n` : "";
    return `${WATCH_PULSE.intervalField}: ${this.#intervalMs}\n${cutOff}`;
  }

  get #intervalMs(): number {
    const affordableMs = Math.ceil((1000 * this.#streams.size) / MAX_PULSES_PER_SECOND);
    return Math.max(WATCH_PULSE.minIntervalMs, affordableMs);
  }

  /** Adds a stream, until it closes. */
  add(stream: ServerResponse): void {
    this.#streams.add(stream);
    stream.on("close", () => this.#streams.delete(stream));
    if (!this.#isRunning) {
      this.#schedule();
    }
  }

  #schedule(): void {
    this.#isRunning = this.#streams.size > 0;
    if (this.#isRunning) {
      setTimeout(() => this.#beat(), this.#intervalMs).unref();
    }
  }

  #beat(): void {
    const pulse = `${this.fields}\n`;
    for (const stream of this.#streams) {
      // Skip a stream that has not started, has ended, or has data that its client has yet to read.
      if (stream.headersSent && !stream.writableEnded && stream.writableLength === 0) {
        stream.write(pulse);
      }
    }
    this.#schedule();
  }
}
