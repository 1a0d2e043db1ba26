import { rejects } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { partitionOf } from "@dnd/protocol";
import { expect } from "chai";
import { editFile } from "./_test_damage.ts";
import {
  createDirectory,
  numberedKeys,
  openWithoutMaintenance,
  withRandom,
} from "./_test_utils.ts";
import type { Database } from "./database.ts";
import { salvageSnapshot } from "./salvage.ts";

describe("salvageSnapshot", () => {
  /** Returns a snapshot with two tables and a log, each of which replaces some keys of the last. */
  async function createSnapshot(): Promise<{ path: string; values: Map<string, Buffer> }> {
    await using map = await openWithoutMaintenance(createDirectory());
    const values = new Map<string, Buffer>();
    for (const step of [1, 2, 3]) {
      await (map.disk as Database).flushLog();
      const keys = numberedKeys(300).filter((_, index) => index % step === 0);
      keys.forEach((key) => values.set(key, randomBytes(100)));
      await Promise.all(keys.map((key) => map.set(key, values.get(key))));
      values.delete(`key${step}1`);
      await map.delete(`key${step}1`);
    }

    const path = join(createDirectory(), "snapshot");
    await map.snapshot(path);
    return { path, values };
  }

  function flipBit(path: string, pattern: RegExp, offsetIn: (bytes: Buffer) => number): void {
    const name = readdirSync(path).findLast((each) => pattern.test(each)) ?? "";
    editFile(join(path, name), (bytes) => {
      const offset = offsetIn(bytes);
      bytes.writeUInt8(bytes.readUInt8(offset) ^ 1, offset);
    });
  }

  /** Returns how many keys are lost, all of which must have been reported. */
  async function salvage(path: string, values: Map<string, Buffer>): Promise<number> {
    const missing = new Set(values.keys());
    const { lostKeys, damagedPartitions } = await salvageSnapshot(path, async (entries) => {
      for (const { key, value } of entries) {
        expect(value, key).to.deep.equal(values.get(key));
        missing.delete(key);
      }
    });

    for (const key of missing) {
      expect(lostKeys.includes(key) || damagedPartitions.includes(partitionOf(key))).to.equal(true);
    }
    return missing.size;
  }

  for (const pattern of [/\.ldb$/, /\.log$/, /MANIFEST/]) {
    it(`returns only current values, and reports the rest, after damage to ${pattern.source}`, () =>
      withRandom(async (random) => {
        for (const place of ["start", "end", "anywhere", "anywhere"] as const) {
          const { path, values } = await createSnapshot();
          flipBit(path, pattern, ({ length }) => {
            return { start: random.below(30), end: length - 1, anywhere: random.below(length) }[
              place
            ];
          });

          expect(await salvage(path, values)).to.be.below(values.size);
        }
      }));
  }

  it("loses only one key for a flipped bit in a value of the log", async () => {
    const { path, values } = await createSnapshot();
    flipBit(path, /\.log$/, (bytes) => bytes.indexOf(values.get("key3") ?? ""));

    expect(await salvage(path, values)).to.equal(1);
  });

  it("refuses a snapshot whose digests are damaged", async () => {
    const { path, values } = await createSnapshot();
    flipBit(path, /checkpoint/, () => 100);

    await rejects(salvage(path, values), /digests/);
  });
});
