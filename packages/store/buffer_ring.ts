/**
 * Reuses a few large buffers in turn. If each file of a store got a new one, V8 would run a full
 * garbage collection every few files, which takes far longer than reading and verifying them.
 */
export class BufferRing {
  readonly #buffers: Buffer[];

  constructor(count: number) {
    this.#buffers = Array.from({ length: count }, () => Buffer.alloc(0));
  }

  /** Returns an uninitialized buffer. The ring reuses its memory after `count` further calls. */
  next(bytes: number): Buffer {
    const oldest = this.#buffers.shift();
    const buffer =
      oldest !== undefined && oldest.length >= bytes ? oldest : Buffer.allocUnsafe(bytes);
    this.#buffers.push(buffer);
    return buffer.subarray(0, bytes);
  }
}
