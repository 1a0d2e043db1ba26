import process from "node:process";
import { type Lock, parseDuration } from "@dnd/api";
import { withTimeout } from "@dnd/async";
import { DEFAULT_LOCK_TTL_MS } from "@dnd/locking";
import { type Command, InvalidArgumentError } from "commander";
import {
  addClientCommand,
  type ClientFlags,
  createClientFromFlags,
  parseDurationFlag,
} from "../client_options.ts";
import { CommandError, ExitCode, rethrowAsFailure } from "../exit_code.ts";
import { ProcessSession } from "../process_session.ts";
import { exitCodeOfSignal } from "../signals.ts";

/**
 * The share of the TTL that the command gets to exit after SIGTERM. A lock that cannot be renewed
 * is reported as lost a third of its TTL before it expires, and this is half of that margin.
 */
const GRACE_SHARE = 1 / 6;

/** These end the wait for the lock. Afterwards, they are forwarded to the command. */
const TERMINATION_SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT"] as const;

/** These mean something only to the command, so they are ignored until it runs. */
const COMMAND_SIGNALS = ["SIGUSR1", "SIGUSR2", "SIGWINCH"] as const;

/**
 * These are ignored while the command runs. They would suspend this process, and with it the
 * renewal of the lock, while the command kept running in its own session.
 */
const JOB_CONTROL_SIGNALS = ["SIGTSTP", "SIGTTIN", "SIGTTOU"] as const;

/** A greater exit code means that a signal has ended the command. */
const MAX_ORDINARY_EXIT_CODE = 128;

interface LockFlags extends ClientFlags {
  /** In milliseconds. */
  ttl?: number;
  /** In milliseconds. */
  wait?: number;
}

/** Registers `dnd lock`. */
export function register(program: Command): void {
  addClientCommand(program, "lock <key> <command...>")
    .description("run a command while holding a lock")
    .usage("[options] <key> [--] <command...>")
    .option(
      "--ttl <duration>",
      "how long the lock outlives a crash (default: 15s)",
      parseDurationFlag,
    )
    .option("--wait <duration>", "how long to wait; 0 tries once (default: no limit)", parseWait)
    .addHelpText(
      "after",
      [
        "\nThe command gets the fencing token in DND_LOCK_TOKEN, and its exit code is",
        "returned. The exit code is 1 if the lock cannot be acquired, or if it is lost,",
        "which stops the command. Everything after its name belongs to the command.",
        "\nExample: dnd lock locks/backup --wait 0 -- ./backup.sh",
      ].join("\n"),
    )
    .action(runLocked);
}

async function runLocked(key: string, argv: string[], flags: LockFlags): Promise<void> {
  const { ttl: ttlMs = DEFAULT_LOCK_TTL_MS, wait: waitMs } = flags;
  const interruption = new AbortController();
  onSignals(TERMINATION_SIGNALS, (name) => interruption.abort(name));
  onSignals(COMMAND_SIGNALS, () => {});

  const { signal } = interruption;
  const acquisition = createClientFromFlags(flags).lock(key, { ttlMs, waitMs, signal });
  await using lock = await acquisition.catch((error) => failToAcquire(error, signal));

  using command = await startCommand(argv, lock);
  onSignals(JOB_CONTROL_SIGNALS, () => {});
  onSignals([...TERMINATION_SIGNALS, ...COMMAND_SIGNALS], (name) => command.kill(name));
  // The wait fails only if the lock is lost, which is reported once the command has stopped.
  await withTimeout(command.exited, { signal: lock.signal }).catch(() => {});

  // Stop the whole session if the lock was lost or a signal was involved. An interrupted shell
  // leaves its background jobs behind, and they must not keep running without the lock.
  if (lock.signal.aborted || signal.aborted || (await command.exited) > MAX_ORDINARY_EXIT_CODE) {
    await command.stop(ttlMs * GRACE_SHARE);
  }

  // Restore the default for SIGTTOU before printing an error. With `stty tostop`, a background job
  // gets that signal when it writes, and would retry the write forever if it caught the signal.
  process.removeAllListeners("SIGTTOU");
  lock.signal.throwIfAborted();
  process.exitCode = await command.exited;
}

function onSignals(
  names: readonly NodeJS.Signals[],
  listener: (name: NodeJS.Signals) => void,
): void {
  for (const name of names) {
    process.on(name, listener);
  }
}

function failToAcquire(error: unknown, interruption: AbortSignal): never {
  if (interruption.aborted) {
    const signal = interruption.reason as NodeJS.Signals;
    const message = `Stopped waiting for the lock: received ${signal}`;
    throw new CommandError({ code: "interrupted", message }, exitCodeOfSignal(signal));
  }

  // Every failure to acquire the lock gets the same exit code, even a timeout or an unreachable
  // node, so that a script can tell that the command has not run.
  rethrowAsFailure(error);
}

async function startCommand(argv: string[], { token }: Lock): Promise<ProcessSession> {
  try {
    return await ProcessSession.start(argv, { ...process.env, DND_LOCK_TOKEN: token });
  } catch (error) {
    const { code = "" } = error as NodeJS.ErrnoException;
    const isMissing = code === "ENOENT";
    const message = `Cannot run ${JSON.stringify(argv[0])}: ${isMissing ? "not found" : code}`;
    throw new CommandError({ code, message }, isMissing ? ExitCode.notFound : ExitCode.cannotRun);
  }
}

function parseWait(text: string): number {
  const waitMs = /^0+(?:ms|s|m|h|d)?$/.test(text) ? 0 : parseDuration(text);
  if (waitMs === undefined) {
    throw new InvalidArgumentError("Expected 0 or a duration, such as 90, 500ms or 15m.");
  }
  return waitMs;
}
