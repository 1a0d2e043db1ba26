// What the clients of a node are doing: its busiest keys and its slow operations. The HTTP API, the
// Redis ports and the embedded API all report here.
import { MAX_KEY_BYTES } from "@dnd/api";
import { clearTimeout, performance, setTimeout } from "@dnd/async";
import type { Messages } from "@dnd/protocol";
import type { Logger } from "../../options.ts";
import { BusyKeys } from "./busy_keys.ts";
import { OverloadDetector } from "./overload.ts";
import { MAX_SLOW_OPERATIONS, selectSlowest, selectSlowOperations } from "./slowest.ts";
import type { Trace } from "./trace.ts";

/** A request that waits for this long, in a queue or in a socket, shows a backlog. */
export const BACKLOG_WAIT_MS = 1_000;

/** With this many updates ahead of it, an update is slowed even by sharing their round. */
const LONG_QUEUE = 16;

/** An update that takes this long once it has its turn would be slow without any contention. */
const SLOW_ROUND_MS = 100;

/** The first slow operation waits this long for others, so that the summary shows their rate. */
const MIN_SUMMARY_MS = 5_000;

const SUMMARY_INTERVAL_MS = 60_000;

/** What only SLOWLOG shows of an operation. It is not sent to other nodes. */
interface RedisDetails {
  clientName?: string | undefined;
  scriptSha?: string | undefined;
}

/** What has held up a slow operation, if it is one of the causes that its name shows. */
type Cause = "intent" | "contention" | undefined;

/** A slow operation. Its `id` counts up from 0. */
type SlowEntry = Messages["SlowOperation"] & RedisDetails & { id: number; cause: Cause };

/** An operation that has ended. */
type Outcome = Pick<Trace, "command" | "key" | "sizeBytes" | "queuedMs"> &
  Partial<Pick<Trace, "queuePosition" | "conflictMs" | "intentWaitMs">> &
  Pick<RedisDetails, "scriptSha">;

/** Who has sent an operation. */
export interface Origin extends Pick<RedisDetails, "clientName"> {
  api: "http" | "redis" | "embedded";
  client: string;
}

export class Activity {
  readonly overload: OverloadDetector;
  readonly slowThresholdMs: number;
  readonly #logger: Logger;
  readonly #reads = new BusyKeys();
  readonly #writes = new BusyKeys();
  #slowOperations: SlowEntry[] = [];
  #slowest: SlowEntry[] = [];
  #nextId = 0;
  /** The slow operations that the log has yet to mention. */
  #unlogged: { count: number; slowest: SlowEntry; timer: NodeJS.Timeout } | undefined;
  #loggedAt = -Infinity;

  constructor(slowThresholdMs: number, logger: Logger) {
    this.slowThresholdMs = slowThresholdMs;
    this.#logger = logger;
    this.overload = new OverloadDetector(logger);
  }

  /** Newest first. */
  get slowOperations(): readonly SlowEntry[] {
    return this.#slowOperations;
  }

  /** Answers the `GetActivity` RPC. */
  report(): Messages["GetActivityResponse"] {
    const [reads = [], writes = []] = [this.#reads, this.#writes].map((keys) =>
      keys.list().map(({ key, count }) => ({ key: toValidKey(key), count })),
    );
    const kept = selectSlowOperations([...new Set([...this.#slowOperations, ...this.#slowest])]);
    const slowOperations = kept.map((each) => ({ ...each, command: nameOf(each) }));
    return { reads, writes, slowOperations };
  }

  countKey(key: string, isRead: boolean): void {
    if (key.length <= MAX_KEY_BYTES) {
      (isRead ? this.#reads : this.#writes).record(key);
    }
  }

  /** Whether {@linkcode record} would keep an operation. Most need not even be described. */
  isNotable(durationMs: number): boolean {
    return durationMs >= Math.min(this.slowThresholdMs, BACKLOG_WAIT_MS);
  }

  record(outcome: Outcome, origin: Origin, durationMs: number): void {
    const {
      command,
      key,
      scriptSha,
      sizeBytes,
      queuedMs,
      conflictMs = 0,
      intentWaitMs = 0,
    } = outcome;
    // A conflict with another node does not show that this one has too much to do.
    if (queuedMs - conflictMs >= BACKLOG_WAIT_MS) {
      this.overload.recordBacklog();
    }
    if (durationMs < this.slowThresholdMs) {
      return;
    }

    const entry: SlowEntry = {
      id: this.#nextId++,
      timeMs: Date.now(),
      ...origin,
      command,
      key: key && toValidKey(key),
      scriptSha,
      sizeBytes,
      durationMs,
      queuedMs: Math.min(Math.max(queuedMs, intentWaitMs), durationMs),
      cause: causeOf(outcome, durationMs),
    };
    this.#slowOperations.unshift(entry);
    this.#slowOperations.splice(MAX_SLOW_OPERATIONS);
    this.#slowest = selectSlowest([entry, ...this.#slowest]);
    this.#addToSummary(entry);
  }

  clearSlowOperations(): void {
    this.#slowOperations = [];
    this.#slowest = [];
  }

  close(): void {
    clearTimeout(this.#unlogged?.timer);
  }

  #addToSummary(entry: SlowEntry): void {
    if (this.#unlogged === undefined) {
      const dueInMs = this.#loggedAt + SUMMARY_INTERVAL_MS - performance.now();
      const timer = setTimeout(() => this.#logSummary(), Math.max(dueInMs, MIN_SUMMARY_MS));
      this.#unlogged = { count: 0, slowest: entry, timer: timer.unref() };
    }
    this.#unlogged.count++;
    if (entry.durationMs > this.#unlogged.slowest.durationMs) {
      this.#unlogged.slowest = entry;
    }
  }

  #logSummary(): void {
    if (this.#unlogged === undefined) {
      return;
    }
    const { count, slowest } = this.#unlogged;
    this.#unlogged = undefined;
    this.#loggedAt = performance.now();

    // The logger redacts a key that is in quotes.
    const { key, client, durationMs, queuedMs } = slowest;
    const command = nameOf(slowest);
    const subject = key === undefined ? command : `${command} ${JSON.stringify(key)}`;
    this.#logger.info(
      { count },
      `slow operations: ${count} took over ${this.slowThresholdMs} ms. The slowest, ${subject} ` +
        `from ${client}, took ${durationMs.toFixed()} ms, and was queued for ` +
        `${queuedMs.toFixed()} ms. Run \`dnd top\` to list them`,
    );
  }
}

function causeOf(outcome: Outcome, durationMs: number): Cause {
  if ((outcome.intentWaitMs ?? 0) > durationMs / 2) {
    return "intent";
  }
  return isContended(outcome, durationMs) ? "contention" : undefined;
}

/**
 * Whether other updates of its key explain an operation's duration. Meeting a few is not enough:
 * on a slow disk, updates overlap because they are slow, and clients add repeats of them.
 */
function isContended(outcome: Outcome, durationMs: number): boolean {
  const { queuedMs, queuePosition = 0, conflictMs = 0 } = outcome;
  const waitedMs = queuePosition > 0 ? queuedMs : conflictMs;
  const isRoundFast = durationMs - queuedMs < SLOW_ROUND_MS;
  return queuePosition >= LONG_QUEUE || (isRoundFast && waitedMs > durationMs / 2);
}

/** SLOWLOG does not use this name, because Redis tools expect that of a command. */
function nameOf({ command, cause }: SlowEntry): string {
  switch (cause) {
    case "intent":
      return `${command} (behind a transaction's lock)`;
    case "contention":
      return `contended ${command}`;
    case undefined:
      return command;
  }
}

/** The key of a failed operation may be too long, or have lone surrogates. */
function toValidKey(key: string): string {
  return Buffer.from(key.slice(0, MAX_KEY_BYTES)).toString();
}
