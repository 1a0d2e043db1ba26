// A command runs in a session of its own, by which everything that it has started can be found. Its
// process group is not enough, because `timeout` and shells with job control create further groups.
//
// No system call signals a session, so its groups are looked up in /proc. Without /proc, only the
// command's own group is signalled, and on Windows only the command itself.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import {
  accessSync,
  constants as fileConstants,
  existsSync,
  readdirSync,
  readFileSync,
} from "node:fs";
import { join } from "node:path";
import process from "node:process";
import type { Writable } from "node:stream";
import { sleep } from "@dnd/async";
import { exitCodeOfSignal } from "./signals.ts";

const HAS_GROUPS = process.platform !== "win32";
const POLL_INTERVAL_MS = 20;
const SHELL = "/bin/sh";
const BASH = "/bin/bash";
const DEFAULT_PATH = "/usr/bin:/bin";

/**
 * A shell script that becomes the command once it has read a line, and exits if `dnd` dies first.
 * The watchdog needs the id of the session, so it starts second. Without the launcher, a command
 * would survive a kill of `dnd` between the two starts.
 */
const LAUNCHER_SCRIPT = '(read -r line <&3) && exec "$@" 3<&-';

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
    if (HAS_GROUPS && existsSync(SHELL)) {
      const { child, watchdog } = await startWatched(argv, env);
      return new ProcessSession(child, watchdog);
    }

    // Windows and some container images have no shell. The command then runs without the watchdog.
    const [program = "", ...args] = argv;
    const child = spawn(program, args, { env, stdio: "inherit", detached: HAS_GROUPS });
    await once(child, "spawn");
    return new ProcessSession(child);
  }

  private constructor(child: ChildProcess, watchdog?: ChildProcess) {
    this.#pid = Number(child.pid);
    this.exited = new Promise((resolve) => {
      child.on("exit", (code, signal) => resolve(code ?? exitCodeOfSignal(signal ?? "SIGKILL")));
    });
    this.#watchdog = watchdog;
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

/** Starts the launcher of a command, and lets it proceed once the watchdog runs. */
async function startWatched(
  [program = "", ...args]: readonly string[],
  env: NodeJS.ProcessEnv,
): Promise<{ child: ChildProcess; watchdog: ChildProcess }> {
  checkExecutable(program, env);

  // Dash, the `sh` of Debian, drops variables with names such as `app.mode`. Bash passes them on,
  // but resets SHELLOPTS. Its flags keep it from running startup files and importing functions.
  const needsBash = Object.keys(env).some((name) => !/^[a-z_]\w*$/i.test(name));
  const [shell, ...flags] = needsBash && existsSync(BASH) ? [BASH, "--norc", "-p"] : [SHELL];
  const child = spawn(shell, [...flags, "-c", LAUNCHER_SCRIPT, "dnd", program, ...args], {
    env,
    stdio: ["inherit", "inherit", "inherit", "pipe"],
    detached: true,
  });
  await once(child, "spawn");

  // A write to either shell fails only if it has been killed, and then has nothing to be told.
  const launcher = (child.stdio[3] as Writable).on("error", () => {});
  try {
    const watchdog = spawn(SHELL, ["-c", WATCHDOG_SCRIPT, String(child.pid)], {
      stdio: ["pipe", "ignore", "ignore"],
      detached: true,
    });
    await once(watchdog, "spawn");
    watchdog.stdin.on("error", () => {});
    launcher.write("\n");
    return { child, watchdog };
  } finally {
    launcher.end();
  }
}

/**
 * The launcher could report a missing program only by an exit code, as if the command had run.
 *
 * @throws the system error if the program is missing or not executable
 */
function checkExecutable(program: string, { PATH = DEFAULT_PATH }: NodeJS.ProcessEnv): void {
  const paths = program.includes("/")
    ? [program]
    : PATH.split(":").map((directory) => join(directory, program));
  const errors: NodeJS.ErrnoException[] = [];
  for (const path of paths) {
    try {
      accessSync(path, fileConstants.X_OK);
      return;
    } catch (error) {
      errors.push(error as NodeJS.ErrnoException);
    }
  }
  const reason = errors.find(({ code }) => code === "EACCES") ?? errors.at(-1);
  throw reason as Error;
}
