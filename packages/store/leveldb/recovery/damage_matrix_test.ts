// Damages each file of a store in each way. The store must either have all its data, or say so.
import { randomBytes } from "node:crypto";
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import type { Entry } from "@dnd/protocol";
import { expect } from "chai";
import {
  copyStore,
  describeWithBothReadPaths,
  untilWitnessed,
  watchCorruption,
} from "../../_test_damage.ts";
import { createDirectory, numberedKeys, type Random, withRandom } from "../../_test_utils.ts";
import { VersionedMap } from "../../versioned_map.ts";

const KEYS = numberedKeys(40);

/** The format file has tests of its own, and nothing reads the others. */
const SKIPPED_FILES = /^(FORMAT|reserve|LOG.*)$/;

/** Returns the damaged content of a file, or undefined to delete it. */
type Damage = (bytes: Buffer, context: { random: Random; older: Buffer }) => Buffer | undefined;

function flipBit(bytes: Buffer, offset: number): Buffer {
  return bytes.fill((bytes[offset] ?? 0) ^ 1, offset, Math.min(offset + 1, bytes.length));
}

const DAMAGES: Record<string, Damage> = {
  "flipping a bit": (bytes, { random }) => flipBit(bytes, random.below(bytes.length)),
  "flipping a bit near the start": (bytes) => flipBit(bytes, Math.min(10, bytes.length)),
  // A table ends with its Bloom filter, its index and its footer.
  "flipping a bit near the end": (bytes, { random }) =>
    flipBit(bytes, Math.max(0, bytes.length - 1 - random.below(600))),
  "removing the last byte": (bytes) => bytes.subarray(0, -1),
  truncating: (bytes, { random }) => bytes.subarray(0, random.below(bytes.length)),
  zeroing: (bytes) => bytes.fill(0),
  "zeroing the first page": (bytes) => bytes.fill(0, 0, Math.min(4096, bytes.length)),
  deleting: () => undefined,
  "restoring an older copy": (_, { older }) => older,
};

interface Fixture {
  /** Copies of the directory. A copy of an open directory is what a crash would leave behind. */
  copies: Record<"a clean shutdown" | "a crash", string>;
  /** Earlier copies, oldest first. */
  olderCopies: string[];
  /** The last entry or tombstone of each key. */
  entries: Entry[];
}

/** Writes and deletes keys, so that two tables and the log each have a version of most keys. */
async function createFixture(): Promise<Fixture> {
  const directory = createDirectory();
  const entries = new Map<string, Entry>();
  const olderCopies: string[] = [];
  let crashed = "";

  for (let run = 0; run < 3; run++) {
    const map = await VersionedMap.open(directory);
    for (const [index, key] of KEYS.entries()) {
      if (index === KEYS.length / 2) {
        olderCopies.push(copyStore(directory));
      }
      if (index % 4 === run) {
        entries.set(key, await map.delete(key));
      } else if (index % 5 !== run) {
        entries.set(key, await map.set(key, randomBytes(2_000)));
      }
    }
    await map.digestsReady;
    await untilWitnessed(map, directory);
    crashed = copyStore(directory);
    await map.close();
    if (run < 2) {
      olderCopies.push(copyStore(directory));
    }
  }

  const copies = { "a clean shutdown": copyStore(directory), "a crash": crashed };
  return { copies, olderCopies, entries: [...entries.values()] };
}

async function expectEntries(map: VersionedMap, entries: Entry[]): Promise<void> {
  for (const { key, version } of entries) {
    expect((await map.reader.read(key, "entry"))?.version, key).to.equal(version);
  }
  await map.digestsReady;
  expect(map.size).to.equal(entries.filter(({ value }) => value !== undefined).length);
}

/** Opens a store that may be damaged, and restores it if necessary. Returns whether it reported. */
async function openAndRestore(directory: string, entries: Entry[]): Promise<boolean> {
  await using map = await VersionedMap.open(directory);
  const corruptions = watchCorruption(map);
  await setImmediate();

  const hasReported = corruptions.has(undefined);
  if (hasReported) {
    await map.digestsReady;
    await map.merge(entries);
  }
  await expectEntries(map, entries);
  return hasReported;
}

describeWithBothReadPaths("A store with one damaged file @slow", () => {
  let fixture: Fixture;
  before(async () => {
    fixture = await createFixture();
  });

  function olderContentOf(name: string): Buffer {
    const files = fixture.olderCopies.map((directory) => join(directory, name));
    const file = files.findLast((candidate) => existsSync(candidate));
    return file === undefined ? Buffer.alloc(0) : readFileSync(file);
  }

  for (const stop of ["a clean shutdown", "a crash"] as const) {
    it(`is not reported after ${stop} alone`, async () => {
      const directory = copyStore(fixture.copies[stop]);

      expect(await openAndRestore(directory, fixture.entries)).to.equal(false);
    });

    for (const [title, damage] of Object.entries(DAMAGES)) {
      it(`is intact or reports its loss after ${stop} and ${title}`, () =>
        withRandom(async (random) => {
          const original = fixture.copies[stop];

          const names = readdirSync(original).filter((name) => !SKIPPED_FILES.test(name));
          const results = await Promise.allSettled(
            names.map(async (name) => {
              const directory = copyStore(original);
              const file = join(directory, name);
              const content = damage(readFileSync(file), { random, older: olderContentOf(name) });
              if (content === undefined) {
                rmSync(file);
              } else {
                writeFileSync(file, content);
              }

              await openAndRestore(directory, fixture.entries);
              expect(await openAndRestore(directory, fixture.entries), "again").to.equal(false);
              rmSync(directory, { recursive: true });
            }),
          );

          const failures = results.flatMap((result, index) =>
            result.status === "rejected" ? [`${names[index]}: ${String(result.reason)}`] : [],
          );
          expect(failures, failures.join("\n")).to.have.length(0);
        }));
    }
  }
});
