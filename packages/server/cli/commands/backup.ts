import { createReadStream, existsSync, statSync } from "node:fs";
import process from "node:process";
import {
  type ConsistencyLevel,
  DndError,
  type ExportLine,
  ExportVerifier,
  invalidArgument,
  serializeExport,
  splitLines,
} from "@dnd/api";
import type { Client } from "@dnd/client";
import type { Command } from "commander";
import { createFileAtomically } from "../atomic_file.ts";
import {
  addClientCommand,
  type ClientFlags,
  consistencyOption,
  createClientFromFlags,
} from "../client_options.ts";
import { ExitCode } from "../exit_code.ts";
import { formatCount, print, printJson } from "../output.ts";
import { Progress } from "../progress.ts";

/** `--json` reports up to 1,000 failed lines; the text output stops after this many. */
const MAX_PRINTED_FAILURES = 20;

/** Turns indented entries, arrays and the pages of a list into one entry per line. */
const JQ_COMMAND = "jq -c '[.] | flatten[] | (.items // [.])[]'";

/** Registers `dnd export` and `dnd import`. */
export function register(program: Command): void {
  addClientCommand(program, "export [file]")
    .summary("back up all entries as NDJSON")
    .description("back up all entries as NDJSON, to a new file or to standard output")
    .option("--prefix <prefix>", "export only keys with this prefix")
    .addOption(consistencyOption("quorum"))
    .addHelpText("after", "\nExample: dnd export backup.ndjson")
    .action(exportEntries);

  addClientCommand(program, "import [file]")
    .summary("restore entries from an export")
    .description(
      "store the entries of an export, or of any input with one JSON entry per line, as new " +
        "writes. Reads a file or standard input",
    )
    .addOption(consistencyOption("quorum"))
    .addHelpText("after", "\nExample: dnd import backup.ndjson")
    .action(importEntries);
}

async function exportEntries(
  file: string | undefined,
  flags: ClientFlags & { prefix?: string; consistency?: ConsistencyLevel },
  command: Command,
): Promise<void> {
  if (isPath(file) && existsSync(file)) {
    const message = `Cannot export to ${file}: the file exists. Remove it or choose another name`;
    command.error(message, { exitCode: ExitCode.usage });
  }

  const client = createClientFromFlags(flags);
  const { prefix } = flags;
  const expectedCount =
    prefix === undefined ? await estimateKeyCount(client).catch(ignoreRefusal) : undefined;
  const progress = new Progress("entries", expectedCount);

  async function* entriesWithProgress(): AsyncGenerator<ExportLine> {
    for await (const entry of client.export({ prefix, r: flags.consistency })) {
      progress.add(1);
      yield entry;
    }
  }

  try {
    const chunks = serializeExport(entriesWithProgress());
    if (isPath(file)) {
      await createFileAtomically(file, chunks);
    } else {
      for await (const chunk of chunks) {
        await print(chunk, { failOnClosedPipe: true });
      }
    }
  } finally {
    progress.clear();
  }

  if (isPath(file)) {
    process.stderr.write(`Exported ${formatCount(progress.count, "entry", "entries")}\n`);
  }
}

/** Extrapolates the cluster's key count from the partitions that one node stores. */
async function estimateKeyCount(client: Client): Promise<number> {
  const [cluster, ring] = await Promise.all([client.cluster(), client.ring()]);
  const inSyncPartitions = ring.members.find(({ id }) => id === cluster.node)?.inSync ?? 0;
  if (inSyncPartitions === 0) {
    return cluster.keys;
  }
  return Math.round((cluster.keys * ring.partitions) / inSyncPartitions);
}

/** The estimate only serves the progress bar, so the export itself decides whether to fail. */
function ignoreRefusal(error: unknown): undefined {
  if (error instanceof DndError && (error.status === 429 || error.code === "forbidden")) {
    return undefined;
  }
  throw error;
}

async function importEntries(
  file: string | undefined,
  flags: ClientFlags & { consistency?: ConsistencyLevel },
): Promise<void> {
  // A pipe can be read only once, so the client verifies it during the import instead.
  if (isPath(file) && statSync(file).isFile()) {
    await verifyExportFile(file);
  }

  const progress = new Progress("bytes", isPath(file) ? statSync(file).size : undefined);

  async function* chunksWithProgress(): AsyncGenerator<string> {
    const input = isPath(file) ? createReadStream(file) : process.stdin;
    for await (const chunk of input.setEncoding("utf8") as AsyncIterable<string>) {
      progress.add(Buffer.byteLength(chunk));
      yield chunk;
    }

    // Even the export of an empty cluster has a header and a trailer.
    if (progress.count === 0) {
      throw invalidArgument("Cannot import: the input is empty. Check that the export succeeded");
    }
  }

  const result = await createClientFromFlags(flags)
    .import(readEntryLines(chunksWithProgress()), { w: flags.consistency })
    .finally(() => progress.clear());

  const { imported, skipped = 0, failed, omittedFailures = 0 } = result;
  const failedCount = failed.length + omittedFailures;

  if (failedCount > 0) {
    process.exitCode = ExitCode.failure;
  }
  if (flags.json) {
    await printJson(result);
    return;
  }

  for (const { line, detail } of failed.slice(0, MAX_PRINTED_FAILURES)) {
    process.stderr.write(`line ${line}: ${detail}\n`);
  }
  const failures = failedCount > 0 ? `; ${formatCount(failedCount, "line")} failed` : "";
  const expired = skipped > 0 ? `; skipped ${skipped} that had expired` : "";
  await print(`Imported ${formatCount(imported, "entry", "entries")}${expired}${failures}\n`);
}

/**
 * Splits the input into lines. The first one decides whether the input has the right form at all:
 * an indented array would otherwise be imported in part, as far as its lines happen to be entries.
 */
async function* readEntryLines(chunks: AsyncIterable<string>): AsyncGenerator<string, void> {
  let isChecked = false;

  for await (const line of splitLines(chunks)) {
    // `trim()` also removes the byte order mark that some editors put before the first line.
    const text = isChecked ? line : line.trim();
    if (!isChecked && text !== "") {
      checkFirstLine(text);
      isChecked = true;
    }
    yield text;
  }
}

function checkFirstLine(line: string): void {
  if (!isEntryOrHeader(line)) {
    throw invalidArgument(
      `Cannot import: expected one JSON entry per line, but the first line begins with ` +
        `${JSON.stringify(line.slice(0, 40))}. To convert an array, a page of a list or indented ` +
        `JSON, run: ${JQ_COMMAND} <file> | dnd import`,
    );
  }
}

function isEntryOrHeader(line: string): boolean {
  try {
    const { key, dnd } = JSON.parse(line) as { key?: unknown; dnd?: unknown };
    return key !== undefined || dnd !== undefined;
  } catch {
    return false;
  }
}

/** Rejects a truncated export before any of it is imported. */
async function verifyExportFile(file: string): Promise<void> {
  const verifier = new ExportVerifier();
  for await (const line of readEntryLines(createReadStream(file, "utf8"))) {
    verifier.read(line);
  }
  verifier.end();
}

/** An omitted file argument, or `-`, stands for standard input or output. */
function isPath(file: string | undefined): file is string {
  return file !== undefined && file !== "-";
}
