// Preloaded into every node process, where it does what cannot be done from the outside: it shifts
// the clock, measures stalls of the event loop, and ends the process together with its parent.
import { monitorEventLoopDelay } from "node:perf_hooks";
import process from "node:process";
import { isMainThread } from "node:worker_threads";

/** The parent sends a clock offset in milliseconds, which the agent confirms. */
export type AgentMessage = { type: "clock-set" } | { type: "stall"; longestMs: number };

const STALL_REPORT_INTERVAL_MS = 100;

function send(message: AgentMessage): void {
  process.send?.(message);
}

let clockOffsetMs = Number(process.env["HARNESS_CLOCK_OFFSET_MS"]);
const realNow = Date.now.bind(Date);
Date.now = () => realNow() + clockOffsetMs;

if (isMainThread) {
  process.on("message", (offsetMs: number) => {
    clockOffsetMs = offsetMs;
    send({ type: "clock-set" });
  });

  const eventLoopDelay = monitorEventLoopDelay();
  eventLoopDelay.enable();
  let reportedNs = 0;
  setInterval(() => {
    if (eventLoopDelay.max > reportedNs) {
      reportedNs = eventLoopDelay.max;
      send({ type: "stall", longestMs: reportedNs / 1e6 });
    }
  }, STALL_REPORT_INTERVAL_MS).unref();

  // The operating system closes the IPC channel however the parent exits, even after SIGKILL.
  const exitNow = () => process.kill(process.pid, "SIGKILL");
  process.on("disconnect", exitNow);
  if (!process.connected) {
    exitNow();
  }
}
