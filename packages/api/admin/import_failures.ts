import { DndError } from "../errors.ts";
import type { ImportResult } from "./admin.ts";

/** An import lists this many failed lines, and only counts the rest. */
const MAX_LISTED_FAILURES = 1000;

/** Adds a failed line to the result of an import. Lines must be added in order. */
export function addImportFailure(
  result: ImportResult,
  failure: ImportResult["failed"][number],
): void {
  if (result.failed.length < MAX_LISTED_FAILURES) {
    result.failed.push(failure);
  } else {
    result.omittedFailures = (result.omittedFailures ?? 0) + 1;
  }
}

/** Adds what an import has stored to an error about its input. Other errors are unchanged. */
export function withImportProgress(error: unknown, { imported }: ImportResult): unknown {
  if (!(error instanceof DndError) || error.code !== "invalid-argument") {
    return error;
  }
  return new DndError(error.code, `${error.message} (${imported} entries were imported)`, {
    outcome: imported > 0 ? "partial" : "not-applied",
    cause: error,
  });
}
