// Drives Redis, or the Redis port of dnd, with `redis-benchmark`.
import { HOST, readNumber, type Run, runTool, type Sample, VALUE_BYTES } from "./system.ts";

/** Returns one of the keys that the tool picks from. It does not notice if a key is missing. */
export function benchmarkKeyOf(index: number): string {
  return `key:${String(index).padStart(12, "0")}`;
}

/** The counterpart of wrk: one connection for each request in flight. */
export function runUnpipelined(run: Run): Promise<Sample> {
  return runBenchmark(run, ["-c", run.concurrency]);
}

/** The counterpart of a client that batches: all requests in flight share one round trip. */
export function runPipelined(run: Run): Promise<Sample> {
  return runBenchmark(run, ["-c", 1, "-P", run.concurrency]);
}

/** The tool exits with code 1 at the first error reply. */
async function runBenchmark(run: Run, connectionFlags: (string | number)[]): Promise<Sample> {
  const { operation, keyCount, port, requestCount } = run;
  if (operation === "mixed") {
    throw new Error("redis-benchmark cannot mix commands");
  }
  const test = { put: "set", get: "get", increment: "incr" }[operation];

  const output = await runTool("redis-benchmark", [
    ...["-h", HOST, "-p", port, "-t", test, "-d", VALUE_BYTES, "-r", keyCount],
    ...["-n", requestCount, "--csv", ...connectionFlags],
  ]);
  const [header = [], row = []] = output.split("\n").map((line) => line.split(","));
  const read = (column: string) => readNumber(row[header.indexOf(`"${column}"`)] ?? "", /"(.+)"/);

  return {
    requestCount,
    opsPerSecond: read("rps"),
    p50Ms: read("p50_latency_ms"),
    p99Ms: read("p99_latency_ms"),
  };
}
