import { DndError } from "@dnd/api";

/** The exit codes of the `dnd` command. Scripts depend on these values. */
export const ExitCode = {
  success: 0,
  /** The key or member was not found, the node rejected the request, or a check failed. */
  failure: 1,
  /** An argument, option, environment variable or file is invalid. */
  usage: 2,
  /** No node could be reached. */
  unreachable: 3,
  /** The request timed out, or a write may or may not have been applied. */
  unknownOutcome: 4,
  /** The command of `dnd lock` is not executable. A shell uses the same code. */
  cannotRun: 126,
  /** The command of `dnd lock` does not exist. A shell uses the same code. */
  notFound: 127,
} as const;

/** A failure for which the command has chosen the exit code. */
export class CommandError extends Error {
  readonly code: string;
  readonly exitCode: number;

  constructor({ code, message }: { code: string; message: string }, exitCode: number) {
    super(message);
    this.code = code;
    this.exitCode = exitCode;
  }
}

/** Returns the exit code for an error that ended a command. */
export function exitCodeOf(error: Error): number {
  if (error instanceof CommandError) {
    return error.exitCode;
  }
  if (!(error instanceof DndError) || error.code === "invalid-argument") {
    return ExitCode.usage;
  }
  if (error.code === "timeout" || error.outcome === "unknown") {
    return ExitCode.unknownOutcome;
  }
  return error.code === "unreachable" ? ExitCode.unreachable : ExitCode.failure;
}
