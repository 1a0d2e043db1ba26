import type { Level, WitnessStorage } from "@dnd/store";
import { randomInt } from "../prng.ts";
import { sleep } from "../virtual_time.ts";

/** The new value of each row in a batch, or undefined for a deleted row. */
type Changes = Map<string, Buffer | undefined>;

/**
 * An in-memory Level database. Batches are atomic and take a few milliseconds, so a crash can occur
 * before a batch is durable, or after it is durable but before the writer has been told.
 */
export class SimulatedDisk implements Level {
  /** The store's record outside the database. */
  readonly witness: WitnessStorage = {
    read: async () => this.#witnessRecord,
    write: async (record) => {
      if (this.#state !== "crashed") {
        this.#witnessRecord = record;
      }
    },
  };
  /** Makes every batch take this much longer. */
  extraLatencyMs = 0;
  readonly #rows = new Map<string, Buffer>();
  /** Every batch that was written, like a write-ahead log that is never compacted. */
  readonly #log: Changes[] = [];
  #witnessRecord: Uint8Array | undefined;
  #state: "open" | "closed" | "crashed" = "open";

  constructor(log: readonly Changes[] = [], witnessRecord?: Uint8Array) {
    this.#witnessRecord = witnessRecord;
    for (const changes of log) {
      this.#apply(changes);
    }
  }

  get batchCount(): number {
    return this.#log.length;
  }

  /** Returns a copy. As with a damaged log, `count` batches from position `start` may be lost. */
  copy({ start = 0, count = 0 }: { start?: number; count?: number } = {}): SimulatedDisk {
    return new SimulatedDisk(this.#log.toSpliced(start, count), this.#witnessRecord);
  }

  /** Makes every further operation fail. Returns the disk that the restarted process finds. */
  crash(): SimulatedDisk {
    this.#state = "crashed";
    return this.copy();
  }

  /** Flips one bit in the last byte of a row. */
  corrupt(rowKey: string): void {
    const row = Buffer.from(this.#rows.get(rowKey) ?? "");
    const offset = row.length - 1;
    row.writeUInt8(row.readUInt8(offset) ^ 1, offset);
    this.#rows.set(rowKey, row);
  }

  async open(): Promise<void> {
    if (this.#state === "closed") {
      this.#state = "open";
    }
    this.#assertOpen();
  }

  async close(): Promise<void> {
    if (this.#state === "open") {
      this.#state = "closed";
    }
  }

  getSync(key: Buffer): Buffer | undefined {
    this.#assertOpen();
    return this.#rows.get(key.toString());
  }

  async getMany(keys: string[]): Promise<(Buffer | undefined)[]> {
    this.#assertOpen();
    return keys.map((key) => this.#rows.get(key));
  }

  batch(): ReturnType<Level["batch"]> {
    const changes: Changes = new Map();
    return {
      put: (key, value: Buffer) => changes.set(key, value),
      del: (key) => changes.set(key, undefined),
      write: () => this.#commit(changes),
    };
  }

  /** Iterates over a snapshot, as LevelDB does. Supports only the options `gte` and `lt`. */
  iterator(options: object): ReturnType<Level["iterator"]> {
    const { gte, lt } = options as { gte: string; lt: string };
    const remaining = [...this.#rows]
      .filter(([key]) => key >= gte && key < lt)
      .sort(([a], [b]) => (a < b ? -1 : 1));

    return {
      nextv: async (count) => {
        this.#assertOpen();
        return remaining.splice(0, count);
      },
      close: async () => {},
    };
  }

  async #commit(changes: Changes): Promise<void> {
    await sleep(1 + randomInt(5) + this.extraLatencyMs);
    this.#assertOpen();
    this.#apply(changes);

    await sleep(randomInt(3));
    this.#assertOpen();
  }

  #apply(changes: Changes): void {
    this.#log.push(changes);
    for (const [key, value] of changes) {
      if (value === undefined) {
        this.#rows.delete(key);
      } else {
        this.#rows.set(key, value);
      }
    }
  }

  #assertOpen(): void {
    if (this.#state !== "open") {
      throw new Error(`Cannot access the simulated disk: its state is "${this.#state}"`);
    }
  }
}
