// A process learns that its reader has gone only when it next writes, and a watch may have nothing
// to write for days. `dnd watch | head -1` would hang until then.
import { spawn } from "node:child_process";
import { fstatSync } from "node:fs";
import process from "node:process";
import { ExitCode } from "./exit_code.ts";
import { print } from "./output.ts";

const CHECK_INTERVAL_MS = 250;

/** Ends the process successfully soon after the reader of standard output has closed it. */
export function exitWhenOutputCloses(): void {
  const output = fstatSync(process.stdout.fd);
  if (output.isSocket()) {
    // On a socket, even an empty write fails, upon which `print` exits.
    setInterval(() => void print(""), CHECK_INTERVAL_MS).unref();
  } else if (output.isFIFO()) {
    pollPipe();
  }
}

/**
 * Only poll(2) reports a closed pipe without a write, and Node.js does not expose it. GNU tail
 * polls its output, and ends by SIGPIPE. With `--pid`, it also ends with this process.
 */
function pollPipe(): void {
  const args = ["-f", `--pid=${process.pid}`, `-s${CHECK_INTERVAL_MS / 1000}`, "/dev/null"];
  const tail = spawn("tail", args, { stdio: ["ignore", "inherit", "ignore"] });
  tail.unref();
  process.on("exit", () => tail.kill());

  // Without GNU tail, the command still ends at its next write.
  tail.on("error", () => {});
  tail.on("exit", (_code, signal) => {
    if (signal === "SIGPIPE") {
      process.exit(ExitCode.success);
    }
  });
}
