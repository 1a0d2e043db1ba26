import { bucketOf, decode, isInternalKey } from "@dnd/protocol";
import type { Level, WitnessStorage } from "@dnd/store";
import { compareVersions, verifyChecksum, withoutBallot } from "@dnd/store/replica";
import { randomInt } from "../prng.ts";
import { sleep } from "../virtual_time.ts";
import { InjectedFault } from "./errors.ts";

/** After a crash, a store need not notice the loss of commits that were younger than this. */
export const WITNESS_LAG_MS = 100;

/** The new value of each row in a batch, or undefined for a deleted row. */
type Changes = Map<string, Buffer | undefined>;

/** A key has a row for its value, unless it is deleted, and a row in the index. */
export type RowKind = "value" | "index";

export type Row = [name: string, content: Buffer];

/** The copies of a disk share their buffers, and so their rot. */
const rottenContents = new WeakSet<Buffer>();

/** Whether a row would fail the checksum of its table. */
export function isRotten([, content]: Row): boolean {
  return rottenContents.has(content);
}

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
  /** Makes every read of an iterator take this long. Its rows are those from before the delay. */
  scanLatencyMs = 0;
  /** Chooses the reads that fail, by the name of their row or the start of their range. */
  shouldFailRead: (kind: "get" | "scan", rowName: string) => boolean = () => false;
  /** The keys of which a row has ever rotted. */
  readonly rottedKeys: Set<string> = new Set();
  readonly #rows = new Map<string, Buffer>();
  /** Every batch that was written, like a write-ahead log that is never compacted. */
  readonly #log: Changes[] = [];
  #witnessRecord: Uint8Array | undefined;
  #state: "open" | "closed" | "crashed" = "open";
  #replacementCount = 0;

  constructor(log: readonly Changes[] = [], witnessRecord?: Uint8Array) {
    this.#witnessRecord = witnessRecord;
    for (const changes of log) {
      this.#apply(changes);
    }
  }

  get batchCount(): number {
    return this.#log.length;
  }

  /** The number of batches up to the last commit that the witness has recorded. */
  get witnessedBatchCount(): number {
    const record = verifyChecksum(Buffer.from(this.#witnessRecord ?? []));
    const { commit = 0 } = JSON.parse(record?.toString() ?? "{}") as { commit?: number };
    return this.#log.findLastIndex((batch) => batch.get(`c/commit/${commit}`) !== undefined) + 1;
  }

  /** Returns a copy. As with a damaged log, `count` batches from position `start` may be lost. */
  copy({ start = 0, count = 0 }: { start?: number; count?: number } = {}): SimulatedDisk {
    const copy = new SimulatedDisk(this.#log.toSpliced(start, count), this.#witnessRecord);
    this.rottedKeys.forEach((key) => copy.rottedKeys.add(key));
    return copy;
  }

  /** Makes every further operation fail. Returns the disk that the restarted process finds. */
  crash(): SimulatedDisk {
    this.#state = "crashed";
    return this.copy();
  }

  get rows(): Row[] {
    return [...this.#rows];
  }

  /** Replaces all rows in one atomic step, which ends the open iterators. */
  replaceRows(rows: readonly Row[]): void {
    const changes: Changes = new Map(this.rows.map(([name]) => [name, undefined]));
    rows.forEach(([name, content]) => changes.set(name, content));
    this.#apply(changes);
    this.#replacementCount++;
  }

  /** The keys in the index, including those of tombstones and registers. */
  get keys(): string[] {
    const indexRows = [...this.#rows.keys()].filter((name) => name.startsWith("i/"));
    return indexRows.map((name) => name.slice("i/0000".length));
  }

  /** Returns the version in a key's index row, if that is intact. It works while a node is down. */
  versionOf(key: string): string | undefined {
    return versionIn(this.#rows.get(rowNameOf(key, "index")));
  }

  /** Whether the index has had a key at this version or a later one, even if it was purged. */
  hasEverStored(key: string, version: string): boolean {
    const name = rowNameOf(key, "index");
    return this.#log.some(
      (changes) => compareVersions(versionIn(changes.get(name)) ?? "", version) >= 0,
    );
  }

  /** Whether the index has a key at this version or a later one. Default: at any version. */
  has(key: string, version = ""): boolean {
    const stored = this.versionOf(key);
    return stored !== undefined && withoutBallot(stored) >= withoutBallot(version);
  }

  /** Changes the last byte of one of a key's rows, if it has that row. */
  corrupt(key: string, kind: RowKind = "value"): void {
    const name = rowNameOf(key, kind);
    const row = Buffer.from(this.#rows.get(name) ?? "");
    if (row.length > 0) {
      row[row.length - 1] = (row.at(-1) ?? 0) + 1;
      this.#apply(new Map([[name, row]]));
      this.rottedKeys.add(key);
      rottenContents.add(row);
    }
  }

  /** Like a compaction, gives rotted rows valid blocks. Only their own checksums still fail. */
  compact(): void {
    this.#rows.forEach((content) => rottenContents.delete(content));
  }

  /**
   * Brings back the rows of the last value that a key had, as when LevelDB loses the rows that have
   * replaced them. The store notices only with `loseCommitRecord` or `corrupt`, or if they differ.
   */
  revealValue(key: string, kinds: readonly RowKind[] = ["value", "index"]): void {
    const names = kinds.map((kind) => rowNameOf(key, kind));
    const hasBothRows = (changes: Changes) =>
      changes.get(rowNameOf(key, "value")) !== undefined && changes.has(rowNameOf(key, "index"));
    const batch = this.#log.findLast(hasBothRows);
    if (batch !== undefined) {
      this.#apply(new Map(names.map((name) => [name, batch.get(name)])));
    }
  }

  /** Leaves the trace of a lost table, from which the next start learns that data is missing. */
  loseCommitRecord(): void {
    this.#apply(new Map([["c/commit/0", Buffer.alloc(0)]]));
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
    if (keys.some((key) => this.shouldFailRead("get", key))) {
      throw readError();
    }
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

  /**
   * Iterates over a snapshot, with the options `gte` and `lt`. As in LevelDB, a scan that
   * fails skips rows, and reports the error only at its end.
   */
  iterator(options: object): ReturnType<Level["iterator"]> {
    const { gte, lt } = options as { gte: string; lt: string };
    const isFailing = this.shouldFailRead("scan", gte);
    const replacementCount = this.#replacementCount;
    const remaining = [...this.#rows]
      .filter(([key]) => key >= gte && key < lt)
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .filter((_, position) => !isFailing || position % 2 === 1);

    return {
      nextv: async (count) => {
        if (this.scanLatencyMs > 0) {
          await sleep(this.scanLatencyMs);
        }
        this.#assertOpen();
        if (replacementCount !== this.#replacementCount) {
          throw new InjectedFault("The iterator was closed with its database");
        }
        if (isFailing && remaining.length < count) {
          throw readError();
        }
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
      throw new InjectedFault(`Cannot access the simulated disk: its state is "${this.#state}"`);
    }
  }
}

function versionIn(indexRow: Buffer | undefined): string | undefined {
  const payload = indexRow && verifyChecksum(indexRow);
  return payload && decode("Entry", payload).version;
}

function rowNameOf(key: string, kind: RowKind): string {
  if (kind === "index") {
    return `i/${bucketOf(key).toString(16).padStart(4, "0")}${key}`;
  }
  return `${isInternalKey(key) ? "h" : "e"}/${key}`;
}

function readError(): Error {
  return new InjectedFault("IO error: Too many open files");
}
