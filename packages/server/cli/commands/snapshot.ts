import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { Readable } from "node:stream";
import { finished } from "node:stream/promises";
import { type ConsistencyLevel, hasCode, invalidArgument } from "@dnd/api";
import { downloadSnapshot } from "@dnd/client";
import { PARTITION_COUNT } from "@dnd/protocol";
import { type Command, Option } from "commander";
import { type Archive, describeUnusable, openArchive } from "../../snapshot/archive.ts";
import { fullDiskError, isFullStore } from "../../snapshot/full_disk.ts";
import type { Journal } from "../../snapshot/journal.ts";
import type { RestoreResult } from "../../snapshot/restore.ts";
import {
  describeConflicts,
  missingPartitions,
  rankSnapshots,
  usedSnapshots,
} from "../../snapshot/selection.ts";
import { undoUnlessCompleted, writeBackup } from "../output/backup_file.ts";
import {
  addClientCommand,
  type ClientFlags,
  consistencyOption,
  toClientOptions,
} from "../client_options.ts";
import {
  formatCount,
  print,
  printJson,
  printLine,
  printTable,
  printWarning,
} from "../output/output.ts";
import { Progress } from "../output/progress.ts";
import { isStandardInput, openInput } from "../input/standard_input.ts";

/** A node responds only once it has caught up, for which a large one may have to scan its index. */
const SAVE_TIMEOUT_MS = 600_000;
const READ_BYTES = 1024 * 1024;

/** `--json` reports every lost key. The text output stops after this many. */
const MAX_PRINTED_KEYS = 20;

/** Registers `dnd snapshot save`, `inspect` and `restore`. */
export function register(program: Command): void {
  const snapshot = program
    .command("snapshot")
    .summary("back up and restore a node's files")
    .description("back up and restore a node's files, which is much faster than an export")
    .addHelpText("after", "\nExample: dnd snapshot save backup.tar");

  addClientCommand(snapshot, "save <file>", { defaultTimeoutMs: SAVE_TIMEOUT_MS })
    .summary("save a node's data")
    .description("save the data of the node at --url to a new file, or with - to standard output")
    .addOption(consistencyOption("quorum"))
    .option("--partial", "accept a node that has only some of the partitions")
    .addHelpText("after", "\nExample: dnd snapshot save backup.tar")
    .action(save);

  snapshot
    .command("inspect <files...>")
    .summary("verify and describe snapshots")
    .description(
      "verify snapshots offline in the temporary directory, and print what they cover; - is standard input",
    )
    .option("--json", "print machine-readable JSON")
    .addHelpText("after", "\nExample: dnd snapshot inspect backup.tar")
    .action(inspect);

  snapshot
    .command("restore <files...>")
    .summary("create the first node of a new cluster")
    .description(
      "write the data directory of the first node of a new cluster, offline; - is standard input",
    )
    .addOption(
      new Option("--data-dir <dir>", "the directory to write, which must be absent or empty")
        .env("DND_DATA_DIR")
        .makeOptionMandatory(),
    )
    .option("--partial", "restore what is intact, and report the missing partitions and keys")
    .option("--json", "print machine-readable JSON")
    .addHelpText("after", "\nExample: dnd snapshot restore backup.tar --data-dir /var/lib/dnd")
    .action(restore);
}

async function save(
  file: string,
  flags: ClientFlags & { consistency?: ConsistencyLevel; partial?: true },
): Promise<void> {
  if (file === "-" && process.stdout.isTTY) {
    throw invalidArgument(
      "Cannot write a snapshot to a terminal. Name a file, use a pipe, or omit the -t of kubectl, docker or ssh",
    );
  }
  const options = { ...toClientOptions(flags), timeoutMs: flags.timeout ?? SAVE_TIMEOUT_MS };
  const progress = new Progress("bytes", { printsData: file === "-" || flags.json });

  const metadata = await writeBackup(file, async (write) => {
    async function* download(): AsyncGenerator<Uint8Array> {
      for await (const chunk of downloadSnapshot(options, {
        r: flags.consistency,
        partial: flags.partial,
      })) {
        await write(chunk);
        progress.add(chunk.length);
        yield chunk;
      }
    }

    // The node has verified the blocks and the rows, so the checksums of the files are enough.
    const archive = await openArchive(download(), "the snapshot");
    progress.total = archive.metadata.bytes;
    await finished(Readable.from(archive.readFiles()).resume());
    return archive.metadata;
  }).finally(() => progress.clear());

  if (flags.json && file !== "-") {
    await printJson(metadata);
  } else if (file !== "-") {
    const { keys, partitions } = metadata;
    process.stderr.write(
      `Saved ${formatCount(keys, "key")} in ${partitions.length} of ${PARTITION_COUNT} partitions\n`,
    );
  }
}

async function inspect(files: string[], flags: { json?: true }): Promise<void> {
  const journals = await withArchives(files, flags, verifyAll);
  const archives = [...journals.keys()];
  const ranked = rankSnapshots(archives);
  const missingCount = missingPartitions(ranked).length;
  const { describeGap } = await import("../../snapshot/journal.ts");
  const used = usedSnapshots(ranked);
  const gap = describeGap(new Map([...journals].filter(([archive]) => used.includes(archive))));
  const conflicts = [...describeConflicts(ranked), ...(gap === undefined ? [] : [gap])];
  const coveredPartitions = PARTITION_COUNT - missingCount;

  if (flags.json) {
    const snapshots = archives.map(({ source, metadata }) => ({ file: source, ...metadata }));
    const complete = missingCount === 0 && conflicts.length === 0;
    await printJson({ snapshots, coveredPartitions, conflicts, complete });
    return;
  }
  conflicts.forEach((warning) => printWarning({ warning }));
  await printTable(
    ["FILE", "CLUSTER ID", "NODE", "TIME", "CONSISTENCY", "REPLICAS", "PARTITIONS", "KEYS"],
    archives.map(({ source, metadata }) => {
      const { clusterId, node, time, consistency, replicationFactor, partitions, keys } = metadata;
      return [
        source,
        clusterId,
        node,
        time,
        consistency,
        replicationFactor,
        partitions.length,
        keys,
      ];
    }),
  );
  const advice = missingCount > 0 ? ". A restore also needs the snapshots of other members" : "";
  await print(
    `Intact, and covering ${coveredPartitions} of ${PARTITION_COUNT} partitions${advice}\n`,
  );
}

async function verifyAll(archives: Archive[]): Promise<Map<Archive, Journal>> {
  const { verifyArchive } = await import("../../snapshot/restore.ts");
  const journals = new Map<Archive, Journal>();
  const scratch = mkdtempSync(join(tmpdir(), "dnd-inspect-"));
  // LevelDB may still be creating files when a signal arrives, so the removal needs retries.
  const removeScratch = () => rmSync(scratch, { recursive: true, force: true, maxRetries: 5 });

  try {
    await undoUnlessCompleted(async () => {
      for (const archive of archives) {
        journals.set(archive, await verifyArchive(archive, join(scratch, "archive")));
      }
    }, removeScratch);
  } catch (error) {
    throw isFullStore(error) ? fullDiskError(tmpdir(), "set TMPDIR to a larger disk") : error;
  }
  removeScratch();
  return journals;
}

async function restore(
  files: string[],
  { dataDir, partial = false, json }: { dataDir: string; partial?: boolean; json?: true },
): Promise<void> {
  const { DataDirectory } = await import("../../core/data_directory.ts");
  const { restoreArchives } = await import("../../snapshot/restore.ts");

  const warnings: string[] = [];
  const onUnusable = partial ? (error: Error) => warnings.push(describeUnusable(error)) : undefined;
  const result = await withArchives(files, { onUnusable, json }, async (archives) => {
    const directory = await DataDirectory.openEmpty(dataDir);
    const progress = new Progress("keys copied", { printsData: json });
    const onCopied = (keyCount: number) => progress.add(keyCount);
    try {
      return await undoUnlessCompleted(
        () => restoreArchives(archives, directory, { partial, onCopied }),
        () => directory.clear(),
      );
    } catch (error) {
      throw isFullStore(error) ? fullDiskError(dataDir) : error;
    } finally {
      progress.clear();
      directory.unlock();
    }
  });

  result.warnings.unshift(...warnings);

  if (json) {
    await printJson(result);
    return;
  }
  describeLosses(result).forEach((warning) => printWarning({ warning }));
  await printLine(
    `Restored ${formatCount(result.keys, "key")} from ${result.time}, as the new cluster ${result.clusterId}`,
  );
  await printLine(
    `Start its first node as this user, with --data-dir ${dataDir} --cluster ${result.cluster}, and the others with empty directories`,
  );
}

function describeLosses(result: RestoreResult): string[] {
  const { missingPartitions: missing, damagedPartitions: damaged, lostKeys } = result;
  const lines = [...result.warnings];

  if (missing.length > 0) {
    lines.push(
      `All keys of ${missing.length} of ${PARTITION_COUNT} partitions are missing: ${formatRanges(missing)}`,
    );
  }
  if (damaged.length > 0) {
    lines.push(`Unknown keys may be missing from these partitions: ${formatRanges(damaged)}`);
  }
  if (lostKeys.length > 0) {
    const printed = lostKeys.slice(0, MAX_PRINTED_KEYS).map((key) => JSON.stringify(key));
    const rest = lostKeys.length > printed.length ? ", and others that --json lists" : "";
    lines.push(
      `Left out ${formatCount(lostKeys.length, "damaged key")}: ${printed.join(", ")}${rest}`,
    );
  }
  return lines;
}

/** Formats numbers as in `1-3, 7`. */
function formatRanges(numbers: number[]): string {
  const ranges: { first: number; last: number }[] = [];
  for (const number of numbers.toSorted((a, b) => a - b)) {
    const previous = ranges.at(-1);
    if (previous?.last === number - 1) {
      previous.last = number;
    } else {
      ranges.push({ first: number, last: number });
    }
  }
  return ranges.map(({ first, last }) => (first === last ? first : `${first}-${last}`)).join(", ");
}

/** Opens snapshot files, and shows how much of them has been read while `use` runs. */
async function withArchives<T>(
  files: string[],
  { onUnusable, json }: { onUnusable?: (error: Error) => void; json?: true },
  use: (archives: Archive[]) => Promise<T>,
): Promise<T> {
  const progress = new Progress("bytes", { printsData: json });

  async function* read(file: string): AsyncGenerator<Buffer> {
    const input = openInput(file, { highWaterMark: READ_BYTES });
    for await (const chunk of input as AsyncIterable<Buffer>) {
      progress.add(chunk.length);
      yield chunk;
    }
  }

  // After an error, an unfinished read would keep the process waiting for the writer of the pipe.
  using _input = { [Symbol.dispose]: () => files.some(isStandardInput) && process.stdin.destroy() };

  const archives: Archive[] = [];
  for (const file of new Set(files)) {
    try {
      archives.push(await openArchive(read(file), isStandardInput(file) ? "standard input" : file));
    } catch (error) {
      const isLastChance = archives.length === 0 && file === files.at(-1);
      if (onUnusable === undefined || isLastChance || !hasCode(error, "invalid-argument")) {
        progress.clear();
        throw error;
      }
      onUnusable(error as Error);
    }
  }
  progress.total = archives.reduce((sum, { metadata }) => sum + metadata.bytes, 0);
  return await use(archives).finally(() => progress.clear());
}
