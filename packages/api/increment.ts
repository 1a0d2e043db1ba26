// Checks for the arguments of an increment, which a JavaScript caller can get wrong unnoticed.
import { invalidArgument } from "./errors.ts";

/** @throws {DndError} `invalid-argument` unless the amount is absent or a safe integer */
export function checkAmount(by: number | undefined): void {
  if (by !== undefined && !Number.isSafeInteger(by)) {
    const shown = typeof by === "number" ? String(by) : `the ${typeof by} "${String(by)}"`;
    throw invalidArgument(`Cannot increment by ${shown}: expected a safe integer`);
  }
}

/** Rejects `increment(key, 5)`, which would otherwise add 1. */
export function checkIncrementOptions(options: unknown): void {
  if (typeof options !== "object" || options === null) {
    const remedy = "pass the amount as an option, as in increment(key, { by: 5 })";
    throw invalidArgument(`Invalid options ${String(options)}: ${remedy}`);
  }
}
