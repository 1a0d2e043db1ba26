import process from "node:process";

/** How long a script or a transaction may compute. The node serves nothing else meanwhile. */
export const MAX_BLOCKING_MS = 2500;

/**
 * Times synchronous code in milliseconds, without the time in which the process was stopped or
 * waiting for a core. It advances only with the kernel's ticks, which are up to 10 ms apart.
 */
export function startStopwatch(): () => number {
  const initialMs = cpuTimeMs();
  return () => cpuTimeMs() - initialMs;
}

function cpuTimeMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}
