// How large the messages of long work with one peer may be: hints, sessions, bulk copies and lists.
//
// A message is stored whole or not at all, and requests share the link's queue with it. It should
// therefore occupy the link only briefly. The limit adapts as TCP's congestion window does: it
// starts small, doubles while messages cross quickly, and falls when one is slow or lost.
import type { RpcName } from "@dnd/protocol";
import { MAX_MESSAGE_BYTES } from "../rpc/transport.ts";

const KIB = 1024;
const INITIAL_BYTES = 128 * KIB;

/** On a link that is merely slow, smaller messages would add overhead and gain nothing. */
const NARROW_BYTES = 16 * KIB;

/** Fits into one packet. */
const MIN_BYTES = KIB;

/** How much longer than the fastest message another may take to cross the link. */
const TARGET_MS = 400;

/** Doubling would return to the size that was lost at once, and each loss costs a timeout. */
const GROWTH_AFTER_LOSS = 1.03;

/** How long a measurement or a loss says anything about the link. */
const MEMORY_MS = 60_000;

const LINK_FAILURE_CODES: readonly unknown[] = ["timeout", "ETIMEDOUT", "ECONNRESET", "EPIPE"];

/** The RPCs that a budget measures, apart from paced reads. */
export const BUDGETED_RPCS: ReadonlySet<RpcName> = new Set([
  "GetDigests",
  "ListVersions",
  "Offer",
  "Repair",
  "Copy",
  "List",
  "Scan",
]);

/** A message of long work, from its request to its response. */
export interface MessageInFlight {
  /** @param serviceMs the time that the peer has spent on it, which says nothing about the link */
  succeed(responseBytes: number, serviceMs?: number): void;
  fail(error: unknown): void;
}

export class MessageBudget {
  #bytes = INITIAL_BYTES;
  #fastestMs = Infinity;
  #updatedAt = 0;
  #lostAt = -Infinity;
  /** The oldest comes first. */
  readonly #inFlight = new Set<{ startedAt: number }>();

  /** The size limit of the next message. A single entry may exceed it. */
  get bytes(): number {
    const isOutdated = performance.now() - this.#updatedAt > MEMORY_MS;
    return isOutdated ? Math.min(this.#bytes, INITIAL_BYTES) : this.#bytes;
  }

  /**
   * The size limit of a page of a list, a scan or the change feed. A page that one replica cuts
   * short wastes those of the others, so it shrinks only after a loss.
   */
  get pageBytes(): number {
    return this.mayNotPass({ size: MAX_MESSAGE_BYTES }) ? this.bytes : MAX_MESSAGE_BYTES;
  }

  /** Whether messages have been slow or lost, so that another peer would be a better source. */
  get isReduced(): boolean {
    return this.bytes < INITIAL_BYTES;
  }

  /** How many messages to keep in flight. On a narrow link, a second only lengthens the queue. */
  get concurrency(): number {
    return this.bytes > 2 * NARROW_BYTES ? 2 : 1;
  }

  /** The age of the oldest message in flight, or 0. One that outlasts its timeout is moving. */
  get longestInFlightMs(): number {
    const [oldest] = this.#inFlight;
    return oldest === undefined ? 0 : performance.now() - oldest.startedAt;
  }

  /** Whether a value may be too large for the link, so that all others should go first. */
  mayNotPass({ size = 0 }: { size?: number | undefined }): boolean {
    return size > this.bytes && this.#hasRecentLoss;
  }

  /** Starts to measure an RPC. The caller must report how it ends. */
  begin(name: RpcName, requestBytes: number): MessageInFlight {
    const message = { startedAt: performance.now() };
    // The size of a lost response is unknown.
    const expectedBytes = name === "Repair" ? requestBytes : this.bytes;
    this.#inFlight.add(message);

    return {
      succeed: (responseBytes, serviceMs = 0) => {
        this.#inFlight.delete(message);
        const linkMs = performance.now() - message.startedAt - serviceMs;
        this.#adapt(requestBytes + responseBytes, Math.max(linkMs, 1));
      },
      fail: (error) => {
        this.#inFlight.delete(message);
        if (isLinkFailure(error)) {
          this.#lostAt = performance.now();
          this.#set(Math.min(this.bytes, expectedBytes / 4));
        }
      },
    };
  }

  get #hasRecentLoss(): boolean {
    return performance.now() - this.#lostAt < MEMORY_MS;
  }

  #adapt(bytes: number, linkMs: number): void {
    this.#fastestMs = Math.min(this.#fastestMs, linkMs);
    const fitting = Math.max((bytes * (this.#fastestMs + TARGET_MS)) / linkMs, NARROW_BYTES);
    if (fitting < bytes) {
      this.#set(Math.min(this.bytes, fitting));
      return;
    }

    const ceiling = this.#hasRecentLoss ? GROWTH_AFTER_LOSS * this.bytes : Infinity;
    this.#set(Math.max(this.bytes, Math.min(2 * bytes, fitting, ceiling)));
  }

  #set(bytes: number): void {
    this.#bytes = Math.min(Math.max(Math.floor(bytes), MIN_BYTES), MAX_MESSAGE_BYTES);
    this.#updatedAt = performance.now();
  }
}

/** Whether a message was sent and then lost, to silence or to a broken connection. */
export function isLinkFailure(error: unknown): boolean {
  return LINK_FAILURE_CODES.includes((error as { code?: unknown } | undefined)?.code);
}
