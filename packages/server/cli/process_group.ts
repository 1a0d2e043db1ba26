// A command runs in a process group of its own, so that one signal reaches everything it has
// started. Windows has no process groups, so there only the command itself is signalled.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { constants } from "node:os";
import process from "node:process";
import { sleep } from "@dnd/async";

const HAS_GROUPS = process.platform !== "win32";
const POLL_INTERVAL_MS = 20;

/** Kills a group if its input ends without a line, which happens when this process is killed. */
const WATCHDOG_SCRIPT = 'read -r line || kill -s KILL -- "-$0"';

/** Returns the exit code by which a shell reports that a signal has ended a command. */
export function exitCodeOfSignal(signal: NodeJS.Signals): number {
  return 128 + constants.signals[signal];
}

/** A command and its descendants. Until it is disposed, they do not outlive this process. */
export class ProcessGroup implements Disposable {
  /** Resolves to the exit code of the command. */
  readonly exited: Promise<number>;
  readonly #pid: number;
  readonly #watchdog: ChildProcess | undefined;

  /**
   * Starts a command with the standard streams of this process.
   *
   * @throws the system error if it cannot be started
   */
  static async start(argv: readonly string[], env: NodeJS.ProcessEnv): Promise<ProcessGroup> {
    const [program = "", ...args] = argv;
    const child = spawn(program, args, { env, stdio: "inherit", detached: HAS_GROUPS });
    await once(child, "spawn");
    return new ProcessGroup(child);
  }

  private constructor(child: ChildProcess) {
    this.#pid = Number(child.pid);
    this.exited = new Promise((resolve) => {
      child.on("exit", (code, signal) => resolve(code ?? exitCodeOfSignal(signal ?? "SIGKILL")));
    });
    this.#watchdog = HAS_GROUPS ? startWatchdog(this.#pid) : undefined;
  }

  /** Sends a signal to every process, or with 0 sends none. Returns whether any is left. */
  kill(signal: NodeJS.Signals | 0): boolean {
    try {
      return process.kill(HAS_GROUPS ? -this.#pid : this.#pid, signal);
    } catch {
      // The processes have exited, or belong to another user and are out of reach.
      return false;
    }
  }

  /** Sends SIGTERM, and SIGKILL to whatever is left after `graceMs`. */
  async stop(graceMs: number): Promise<void> {
    const killAt = performance.now() + graceMs;

    this.kill("SIGTERM");
    while (this.kill(0) && performance.now() < killAt) {
      await sleep(POLL_INTERVAL_MS);
    }
    this.kill("SIGKILL");
    await this.exited;
  }

  [Symbol.dispose](): void {
    this.#watchdog?.stdin?.end("\n");
  }
}

function startWatchdog(groupId: number): ChildProcess {
  const watchdog = spawn("/bin/sh", ["-c", WATCHDOG_SCRIPT, String(groupId)], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
  });

  // An image without a shell must still be able to run commands, if without this safeguard.
  watchdog.on("error", () => {}).stdin.on("error", () => {});
  return watchdog;
}
