import { EventEmitter } from "node:events";
import { contentTypeOf, decodeValue, DndError, isWellFormed } from "@dnd/api";
import type { Entry } from "@dnd/protocol";
import type { Database } from "./leveldb/database.ts";
import type { Level } from "./leveldb/level.ts";
import { openDatabase } from "./leveldb/open_database.ts";
import { EngineReplica, type LocalReplica } from "./local_replica.ts";
import type {
  EntriesOptions,
  MapOptions,
  Modification,
  ReadModifyWriteOptions,
  SetOptions,
  WriteOptions,
} from "./map_options.ts";
import { Clock, RESOLUTION_MS } from "./model/clock.ts";
import { type LiveEntry, mergeEntry } from "./model/entry.ts";
import { applyExpiry } from "./model/tombstone.ts";
import { checkEntry, checkKey, encodeContent, type EntryContent } from "./model/validation.ts";
import type { DataLoss } from "./recovery/witness.ts";
import { baseVersionTime } from "./model/version.ts";
import type { MapEvents } from "./storage/map_events.ts";
import { valueRange } from "./storage/row_layout.ts";
import { StorageEngine } from "./storage/storage_engine.ts";
import type { Decision } from "./storage/write_group.ts";

/**
 * A persistent last-write-wins map. Every write has a version, and the greater version of a key
 * wins. Replicas therefore converge by merging each other's entries, in any order and any number of
 * times.
 *
 * Reads of a single key are synchronous, and see only committed writes. Concurrent writes are
 * committed together and share one fsync.
 *
 * Besides the errors listed with each method, any operation can fail with a {@linkcode DndError}
 * whose code is `storage-failed` or `closed`. A write fails with `too-many-requests` if 100,000
 * writes or 256 MiB of values are already waiting for the disk.
 *
 * @example
 * ```ts
 * import { VersionedMap } from "@dnd/store";
 *
 * const map = await VersionedMap.open();
 * await map.set("session/1", { user: "Jack" }, { ttlMs: 60_000 });
 * console.log(map.get("session/1")); // { user: "Jack" }
 * await map.close();
 * ```
 */
export class VersionedMap extends EventEmitter<MapEvents> {
  /** The API for a replication layer: tombstones, digests and storage health. */
  readonly replica: LocalReplica;
  readonly #engine: StorageEngine;
  readonly #clock: Clock;

  private constructor(database: Database, clock: Clock) {
    super();
    this.#clock = clock;
    this.#engine = new StorageEngine(database, { clock, events: this });
    this.replica = new EngineReplica(this.#engine, clock);
  }

  /**
   * Opens a map.
   *
   * @param location a directory, which is created if necessary, or an abstract-level database,
   *   which is closed with the map. Default: a temporary directory that `close()` deletes. If
   *   the process dies first, the next temporary map that the same user opens deletes it.
   * @throws {DndError} `in-use` if the directory is already open; `unsupported-format` if it is
   *   neither empty nor in this release's format. In both cases it is left unmodified. Also
   *   `storage-full`. Damaged files are salvaged: see {@linkcode VersionedMap.dataLoss}.
   */
  static async open(location?: string | Level, options: MapOptions = {}): Promise<VersionedMap> {
    const { sync = true, witness } = options;
    const database = await openDatabase(location, { sync, witness });

    const map = new VersionedMap(database, clockOf(options));
    await map.#engine.start();
    return map;
  }

  /** The number of keys with a value. An expired value counts until it is garbage collected. */
  get size(): number {
    return this.#engine.keyCounter.count;
  }

  /**
   * Set if the map has found, in `open()` or since, that it may lack any of the writes that it has
   * acknowledged. Older values and deleted keys may then have reappeared.
   */
  get dataLoss(): DataLoss | undefined {
    return this.#engine.database.recovery.dataLoss;
  }

  /** Returns a key's value, decoded according to its content type, or undefined if it has none. */
  get<T = unknown>(key: string): T | undefined {
    const entry = this.entry(key);
    return entry && (decodeValue(entry.value, contentTypeOf(entry)) as T);
  }

  /** Returns a key's encoded value and its metadata, or undefined if it has no value. */
  entry(key: string): LiveEntry | undefined {
    // UTF-8 encodes a lone surrogate as U+FFFD, which would address another key's row.
    if (!isWellFormed(key)) {
      return undefined;
    }

    const entry = this.#engine.reader.readValueSync(key);
    return entry !== undefined && this.#isLive(entry) ? entry : undefined;
  }

  /** Yields the live entries from a snapshot, ordered by the UTF-8 bytes of their keys. */
  async *entries(options: EntriesOptions = {}): AsyncGenerator<LiveEntry> {
    const { prefix, after, limit = Infinity } = options;
    let count = 0;

    for await (const page of this.#engine.reader.scanRecords(valueRange({ prefix, after }))) {
      for (const entry of page) {
        if (!this.#isLive(entry)) {
          continue;
        }

        count++;
        if (count > limit) {
          return;
        }
        yield entry;
      }
    }
  }

  /**
   * Stores text, bytes or a JSON-serializable value of up to 16 MiB. Resolves once it is durable.
   *
   * @returns the new entry, which other replicas can merge
   * @throws {DndError} `invalid-key`, `key-too-large`, `invalid-value`, `precondition-failed` or
   *   `storage-full`
   */
  async set(key: string, value: unknown, options: SetOptions = {}): Promise<LiveEntry> {
    const content = { key, ...encodeContent(value, options.contentType) };
    return (await this.#write(content, options)) as LiveEntry;
  }

  /**
   * Deletes a key. The tombstone is written even if the key is absent, so that an older value that
   * arrives later is ignored.
   *
   * @returns the tombstone, which other replicas can merge
   * @throws {DndError} `invalid-key`, `key-too-large` or `precondition-failed`
   */
  async delete(key: string, options: WriteOptions = {}): Promise<Entry> {
    return this.#write({ key }, options);
  }

  /**
   * Atomically replaces a key's state with a function of its current state. `modify` runs inside
   * the group commit, so concurrent calls for one key see each other's results and share an fsync.
   *
   * @param modify receives the current entry or tombstone; returns undefined to change nothing
   * @returns the new entry, or undefined if nothing was changed
   * @throws {DndError} if the result cannot be stored; also whatever `modify` throws
   */
  async readModifyWrite(
    key: string,
    modify: (current: Entry | undefined) => Modification | undefined,
    { requestedAt, valueBytes }: ReadModifyWriteOptions = {},
  ): Promise<Entry | undefined> {
    checkKey(key);

    let written: Entry | undefined;
    const decide = (stored: Entry | undefined): Decision => {
      const current = this.#stateForUpdate(stored);
      const modification = modify(current);
      if (modification === undefined) {
        return { action: "skip" };
      }

      const { value, contentType, ttlMs, keepTtl } = modification;
      written = this.replica.newEntry(
        { key, value, contentType },
        { ttlMs, keepTtl, requestedAt, replaces: current, isReadModifyWrite: true },
      );
      // `requestedAt` may come from the network, and determines the version and the expiry.
      checkEntry(written);
      return { action: "put", entry: written };
    };

    await this.#engine.writer.apply({ key, valueBytes, readsValue: true, decide });
    return written;
  }

  /**
   * Merges entries and tombstones from other replicas. For each key, the greater version wins.
   *
   * @returns the entries that won
   * @throws {DndError} `invalid-entry`, `invalid-key`, `key-too-large` or `invalid-value` if any
   *   entry is invalid, in which case none is merged; `storage-full` or `too-many-requests`, in
   *   which case some may be
   */
  async merge(entries: readonly Entry[]): Promise<Entry[]> {
    for (const entry of entries) {
      checkEntry(entry);
    }

    const results = await Promise.all(entries.map((entry) => this.#mergeOne(entry)));
    return results.filter((entry) => entry !== undefined);
  }

  /**
   * Frees expired values, purges old tombstones and checks some rows for corruption. The map does
   * this every second, so calling it is mainly useful in tests that control the clock.
   */
  collectGarbage(): Promise<void> {
    return this.#engine.runMaintenance();
  }

  /** Completes the pending writes and closes the map. Further calls have no effect. */
  async close(): Promise<void> {
    await this.#engine.close();
  }

  /** Closes the map at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  #isLive(entry: Entry): entry is LiveEntry {
    return applyExpiry(entry, this.#clock.now()).value !== undefined;
  }

  /**
   * Overwriting a value as expired cannot be undone, so it goes by the confirmed time. A value that
   * was written after that time got its TTL from an unconfirmed one, and is judged by the same.
   */
  #stateForUpdate(stored: Entry | undefined): Entry | undefined {
    if (stored?.expiresAt === undefined) {
      return stored;
    }

    const confirmedTime = this.#clock.confirmed();
    const predatesDoubt = baseVersionTime(stored.version) <= confirmedTime + RESOLUTION_MS;
    return applyExpiry(stored, predatesDoubt ? confirmedTime : this.#clock.earliest());
  }

  async #write(content: EntryContent, { if: condition, ttlMs }: SetOptions): Promise<Entry> {
    const { key, value } = content;
    // The commit looks up all its keys together, so an invalid one must not reach the queue.
    checkKey(key);

    const decide = (stored: Entry | undefined): Decision => {
      const current = this.#stateForUpdate(stored);
      const liveVersion = current?.value === undefined ? undefined : current.version;
      if (condition !== undefined && !condition(liveVersion)) {
        const message = `Cannot write ${JSON.stringify(key)}: the precondition failed`;
        throw new DndError("precondition-failed", message);
      }

      const isReadModifyWrite = condition !== undefined;
      const entry = this.replica.newEntry(content, { ttlMs, replaces: current, isReadModifyWrite });
      return { action: "put", entry };
    };

    // A new entry is never an obsolete tombstone, so the commit always returns it.
    return (await this.#engine.writer.apply({ key, valueBytes: value?.length, decide })) as Entry;
  }

  #mergeOne(incoming: Entry): Promise<Entry | undefined> {
    return this.#engine.writer.apply({
      key: incoming.key,
      valueBytes: incoming.value?.length,
      decide: (current) => {
        const entry = mergeEntry(incoming, current, this.#clock);
        return entry === undefined ? { action: "skip" } : { action: "put", entry };
      },
    });
  }
}

function clockOf({ clock, now }: MapOptions): Clock {
  if (now !== undefined) {
    return new Clock({ wallClock: now, isTrusted: true });
  }
  if (clock !== undefined) {
    return clock;
  }

  const standalone = new Clock();
  standalone.setPeers([]);
  return standalone;
}
