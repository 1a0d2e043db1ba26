// LevelDB stops writes while its compactions are too far behind, which can take many seconds in a
// large store. From outside, such a *write stall* looks like a disk that hangs, but the disk is
// then busy writing tables. LevelDB's own statistics cannot tell: reading them takes its mutex,
// which a hung disk could hold, and that would freeze the event loop.
import { stat } from "node:fs/promises";
import { join } from "node:path";
import { performance } from "@dnd/async";
import { listByNumber } from "./format/manifest.ts";

export class CompactionWatch {
  /** When the tables were last seen to grow, by `performance.now()`. */
  progressAt: number = -Infinity;
  readonly #directory: string;
  /** What the samples of the pending write have found. */
  #write: { newestTable?: string | undefined } = {};

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Call this regularly while a write is pending. Calls must not overlap. Never rejects. */
  async sample(): Promise<void> {
    const write = this.#write;
    const previous = write.newestTable;
    // A compaction may delete the file meanwhile, and the next sample then finds its successor.
    write.newestTable = await this.#describeNewestTable().catch(() => previous);
    if (previous !== undefined && previous !== write.newestTable) {
      this.progressAt = performance.now();
    }
  }

  /** Call this when the write has ended. */
  reset(): void {
    this.#write = {};
  }

  async #describeNewestTable(): Promise<string> {
    const name = (await listByNumber(this.#directory, ".ldb")).at(-1);
    return name === undefined ? "" : `${name} ${(await stat(join(this.#directory, name))).size}`;
  }
}
