// Measures the startup time and memory use of a store with a million keys, and its durable write
// throughput relative to plain LevelDB.
//
//     npx nx run bench:store
import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { median } from "@dnd/harness";
import { VersionedMap } from "@dnd/store";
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

async function benchmarkDurableWrites(directory: string): Promise<void> {
  await using map = await VersionedMap.open(join(directory, "map"));
  const level = new ClassicLevel<string, unknown>(join(directory, "level"), {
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

  console.log(`Durable writes by ${WRITER_COUNT} concurrent writers`);
  const ratiosToUnbatched: number[] = [];
  const ratiosToBatched: number[] = [];

  for (let round = 1; round <= ROUND_COUNT; round++) {
    const mapRate = await measureRate(WRITER_COUNT, (index) => map.set(keyAt(index), VALUE));
    const unbatchedRate = await measureRate(WRITER_COUNT, (index) => writeBaseline(index, 1));
    // The ideal group commit: every batch contains one key from each writer.
    const batchRate = await measureRate(1, (index) =>
      writeBaseline(index * WRITER_COUNT, WRITER_COUNT),
    );

    ratiosToUnbatched.push(mapRate / unbatchedRate);
    ratiosToBatched.push(mapRate / (batchRate * WRITER_COUNT));
    console.log(`  round ${round}: ${mapRate.toFixed()} per second`);
  }
  await level.close();

  console.log(`  ${median(ratiosToUnbatched).toFixed(2)}x LevelDB with one batch per write`);
  console.log(`  ${median(ratiosToBatched).toFixed(2)}x LevelDB with ideal batching`);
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

const rootDirectory = mkdtempSync(join(tmpdir(), "dnd-bench-"));
try {
  // This runs first, because it measures the peak memory of the whole process.
  await benchmarkLargeStore(join(rootDirectory, "large"));
  await benchmarkDurableWrites(rootDirectory);
} finally {
  rmSync(rootDirectory, { recursive: true, force: true });
}
