// Snapshots of a simulated disk. Only the files are a model: the store's own code limits the
// streams, prepares the staged store and reopens the database.
import { DndError } from "@dnd/api";
import type { DatabaseSnapshots, SnapshotFiles, StagedFiles } from "@dnd/store";
import { randomInt } from "../prng.ts";
import { sleep } from "../virtual_time.ts";
import { isRotten, type Row, SimulatedDisk } from "./disk.ts";
import { InjectedFault } from "./errors.ts";

/** How an empty node gets its data. With `files`, every store claims {@linkcode LARGE_BYTES}. */
export type CopyMethod = "keys" | "files";

export const LARGE_BYTES = 1_000_000_000;

const FILE_COUNT = 4;

/** Long enough for random faults and requests to meet each step. */
const MAX_STEP_MS = 200;

/** The source takes the first two steps. The commit point of a swap lies between the last two. */
export type SnapshotStep = "link" | "read" | "store" | "before-swap" | "after-swap";

/** The node whose disk is copied. */
interface Host {
  readonly disk: SimulatedDisk;
  readonly snapshotBytes: number | undefined;
  readonly isDiskFull: boolean;
  onSnapshotStep(step: SnapshotStep): void | Promise<void>;
  findCorruption(): Promise<void>;
}

/** The snapshots of one process. As on a real disk, the next process finds none of them. */
export class SimulatedSnapshots implements DatabaseSnapshots {
  /** The snapshots that are being sent. */
  readonly outgoing: Set<SnapshotFiles> = new Set();
  /** The snapshot that is being received. */
  staged: SimulatedDisk | undefined;
  readonly #host: Host;
  readonly #disk: SimulatedDisk;

  constructor(host: Host) {
    this.#host = host;
    this.#disk = host.disk;
  }

  get estimatedBytes(): number {
    return this.#host.snapshotBytes ?? 0;
  }

  async hasRoom(): Promise<boolean> {
    return !this.#host.isDiskFull;
  }

  write(): Promise<void> {
    return Promise.reject(new InjectedFault("A simulated disk has no directories"));
  }

  async writeTemporary(
    pause: Parameters<DatabaseSnapshots["writeTemporary"]>[0],
  ): Promise<SnapshotFiles> {
    await this.#step("link");
    const rows = await pause(async () => this.#disk.rows);
    const tables = Array.from({ length: FILE_COUNT }, (_, file) => {
      const part = rows.filter((_row, position) => position % FILE_COUNT === file);
      return { rows: part, content: encodeRows(part) };
    });

    const files: SnapshotFiles = {
      names: Object.keys(tables),
      bytes: tables.reduce((sum, { content }) => sum + content.length, 0),
      take: async (name) => {
        await this.#step("read");
        const table = tables[Number(name)];
        if (table === undefined || table.rows.some(isRotten)) {
          await this.#host.findCorruption();
          throw new DndError("storage-failed", `Cannot take a snapshot: file ${name} is damaged`);
        }
        const valueRows = table.rows.filter(([rowName]) => rowName.startsWith("e/"));
        if (valueRows.some(([rowName]) => this.#disk.shouldFailRead("get", rowName))) {
          throw new DndError("storage-failed", "Cannot take a snapshot: I/O error");
        }
        return table.content;
      },
      remove: async () => void this.outgoing.delete(files),
    };
    this.outgoing.add(files);
    return files;
  }

  async stage(): Promise<StagedFiles> {
    const staged = new SimulatedDisk();
    this.staged = staged;
    return {
      location: staged,
      add: async (_name, content) => {
        await this.#step("store");
        staged.replaceRows([...staged.rows, ...decodeRows(content)]);
      },
      swap: async () => {
        await this.#step("before-swap");
        this.#disk.replaceRows(staged.rows);
        await this.#step("after-swap");
      },
      remove: async () => (this.staged = undefined),
    };
  }

  async #step(step: SnapshotStep): Promise<void> {
    await sleep(1 + randomInt(MAX_STEP_MS));
    this.#assertRunning();
    await this.#host.onSnapshotStep(step);
    this.#assertRunning();
  }

  /** A crash gives the node a copy of its disk. */
  #assertRunning(): void {
    if (this.#host.disk !== this.#disk) {
      throw new InjectedFault("Cannot access a snapshot: its process has crashed");
    }
  }
}

function encodeRows(rows: Row[]): Buffer {
  const pairs = rows.map(([name, content]) => [name, content.toString("base64")]);
  return Buffer.from(JSON.stringify(pairs));
}

function decodeRows(file: Buffer): Row[] {
  const pairs = JSON.parse(file.toString()) as [string, string][];
  return pairs.map(([name, content]) => [name, Buffer.from(content, "base64")]);
}
