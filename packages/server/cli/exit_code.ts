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
} as const;

/** Returns the exit code for an error that ended a command. */
export function exitCodeOf(error: Error): number {
  if (!(error instanceof DndError) || error.code === "invalid-argument") {
    return ExitCode.usage;
  }
  if (error.code === "timeout" || error.outcome === "unknown") {
    return ExitCode.unknownOutcome;
  }
  return error.code === "unreachable" ? ExitCode.unreachable : ExitCode.failure;
}
