import type { Level } from "@dnd/store";

type Rows = Map<string, Buffer>;

/** A Level database in memory that takes its time to write, and of which a crash leaves what was written whole. */
export class SimulatedDisk implements Level {
  status = "open";
  readonly #rows: Rows;

  constructor(rows: Rows = new Map()) {
    this.#rows = rows;
  }

  /** Ends this database at once. Returns another one with what was on the disk. */
  crash(): SimulatedDisk {
    this.status = "crashed";
    return new SimulatedDisk(new Map(this.#rows));
  }

  /** Flips the last bit of a row. */
  damage(key: string): void {
    const row = Buffer.from(this.#rows.get(key) ?? "");
    row.writeUInt8(row.readUInt8(row.length - 1) ^ 1, row.length - 1);
    this.#rows.set(key, row);
  }

  async open(): Promise<void> {
    if (this.status === "closed") this.status = "open";
    this.#check();
  }

  async close(): Promise<void> {
    if (this.status === "open") this.status = "closed";
  }

  getSync(key: Buffer): Buffer | undefined {
    this.#check();
    return this.#rows.get(key.toString());
  }

  async getMany(keys: string[]): Promise<(Buffer | undefined)[]> {
    this.#check();
    return keys.map((key) => this.#rows.get(key));
  }

  batch(): ReturnType<Level["batch"]> {
    const changed = new Map<string, Buffer | undefined>();
    return {
      put: (key, value: Buffer) => changed.set(key, value),
      del: (key) => changed.set(key, undefined),
      write: () => this.#write(changed),
    };
  }

  async #write(changed: Map<string, Buffer | undefined>): Promise<void> {
    await pass(1 + Math.random() * 5);
    this.#check();
    for (const [key, value] of changed) {
      if (value === undefined) this.#rows.delete(key);
      else this.#rows.set(key, value);
    }
    // It is on disk, but a crash may come before anybody hears of it.
    await pass(Math.random() * 2);
    this.#check();
  }

  iterator(options: object): ReturnType<Level["iterator"]> {
    const { gte, lt } = options as { gte: string; lt: string };
    const left = [...this.#rows].filter(([key]) => key >= gte && key < lt);
    left.sort(([a], [b]) => (a < b ? -1 : 1));
    return {
      nextv: async (size) => {
        this.#check();
        return left.splice(0, size);
      },
      close: async () => undefined,
    };
  }

  #check(): void {
    if (this.status !== "open") throw new Error(`The disk has ${this.status}`);
  }
}

/** Waits. */
export const pass = (ms: number): Promise<void> => new Promise((resume) => setTimeout(resume, ms));
