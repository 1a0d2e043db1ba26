// Checks that no client can exhaust a node. Each row abuses fresh `dnd` processes in one way, while
// the harness watches their memory, `/health` and a well-behaved client. Exits with code 1 if a row
// misses a target. Linux only; needs a limit of at least 8,192 open files.
//
//     npx nx run bench:soak                                    all rows
//     npx nx run bench:soak -- --only pipelining,peer-port     some of ROWS
//     npx nx run bench:soak -- --only overload --minutes 0.5   a shorter overload
import process from "node:process";
import { parseArgs } from "node:util";
import { type Benchmark, runBenchmarks, selectBenchmarks } from "../runner.ts";
import { CONNECTION_ROWS } from "./connection_rows.ts";
import { CPU_ROWS } from "./cpu_rows.ts";
import { type Row, runRow } from "./harness.ts";
import { LOAD_ROWS, overloadRow } from "./load_rows.ts";
import { REQUEST_ROWS } from "./request_rows.ts";
import { RESPONSE_ROWS } from "./response_rows.ts";

const { minutes, only } = parseArgs({
  options: { minutes: { type: "string", default: "5" }, only: { type: "string" } },
}).values;

if (!Number.isFinite(Number(minutes)) || Number(minutes) <= 0) {
  console.error(`Cannot use --minutes ${minutes}: it must be a positive number`);
  process.exit(2);
}

/** The rows by the names that `--only` takes. */
const ROWS: Record<string, Row> = {
  ...RESPONSE_ROWS,
  ...REQUEST_ROWS,
  ...CONNECTION_ROWS,
  ...CPU_ROWS,
  ...LOAD_ROWS,
  overload: overloadRow(Number(minutes)),
};

const missed: string[] = [];
const benchmarks: Record<string, Benchmark> = {};
for (const [name, row] of Object.entries(ROWS)) {
  benchmarks[name] = async (directory) => {
    console.log(`${name}: ${row.description}`);
    if (!(await runRow(row, directory))) {
      missed.push(name);
    }
  };
}

const names = only?.split(",") ?? Object.keys(ROWS);
await runBenchmarks(names.flatMap((name) => selectBenchmarks(benchmarks, name)));

console.log(`\n${names.length - missed.length} of ${names.length} rows passed`);
if (missed.length > 0) {
  console.log(`Missed: ${missed.join(",")}`);
  process.exitCode = 1;
}
