// Node.js reports nothing until a write has been flushed completely. A client that reads a large
// response promptly would therefore look the same as one that does not read at all.
import { Readable } from "node:stream";
import type { Lease } from "./byte_budget.ts";

/** A client has made progress each time it has read this much. */
export const PROGRESS_BYTES = 1024 * 1024;

/** Streams a response body in slices, and restarts the wait of its lease with each of them. */
export function trackProgress(body: Buffer, lease: Lease): Readable {
  function* slices(): Generator<Buffer, void> {
    for (let start = 0; start < body.length; start += PROGRESS_BYTES) {
      lease.stopWaiting();
      lease.startWaiting();
      yield body.subarray(start, start + PROGRESS_BYTES);
    }
  }
  return Readable.from(slices(), { objectMode: false });
}
