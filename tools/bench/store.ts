// Measures the store without a network. The arguments select sections; by default, all of them run.
//
//     npx nx run bench:store
//     node tools/bench/dist/store.js [large] [writes] [merges] [overwrites] [--baseline <checkout>]
//
//     large       the startup time and memory use of a store with a million keys
//     writes      durable write throughput, relative to plain LevelDB
//     merges      CPU time per replicated entry
//     overwrites  bytes written to files per byte overwritten (Linux only)
//
// With `--baseline`, the last three alternate with the store of another built checkout.
import { randomBytes, randomInt } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import process from "node:process";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { median } from "@dnd/harness";
import { VersionedMap } from "@dnd/store";
import { createEntry } from "@dnd/store/replica";
import { ClassicLevel } from "classic-level";

const WRITER_COUNT = 64;
const ROUND_COUNT = 5;
const ROUND_MS = 1000;
const LARGE_STORE_KEYS = 1_000_000;
const FILL_BATCH_KEYS = 1000;
const VALUE_BYTES = 100;
/** Roughly the size of the version, content type and checksum that a row also holds. */
const METADATA_BYTES = 40;
const VALUE = "v".repeat(VALUE_BYTES);
const MERGED_ENTRIES = 64_000;
const ENTRIES_PER_MERGE = 32;
const OVERWRITE_ROUND_COUNT = 3;
const OVERWRITTEN_VALUE_BYTES = 1000;
const OVERWRITES_PER_KEY = 5;
/** The cost grows with the number of levels that LevelDB needs for the data. */
const OVERWRITTEN_KEY_COUNTS = [20_000, 50_000];

type Store = typeof VersionedMap;

/** Takes one sample on an empty map. */
type Measurement = (map: VersionedMap) => Promise<number>;

const keyAt = (index: number) => `user/${index}`;

async function benchmarkLargeStore(directory: string): Promise<void> {
  await fillLargeStore(directory);

  const startedAt = performance.now();
  await using map = await VersionedMap.open(directory);
  const openedAt = performance.now();
  await map.digestsReady;
  const digestsReadyAt = performance.now();
  const peakBeforeScan = peakMemoryMegabytes();

  // LevelDB memory-maps the files that it reads. They count as resident, although the operating
  // system can reclaim them.
  let scannedBytes = 0;
  for await (const { value } of map.entries()) {
    scannedBytes += value.length;
  }

  console.log(`Store with ${map.size} keys`);
  console.log(`  open: ${(openedAt - startedAt).toFixed()} ms`);
  console.log(`  digests ready: ${(digestsReadyAt - openedAt).toFixed()} ms later`);
  console.log(`  peak memory: ${peakBeforeScan} MB`);
  console.log(`  peak memory after reading ${scannedBytes} bytes: ${peakMemoryMegabytes()} MB`);
}

async function fillLargeStore(directory: string): Promise<void> {
  await using map = await VersionedMap.open(directory, { sync: false });

  for (let firstIndex = 0; firstIndex < LARGE_STORE_KEYS; firstIndex += FILL_BATCH_KEYS) {
    // Random values cannot be compressed.
    const writes = Array.from({ length: FILL_BATCH_KEYS }, (_, offset) =>
      map.set(keyAt(firstIndex + offset), randomBytes(VALUE_BYTES)),
    );
    await Promise.all(writes);
  }
}

/** Returns the rate of durable writes, as a fraction of that of LevelDB with ideal batching. */
async function measureDurableWrites(map: VersionedMap): Promise<number> {
  const directory = mkdtempSync(join(rootDirectory, "level-"));
  const level = new ClassicLevel<string, unknown>(directory, {
    valueEncoding: "buffer",
  });
  await level.open();

  // Like the map, the baseline writes two rows for each key, but it does not encode them.
  const valueRow = Buffer.alloc(VALUE_BYTES + METADATA_BYTES);
  const indexRow = Buffer.alloc(METADATA_BYTES);
  const writeBaseline = (firstIndex: number, keyCount: number) => {
    const batch = level.batch();
    for (let index = firstIndex; index < firstIndex + keyCount; index++) {
      batch.put(`v${keyAt(index)}`, valueRow);
      batch.put(`i${keyAt(index)}`, indexRow);
    }
    return batch.write({ sync: true });
  };

  const mapRate = await measureRate(WRITER_COUNT, (index) => map.set(keyAt(index), VALUE));
  // The ideal group commit: every batch contains one key from each writer.
  const batchRate = await measureRate(1, (index) =>
    writeBaseline(index * WRITER_COUNT, WRITER_COUNT),
  );

  await level.close();
  return mapRate / (batchRate * WRITER_COUNT);
}

/** Returns the CPU time per merged entry in microseconds, including that of LevelDB's threads. */
async function measureMerges(map: VersionedMap): Promise<number> {
  const createRandomEntry = () =>
    createEntry({ key: keyAt(randomInt(1e9)), value: randomBytes(VALUE_BYTES) }, Date.now());
  const groups = Array.from({ length: MERGED_ENTRIES / ENTRIES_PER_MERGE }, () =>
    Array.from({ length: ENTRIES_PER_MERGE }, createRandomEntry),
  );

  const usageBefore = process.cpuUsage();
  for (const entries of groups) {
    await map.merge(entries);
  }
  const { user, system } = process.cpuUsage(usageBefore);
  return (user + system) / MERGED_ENTRIES;
}

/** Returns the bytes that the process writes per byte of value, while it overwrites random keys. */
async function measureOverwrites(map: VersionedMap, keyCount: number): Promise<number> {
  const write = async (count: number, chooseIndex: (position: number) => number) => {
    let position = 0;
    const runWriter = async () => {
      while (position < count) {
        await map.set(keyAt(chooseIndex(position++)), randomBytes(OVERWRITTEN_VALUE_BYTES));
      }
    };
    await Promise.all(Array.from({ length: WRITER_COUNT }, runWriter));
  };
  await write(keyCount, (position) => position);

  const overwriteCount = OVERWRITES_PER_KEY * keyCount;
  const bytesBefore = bytesWritten();
  await write(overwriteCount, () => randomInt(keyCount));
  return (bytesWritten() - bytesBefore) / (overwriteCount * OVERWRITTEN_VALUE_BYTES);
}

/** Alternates between the stores, and prints the median and range of each. */
async function compare(title: string, roundCount: number, measure: Measurement): Promise<void> {
  console.log(title);
  const results = stores.map((store) => ({ ...store, samples: [] as number[] }));

  for (let round = 0; round < roundCount; round++) {
    for (const { store, samples } of results) {
      const directory = mkdtempSync(join(rootDirectory, "map-"));
      const map = await store.open(directory);
      samples.push(await measure(map).finally(() => map.close()));
      rmSync(directory, { recursive: true });
    }
  }

  for (const { name, samples } of results) {
    const range = `${Math.min(...samples).toFixed(2)} to ${Math.max(...samples).toFixed(2)}`;
    console.log(`  ${name}: ${median(samples).toFixed(2)} (${range})`);
  }
  const [current, baseline] = results.map(({ samples }) => median(samples));
  if (current !== undefined && baseline !== undefined) {
    console.log(`  relative to the baseline: ${(current / baseline).toFixed(2)}`);
  }
}

/** Returns the calls per second of writers that each wait for one write before the next. */
async function measureRate(
  writerCount: number,
  write: (index: number) => Promise<unknown>,
): Promise<number> {
  const deadline = performance.now() + ROUND_MS;
  let writeCount = 0;

  const runWriter = async () => {
    while (performance.now() < deadline) {
      await write(writeCount++);
    }
  };
  await Promise.all(Array.from({ length: writerCount }, runWriter));

  return (writeCount / ROUND_MS) * 1000;
}

function peakMemoryMegabytes(): number {
  return Math.round(process.resourceUsage().maxRSS / 1024);
}

function bytesWritten(): number {
  return Number(/^wchar: (\d+)/m.exec(readFileSync("/proc/self/io", "utf8"))?.[1]);
}

async function importStore(checkout: string): Promise<Store> {
  const url = pathToFileURL(resolve(checkout, "packages/store/dist/mod.js"));
  const module = (await import(url.href)) as { VersionedMap: Store };
  return module.VersionedMap;
}

const { values: options, positionals: sections } = parseArgs({
  options: { baseline: { type: "string" } },
  allowPositionals: true,
});
const isSelected = (section: string) => sections.length === 0 || sections.includes(section);

const stores = [{ name: "this checkout", store: VersionedMap }];
if (options.baseline !== undefined) {
  stores.push({ name: "baseline", store: await importStore(options.baseline) });
}

const rootDirectory = mkdtempSync(join(tmpdir(), "dnd-bench-"));
try {
  // This runs first, because it measures the peak memory of the whole process.
  if (isSelected("large")) {
    await benchmarkLargeStore(join(rootDirectory, "large"));
  }
  if (isSelected("writes")) {
    const title = `Durable writes by ${WRITER_COUNT} writers, relative to batches on plain LevelDB`;
    await compare(title, ROUND_COUNT, measureDurableWrites);
  }
  if (isSelected("merges")) {
    const title = `CPU per replicated entry in µs, with ${ENTRIES_PER_MERGE} entries per fsync`;
    await compare(title, ROUND_COUNT, measureMerges);
  }
  if (isSelected("overwrites") && process.platform === "linux") {
    for (const keyCount of OVERWRITTEN_KEY_COUNTS) {
      const title = `Bytes written per byte overwritten, with ${keyCount} values of 1 kB`;
      await compare(title, OVERWRITE_ROUND_COUNT, (map) => measureOverwrites(map, keyCount));
    }
  }
} finally {
  rmSync(rootDirectory, { recursive: true, force: true });
}
