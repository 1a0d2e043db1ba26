// The two kinds of backup, through the `dnd` command. The fill is the import that a restore is
// compared with.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { createReadStream } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import process from "node:process";
import { promisify } from "node:util";
import { childrenCpuTimeMs, DND_BIN, type NodeProcess } from "@dnd/harness";
import { sessionKey } from "./data_set.ts";
import { type Deployment, waitUntilReady, wipe } from "./deployment.ts";
import { DATA_PREFIX } from "./fill.ts";
import type { PhaseControl } from "./recorder.ts";
import { type PhaseReport, type Report, total } from "./report.ts";

const EXPORT_FILE = "backup.ndjson";
const SNAPSHOT_FILE = "backup.snapshot";
const NEWLINE = 0x0a;

/** Exports the permanent keys, and returns their number. */
export async function exportEntries(
  { seed, directory }: Deployment,
  control: PhaseControl,
): Promise<number> {
  const file = join(directory, EXPORT_FILE);
  await rm(file, { force: true });
  await runCommand(["export", file, `--prefix=${DATA_PREFIX}`, `--url=${seed.url}`], control);

  // Only count the lines, because parsing them would delay the load, which shares this thread.
  let lineCount = 0;
  for await (const chunk of createReadStream(file) as AsyncIterable<Buffer>) {
    for (let at = chunk.indexOf(NEWLINE); at >= 0; at = chunk.indexOf(NEWLINE, at + 1)) {
      lineCount++;
    }
  }
  await rm(file);
  // The header and the trailer are not entries.
  return lineCount - 2;
}

export function snapshotPath({ directory }: { directory: string }): string {
  return join(directory, SNAPSHOT_FILE);
}

export async function saveSnapshot(
  { seed, directory }: Deployment,
  control: PhaseControl,
): Promise<void> {
  const file = snapshotPath({ directory });
  const logStart = seed.log.length;
  await rm(file, { force: true });
  await runCommand(["snapshot", "save", file, `--url=${seed.url}`], control);

  const line = seed.log.slice(logStart).find((logged) => logged.includes("took a snapshot"));
  assert(line !== undefined, `${seed.name} has not logged its snapshot`);
  const { pauseMs } = JSON.parse(line) as { pauseMs: number };
  control.note({ pauseMs });
}

/** Lasts from the file of the last save until a new node has answered a quorum read. */
export async function restoreSnapshot(
  deployment: Deployment,
  control: PhaseControl,
): Promise<void> {
  const { signal, mark } = control;
  const { restored } = deployment;

  await wipe(restored);
  try {
    await restoreInto(restored, deployment, control);
    await restored.start();
    await waitUntilReady(restored, signal);
    const value = await restored.client.get(DATA_PREFIX + sessionKey(0), { r: "quorum", signal });
    assert(value !== undefined, "The restored node lacks a key");
    mark("serving");
  } finally {
    await wipe(restored);
  }
}

/** Writes the data directory of a wiped node from the file of the last save. */
export async function restoreInto(
  { dataDir }: NodeProcess,
  deployment: Deployment,
  control: PhaseControl,
): Promise<void> {
  const file = snapshotPath(deployment);
  await runCommand(["snapshot", "restore", file, `--data-dir=${dataDir}`], control);
  control.mark("written");
}

/** Returns a line for each comparison whose phases have ended. */
export function formatBackupRatios(
  { phases }: Report,
  { wasEmpty }: { wasEmpty: boolean },
): string[] {
  const names = ["fill", "export", "save", "restore", "restore-all"];
  const [fill, exported, save, restore, restoreAll] = names.map((name) =>
    phases.findLast((phase) => phase.name === name && phase.result === "ended"),
  );
  const cpuSeconds = (phase: PhaseReport) =>
    (total(phase, "cpuMs") + (phase.commandCpuMs ?? 0)) / 1000;
  const ratio = (part: number, whole: number) =>
    `${part.toFixed(1)} s / ${whole.toFixed(1)} s = 1/${(whole / part).toFixed(1)}`;

  const lines: string[] = [];
  if (save !== undefined && exported !== undefined) {
    lines.push(`CPU of a save / an export: ${ratio(cpuSeconds(save), cpuSeconds(exported))}`);
  }
  // Skip a fill that has resumed an earlier one, because it has imported only some of the keys.
  if (restore?.marks.serving !== undefined && fill !== undefined && wasEmpty) {
    lines.push(
      `Time of a restore / an import: ${ratio(restore.marks.serving, fill.durationSeconds)}`,
    );
  }
  if (restoreAll !== undefined && fill !== undefined && wasEmpty) {
    const times = ratio(restoreAll.durationSeconds, fill.durationSeconds);
    lines.push(`Time from a snapshot to a healthy cluster / an import: ${times}`);
  }
  return lines;
}

async function runCommand(args: string[], { signal, note }: PhaseControl): Promise<void> {
  const cpuMsBefore = childrenCpuTimeMs();
  await promisify(execFile)(process.execPath, [DND_BIN, ...args], { signal });
  note({ commandCpuMs: childrenCpuTimeMs() - cpuMsBefore });
}
