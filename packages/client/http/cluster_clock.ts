// The tag that makes a write safe to repeat contains a time: an update gets a UUIDv7, and an
// unconditional write a timestamp. That time decides versions and TTLs, so it comes from the header
// `Dnd-Time` of the nodes' responses, and advances with the monotonic clock. The client's own wall
// clock serves only to notice that the monotonic one has stood still, as on a suspended machine.
//
// A node reads its clock at some moment of the round trip, so a response only bounds the time. The
// client keeps the intersection of those bounds, and uses the lower one.
import type { RepeatTag, TimeBounds } from "@dnd/api";
import { performance } from "@dnd/async";
import { Lanes } from "./failover/lanes.ts";

const MAX_SAMPLE_AGE_MS = 300_000;
const MIN_STEP_MS = 1_000;

/** How fast ordinary clocks can drift apart. */
const MAX_DRIFT = 1e-4;

/** If the bounds are further apart, the process may have been busy while the response waited. */
const PRECISION_MS = 100;

/** A timestamp may lag by this much, and may shorten a TTL by this share. */
const MAX_LAG_MS = 1_000;
const MAX_LAG_SHARE_OF_TTL = 0.1;

/** The cluster's time, as a client knows it. */
export class ClusterClock {
  readonly lanes: Lanes = new Lanes();
  /** Bounds the cluster's time minus the monotonic clock. Undefined while no node sends a time. */
  #offset: TimeBounds | undefined;
  /** Whether the bounds stem from a single round trip, so that another may well narrow them. */
  #isFirstGuess = false;
  #sampledAt = -Infinity;
  #sampledAtWallTime = 0;
  /** The next timestamp must exceed this one, which is in microseconds. */
  #lastTimestamp = 0;

  /** Whether the client needs another response before it tags a write. */
  get isStale(): boolean {
    const isOld = performance.now() - this.#sampledAt > MAX_SAMPLE_AGE_MS;
    return isOld || this.#hasStepped || (this.#isFirstGuess && this.#uncertaintyMs > PRECISION_MS);
  }

  get #hasStepped(): boolean {
    const ageMs = performance.now() - this.#sampledAt;
    return Math.abs(Date.now() - this.#sampledAtWallTime - ageMs) > MIN_STEP_MS;
  }

  get #uncertaintyMs(): number {
    return this.#offset === undefined ? Infinity : this.#offset.maxMs - this.#offset.minMs;
  }

  /**
   * Records the header `Dnd-Time` of a response that has just arrived. A node that doubts its clock
   * sends none, which says nothing about the others.
   *
   * @param sentAt when its request was sent, by the monotonic clock
   */
  addSample(header: string | null, sentAt: number): void {
    const timeMs = Number(header);
    if (!(timeMs > 0 && Number.isSafeInteger(timeMs * 1000))) {
      return;
    }

    const now = performance.now();
    const sample = { minMs: timeMs - now, maxMs: timeMs + 1 - sentAt };
    const known = this.#hasStepped ? undefined : this.#offset;
    const clamp = (offsetMs: number) => Math.min(Math.max(offsetMs, sample.minMs), sample.maxMs);
    if (known === undefined || gapBetween(known, sample) > PRECISION_MS) {
      // Start again, because one of the clocks has jumped.
      this.#offset = sample;
      this.#isFirstGuess = true;
    } else {
      const driftMs = (now - this.#sampledAt) * MAX_DRIFT;
      this.#offset = { minMs: clamp(known.minMs - driftMs), maxMs: clamp(known.maxMs + driftMs) };
      this.#isFirstGuess &&= sentAt < this.#sampledAt;
    }
    this.#markSampled();
  }

  /** Returns the cluster's present time, or undefined if it is not known. */
  now(): TimeBounds | undefined {
    if (this.#offset === undefined || this.#hasStepped) {
      return undefined;
    }
    const now = performance.now();
    return { minMs: now + this.#offset.minMs, maxMs: now + this.#offset.maxMs };
  }

  /** Records that no node has told the time, so that writes go on without asking for it. */
  recordNoTime(): void {
    this.#offset = undefined;
    this.#isFirstGuess = false;
    this.#markSampled();
  }

  /**
   * Returns the tag of an unconditional write, or undefined if the time is not known well enough to
   * date it. The node then does that.
   */
  createTimestamp(ttlMs: number = Infinity): RepeatTag | undefined {
    const maxLagMs = Math.min(MAX_LAG_MS, Math.max(ttlMs * MAX_LAG_SHARE_OF_TTL, PRECISION_MS));
    if (this.#offset === undefined || this.#uncertaintyMs > maxLagMs) {
      return undefined;
    }
    const nowMs = performance.now() + this.#offset.minMs;
    // Disregard a previous timestamp that is far ahead. It stems from a wrong clock.
    const earliest = this.#lastTimestamp / 1000 < nowMs + MAX_LAG_MS ? this.#lastTimestamp + 1 : 0;
    this.#lastTimestamp = Math.max(Math.floor(nowMs * 1000), earliest);
    return { timestamp: this.#lastTimestamp };
  }

  /** Returns the tag of an update, or undefined if the time is not known. It dates nothing. */
  createIdempotencyKey(): RepeatTag | undefined {
    if (this.#offset === undefined) {
      return undefined;
    }
    return this.lanes.acquire(Math.floor(performance.now() + this.#offset.minMs));
  }

  #markSampled(): void {
    this.#sampledAt = performance.now();
    this.#sampledAtWallTime = Date.now();
  }
}

function gapBetween(a: TimeBounds, b: TimeBounds): number {
  return Math.max(a.minMs - b.maxMs, b.minMs - a.maxMs);
}
