import { readdirSync, readFileSync, statSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { mock } from "node:test";
import { setImmediate } from "node:timers/promises";
import { performance } from "@dnd/async";
import { expect } from "chai";
import { copyStore, describeWithBothReadPaths, transferSnapshot } from "../_test_damage.ts";
import {
  ALL_PARTITIONS,
  collectKeys,
  createDirectory,
  numberedKeys,
  openWithoutMaintenance,
  waitUntil,
} from "../_test_utils.ts";
import type { Database } from "../database.ts";
import type { GroupCommit } from "../storage/group_commit.ts";
import { VersionedMap } from "../versioned_map.ts";
import { DiskLevel } from "./disk_level.ts";
import { StandIn } from "./manifest_rotation.ts";
import { MIB } from "./sizes.ts";

const manifestOf = (directory: string) => readFileSync(join(directory, "CURRENT"), "utf8").trim();

describeWithBothReadPaths("The rotation of the manifest", () => {
  let directory: string;
  let map: VersionedMap;
  let skippedMs: number;

  beforeEach(async () => {
    skippedMs = 0;
    const now = performance.now.bind(performance);
    mock.method(performance, "now", () => now() + skippedMs);
    directory = createDirectory();
    map = await openWithoutMaintenance(directory);
    await map.set("user/1", "Jack");
  });

  afterEach(async () => {
    (performance.now as unknown as { mock: { restore(): void } }).mock.restore();
    await map.close();
  });

  /** Makes a rotation due, and returns whether it has happened. */
  async function tryRotation(): Promise<boolean> {
    const manifest = manifestOf(directory);
    truncateSync(join(directory, "LOG"), 17 * MIB);
    skippedMs += 61_000;

    const writer = map.writer as GroupCommit;
    await (map.disk as Database).rotateManifestIfDue((run) => writer.whilePaused(run));
    return manifestOf(directory) !== manifest;
  }

  it("keeps the digests, the epoch and the identity, and leaves no files behind", async () => {
    const { digests, epoch } = map;
    const { position } = map.witness;

    expect(await tryRotation()).to.equal(true);

    expect(map.digests).to.equal(digests);
    expect([map.epoch, map.witness.position]).to.deep.equal([epoch, position]);
    expect(map.reader.peek("user/1", "header")).not.to.equal(undefined);
    expect(readdirSync(join(directory, "snapshots"))).to.deep.equal([]);
    expect(statSync(join(directory, "LOG")).size).to.be.below(MIB);
  });

  it("fails no operation, and returns no old value, under load", async () => {
    const errors: unknown[] = [];
    map.on("storageError", (error) => errors.push(error));
    let isRunning = true;
    const repeat = async (step: (round: number) => Promise<unknown>) => {
      for (let round = 1; isRunning; round++) {
        await step(round);
        await setImmediate();
      }
    };
    // The values are too large for the cache, so every read goes to the database.
    const padding = "x".repeat(20_000);
    let acknowledged = 0;
    const write = async (round: number) => {
      await map.set("counter", { round, padding });
      acknowledged = round;
    };
    await write(0);

    const load = Promise.all([
      repeat(write),
      repeat(async () => {
        expect(map.get<{ round: number }>("counter")?.round).to.be.at.least(acknowledged);
      }),
      repeat(async () => expect(await map.reader.read("counter", "entry")).to.exist),
      repeat(async () => {
        expect(await collectKeys(map.entries({ snapshot: false }))).to.have.lengthOf(2);
      }),
    ]);
    const rotate = async () => {
      for (let count = 0; count < 5; count++) {
        expect(await tryRotation()).to.equal(true);
      }
    };
    await Promise.all([load, rotate().finally(() => (isRunning = false))]);

    expect(errors).to.deep.equal([]);
    await using crashed = await VersionedMap.open(copyStore(directory));
    expect(crashed.get("counter")).to.include({ round: acknowledged });
    expect(crashed.dataLoss).to.equal(undefined);
  });

  it("waits for an open scan, and delays one that starts meanwhile", async () => {
    await Promise.all(numberedKeys(500).map((key) => map.set(key, 1)));
    const scan = map.entries();
    await scan.next();
    expect(await tryRotation()).to.equal(false);
    expect(await collectKeys(scan)).to.have.lengthOf(500);

    let lateScan: Promise<string[]> | undefined;
    const close = mock.method(DiskLevel.prototype, "close", async function (this: DiskLevel) {
      close.mock.restore();
      await this.close();
      lateScan = collectKeys(map.entries());
    });

    expect(await tryRotation()).to.equal(true);
    expect(await lateScan).to.have.lengthOf(501);
  });

  it("fails neither a snapshot that starts with it, nor a transfer in either direction", async () => {
    await using other = await openWithoutMaintenance();
    await other.set("copied", 1);
    const outgoing = await map.streamSnapshot({ checksRows: false });
    const incoming = await transferSnapshot(other, map);
    await incoming.prepare(ALL_PARTITIONS, () => {});

    expect(await tryRotation()).to.equal(true);
    await Promise.all([tryRotation(), map.snapshot(join(createDirectory(), "snapshot"))]);

    for await (const { content } of outgoing.files) {
      expect(content).to.be.instanceOf(Buffer);
    }
    await incoming.install(() => {}).finally(() => incoming.close());
    expect([map.get("user/1"), map.get("copied")]).to.deep.equal(["Jack", 1]);
  });

  it("returns values that the caller may modify", async () => {
    const value = "x".repeat(20_000);
    const open = mock.method(
      StandIn.prototype,
      "open",
      async function (this: StandIn, path: string) {
        open.mock.restore();
        await this.open(path);
        await map.set("late", value);
      },
    );
    let secondRead: unknown;
    const close = mock.method(DiskLevel.prototype, "close", async function (this: DiskLevel) {
      close.mock.restore();
      await this.close();
      map.entry("late")?.value.fill(0);
      secondRead = map.get("late");
    });

    expect(await tryRotation()).to.equal(true);
    expect(secondRead).to.equal(value);
  });

  for (const step of ["first flush", "stand-in", "second flush"]) {
    it(`gives way without an error to a swap during its ${step}`, async () => {
      const errors: unknown[] = [];
      map.on("storageError", (error) => errors.push(error));
      await using other = await openWithoutMaintenance();
      await other.set("copied", 1);
      const incoming = await transferSnapshot(other, map);
      await incoming.prepare(ALL_PARTITIONS, () => {});

      let installed: Promise<unknown> | undefined;
      const startSwap = () =>
        new Promise<void>((onClosed) => {
          const close = DiskLevel.prototype.close; // eslint-disable-line @typescript-eslint/unbound-method
          const spy = mock.method(DiskLevel.prototype, "close", async function (this: DiskLevel) {
            await close.call(this);
            if (this.location === directory) {
              spy.mock.restore();
              onClosed();
            }
          });
          installed = incoming.install(() => {}).finally(() => incoming.close());
        });

      const database = map.disk as Database;
      const flushLog = database.flushLog.bind(database);
      let flushCount = 0;
      database.flushLog = async () => {
        flushCount++;
        if (step === ["first flush", "second flush"][flushCount - 1]) {
          await startSwap();
        }
        await flushLog();
      };
      if (step === "stand-in") {
        const open = mock.method(StandIn.prototype, "open", async () => {
          open.mock.restore();
          await startSwap();
          throw new Error("The snapshot has files from before and after the swap");
        });
      }

      await tryRotation().finally(() => installed);

      expect(errors).to.deep.equal([]);
      expect([map.get("user/1"), map.get("copied")]).to.deep.equal(["Jack", 1]);
    });
  }

  it("is skipped on a nearly full disk", async () => {
    map.disk.availableBytes = async () => MIB;

    expect(await tryRotation()).to.equal(false);
  });

  it("leaves a failure to the next commit", async () => {
    const open = mock.method(DiskLevel.prototype, "open", () => Promise.reject(new Error("EIO")));
    await Promise.allSettled([tryRotation()]);
    open.mock.restore();

    await map.set("user/2", "Jill");

    expect([map.get("user/1"), map.dataLoss]).to.deep.equal(["Jack", undefined]);
  });

  it("lets the map close at any moment", async () => {
    for (let turns = 1; turns < 10_000; turns *= 4) {
      const rotation = Promise.allSettled([tryRotation()]);
      for (let turn = 0; turn < turns; turn++) {
        await setImmediate();
      }
      await map.close();

      map = await openWithoutMaintenance(directory);
      await rotation;
      expect([map.get("user/1"), map.dataLoss]).to.deep.equal(["Jack", undefined]);
    }
  });
});

describe("A map that stays open", () => {
  it("replaces its manifest once that has grown", async () => {
    const directory = createDirectory();
    await using map = await VersionedMap.open(directory, { sync: false });
    const first = manifestOf(directory);

    // Each flush adds a table to the manifest, with the name of its last row.
    let flushCount = 0;
    await waitUntil(async () => {
      await map.set("k".repeat(1000), ++flushCount);
      await (map.disk as Database).flushLog().catch(() => undefined);
      return manifestOf(directory) !== first;
    });

    expect(flushCount).to.be.above(100);
    expect(statSync(join(directory, manifestOf(directory))).size).to.be.below(MIB);
    expect([map.get("k".repeat(1000)), map.dataLoss]).to.deep.equal([flushCount, undefined]);
  });
});
