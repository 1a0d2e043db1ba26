// Proves that a copy of a store is right, row by row. The checksums of LevelDB's blocks cannot,
// because a compaction verifies nothing, and writes a damaged row into a new, valid block.
//
// Each row has a checksum of its own, which catches a changed name or content. Damage can also drop
// a row, or uncover the one that it had replaced. The check therefore computes the digests twice,
// from the index rows and from the value rows, and compares both with those that the commits have
// maintained. Unlike the scrub, it reads one moment, so a later write cannot hide damage from it.
import type { Pacer } from "@dnd/async";
import { BUCKETS_PER_PARTITION } from "@dnd/protocol";
import type { Database, Row } from "../../database.ts";
import { assertInvariant } from "../../model/invariant.ts";
import { closedError } from "../../store_error.ts";
import { Digests } from "../digests.ts";
import { type CorruptedRow, decodeRow, rowCountOf, VALUE_AND_INDEX_RANGE } from "../row_layout.ts";

/** The most corrupted rows that a check keeps. After their repair, the next finds the rest. */
const MAX_CORRUPTED_ROWS = 10_000;

export type RowSource = Pick<Database, "scanSnapshot">;

export interface RowDamage {
  corruptedRows: CorruptedRow[];
  /** The buckets whose intact index rows do not add up to the digests. */
  indexBuckets: Set<number>;
  /** The buckets whose intact value rows do not add up to the digests. */
  valueBuckets: Set<number>;
}

/** Returns the partitions whose intact rows do not add up to the digests. */
export function mismatchedPartitions({ indexBuckets, valueBuckets }: RowDamage): Set<number> {
  const buckets = [...indexBuckets, ...valueBuckets];
  return new Set(buckets.map((bucket) => Math.floor(bucket / BUCKETS_PER_PARTITION)));
}

/** Checks the rows that a database has when the check is created. It must be finished or closed. */
export class RowCheck {
  readonly #expected = new Digests();
  readonly #fromIndex = new Digests();
  readonly #fromValues = new Digests();
  readonly #corruptedRows: CorruptedRow[] = [];
  readonly #pacer: Pacer;
  readonly #pages: AsyncGenerator<Row[]>;
  #nextPage: Promise<IteratorResult<Row[]>>;
  #checkedRowCount = 0;
  #isClosed = false;

  /** Takes a snapshot of the rows. No commit may be running, or the digests would not match. */
  constructor(database: RowSource, digestCache: Uint8Array, pacer: Pacer) {
    this.#expected.restore(digestCache);
    this.#pacer = pacer;
    this.#pages = database.scanSnapshot(VALUE_AND_INDEX_RANGE, { isReadToEnd: true });
    this.#nextPage = this.#readPage();
  }

  /**
   * Checks rows until this fraction of them is done. Calls must not overlap.
   *
   * @param onProgress receives the number of rows in each page. It may throw to give up.
   */
  async advanceTo(fraction: number, onProgress?: (rowCount: number) => void): Promise<void> {
    const rowCount = rowCountOf(this.#expected.counts);

    while (fraction >= 1 || this.#checkedRowCount < fraction * rowCount) {
      const reading = this.#nextPage;
      const page = await reading;
      assertInvariant(reading === this.#nextPage, "each page of rows is checked once");
      if (this.#isClosed) {
        throw closedError();
      }
      if (page.done === true) {
        return;
      }

      this.#nextPage = this.#readPage();
      await this.#pacer.run(async () => this.#checkPage(page.value));
      onProgress?.(page.value.length);
    }
  }

  /** Checks the remaining rows. Returns undefined if all rows are right. */
  async finish(onProgress?: (rowCount: number) => void): Promise<RowDamage | undefined> {
    await this.advanceTo(1, onProgress).finally(() => this.close());

    const damage = {
      corruptedRows: this.#corruptedRows,
      indexBuckets: this.#expected.differingBuckets(this.#fromIndex),
      valueBuckets: this.#expected.differingBuckets(this.#fromValues, { valuesOnly: true }),
    };
    const count = damage.corruptedRows.length + damage.indexBuckets.size + damage.valueBuckets.size;
    return count === 0 ? undefined : damage;
  }

  /** Gives up the check. It then fails instead of reporting the unread rows as lost. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#pages.return(undefined);
  }

  #readPage(): Promise<IteratorResult<Row[]>> {
    const page = this.#pages.next();
    // Avoid an unhandled rejection if the check is given up. Otherwise `advanceTo` throws it.
    page.catch(() => undefined);
    return page;
  }

  #checkPage(rows: Row[]): void {
    for (const row of rows) {
      const decoded = decodeRow(row);
      if (decoded.kind === "index") {
        this.#fromIndex.add(decoded.record);
      } else if (decoded.kind === "value") {
        this.#fromValues.add(decoded.record);
      } else if (this.#corruptedRows.length < MAX_CORRUPTED_ROWS) {
        this.#corruptedRows.push(decoded);
      }
    }
    this.#checkedRowCount += rows.length;
  }
}
