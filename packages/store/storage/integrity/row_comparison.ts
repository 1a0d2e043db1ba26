// Finds the keys whose value row and index row disagree, without looking either of them up.
//
// The two kinds of rows are in different orders, so one scan keeps a *balance* for each bucket. It
// adds a hash of every value row, and subtracts that of every index row that lists a value. Only a
// bucket whose balance does not end at zero needs a closer look.
//
// The scan can take hours, so it holds no snapshot. Instead, each commit corrects the balances for
// its rows that lie behind the cursor. A commit that goes uncounted only costs a closer look.
import { crc32 } from "node:zlib";
import { BUCKET_COUNT, bucketOf, type Entry, type EntryHeader } from "@dnd/protocol";
import { sortsBefore } from "../../database.ts";
import { hasValue } from "../../model/header.ts";
import {
  indexRow,
  isIndexRow,
  type KeyChange,
  VALUE_AND_INDEX_RANGE,
  valueRow,
} from "../row_layout.ts";

/** Limits `#writtenRows`, which would otherwise grow for as long as the scan is paused. */
const MAX_WRITTEN_ROWS = 100_000;

export interface SavedComparison {
  cursor: string;
  rowCount: number;
  /** In base64. */
  balances: string;
}

/** A row's name, and its record. */
export type DecodedRow = [name: string, record: Entry | EntryHeader];

export class RowComparison {
  /** How many rows the scan has read, including those before a restart. */
  rowCount = 0;
  readonly #balances = new Int32Array(BUCKET_COUNT);
  /**
   * The rows ahead of the cursor that were written since the last page. They override the rows of
   * the next page, which may have been read before those writes.
   */
  readonly #writtenRows = new Map<string, { key: string; hash: number }>();
  #cursor = VALUE_AND_INDEX_RANGE.gte;

  constructor(saved?: SavedComparison) {
    if (saved !== undefined) {
      this.#cursor = saved.cursor;
      this.rowCount = saved.rowCount;
      Buffer.from(this.#balances.buffer).write(saved.balances, "base64");
    }
  }

  /** The position of the scan. The rows before this name are included in the balances. */
  get cursor(): string {
    return this.#cursor;
  }

  /** The buckets whose value rows and index rows may disagree. Valid once the scan has ended. */
  get unbalancedBuckets(): Set<number> {
    return new Set([...this.#balances.keys()].filter((bucket) => this.#balances[bucket] !== 0));
  }

  save(): SavedComparison {
    return {
      cursor: this.#cursor,
      rowCount: this.rowCount,
      balances: Buffer.from(this.#balances.buffer).toString("base64"),
    };
  }

  /** Adds a page to the balances, and moves the cursor to `end`. No commit may be running. */
  addPage(rows: DecodedRow[], end: string): void {
    for (const [name, record] of rows) {
      if (!this.#writtenRows.has(name)) {
        this.#count(name, record.key, hashOf(record));
      }
    }
    for (const [name, { key, hash }] of this.#writtenRows) {
      if (sortsBefore(name, end)) {
        this.#count(name, key, hash);
      }
    }
    this.#writtenRows.clear();
    this.#cursor = end;
    this.rowCount += rows.length;
  }

  recordChange({ key, before, after }: KeyChange): void {
    const hash = hashOf(after);
    for (const name of [valueRow(key), indexRow(key)]) {
      if (sortsBefore(name, this.#cursor)) {
        this.#count(name, key, hash - hashOf(before));
      } else if (this.#writtenRows.size < MAX_WRITTEN_ROWS) {
        this.#writtenRows.set(name, { key, hash });
      }
    }
  }

  #count(rowName: string, key: string, hash: number): void {
    const bucket = bucketOf(key);
    this.#balances[bucket] = (this.#balances[bucket] ?? 0) + (isIndexRow(rowName) ? -hash : hash);
  }
}

function hashOf(record: Entry | EntryHeader | undefined): number {
  return record !== undefined && hasValue(record) ? crc32(record.version + record.key) : 0;
}
