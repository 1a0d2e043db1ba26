import { constants, type FileHandle, open } from "node:fs/promises";
import { join } from "node:path";
import { clearTimeout, setTimeout } from "@dnd/async";
import type { WitnessStorage } from "../model/position.ts";
import { readIfExists } from "./durable_files.ts";

export const WITNESS_FILE = "witness";

/** The delay from an unsynced write to its flush. A power failure can lose the records in it. */
const FLUSH_DELAY_MS = 1_000;

/** Stores the record of the witness. Overwriting it in place works on a full disk. */
export class WitnessFile implements WitnessStorage {
  readonly #file: string;
  readonly #handle: FileHandle;
  #flushTimer: NodeJS.Timeout | undefined;

  private constructor(file: string, handle: FileHandle) {
    this.#file = file;
    this.#handle = handle;
  }

  /** Creates the file if necessary. Opening the database flushes its directory entry. */
  static async open(directory: string): Promise<WitnessFile> {
    const file = join(directory, WITNESS_FILE);
    return new WitnessFile(file, await open(file, constants.O_RDWR | constants.O_CREAT));
  }

  read(): Promise<Uint8Array | undefined> {
    return readIfExists(this.#file);
  }

  async write(record: Uint8Array, { sync }: { sync: boolean }): Promise<void> {
    await this.#handle.write(record, 0, record.length, 0);
    if (sync) {
      // Truncate the file, which damage may have made longer. Extra bytes would fail the checksum.
      await this.#handle.truncate(record.length);
      await this.#handle.datasync();
    } else {
      this.#flushTimer ??= setTimeout(() => void this.#flush(), FLUSH_DELAY_MS).unref();
    }
  }

  async close(): Promise<void> {
    clearTimeout(this.#flushTimer);
    await this.#handle.close();
  }

  async #flush(): Promise<void> {
    this.#flushTimer = undefined;
    // Ignoring a failure is safe. An older record on disk has a lower commit number, which cannot
    // make a complete database look damaged.
    await this.#handle.datasync().catch(() => undefined);
  }
}
