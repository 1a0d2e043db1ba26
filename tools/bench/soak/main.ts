// Checks that no client can exhaust a node. Each row abuses fresh `dnd` processes in one way, while
// a monitor watches their memory, `/health` and a well-behaved client. Exits with code 1 if a row
// misses a target. Linux only; needs a limit of at least 16,384 open files.
//
//     npx nx run bench:soak                                    all rows
//     npx nx run bench:soak -- --only pipelining,peer-port     some rows
//     npx nx run bench:soak -- --only overload --minutes 0.5   a shorter overload
//     npx nx run bench:soak -- --memory-mib 1024               a cgroup for each node; needs root
//     npx nx run bench:soak -- --client ../other               that checkout's client in client-*
import { parseArgs } from "node:util";
import { importCreateClient, parsePositive, runProgram, select } from "@dnd/harness";
import { ROOT } from "../pages.ts";
import { clientRows } from "./client_rows.ts";
import { CONNECTION_ROWS } from "./connection_rows.ts";
import { CPU_ROWS } from "./cpu_rows.ts";
import { LARGE_VALUE_ROWS } from "./large_value_rows.ts";
import { LOAD_ROWS, overloadRow } from "./load_rows.ts";
import { REQUEST_ROWS } from "./request_rows.ts";
import { RESPONSE_ROWS } from "./response_rows.ts";
import { runRow } from "./row.ts";

await runProgram(async () => {
  const { values: flags } = parseArgs({
    options: {
      minutes: { type: "string", default: "5" },
      client: { type: "string", default: ROOT },
      only: { type: "string" },
      "memory-mib": { type: "string" },
    },
  });
  const { minutes, only, "memory-mib": memory } = flags;
  const memoryMib = memory === undefined ? undefined : parsePositive("--memory-mib", memory);

  const allRows = Object.entries({
    ...RESPONSE_ROWS,
    ...LARGE_VALUE_ROWS,
    ...REQUEST_ROWS,
    ...CONNECTION_ROWS,
    ...CPU_ROWS,
    ...LOAD_ROWS,
    ...clientRows(await importCreateClient(flags.client)),
    overload: overloadRow(parsePositive("--minutes", minutes)),
  }).map(([name, row]) => ({ name, ...row }));
  const rows = select(allRows, only);

  const missed: string[] = [];
  for (const row of rows) {
    console.log(`${row.name}: ${row.description}`);
    if (!(await runRow(row, { memoryMib }))) {
      missed.push(row.name);
    }
  }

  console.log(`\n${rows.length - missed.length} of ${rows.length} rows passed`);
  if (missed.length > 0) {
    console.log(`Missed: ${missed.join(",")}`);
  }
  return missed.length > 0 ? 1 : 0;
});
