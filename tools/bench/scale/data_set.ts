// The keys of the scale benchmarks. Seeding a store with them takes minutes, so it is kept in the
// temporary directory between runs, and each run works on a copy.
import { hash } from "node:crypto";
import { existsSync } from "node:fs";
import { cp, rename, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type NodeProcess, storePath } from "@dnd/harness";
import { VersionedMap } from "@dnd/store";

const KEY_BYTES = 40;
const BATCH_SIZE = 1000;

/** The value of every key: a JSON document of about 100 bytes. */
export const VALUE = JSON.stringify({ name: "Jack", text: "x".repeat(80) });

/** Returns a key of 40 bytes. Most of it is a hash, so that it does not compress. */
export function keyAt(index: number): string {
  const digits = String(index).padStart(9, "0");
  return `user/${digits}/${hash("sha1", digits)}`.slice(0, KEY_BYTES);
}

/** Makes the data set the store of a node that is not running. Seeds it if no earlier run has. */
export async function copyDataSet(keyCount: number, { dataDir }: NodeProcess): Promise<void> {
  const path = join(tmpdir(), `dnd-bench-data-${keyCount}`);

  if (!existsSync(path)) {
    console.log(`Seeding ${path}, which is kept for later runs`);
    const partialPath = `${path}.partial`;
    await rm(partialPath, { recursive: true, force: true });
    await seed(partialPath, keyCount);
    await rename(partialPath, path);
  }

  await rm(storePath(dataDir), { recursive: true, force: true });
  await cp(path, storePath(dataDir), { recursive: true });
}

async function seed(path: string, keyCount: number): Promise<void> {
  await using map = await VersionedMap.open(path, { sync: false });

  for (let start = 0; start < keyCount; start += BATCH_SIZE) {
    const length = Math.min(BATCH_SIZE, keyCount - start);
    const keys = Array.from({ length }, (_, offset) => keyAt(start + offset));
    await Promise.all(keys.map((key) => map.set(key, VALUE)));
  }
}
