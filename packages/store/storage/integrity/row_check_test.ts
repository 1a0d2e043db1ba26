import { rejects } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { mock } from "node:test";
import { partitionOf } from "@dnd/protocol";
import { expect } from "chai";
import {
  createPopulatedStore,
  editFile,
  openRawLevel,
  transferSnapshot,
  watchCorruption,
} from "../../_test_damage.ts";
import { ALL_PARTITIONS, createDirectory, openWithoutMaintenance } from "../../_test_utils.ts";
import { salvageSnapshot } from "../../salvage.ts";
import { VersionedMap } from "../../versioned_map.ts";
import { RowCheck } from "./row_check.ts";
import { indexRow, valueRow } from "../row_layout.ts";
import type { SnapshotStream } from "../snapshots.ts";

const newPath = () => join(createDirectory(), "snapshot");

/** Returns the rows to write: each with its content, or undefined to drop it. */
type Damage = (
  current: Map<string, Buffer>,
  previous: Map<string, Buffer>,
) => [name: string, content: Buffer | undefined][];

const flip = (row: string): Damage => {
  return (rows) => [[row, Buffer.from(rows.get(row)?.map((byte) => byte ^ 1) ?? [])]];
};
const drop = (...names: string[]): Damage => {
  return () => names.map((name) => [name, undefined]);
};
const uncover = (...names: string[]): Damage => {
  return (_, previous) => names.map((name) => [name, previous.get(name)]);
};
const rename = (from: string, to: string): Damage => {
  return (rows) => [
    [from, undefined],
    [to, rows.get(from)],
  ];
};

/** What a compaction can make of a damaged block, the key, and whether its value survives. */
const DAMAGES: [title: string, damage: Damage, key: string, survives: boolean][] = [
  ["a corrupted value row", flip(valueRow("live")), "live", false],
  ["a corrupted index row", flip(indexRow("live")), "live", true],
  ["a corrupted tombstone", flip(indexRow("gone")), "gone", false],
  ["a misnamed value row", rename(valueRow("live"), valueRow("livf")), "live", false],
  ["a missing value row", drop(valueRow("live")), "live", false],
  ["a missing index row", drop(indexRow("live")), "live", true],
  ["a missing tombstone", drop(indexRow("gone")), "gone", false],
  ["a missing key", drop(valueRow("live"), indexRow("live")), "live", false],
  ["an overwritten value", uncover(valueRow("live")), "live", false],
  ["an overwritten key", uncover(valueRow("live"), indexRow("live")), "live", false],
  ["a deleted value", uncover(valueRow("gone")), "gone", false],
  ["a deleted key", uncover(valueRow("gone"), indexRow("gone")), "gone", false],
];

/** Opens a map whose rows are damaged, although all its blocks are valid. */
async function openDamaged(damage: Damage): Promise<VersionedMap> {
  const directory = createDirectory();
  async function change(write: (map: VersionedMap) => Promise<unknown>[]) {
    const map = await openWithoutMaintenance(directory);
    await Promise.all(write(map));
    await map.close();
    await using level = openRawLevel(directory);
    return new Map(await level.iterator().all());
  }
  const previous = await change((map) => ["live", "gone", "other"].map((key) => map.set(key, 1)));
  const current = await change((map) => [map.set("live", 2), map.delete("gone")]);

  const level = openRawLevel(directory);
  for (const [name, content] of damage(current, previous)) {
    await (content === undefined ? level.del(name) : level.put(name, content));
  }
  await level.close();
  return openWithoutMaintenance(directory);
}

async function readAll(stream: SnapshotStream): Promise<void> {
  try {
    for await (const { name } of stream.files) {
      expect(name).to.be.a("string");
    }
  } finally {
    await stream.close();
  }
}

/** Takes a snapshot as a build without the check of the rows does. */
async function snapshotUnchecked(map: VersionedMap): Promise<string> {
  const path = newPath();
  const finish = mock.method(RowCheck.prototype, "finish", async () => undefined);
  await map.snapshot(path).finally(() => finish.mock.restore());
  return path;
}

describe("The check of a snapshot's rows", () => {
  for (const [title, damage, key, survives] of DAMAGES) {
    // For every commit, the first test tries each damage, and the others only a corrupted row.
    const tag = title.includes("corrupted") ? "" : " @slow";

    describe(`with ${title}`, () => {
      it("fails the snapshot, and reports the partition", async () => {
        await using map = await openDamaged(damage);
        const corruptedPartitions = watchCorruption(map);

        await rejects(readAll(await map.streamSnapshot()), { code: "storage-failed" });

        expect(corruptedPartitions).to.include(partitionOf(key));
        expect(corruptedPartitions).not.to.include(partitionOf("other"));
        await map.digestsReady;
        // A store that has lost a row without a trace is refilled by its replication layer.
        if (!map.isUnrecoverable) {
          await readAll(await map.streamSnapshot());
        }
      });

      it(`keeps another map from installing the files${tag}`, async () => {
        await using source = await openDamaged(damage);
        await using target = await VersionedMap.open();
        const snapshot = await transferSnapshot(source, target);

        const prepared = snapshot.prepare(ALL_PARTITIONS, () => {});

        await rejects(
          prepared.finally(() => snapshot.close()),
          /damaged/,
        );
      });

      it(`salvages only current values, and reports a lost one${tag}`, async () => {
        await using map = await openDamaged(damage);
        const values: Record<string, string> = {};

        const result = await salvageSnapshot(await snapshotUnchecked(map), async (entries) => {
          entries.forEach((entry) => (values[entry.key] = String(entry.value)));
        });

        const isLost = key === "live" && !survives;
        expect(values).to.deep.equal(isLost ? { other: "1" } : { live: "2", other: "1" });
        if (isLost) {
          const reported = [...result.lostKeys.map(partitionOf), ...result.damagedPartitions];
          expect(reported).to.include(partitionOf(key));
        }
      });
    });
  }

  it("finds a flipped bit that a compaction has copied into a valid block", async () => {
    const { directory, entries, tableFile } = await createPopulatedStore();
    editFile(tableFile, (bytes) => {
      const offset = bytes.indexOf(entries[0]?.value ?? "");
      bytes.writeUInt8(bytes.readUInt8(offset) ^ 1, offset);
    });
    const level = openRawLevel(directory);
    await level.del(valueRow("key0/unused"));
    await level.compactRange("", "~");
    await level.close();
    await using map = await openWithoutMaintenance(directory);
    const [failed, repaired] = [newPath(), newPath()];
    expect(map.dataLoss).to.equal(undefined);

    await rejects(map.snapshot(failed), { code: "storage-failed" });
    await map.merge(entries);
    await map.snapshot(repaired);

    expect(existsSync(failed)).to.equal(false);
    await using copy = await VersionedMap.open(repaired);
    expect(copy.get("key0")).to.deep.equal(entries[0]?.value);
  });

  it("is not deceived by a write that replaces the damaged row afterwards", async () => {
    await using map = await openDamaged(flip(valueRow("live")));
    const stream = await map.streamSnapshot();

    await map.set("live", 3);

    await rejects(readAll(stream), { code: "storage-failed" });
    expect(map.get("live")).to.equal(3);
  });

  it("ends with a stream that is closed unread", async () => {
    const directory = createDirectory();
    await using map = await openWithoutMaintenance(directory);
    await map.set("large", randomBytes(2_000_000));
    const stream = await map.streamSnapshot();

    await stream.close();

    await rejects(readAll(stream), { code: "closed" });
    expect(readdirSync(join(directory, "snapshots"))).to.deep.equal([]);
  });
});
