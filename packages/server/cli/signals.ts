import { constants } from "node:os";
import process from "node:process";
import { isatty } from "node:tty";

/**
 * Whether a command should outlive its terminal, as under `nohup`. That program makes its command
 * ignore SIGHUP, but Node.js undoes this when it starts. What remains visible is that `nohup` has
 * redirected every standard stream away from the terminal.
 */
export const IGNORES_HANGUP: boolean = ![0, 1, 2].some((descriptor) => isatty(descriptor));

/** The signals that end a command, apart from `start` and `lock`, which have their own. */
export const TERMINATION_SIGNALS: readonly NodeJS.Signals[] = IGNORES_HANGUP
  ? ["SIGINT", "SIGTERM"]
  : ["SIGINT", "SIGTERM", "SIGHUP"];

/** Returns the exit code by which a shell reports that a signal has ended a command. */
export function exitCodeOfSignal(signal: NodeJS.Signals): number {
  return 128 + constants.signals[signal];
}

/**
 * Lets the termination signals end a command that has no handler of its own. The kernel does not
 * do so for the first process of a container.
 */
export function exitOnUnhandledSignals(): void {
  for (const signal of TERMINATION_SIGNALS) {
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) {
        process.exit(exitCodeOfSignal(signal));
      }
    });
  }
}
