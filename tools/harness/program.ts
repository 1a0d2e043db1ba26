// What the programs that check or measure a cluster have in common.
import process from "node:process";

/** The exit code of a program that reached no verdict. A failed check exits with 1. */
export const EXIT_NO_VERDICT = 2;

/** Runs a program, which returns its exit code. A `RangeError` reports an invalid argument. */
export async function runProgram(main: () => Promise<number | void>): Promise<void> {
  // Exit explicitly, so that the exit handlers kill the nodes and remove their data.
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) {
    process.on(signal, () => process.exit(EXIT_NO_VERDICT));
  }

  try {
    process.exitCode = (await main()) ?? 0;
  } catch (error) {
    console.error(error instanceof RangeError ? error.message : error);
    process.exit(EXIT_NO_VERDICT);
  }
}

/**
 * Prints why a check is left out on this machine.
 *
 * @throws {RangeError} instead, if the environment has `FORBID_SKIPS=1`
 */
export function reportSkip(reason: string): void {
  if (process.env["FORBID_SKIPS"] === "1") {
    throw new RangeError(`Cannot skip a check with FORBID_SKIPS=1: ${reason}`);
  }
  console.log(`skipped: ${reason}`);
}

/** Returns the choices that a comma-separated list names, or all of them if there is no list. */
export function select<T extends { name: string }>(
  choices: readonly T[],
  list: string | undefined,
): readonly T[] {
  function find(name: string): T {
    const choice = choices.find((candidate) => candidate.name === name);
    if (choice === undefined) {
      const names = choices.map((candidate) => candidate.name).join(", ");
      throw new RangeError(`Unknown name "${name}": choose from ${names}`);
    }
    return choice;
  }

  return list?.split(",").map(find) ?? choices;
}

/** Parses the value of a numeric flag. */
export function parsePositive(flag: string, text: string): number {
  const value = Number(text);
  if (!Number.isFinite(value) || value <= 0) {
    throw new RangeError(`${flag} must be a positive number, not "${text}"`);
  }
  return value;
}
