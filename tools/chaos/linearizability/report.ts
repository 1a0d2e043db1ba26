import { EXIT_NO_VERDICT } from "@dnd/harness";
import type { Recovery } from "../recovery/check.ts";
import type { Operation } from "./history.ts";
import type { Verdict } from "./porcupine.ts";
import { OPERATION_TYPES, OUTCOMES } from "./requests.ts";

/** A history of failures is trivially linearizable, so each type of operation must succeed. */
const MIN_SUCCESSES_PER_TYPE = 10;

const EXIT_VIOLATION = 1;

/** Prints the result and returns the exit code. */
export function report(
  operations: readonly Operation[],
  verdict: Verdict,
  recovery: Recovery,
): number {
  const exitCode = reportHistory(operations, verdict);
  console.log(`The cluster was ${recovery.description}`);
  return recovery.hasRecovered ? exitCode : EXIT_VIOLATION;
}

/** Like {@linkcode report}, for an experiment without a recovery check. */
export function reportHistory(operations: readonly Operation[], verdict: Verdict): number {
  const count = (type: string, outcome: string) =>
    operations.filter((other) => other.type === type && other.outcome === outcome).length;
  const row = (type: string) =>
    Object.fromEntries(OUTCOMES.map((outcome) => [outcome, count(type, outcome)]));
  console.table(Object.fromEntries(OPERATION_TYPES.map((type) => [type, row(type)])));

  const { keys, violations, undecided } = verdict;
  if (violations.length > 0) {
    for (const { key, timeline } of violations) {
      console.log(`${key}: ${timeline}`);
    }

    console.log(`NOT linearizable: violations on ${violations.length} of ${keys} keys`);
    return EXIT_VIOLATION;
  }

  if (undecided.length > 0) {
    console.log(`Inconclusive: Porcupine timed out on ${undecided.join(", ")}`);
    return EXIT_NO_VERDICT;
  }

  if (OPERATION_TYPES.some((type) => count(type, "ok") < MIN_SUCCESSES_PER_TYPE)) {
    console.log("Inconclusive: too few operations succeeded. Check the logs");
    return EXIT_NO_VERDICT;
  }

  console.log(`Linearizable: ${operations.length} operations on ${keys} keys`);
  return 0;
}
