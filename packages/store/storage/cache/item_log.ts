// The memory of the cache: a log of large buffers, called *segments*, outside the JavaScript heap.
// Millions of objects on the heap would take twice the memory, and slow down every full collection.
//
// Items are appended to one segment, the *head*. When that is full, a hand moves on through the
// segments, as in the CLOCK algorithm (Corbató, 1968). It *sweeps* the next one: the items that
// stay move to its start, and it becomes the head. How full the log is decides what is removed.
import { ALIGNMENT_BYTES, FIELD, FLAG, flagsOf, headerBytesOf, itemBytesOf } from "./item.ts";
import { tryAllocate } from "./try_allocate.ts";

/** The largest segment. It bounds how long the sweep of one segment blocks the event loop. */
const MAX_SEGMENT_BYTES = 256 * 1024;
const MIN_SEGMENT_COUNT = 16;

/** An address has 32 bits, of which these give the position in a segment, in units of 8 bytes. */
const POSITION_BITS = Math.log2(MAX_SEGMENT_BYTES / ALIGNMENT_BYTES);

/** The most sweeps for one allocation. The last of them also removes recently used items. */
const MAX_SWEEPS = 16;

/** A segment is skipped unless a sweep could free this fraction of it. */
const MIN_GAIN = 1 / 8;

/** From this fraction of the log on, the cache admits items selectively. */
const FULL = 0.8;

/** From this fraction on, every sweep evicts items. */
const OVERFULL = 0.85;

/** The location of an item. It changes only in a sweep, and is never 0. */
export type Address = number;

/** What a sweep removes: only garbage, also unused values, or also unused headers. */
type Pressure = "none" | "values" | "headers";

interface Usage {
  /** The size of the items that are not garbage. */
  liveBytes: number;
  /** The part of that which headers from the index take. */
  headerBytes: number;
}

interface Segment extends Usage {
  readonly index: number;
  readonly buffer: Buffer;
  /** Where the next item goes. */
  end: number;
}

/** What a sweep asks of the log's owner, and reports to it. */
export interface SweepHooks {
  /** Whether an unused item loses only its value, and keeps a header from the index. */
  sparesHeaders(): boolean;
  /** Called once the item is at its new address. */
  onMove(from: Address, to: Address): void;
  /** Called while the item can still be read. */
  onEvict(address: Address): void;
}

export class ItemLog {
  readonly capacityBytes: number;
  /** The number of items with a header from the index. */
  headerCount = 0;
  readonly #segmentBytes: number;
  readonly #hooks: SweepHooks;
  readonly #total: Usage = { liveBytes: 0, headerBytes: 0 };
  readonly #segments: Segment[] = [];
  #head: Segment | undefined;
  /** The index of the next segment to sweep. */
  #hand = 0;

  constructor(maxBytes: number, hooks: SweepHooks) {
    const units = Math.floor(maxBytes / MIN_SEGMENT_COUNT / ALIGNMENT_BYTES);
    this.#segmentBytes = Math.min(Math.max(units, 1) * ALIGNMENT_BYTES, MAX_SEGMENT_BYTES);
    this.capacityBytes = maxBytes - (maxBytes % this.#segmentBytes);
    this.#hooks = hooks;
  }

  get allocatedBytes(): number {
    return this.#segments.length * this.#segmentBytes;
  }

  get headerBytes(): number {
    return this.#total.headerBytes;
  }

  /** How many more bytes of items fit before they would soon displace others. */
  get roomBytes(): number {
    return Math.max(FULL * this.capacityBytes - this.#total.liveBytes, 0);
  }

  bufferOf(address: Address): Buffer {
    return this.#segmentOf(address).buffer;
  }

  /** Returns the position of an item in its buffer. */
  startOf(address: Address): number {
    return ((address - 1) & (2 ** POSITION_BITS - 1)) * ALIGNMENT_BYTES;
  }

  /** Makes room for an item, which the caller must write and then pass to {@linkcode add}. */
  allocate(bytes: number): Address | undefined {
    if (bytes > this.#segmentBytes) {
      return undefined;
    }

    for (let sweepCount = 0; sweepCount <= MAX_SWEEPS; sweepCount++) {
      const head = this.#head;
      if (head !== undefined && head.end + bytes <= this.#segmentBytes) {
        const address = addressOf(head, head.end);
        head.end += bytes;
        return address;
      }

      // Reuse garbage before taking more memory, or a few changing keys would fill the whole log.
      const isMostlyGarbage = this.#total.liveBytes < this.allocatedBytes / 2;
      if (this.allocatedBytes < this.capacityBytes && (!isMostlyGarbage || sweepCount > 0)) {
        if (!this.#grow()) {
          return undefined;
        }
      } else if (sweepCount < MAX_SWEEPS) {
        this.#sweepNext(bytes, { sparesUsed: sweepCount < MAX_SWEEPS - 1 });
      }
    }
    return undefined;
  }

  /** Adds the size of a written item to the live bytes of its segment. */
  add(address: Address): void {
    this.#count(this.#segmentOf(address), this.startOf(address), 1);
  }

  /** Turns an item into garbage. Until the next `allocate`, the caller may write it again. */
  remove(address: Address): void {
    const segment = this.#segmentOf(address);
    const start = this.startOf(address);
    this.#count(segment, start, -1);
    segment.buffer.writeUInt16LE(FLAG.garbage, start + FIELD.flags);
  }

  /** Removes all items. It keeps the buffers, which would be freed too late for the limit. */
  clear(): void {
    for (const usage of [this.#total, ...this.#segments]) {
      usage.liveBytes = 0;
      usage.headerBytes = 0;
    }
    this.#segments.forEach((segment) => (segment.end = 0));
    this.headerCount = 0;
  }

  /** Like {@linkcode clear}, and gives up the memory. */
  release(): void {
    this.clear();
    this.#segments.length = 0;
    this.#head = undefined;
    this.#hand = 0;
  }

  #segmentOf(address: Address): Segment {
    return this.#segments[(address - 1) >>> POSITION_BITS] as Segment;
  }

  #count(segment: Segment, start: number, sign: 1 | -1): void {
    const liveBytes = sign * itemBytesOf(segment.buffer, start);
    const headerBytes = sign * headerBytesOf(segment.buffer, start);
    segment.liveBytes += liveBytes;
    segment.headerBytes += headerBytes;
    this.#total.liveBytes += liveBytes;
    this.#total.headerBytes += headerBytes;
    this.headerCount += Math.sign(headerBytes);
  }

  /** Takes a segment that `clear` has emptied, or else more memory. Returns whether it could. */
  #grow(): boolean {
    this.#head = this.#segments.find(({ end }) => end === 0);
    if (this.#head !== undefined) {
      return true;
    }

    const buffer = tryAllocate(() => Buffer.allocUnsafeSlow(this.#segmentBytes));
    if (buffer === undefined) {
      return false;
    }
    this.#head = { index: this.#segments.length, buffer, end: 0, liveBytes: 0, headerBytes: 0 };
    this.#segments.push(this.#head);
    return true;
  }

  /** Sweeps the next segment in which that could make room, with the least pressure that could. */
  #sweepNext(bytes: number, { sparesUsed }: { sparesUsed: boolean }): void {
    const maxKeptBytes = this.#segmentBytes - Math.max(bytes, MIN_GAIN * this.#segmentBytes);

    for (const pressure of this.#allowedPressures()) {
      for (let count = 0; count < this.#segments.length; count++) {
        const segment = this.#segments[this.#hand] as Segment;
        this.#hand = (this.#hand + 1) % this.#segments.length;
        if (minKeptBytes(segment, pressure) <= maxKeptBytes) {
          this.#sweep(segment, pressure, sparesUsed);
          return;
        }
      }
    }
  }

  #allowedPressures(): Pressure[] {
    const underLoad = this.#hooks.sparesHeaders() ? "values" : "headers";
    if (this.#total.liveBytes >= OVERFULL * this.capacityBytes) {
      return [underLoad];
    }
    return this.allocatedBytes < this.capacityBytes ? ["none"] : ["none", underLoad];
  }

  #sweep(segment: Segment, pressure: Pressure, sparesUsed: boolean): void {
    const { buffer } = segment;
    let end = 0;

    for (let start = 0, next = 0; start < segment.end; start = next) {
      next = start + itemBytesOf(buffer, start);
      if ((flagsOf(buffer, start) & FLAG.garbage) !== 0) {
        continue;
      }
      if (pressure !== "none" && !this.#age(segment, start, pressure, sparesUsed)) {
        continue;
      }

      const bytes = itemBytesOf(buffer, start);
      if (end < start) {
        buffer.copyWithin(end, start, start + bytes);
        this.#hooks.onMove(addressOf(segment, start), addressOf(segment, end));
      }
      end += bytes;
    }

    segment.end = end;
    this.#head = segment;
  }

  /** Clears the `used` flag, or else evicts the value or the item. Returns whether it stays. */
  #age(segment: Segment, start: number, pressure: Pressure, sparesUsed: boolean): boolean {
    const { buffer } = segment;
    const flags = flagsOf(buffer, start);
    const agedFlags = flags & ~FLAG.used;
    if (sparesUsed && (flags & FLAG.used) !== 0) {
      buffer.writeUInt16LE(agedFlags, start + FIELD.flags);
      return true;
    }

    const keptBytes = pressure === "values" ? headerBytesOf(buffer, start) : 0;
    this.#count(segment, start, -1);
    if (keptBytes === 0) {
      this.#hooks.onEvict(addressOf(segment, start));
      return false;
    }

    buffer.writeUInt16LE(agedFlags & ~FLAG.hasContent, start + FIELD.flags);
    buffer.writeUInt16LE(keptBytes, start + FIELD.itemBytes);
    this.#count(segment, start, 1);
    return true;
  }
}

function minKeptBytes({ liveBytes, headerBytes }: Usage, pressure: Pressure): number {
  if (pressure === "none") {
    return liveBytes;
  }
  return pressure === "values" ? headerBytes : 0;
}

function addressOf({ index }: Segment, start: number): Address {
  return index * 2 ** POSITION_BITS + start / ALIGNMENT_BYTES + 1;
}
