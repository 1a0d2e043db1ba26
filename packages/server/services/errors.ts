import { DndError, hasCode, invalidArgument } from "@dnd/api";

/** A miss is an ordinary result, so its error does without the cost of a stack trace. */
export function keyNotFoundError(key: string): DndError {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  const error = new DndError("not-found", `Key ${JSON.stringify(key)} not found`);
  Error.stackTraceLimit = stackTraceLimit;
  return error;
}

/** Returns an error of the HTTP API as it is. Anything unexpected gets the code `internal`. */
export function toDndError(error: unknown): DndError {
  if (error instanceof DndError && error.status !== 0) {
    return error;
  }
  if (hasCode(error, "invalid-value", "invalid-entry")) {
    return invalidArgument((error as Error).message, error);
  }
  return new DndError("internal", "Internal error", { cause: error });
}
