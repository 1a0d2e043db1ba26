// Searches for corruption in keys that are never read. Anti-entropy cannot find it, because the
// digests in memory still match those of the other replicas. A scrub verifies every table, and then
// compares the value row and the index row of every key. One starts when the store is opened, and
// then once a day.
//
// A value that a wrong clock has expired too early is hidden from anti-entropy in the same way, as
// its tombstone has the same version. A scrub therefore also starts when the time has jumped.
import type { EntryHeader } from "@dnd/protocol";
import type { Database } from "../database.ts";
import type { Clock } from "../model/clock.ts";
import { hasValue } from "../model/header.ts";
import { hasExpiredEarly, HOUR_MS } from "../model/tombstone.ts";
import type { GroupCommit } from "./group_commit.ts";
import { repairKey } from "./key_repair.ts";
import { decodeRows, indexRow, keyOfRow, VALUE_AND_INDEX_RANGE, valueRow } from "./row_layout.ts";
import type { Decision } from "./write_group.ts";

const SCRUB_INTERVAL_MS = 24 * HOUR_MS;
/** How long one maintenance run spends on the scrub. */
const SLICE_MS = 50;

/** A scrub in progress. A step checks one table or row, and leaves no iterator open. */
type ScrubPass = AsyncGenerator<void>;

export interface ScrubberOptions {
  writer: GroupCommit;
  clock: Clock;
  /** Called during the commit that removes a key whose value was expired too early. */
  onEarlyExpiry: (key: string) => void;
}

/** Verifies every key, either at once or in short slices. */
export class Scrubber {
  readonly #database: Database;
  readonly #options: ScrubberOptions;
  #pausedPass: ScrubPass | undefined;
  #nextScrubAt = 0;
  #clockSettledAt: number | undefined;

  constructor(database: Database, options: ScrubberOptions) {
    this.#database = database;
    this.#options = options;
  }

  /** Checks every key without pauses, independently of the periodic scrub. */
  async scrubAll(): Promise<void> {
    const pass = this.#checkRows();
    let step = await pass.next();
    while (!step.done) {
      step = await pass.next();
    }
  }

  /** Advances the periodic scrub by one time slice. Calls must not overlap. */
  async runSliceIfDue(): Promise<void> {
    const { clock } = this.#options;
    if (clock.settledAt !== this.#clockSettledAt) {
      this.#clockSettledAt = clock.settledAt;
      this.#pausedPass = undefined;
      this.#nextScrubAt = 0;
    }
    if (clock.now() < this.#nextScrubAt || this.#database.recovery.isUnrecoverable) {
      return;
    }

    // The pass is put back only if this slice succeeds, so a failed pass restarts.
    const pass = this.#pausedPass ?? this.#createPass();
    this.#pausedPass = undefined;

    const deadline = performance.now() + SLICE_MS;
    while (performance.now() < deadline) {
      const step = await pass.next();
      if (step.done) {
        this.#nextScrubAt = clock.now() + SCRUB_INTERVAL_MS;
        return;
      }
    }
    this.#pausedPass = pass;
  }

  async *#createPass(): ScrubPass {
    yield* this.#database.verifyFiles();
    // If a table is damaged, the flush runs the pending repair before the rows are read.
    await this.#options.writer.flush();
    yield* this.#checkRows();
  }

  async *#checkRows(): ScrubPass {
    // Only the names are read, because a page of values may not fit in memory.
    for await (const rows of this.#database.scan({ ...VALUE_AND_INDEX_RANGE, values: false })) {
      const repairs: (() => Promise<void>)[] = [];
      for (const key of new Set(rows.map(([rowName]) => keyOfRow(rowName)))) {
        repairs.push(...(await this.#checkKey(key)));
        yield;
      }
      await Promise.all(repairs.map((repair) => repair()));
    }
  }

  /** Returns the repair that a key needs, if any, so that many of them can share a commit. */
  async #checkKey(key: string): Promise<(() => Promise<void>)[]> {
    const database = this.#database;
    const { writer, clock } = this.#options;
    const contents = await database.getMany([valueRow(key), indexRow(key)], { fillCache: false });
    const records = decodeRows(key, contents[0], contents[1]);
    if (records === undefined) {
      return [() => repairKey(key, { database, writer })];
    }

    const { header } = records;
    const isEarly = header !== undefined && hasExpiredEarly(header, clock);
    return isEarly ? [() => this.#purgeEarlyTombstone(header)] : [];
  }

  async #purgeEarlyTombstone({ key, version }: EntryHeader): Promise<void> {
    const { writer, onEarlyExpiry } = this.#options;

    function decide(current: EntryHeader | undefined): Decision {
      if (current?.version !== version || hasValue(current)) {
        return { action: "skip" };
      }
      onEarlyExpiry(key);
      return { action: "purge" };
    }

    await writer.apply({ key, decide });
  }
}
