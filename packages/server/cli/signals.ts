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
