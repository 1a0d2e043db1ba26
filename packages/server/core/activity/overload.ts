// Notices a node that cannot keep up, which need not refuse anything: a Redis client's commands
// just wait in its socket. Each kind of long wait is reported here as a sign of a *backlog*.
//
// Bursts are normal, so a leaky bucket smooths them. It fills for as long as the signs keep coming,
// and always drains at half that rate.
import type { Issue } from "@dnd/api";
import { performance } from "@dnd/async";
import type { Logger } from "../../options.ts";

const DRAIN_RATE = 0.5;

/** A sign stands for at most this time, so that a few long waits do not count as overload. */
const MAX_SIGN_MS = 500;

/** An uninterrupted backlog reaches this level after 3 s. */
const OVERLOADED_LEVEL_MS = 1_500;

/** From this level, the report lasts for 10 s after the backlog has ended. */
const MAX_LEVEL_MS = 6_500;

const LOG_INTERVAL_MS = 60_000;

const MESSAGE =
  "Requests arrive faster than this node can serve them. Find their source with `dnd top`, " +
  "and then send less. If no member or disk has failed, more CPU helps too";

/** Measures for how much of the time requests have been piling up. */
export class OverloadDetector {
  /** The total time with a backlog since the node started. */
  backlogMs = 0;
  readonly #logger: Logger;
  #levelMs = 0;
  #updatedAt = -Infinity;
  #loggedAt = -Infinity;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  get isOverloaded(): boolean {
    const drainedMs = DRAIN_RATE * (performance.now() - this.#updatedAt);
    return this.#levelMs - drainedMs >= OVERLOADED_LEVEL_MS;
  }

  get issues(): Issue[] {
    return this.isOverloaded ? [{ code: "overloaded", message: MESSAGE }] : [];
  }

  recordBacklog(): void {
    const now = performance.now();
    const elapsedMs = now - this.#updatedAt;
    const addedMs = Math.min(MAX_SIGN_MS, elapsedMs);
    const levelBeforeMs = Math.max(this.#levelMs - DRAIN_RATE * (elapsedMs - addedMs), 0);
    this.#levelMs = Math.min(levelBeforeMs + (1 - DRAIN_RATE) * addedMs, MAX_LEVEL_MS);
    this.#updatedAt = now;
    this.backlogMs += addedMs;

    if (this.#levelMs >= OVERLOADED_LEVEL_MS && now - this.#loggedAt >= LOG_INTERVAL_MS) {
      this.#loggedAt = now;
      this.#logger.warn({}, `overloaded: ${MESSAGE}`);
    }
  }
}
