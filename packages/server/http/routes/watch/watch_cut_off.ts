// A node that is cut off from its majority misses that majority's changes, and a proxy leaves an
// open stream on it. So the node ends such a stream, and its client reconnects, perhaps to another
// node. If it comes back to this one, as when no node has a majority, it resumes without a loss.
//
// The stream's last event id gets the suffix `-cut-off-<attempt>`. That tells a proxy without
// health checks to choose another node. If that node is cut off too, the number tells it how long
// to keep the stream.
import { performance, sleepInBackground } from "@dnd/async";
import type { Core } from "../../../core/core.ts";

const CHECK_INTERVAL_MS = 1_000;

/** How long a stream stays on a node that is cut off. It doubles with each attempt to leave. */
const STAY_MS = { first: 1_000, max: 60_000 };

const SUFFIX_PATTERN = /-cut-off-(\d{1,9})$/;

export function withAttempt(id: string, attempt: number): string {
  return `${id}-cut-off-${attempt}`;
}

/** Separates an event id from the number of times that its watcher has tried to leave a node. */
export function splitAttempt(id: string | undefined): { id: string | undefined; attempt: number } {
  const attempt = Number(SUFFIX_PATTERN.exec(id ?? "")?.[1] ?? 0);
  return { id: id?.replace(SUFFIX_PATTERN, ""), attempt };
}

interface MonitoredStream {
  attempt: number;
  cutOffSince?: number | undefined;
  onOverdue(attempt: number): void;
}

/** Checks whether this node is cut off, for as long as it has streams. */
export class CutOffMonitor {
  readonly #core: Pick<Core, "readiness">;
  readonly #streams = new Set<MonitoredStream>();
  #isRunning = false;
  #isCutOff = false;

  constructor(core: Pick<Core, "readiness">) {
    this.#core = core;
  }

  get isCutOff(): boolean {
    return this.#isCutOff;
  }

  /**
   * Adds a stream, until the returned function is called.
   *
   * @param onOverdue is called with the number of the next attempt whenever the stream should leave
   */
  add(attempt: number, onOverdue: (attempt: number) => void): () => void {
    const stream = { attempt, onOverdue };
    this.#streams.add(stream);
    if (!this.#isRunning) {
      void this.#run();
    }
    return () => this.#streams.delete(stream);
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#streams.size > 0) {
      this.#isCutOff = await this.#core.readiness({ quorum: true }).then(
        ({ issues = [] }) => issues.some(({ code }) => code === "quorum-unavailable"),
        // A node that cannot tell is closing, which ends its streams.
        () => false,
      );
      this.#streams.forEach((stream) => this.#check(stream));
      await sleepInBackground(CHECK_INTERVAL_MS);
    }
    this.#isCutOff = false;
    this.#isRunning = false;
  }

  #check(stream: MonitoredStream): void {
    if (!this.#isCutOff) {
      stream.attempt = 0;
      stream.cutOffSince = undefined;
      return;
    }

    const now = performance.now();
    stream.cutOffSince ??= now;
    if (now - stream.cutOffSince >= Math.min(STAY_MS.first * 2 ** stream.attempt, STAY_MS.max)) {
      stream.cutOffSince = now;
      stream.onOverdue(++stream.attempt);
    }
  }
}
