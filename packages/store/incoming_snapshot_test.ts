import { rejects } from "node:assert/strict";
import { existsSync, mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { mock } from "node:test";
import { type Entry, internalKey, partitionOf } from "@dnd/protocol";
import { expect } from "chai";
import {
  createPopulatedStore,
  describeWithBothReadPaths,
  expectExactDigests,
  transferSnapshot,
} from "./_test_damage.ts";
import {
  ALL_PARTITIONS,
  collectKeys,
  createDirectory,
  HOUR_MS,
  indexedKeys,
  numberedKeys,
  withRandom,
} from "./_test_utils.ts";
import type { Database } from "./database.ts";
import type { IncomingSnapshot } from "./incoming_snapshot.ts";
import { VersionedMap } from "./versioned_map.ts";

const ignore = () => {};

describe("IncomingSnapshot", () => {
  let directory: string;
  let source: VersionedMap;
  let target: VersionedMap;
  let snapshot: IncomingSnapshot | undefined;
  let now: number;

  beforeEach(async () => {
    now = 500_000 * HOUR_MS;
    directory = createDirectory();
    source = await VersionedMap.open(undefined, { now: () => now });
    target = await VersionedMap.open(directory, { now: () => now });
    await source.set("copied", 1);
    await target.set("own", 2);
  });

  afterEach(async () => {
    await snapshot?.close();
    snapshot = undefined;
    expect(existsSync(join(directory, "staged"))).to.equal(false);
    await Promise.all([source.close(), target.close()]);
  });

  async function prepare(partitions = ALL_PARTITIONS): Promise<IncomingSnapshot> {
    snapshot ??= await transferSnapshot(source, target);
    await snapshot.prepare(partitions, ignore);
    return snapshot;
  }

  async function install(partitions = ALL_PARTITIONS): Promise<void> {
    await (await prepare(partitions)).install(ignore);
  }

  it("adds only the keys of which the map has no record, even if its record is older", async () => {
    const tombstone = await target.delete("deleted");
    now += 1000;
    await Promise.all([source.set("own", "newer"), source.set("deleted", "newer")]);
    expect(await target.reader.read("copied", "entry")).to.equal(undefined);

    await install();

    expect(await target.reader.read("copied", "entry")).to.include({ key: "copied" });
    expect(await target.reader.read("deleted", "entry")).to.include({ version: tombstone.version });
    expect([target.get("own"), target.size, target.tombstoneCount]).to.deep.equal([2, 2, 1]);
    await expectExactDigests(target);
  });

  it("leaves out the source's registers and other partitions, but keeps the map's", async () => {
    const entry = await source.set("foreign", 3);
    await source.merge([{ ...entry, key: internalKey("p", "copied") }]);
    await target.merge([{ ...entry, key: internalKey("p", "own") }]);

    await prepare();
    await install(new Set([partitionOf("copied")]));

    expect(await indexedKeys(target)).to.have.members(["copied", "own", internalKey("p", "own")]);
    await expectExactDigests(target);
  });

  it("keeps the map's id and `repairedAt`, and advances its commit number and epoch", async () => {
    await source.saveRepairedAt(7 * HOUR_MS);
    await target.saveRepairedAt(5 * HOUR_MS);
    await target.digestsReady;
    const { epoch, witness } = target;
    const { id, commit } = witness.position;

    await install();

    expect(snapshot?.repairedAt).to.equal(7 * HOUR_MS);
    expect(target.epoch).to.be.above(epoch);
    await snapshot?.close();
    await target.close();
    target = await VersionedMap.open(directory);
    expect(target.witness.position).to.include({ id, commit: commit + 1 });
    expect([target.repairedAt, target.dataLoss]).to.deep.equal([5 * HOUR_MS, undefined]);
  });

  it("fills a temporary map", async () => {
    [source, target] = [target, source];
    await install();
    expect(await indexedKeys(target)).to.have.members(["copied", "own"]);
  });

  it("expires the values that have become due on their way", async () => {
    await source.set("session", 1, { ttlMs: 1000 });
    const prepared = await prepare();
    now += 5000;
    await target.collectGarbage();

    await prepared.install(ignore);
    await target.collectGarbage();

    expect([target.size, target.tombstoneCount]).to.deep.equal([2, 1]);
  });

  describeWithBothReadPaths("under load", () => {
    it("fails no read, and keeps every write, delete and purge", () =>
      withRandom(async (random) => {
        const model = new Map<string, Entry | undefined>();
        let isRunning = true;
        const repeat = async (step: () => Promise<unknown>) => {
          while (isRunning) {
            await step();
          }
        };
        const change = async (key: string) => {
          const current = model.get(key);
          if (current !== undefined && random.below(3) === 0) {
            await target.purge([current]);
            model.set(key, undefined);
          } else {
            model.set(key, await (random.below(2) === 0 ? target.set(key, 1) : target.delete(key)));
          }
        };
        const load = Promise.all([
          ...numberedKeys(8).map((prefix) => repeat(() => change(`${prefix}/${random.below(50)}`))),
          repeat(() => target.reader.read(`absent/${random.below(2 ** 30)}`, "entry")),
          repeat(async () => {
            expect(await collectKeys(target.entries({ snapshot: false }))).to.include("own");
          }),
        ]);

        await Promise.all([load, install().finally(() => (isRunning = false))]);

        for (const [key, entry] of model) {
          expect((await target.reader.read(key, "entry"))?.version, key).to.equal(entry?.version);
        }
        await expectExactDigests(target);
      }));
  });

  describe("leaves the map unchanged", () => {
    afterEach(async () => {
      mock.reset();
      await target.set("own", 3);
      expect([target.get("copied"), target.dataLoss]).to.deep.equal([undefined, undefined]);
    });

    for (const suffix of [".ldb", ".log", "MANIFEST", "CURRENT", "FORMAT", "witness"]) {
      it(`if a bit of ${suffix} has flipped`, async () => {
        await using large = await VersionedMap.open((await createPopulatedStore()).directory);
        await large.set("copied", 1);

        await rejects(async () => {
          snapshot = await transferSnapshot(large, target, ({ name, content }) => {
            if (name.includes(suffix)) {
              content.writeUInt8(content.readUInt8(10) ^ 1, 10);
            }
          });
          await install();
        }, /damaged|format version/);
      });
    }

    it("if a file's name leaves the directory", async () => {
      const rename = (file: { name: string }) => (file.name = `../${file.name}`);
      await rejects(transferSnapshot(source, target, rename), /no part of a store/);
    });

    it("if the snapshot has no files", async () => {
      await target.digestsReady;
      snapshot = await target.receiveSnapshot();
      await rejects(install(), /it is no snapshot/);
    });

    it("if another program has deleted a staged file", async () => {
      const damage = () => rmSync(join(directory, "staged", "CURRENT"));
      await rejects((await prepare()).install(damage), { code: "storage-failed" });
    });

    it("if the caller objects at the last moment", async () => {
      const object = () => expect.fail("too late");
      await rejects((await prepare()).install(object), /too late/);
    });

    it("if its epoch has changed", async () => {
      const prepared = await prepare();
      target.recheckKeys();
      await target.digestsReady;
      await rejects(prepared.install(ignore), { code: "not-ready" });
    });

    it("if the disk is almost full", async () => {
      mock.method(target.disk, "availableBytes", async () => 1_000_000);
      await rejects(install(), { code: "storage-full" });
    });

    it("if it changes faster than it can be copied", async () => {
      const prepared = await prepare();
      const write = () => Promise.all(numberedKeys(400).map((key) => target.set(key, 1)));
      const database = target.disk as Database;
      const getTogether = database.getTogether.bind(database);
      mock.method(database, "getTogether", async (names: string[]) => {
        await write();
        return getTogether(names);
      });

      await write();
      await rejects(prepared.install(ignore), { code: "too-many-requests" });
    });
  });

  it("is deleted at the next open if its process has died", async () => {
    await target.close();
    mkdirSync(join(directory, "staged"));
    target = await VersionedMap.open(directory);
    expect(existsSync(join(directory, "staged"))).to.equal(false);
  });
});
