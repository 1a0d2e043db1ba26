// An APPEND must cost as much as its suffix, so it cannot copy the value. The versions of a string
// share the original bytes and one growing buffer of suffixes, and differ only in their length.
// Appending to an older version overwrites the newer ones. That is safe, because only a script or a
// transaction that has failed returns to an older version, and it discards the newer ones.

export class AppendedString {
  readonly length: number;
  readonly #shared: { readonly head: Uint8Array; tail: Uint8Array };

  constructor(previous: Uint8Array | AppendedString, suffix: Uint8Array) {
    this.length = previous.length + suffix.length;
    this.#shared =
      #shared in previous ? previous.#shared : { head: previous, tail: new Uint8Array() };

    const { head, tail } = this.#shared;
    if (this.length > head.length + tail.length) {
      this.#shared.tail = Buffer.concat([tail], 2 * tail.length + suffix.length);
    }
    this.#shared.tail.set(suffix, previous.length - head.length);
  }

  /** Returns a copy of a range. The offsets must not be negative. */
  subarray(start: number = 0, end: number = this.length): Uint8Array {
    const { head, tail } = this.#shared;
    const inTail = (offset: number) => Math.max(0, Math.min(offset, this.length) - head.length);
    return Buffer.concat([head.subarray(start, end), tail.subarray(inTail(start), inTail(end))]);
  }
}
