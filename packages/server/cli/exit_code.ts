import { DndError } from "@dnd/api";

/** The exit codes of the `dnd` command. Scripts depend on these values. */
export const ExitCode = {
  success: 0,
  /** Something was not found or was rejected, a check failed, or a node cannot run for now. */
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

/** Causes that can pass without an operator: a missing address, or a busy or exhausted resource. */
const TRANSIENT_CODES: readonly unknown[] = [
  ...["EADDRINUSE", "EADDRNOTAVAIL", "EAI_AGAIN", "ENETDOWN", "ENODEV"],
  ...["EAGAIN", "EBUSY", "EMFILE", "ENFILE", "ENOBUFS", "ENOMEM", "ERR_WORKER_INIT_FAILED"],
  ...["EDQUOT", "EIO", "ENOSPC", "ESTALE", "ETIMEDOUT", "LEVEL_IO_ERROR"],
  ...["in-use", "storage-full", "timeout"],
];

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

/** Gives every error of a request the exit code `failure`, unless an argument is invalid. */
export function rethrowAsFailure(error: unknown): never {
  const isFailure = error instanceof DndError && error.code !== "invalid-argument";
  throw isFailure ? new CommandError(error, ExitCode.failure) : error;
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

/**
 * Returns the exit code for an error that ended a node. A process manager does not restart a node
 * after code 2, so that is only for a cause that a restart cannot fix.
 */
export function exitCodeOfNode(error: unknown): number {
  if (!(error instanceof Error)) {
    return ExitCode.usage;
  }
  const isTransient = "code" in error && TRANSIENT_CODES.includes(error.code);
  return isTransient ? ExitCode.failure : exitCodeOfNode(error.cause);
}
