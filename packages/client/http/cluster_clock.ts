// The tag that makes a write safe to repeat contains a time: an update gets a UUIDv7, and an
// unconditional write a timestamp. That time decides versions and TTLs, so it comes from the header
// `Dnd-Time` of the nodes' responses, and advances with the monotonic clock. The client's own wall
// clock serves only to notice that the monotonic one has stood still, as on a suspended machine.
import { MAX_TAG_LEAD_MS, type RepeatTag } from "@dnd/api";
import { performance } from "@dnd/async";

/** Ordinary clocks drift apart by up to 30 ms in this time. */
const MAX_SAMPLE_AGE_MS = 300_000;
const MIN_STEP_MS = 1_000;

/** The random bits of a UUID end with a counter, which starts low enough not to overflow. */
const COUNTER_DIGITS = 8;

/** The cluster's time, as a client knows it. */
export class ClusterClock {
  /** The cluster's time minus the monotonic clock. Undefined while the nodes send no time. */
  #offsetMs: number | undefined;
  #sampledAt = -Infinity;
  #sampledAtWallTime = 0;
  /** The next timestamp must exceed this one, which is in microseconds. */
  #lastTimestamp = 0;
  #uuid = { timeMs: 0, prefix: "", counter: 0 };

  /** Whether the nodes accept tags, as of their latest response. */
  get acceptsTags(): boolean {
    return this.#offsetMs !== undefined;
  }

  /** Whether the client needs another response before it tags a write. */
  get isStale(): boolean {
    const ageMs = performance.now() - this.#sampledAt;
    const stepMs = Date.now() - this.#sampledAtWallTime - ageMs;
    return ageMs > MAX_SAMPLE_AGE_MS || Math.abs(stepMs) > MIN_STEP_MS;
  }

  /**
   * Records the header `Dnd-Time` of a response that has just arrived.
   *
   * @param sentAt when its request was sent, by the monotonic clock
   */
  addSample(header: string | null, sentAt: number): void {
    const now = performance.now();
    const timeMs = Number(header);
    this.#sampledAt = now;
    this.#sampledAtWallTime = Date.now();
    if (!(timeMs > 0 && Number.isSafeInteger(timeMs * 1000))) {
      this.#offsetMs = undefined;
      return;
    }

    // The node has read its clock at some moment of the round trip. Change the offset only as far
    // as that requires, so that a slow response does not spoil the precision of a fast one.
    const [min, max] = [timeMs - now, timeMs + 1 - sentAt];
    this.#offsetMs = Math.min(Math.max(this.#offsetMs ?? min, min), max);
  }

  /** Makes later timestamps exceed the time of a version that a node has chosen for this client. */
  advancePast(versionTimeMs: number): void {
    this.#lastTimestamp = Math.max(this.#lastTimestamp, Math.ceil(versionTimeMs * 1000) + 1);
  }

  /** Returns a new tag, or undefined if the nodes accept none. */
  createTag(kind: "write" | "update"): RepeatTag | undefined {
    if (this.#offsetMs === undefined) {
      return undefined;
    }
    const nowMs = performance.now() + this.#offsetMs;
    return kind === "write"
      ? { timestamp: this.#nextTimestamp(nowMs) }
      : { idempotencyKey: this.#nextUuid(Math.floor(nowMs)) };
  }

  #nextTimestamp(nowMs: number): number {
    // Disregard a previous timestamp that the nodes would refuse. It stems from a wrong clock, and
    // would make every later write fall back.
    const isPlausible = this.#lastTimestamp / 1000 < nowMs + MAX_TAG_LEAD_MS;
    const earliest = isPlausible ? this.#lastTimestamp + 1 : 0;
    this.#lastTimestamp = Math.max(Math.floor(nowMs * 1000), earliest);
    return this.#lastTimestamp;
  }

  /** Counts up from random bits within each millisecond (RFC 9562, section 6.2, method 2). */
  #nextUuid(timeMs: number): string {
    if (timeMs !== this.#uuid.timeMs) {
      const [a = 0, b = 0, c = 0] = crypto.getRandomValues(new Uint32Array(3));
      const time = hex(timeMs, 12);
      const [version, variant] = [0x7000 | (a & 0xfff), 0x8000 | (a >>> 18)];
      const groups = [time.slice(0, 8), time.slice(8), hex(version, 4), hex(variant, 4)];
      this.#uuid = { timeMs, prefix: `${groups.join("-")}-${hex(b >>> 16, 4)}`, counter: c >>> 1 };
    }
    return this.#uuid.prefix + hex(this.#uuid.counter++, COUNTER_DIGITS);
  }
}

function hex(value: number, digits: number): string {
  return value.toString(16).padStart(digits, "0");
}
