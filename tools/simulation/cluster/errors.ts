// Faults make operations fail all the time, and a node survives any error by retrying or by asking
// another replica. A programming error would therefore pass for one more fault, unless the
// simulator tells them apart wherever it sees an error.
import { DndError } from "@dnd/api";
import { endSimulation } from "../virtual_time.ts";

const PROGRAMMING_ERRORS = [TypeError, RangeError, ReferenceError, SyntaxError];

/** The error of a simulated disk, or of a node that is down. */
export class InjectedFault extends Error {}

/** Ends the simulation if an error or one of its causes is a programming error. */
export function assertNoProgrammingError(error: unknown): void {
  for (let cause = error; cause instanceof Error; cause = cause.cause) {
    if (PROGRAMMING_ERRORS.some((type) => cause instanceof type)) {
      endSimulation(cause);
    }
  }
}

/** Ends the simulation unless a fault explains the error of a request. */
export function tolerateFault(error: unknown): void {
  assertNoProgrammingError(error);
  if (!(error instanceof DndError || error instanceof InjectedFault)) {
    endSimulation(error);
  }
}
