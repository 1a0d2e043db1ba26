// LevelDB appends to its manifest and to its diagnostic file with every flush and compaction, and
// starts new ones only when it is opened. Every open, snapshot and scrub parses the whole manifest,
// so a database that stayed open for weeks would stall the process. It is therefore reopened
// between two commits, once either file is large. No row changes, so nothing derived from the rows
// is discarded.
//
// Writes and asynchronous reads wait for the reopening, but a synchronous read cannot. It goes to a
// *stand-in*: a snapshot that is opened beforehand, overlaid with the rows written since.
import { stat } from "node:fs/promises";
import { join } from "node:path";
import { performance } from "@dnd/async";
import { ClassicLevel } from "classic-level";
import type { RowWrite } from "../database.ts";
import { assertInvariant } from "../model/invariant.ts";
import { DIAGNOSTIC_FILE, readManifestName } from "./format/manifest.ts";
import { getRowSync } from "./level.ts";
import { MIB } from "./sizes.ts";

/** The manifest's size above which a rotation is due. The pause of a rotation grows with it. */
const MAX_MANIFEST_BYTES = 2 * MIB;
const MAX_DIAGNOSTIC_BYTES = 16 * MIB;

/** The least time between two attempts, because even one that is given up flushes the log. */
const RETRY_DELAY_MS = 60_000;

/** Decides when a database is due to be reopened. */
export class RotationSchedule {
  readonly #directory: string;
  /** The manifest's size after the last open. It lists every table, so it may already be large. */
  #freshManifestBytes = 0;
  #nextCheckAt = 0;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Measures the new manifest, which must double before a rotation. Call it after every open. */
  async recordOpen(): Promise<void> {
    this.#freshManifestBytes = (await this.#measure()).manifestBytes;
  }

  async isDue(): Promise<boolean> {
    if (performance.now() < this.#nextCheckAt) {
      return false;
    }

    const { manifestBytes, diagnosticBytes } = await this.#measure();
    const limitBytes = Math.max(MAX_MANIFEST_BYTES, 2 * this.#freshManifestBytes);
    return manifestBytes > limitBytes || diagnosticBytes > MAX_DIAGNOSTIC_BYTES;
  }

  recordAttempt(): void {
    this.#nextCheckAt = performance.now() + RETRY_DELAY_MS;
  }

  async #measure(): Promise<{ manifestBytes: number; diagnosticBytes: number }> {
    const sizeOf = async (name: string) => (await stat(join(this.#directory, name))).size;
    // A file that cannot be measured counts as empty. The scrub and the next open report damage.
    const [manifestBytes, diagnosticBytes] = await Promise.all([
      readManifestName(this.#directory)
        .then((name) => (name === undefined ? 0 : sizeOf(name)))
        .catch(() => 0),
      sizeOf(DIAGNOSTIC_FILE).catch(() => 0),
    ]);
    return { manifestBytes, diagnosticBytes };
  }
}

/** Answers the synchronous reads of a database while that is closed. */
export class StandIn {
  readonly #laterRows = new Map<string, Buffer | undefined>();
  #level: ClassicLevel | undefined;

  /** Keeps rows that the snapshot may lack. Call it for every write, from before the snapshot. */
  recordWrites(rowWrites: readonly RowWrite[]): void {
    for (const write of rowWrites) {
      this.#laterRows.set(write.name, write.type === "put" ? write.content : undefined);
    }
  }

  async open(snapshotDirectory: string): Promise<void> {
    this.#level = new ClassicLevel(snapshotDirectory, { createIfMissing: false });
    await this.#level.open();
  }

  getSync(rowName: string): Buffer | undefined {
    assertInvariant(this.#level !== undefined, "a stand-in is opened before it is read");
    if (!this.#laterRows.has(rowName)) {
      return getRowSync(this.#level, rowName);
    }

    // Return a copy. A caller that modifies its value would otherwise corrupt the next read.
    const content = this.#laterRows.get(rowName);
    return content && Buffer.from(content);
  }

  async close(): Promise<void> {
    await this.#level?.close();
  }
}
