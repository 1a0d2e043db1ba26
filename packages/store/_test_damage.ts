import { randomBytes } from "node:crypto";
import {
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { mock } from "node:test";
import type { Entry } from "@dnd/protocol";
import { expect } from "chai";
import { ClassicLevel } from "classic-level";
import { createDirectory, digestsOf, numberedKeys, waitUntil } from "./_test_utils.ts";
import { PRIVATE_DIRECTORY_MODE } from "./directory/durable_files.ts";
import { WITNESS_FILE } from "./directory/witness_file.ts";
import type { IncomingSnapshot } from "./incoming_snapshot.ts";
import { MIN_RESERVE_BYTES } from "./leveldb/space/disk_space.ts";
import { PointReader } from "./leveldb/point_reader.ts";
import type { LiveEntry } from "./model/entry.ts";
import { VersionedMap } from "./versioned_map.ts";

const MAX_READ_ATTEMPTS = 1_000;

/** A closed store with 100 keys, ready to be corrupted. */
export interface PopulatedStore {
  directory: string;
  /** The entries of `key0` to `key99`. The values are random, so LevelDB stores them verbatim. */
  entries: LiveEntry[];
  /** The LevelDB table with most value rows, but neither that of `key99` nor any index row. */
  tableFile: string;
}

export async function createPopulatedStore(): Promise<PopulatedStore> {
  const directory = createDirectory();
  const map = await VersionedMap.open(directory);
  const writes = numberedKeys(100).map((key) => map.set(key, randomBytes(30_000)));
  const entries = await Promise.all(writes);
  await map.close();

  // Move the rows from the write-ahead log into tables.
  const level = openRawLevel(directory);
  await level.compactRange("", "~");
  await level.close();

  const [firstTable = ""] = readdirSync(directory).filter((name) => name.endsWith(".ldb"));
  return { directory, entries, tableFile: join(directory, firstTable) };
}

/**
 * Repeats `read` until no file in the directory has changed meanwhile, so that it sees one moment,
 * as a crash would. LevelDB compacts on its own thread, even during a synchronous call. A single
 * attempt could fail on a deleted table, or pair a manifest with the tables of another moment.
 */
export function readAtOneMoment<T>(directory: string, read: () => T): T {
  for (let attempt = 0; attempt < MAX_READ_ATTEMPTS; attempt++) {
    const before = describeFiles(directory);
    try {
      const result = read();
      if (describeFiles(directory) === before) {
        return result;
      }
    } catch (error) {
      if (describeFiles(directory) === before) {
        throw error;
      }
    }
  }
  throw new Error(`The files in ${directory} keep changing. Stop the writes before reading them`);
}

/** Returns a text that changes when a file in the directory is added, written or deleted. */
function describeFiles(directory: string): string {
  const describeFile = (name: string) => {
    const stats = statSync(join(directory, name), { throwIfNoEntry: false });
    return `${name} ${stats?.ino} ${stats?.size} ${stats?.mtimeMs}`;
  };
  return readdirSync(directory).map(describeFile).join("\n");
}

/** Copies a store, with a sparse reserve file. For an open store, this simulates a crash. */
export function copyStore(directory: string): string {
  const copy = createDirectory();
  readAtOneMoment(directory, () => {
    rmSync(copy, { recursive: true });
    mkdirSync(copy, PRIVATE_DIRECTORY_MODE);
    cpSync(directory, copy, { recursive: true, filter: (file) => !file.endsWith("reserve") });
  });
  writeFileSync(join(copy, "reserve"), "");
  truncateSync(join(copy, "reserve"), MIN_RESERVE_BYTES);
  return copy;
}

/** Waits until the witness on disk has the last commit, whose loss is detected from then on. */
export async function untilWitnessed(map: VersionedMap, directory: string): Promise<void> {
  const file = join(directory, WITNESS_FILE);
  await waitUntil(() => readFileSync(file).includes(`"commit":${map.witness.position.commit},`));
}

/** Opens a directory with plain LevelDB, for reading and writing rows directly. */
export function openRawLevel(directory: string): ClassicLevel<string, Buffer> {
  return new ClassicLevel<string, Buffer>(directory, { valueEncoding: "buffer" });
}

export function editFile(file: string, edit: (bytes: Buffer) => void): void {
  const bytes = readFileSync(file);
  edit(bytes);
  // LevelDB may have mapped the file into memory, so it must not be truncated.
  writeFileSync(file, bytes, { flag: "r+" });
}

/** Points LevelDB at a manifest that does not exist, which forces a repair at the next open. */
export function corruptManifestPointer(directory: string): void {
  writeFileSync(join(directory, "CURRENT"), "MANIFEST-999999\n");
}

/** Returns a live set of the partitions that the map reports as corrupted. */
export function watchCorruption(map: VersionedMap): Set<number | undefined> {
  const partitions = new Set<number | undefined>();
  map.on("corruption", (partition) => partitions.add(partition));
  return partitions;
}

/** Merges the entries again, as anti-entropy would, and expects the map to be fully restored. */
export async function expectRestoredByMerge(map: VersionedMap, entries: Entry[]): Promise<void> {
  await map.digestsReady;
  await map.merge(entries);

  await using healthy = await VersionedMap.open();
  await healthy.merge(entries);

  expect(map.size).to.equal(entries.length);
  expect(await digestsOf(map)).to.deep.equal(await digestsOf(healthy));
  for (const { key, value } of entries) {
    expect(map.get(key)).to.deep.equal(value);
  }
}

/** Defines a suite twice: for the read path of a small store, and for that of a large one. */
export function describeWithBothReadPaths(title: string, define: () => void): void {
  describe(title, define);
  describe(`${title} (read through iterators)`, () => {
    before(() => void mock.getter(PointReader.prototype, "isLarge", () => true));
    after(() => mock.reset());
    define();
  });
}

/** Expects the digests in memory to equal those of a full scan, and no loss to be known. */
export async function expectExactDigests(map: VersionedMap): Promise<void> {
  const cached = map.digests?.partitions.slice();
  map.recheckKeys();
  expect(cached).to.deep.equal(await digestsOf(map));
  expect(map.dataLoss).to.equal(undefined);
}

/** Sends the files of a snapshot from one map to another. `edit` may damage them on the way. */
export async function transferSnapshot(
  source: VersionedMap,
  target: VersionedMap,
  edit: (file: { name: string; content: Buffer }) => void = () => {},
): Promise<IncomingSnapshot> {
  await Promise.all([source.digestsReady, target.digestsReady]);
  const stream = await source.streamSnapshot({ checksRows: false });
  const snapshot = await target.receiveSnapshot();
  try {
    for await (const file of stream.files) {
      edit(file);
      await snapshot.addFile(file.name, file.content);
    }
    return snapshot;
  } catch (error) {
    await snapshot.close();
    throw error;
  } finally {
    await stream.close();
  }
}
