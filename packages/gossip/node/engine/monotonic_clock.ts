/** Reads a clock that never jumps and, unlike `performance.now()`, is the same on all threads. */
export function monotonicMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}
