import process from "node:process";
import { performance } from "@dnd/async";

/**
 * Times synchronous code in milliseconds, without the time in which the process was stopped or
 * waiting for a core. Node.js 20 reports only the CPU time of all threads together, so the elapsed
 * time is the upper limit.
 */
export function startStopwatch(): () => number {
  const startedAt = performance.now();
  const initialCpuMs = cpuTimeMs();
  return () => Math.min(performance.now() - startedAt, cpuTimeMs() - initialCpuMs);
}

function cpuTimeMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}
