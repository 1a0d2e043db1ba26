import type { BusyKey, SlowOperation, Top } from "@dnd/api";
import { describeCache } from "@dnd/dashboard";
import type { Command } from "commander";
import { addClientCommand, type ClientFlags, createClientFromFlags } from "../client_options.ts";
import { type Cell, print, printJson, printTable, printWarning } from "../output/output.ts";

const SHOWN_KEYS = 10;
const SHOWN_OPERATIONS = 20;

/** Registers `dnd top`. */
export function register(program: Command): void {
  addClientCommand(program, "top")
    .description("show the caches, the busiest keys and the latest slow operations")
    .addHelpText(
      "after",
      "\nIt needs an admin token. The JSON has longer lists.\n\nExample: dnd top",
    )
    .action(async (flags: ClientFlags) => {
      const top = await createClientFromFlags(flags).top();
      await (flags.json ? printJson(top) : showTop(top));
    });
}

async function showTop(top: Top): Promise<void> {
  const { caches, reads, writes, slowOperations, unreachable } = top;
  const toRows = (keys: BusyKey[]) =>
    keys.slice(0, SHOWN_KEYS).map(({ key, count }) => [count, key]);

  if (caches.length > 0) {
    await printTable(
      ["NODE", "CACHE"],
      caches.map((cache) => [cache.node, describeCache(cache)]),
    );
    await print("\n");
  }
  await printSection(
    "Most read keys of the last minute (sampled)",
    ["READS", "KEY"],
    toRows(reads),
  );
  await printSection(
    "\nMost written keys of the last minute (sampled)",
    ["WRITES", "KEY"],
    toRows(writes),
  );
  await printSection(
    "\nLatest slow operations",
    ["TIME", "NODE", "CLIENT", "MS", "QUEUED", "BYTES", "COMMAND", "KEY"],
    slowOperations.slice(0, SHOWN_OPERATIONS).map(toRow),
  );
  if (unreachable.length > 0) {
    printWarning({
      warning: `These members are down or too slow, and are left out: ${unreachable.join(", ")}`,
    });
  }
}

async function printSection(title: string, header: string[], rows: Cell[][]): Promise<void> {
  await print(`${title}${rows.length === 0 ? ": none" : ""}\n`);
  if (rows.length > 0) {
    await printTable(header, rows);
  }
}

function toRow(operation: SlowOperation): Cell[] {
  const { time, node, client, durationMs, queuedMs, sizeBytes, command, key } = operation;
  const wholeSeconds = time.replace(/\.\d+/, "");
  return [
    wholeSeconds,
    node,
    client,
    durationMs.toFixed(),
    queuedMs.toFixed(),
    sizeBytes,
    command,
    key,
  ];
}
