// A command runs in a session of its own, by which everything that it has started can be found. Its
// process group is not enough, because `timeout` and shells with job control create further groups.
//
// No system call signals a session, so its groups are looked up in /proc. Without /proc, only the
// command's own group is signalled, and on Windows only the command itself.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { constants } from "node:os";
import process from "node:process";
import { sleep } from "@dnd/async";

const HAS_GROUPS = process.platform !== "win32";
const POLL_INTERVAL_MS = 20;

/**
 * A shell script that kills the session whose id is $0 if `dnd` dies. A normal exit sends the
 * script a line, whereas a kill closes its input without one. The script scans /proc several times,
 * to find the process groups that were created during an earlier pass.
 */
const WATCHDOG_SCRIPT = `
  trap "" HUP INT QUIT TERM USR1 USR2
  read -r line && exit
  kill -s KILL -- "-$0"
  for pass in 1 2 3; do
    for file in /proc/[0-9]*/stat; do
      read -r stat < "$file" && set -- \${stat##*) } && [ "$4" = "$0" ] && kill -s KILL -- "-$3"
    done
  done`;

/** Returns the exit code by which a shell reports that a signal has ended a command. */
export function exitCodeOfSignal(signal: NodeJS.Signals): number {
  return 128 + constants.signals[signal];
}

/** A command and its descendants. Until it is disposed, they do not outlive this process. */
export class ProcessSession implements Disposable {
  /** Resolves to the exit code of the command. */
  readonly exited: Promise<number>;
  readonly #pid: number;
  readonly #watchdog: ChildProcess | undefined;

  /**
   * Starts a command with the standard streams of this process.
   *
   * @throws the system error if it cannot be started
   */
  static async start(argv: readonly string[], env: NodeJS.ProcessEnv): Promise<ProcessSession> {
    const [program = "", ...args] = argv;
    const child = spawn(program, args, { env, stdio: "inherit", detached: HAS_GROUPS });
    await once(child, "spawn");
    return new ProcessSession(child);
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
    const targets = HAS_GROUPS ? groupsOf(this.#pid).map((group) => -group) : [this.#pid];
    return targets.filter((target) => trySignal(target, signal)).length > 0;
  }

  /** Sends SIGTERM, and SIGKILL to whatever is left after `graceMs`. */
  async stop(graceMs: number): Promise<void> {
    this.kill("SIGTERM");
    await this.#killUntilGone(0, graceMs);
    // SIGKILL is sent repeatedly, because a process can start another group between the lookup of
    // the groups and the signal.
    await this.#killUntilGone("SIGKILL", graceMs);
    await this.exited;
  }

  [Symbol.dispose](): void {
    this.#watchdog?.stdin?.end("\n");
  }

  async #killUntilGone(signal: NodeJS.Signals | 0, timeoutMs: number): Promise<void> {
    const deadline = performance.now() + timeoutMs;
    while (this.kill(signal) && performance.now() < deadline) {
      await sleep(POLL_INTERVAL_MS);
    }
  }
}

function trySignal(target: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(target, signal);
  } catch {
    // The processes have exited, or belong to another user.
    return false;
  }
}

/** Returns the ids of a session's process groups that have a running process. */
function groupsOf(sessionId: number): number[] {
  if (readStat("self") === undefined) {
    return [sessionId];
  }

  const groups = readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name))
    .flatMap((pid) => readStat(pid) ?? [])
    .filter(({ session, hasExited }) => session === sessionId && !hasExited)
    .map(({ group }) => group);
  return [...new Set(groups)];
}

/** Parses proc_pid_stat(5). Returns undefined if the process has gone, or there is no /proc. */
function readStat(pid: string): { group: number; session: number; hasExited: boolean } | undefined {
  try {
    // The fields follow the name of the program, which may contain spaces and parentheses.
    const text = readFileSync(`/proc/${pid}/stat`, "latin1");
    const fields = text.slice(text.lastIndexOf(")") + 2).split(" ");
    const { 0: state, 2: group, 3: session, 17: threadCount } = fields;
    const hasExited = state === "Z" && threadCount === "1";
    return { group: Number(group), session: Number(session), hasExited };
  } catch {
    return undefined;
  }
}

function startWatchdog(sessionId: number): ChildProcess {
  const watchdog = spawn("/bin/sh", ["-c", WATCHDOG_SCRIPT, String(sessionId)], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
  });

  // A container image may have no shell. The command then runs without the watchdog.
  watchdog.on("error", () => {}).stdin.on("error", () => {});
  return watchdog;
}
