import { type Database, decodeCounter } from "../database.ts";
import { isCounted } from "../model/header.ts";
import { decodeValueRow, type KeyChange, SIZE_ROW, valueRange, valueRow } from "./row_layout.ts";

/**
 * Tracks the number of keys that have a value. Every group commit stores the count atomically with
 * its other rows, so it is available without a scan even after a crash.
 */
export class KeyCounter {
  count = 0;
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
  }

  /** Reads the stored count, or counts the values if it is unreliable. No write may be running. */
  async load(): Promise<void> {
    try {
      const [content] = await this.#database.getEach([SIZE_ROW]);
      const storedCount = decodeCounter(content);

      // A repair may have dropped rows that the stored count includes.
      const isReliable = storedCount !== undefined && !this.#database.recovery.mayHaveLostRows;
      this.count = isReliable ? storedCount : await this.#countValueRows();
    } catch {
      // The database has recorded any corruption, and the count is loaded again after the repair.
    }
  }

  /**
   * Returns by how much a group's changes alter the count. Must be called before they are written.
   *
   * @param corruptedKeys keys whose previous state may be unknown because their index row is lost
   */
  deltaOf(changes: KeyChange[], corruptedKeys: ReadonlySet<string>): number {
    let delta = 0;
    for (const { key, before, after } of changes) {
      // If the index row is lost, `before` is unknown, but the count still includes the old value.
      // Read the value row instead, or overwriting the key would count it twice.
      const isIndexRowLost = before === undefined && corruptedKeys.has(key);
      const previous = isIndexRowLost
        ? decodeValueRow(this.#database.getSync(valueRow(key)), key)
        : before;

      if (isCounted(previous)) {
        delta--;
      }
      if (isCounted(after)) {
        delta++;
      }
    }
    return delta;
  }

  async #countValueRows(): Promise<number> {
    let count = 0;
    for await (const rows of this.#database.scan({ ...valueRange({}), values: false })) {
      count += rows.length;
    }
    return count;
  }
}
