import { rejects } from "node:assert/strict";
import { createHook } from "node:async_hooks";
import { spawnSync } from "node:child_process";
import { readdirSync, renameSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { mock } from "node:test";
import { setTimeout } from "node:timers/promises";
import { performance } from "@dnd/async";
import { expect } from "chai";
import { copyStore } from "../_test_damage.ts";
import { createDirectory, MODULE_URL } from "../_test_utils.ts";
import { VersionedMap } from "../versioned_map.ts";
import { DiskSpace } from "./space/disk_space.ts";
import { LogTracker } from "./log_tracker.ts";
import type { Witness } from "./recovery/witness.ts";

const COMMIT_COUNT = 40;

describe("The system calls of a new store", () => {
  const parent = createDirectory();
  const directory = join(parent, "new", "map");
  let calls: string[];

  before(function () {
    const script = `
      import { writeSync } from "node:fs";
      import { VersionedMap } from ${JSON.stringify(MODULE_URL)};

      const map = await VersionedMap.open(${JSON.stringify(directory)});
      for (let commit = 0; commit < ${COMMIT_COUNT}; commit++) {
        await map.set("key" + commit, new Uint8Array(2_000_000));
        writeSync(1, "acknowledged");
      }
      await map.close();`;
    const command = [process.execPath, "--input-type=module", "-e", script];
    const flags = ["--follow-forks", "--decode-fds", "--trace=openat,fsync,write"];

    const { status, stderr } = spawnSync("strace", [...flags, ...command], { maxBuffer: 1e8 });
    if (status !== 0) {
      console.log("skipped: strace is missing or not permitted");
      this.skip();
    }
    calls = stderr.toString().split("\n");
  });

  const isSyncOf = (path: string) => (call: string) =>
    call.includes("fsync(") && call.includes(`<${path}>`);

  it("flush the directories in which it has created others", () => {
    expect(calls.some(isSyncOf(parent))).to.equal(true);
    expect(calls.some(isSyncOf(join(parent, "new")))).to.equal(true);
  });

  it("flush its directory between creating a log and acknowledging a commit", () => {
    const creations = [...calls.keys()].filter((index) => /\.log", O_WR/.test(calls[index] ?? ""));

    expect(creations).to.have.length.above(2);
    for (const later of creations.map((index) => calls.slice(index))) {
      const acknowledgement = later.findIndex((call) => call.includes('"acknowledged"'));
      expect(later.slice(0, acknowledgement).some(isSyncOf(directory))).to.equal(true);
    }
    expect(calls.filter(isSyncOf(directory))).to.have.length.below(COMMIT_COUNT / 2);
  });
});

describe("A commit", () => {
  afterEach(() => mock.reset());

  for (const mayStartNewLog of [false, true]) {
    it(`makes no file request besides its batch (nearly full log: ${mayStartNewLog})`, async () => {
      // The passing of time must not make a test of the disk or of its free space due.
      mock.method(performance, "now", () => 0);
      mock.method(DiskSpace.prototype, "recentAmpleBytes", () => Infinity);
      mock.getter(LogTracker.prototype, "mayStartNewLog", () => mayStartNewLog);
      await using map = await VersionedMap.open(createDirectory(), { sync: false });
      await map.set("key", 0);

      let requestCount = 0;
      const hook = createHook({
        init: (_id, type) => void (requestCount += Number(type.startsWith("FSREQ"))),
      }).enable();
      for (let commit = 0; commit < 200; commit++) {
        await map.set("key", commit);
      }
      hook.disable();

      // Background tasks make a few.
      expect(requestCount).to.be.below(100);
    });
  }
});

describe("A store whose write buffer fills up", () => {
  // Tombstones have the smallest rows, which take the most space in the buffer relative to the log.
  for (const valueBytes of [undefined, 800]) {
    it(`tests the disk before LevelDB creates a log, and rarely otherwise (${valueBytes ?? "no"} bytes) @slow`, async () => {
      const directory = createDirectory();
      await using map = await VersionedMap.open(directory);
      const newestLog = () => readdirSync(directory).findLast((name) => name.endsWith(".log"));
      const witness = map.witness as Witness;
      const touch = mock.method(witness, "touch");
      const write = (key: string) =>
        valueBytes === undefined ? map.delete(key) : map.set(key, new Uint8Array(valueBytes));

      let commitCount = 0;
      for (let logCount = 0; logCount < 1 && commitCount < 1_000; commitCount++) {
        // This leaves the witness nothing to write in the background.
        await witness.touch();
        // A commit that directly follows another needs no test.
        await setTimeout(7);
        const [logBefore, touchesBefore] = [newestLog(), touch.mock.callCount()];
        await Promise.all(Array.from({ length: 500 }, (_, key) => write(`${commitCount}/${key}`)));

        if (newestLog() !== logBefore) {
          logCount++;
          expect(touch.mock.callCount() - touchesBefore).to.be.at.least(1);
        }
      }

      expect(commitCount).to.be.below(1_000);
      expect(touch.mock.callCount()).to.be.below(1.5 * commitCount);
    });
  }
});

describe("A store in a process without free file descriptors", () => {
  it("commits to a new log", function () {
    if (process.platform === "win32") {
      this.skip();
    }
    const script = `
      import { openSync } from "node:fs";
      import { VersionedMap } from ${JSON.stringify(MODULE_URL)};

      const map = await VersionedMap.open(${JSON.stringify(createDirectory())});
      await map.disk.availableBytes();
      try {
        while (true) openSync("/dev/null");
      } catch {}
      await map.set("key", 1);`;
    const command = [process.execPath, "--input-type=module", "-e", script];

    const { status, stderr } = spawnSync("sh", ["-c", 'ulimit -n 256; exec "$@"', "-", ...command]);

    expect(status, stderr.toString()).to.equal(0);
  });
});

const CLEANUP_JOBS: Record<string, (file: string) => void> = {
  deleted: (file) => rmSync(file),
  truncated: (file) => truncateSync(file),
  rotated(file) {
    renameSync(file, `${file}.1`);
    writeFileSync(file, "");
  },
};

for (const [action, cleanUp] of Object.entries(CLEANUP_JOBS)) {
  describe(`A store whose log is ${action} while it is open`, () => {
    function cleanUpLogs(directory: string): void {
      const logs = readdirSync(directory).filter((name) => name.endsWith(".log"));
      logs.forEach((name) => cleanUp(join(directory, name)));
    }

    async function openAndCleanUp(directory: string, sync: boolean): Promise<VersionedMap> {
      const map = await VersionedMap.open(directory, { sync });
      await map.set("before", 1);
      cleanUpLogs(directory);
      return map;
    }

    for (const sync of [true, false]) {
      it(`reports that, and loses nothing in a crash after the next write (sync: ${sync})`, async () => {
        const directory = createDirectory();
        await using map = await openAndCleanUp(directory, sync);
        const errors: Error[] = [];
        map.on("storageError", (error) => errors.push(error));

        await map.set("after", 2);
        const crashImage = copyStore(directory);

        await using restarted = await VersionedMap.open(crashImage);
        expect([restarted.get("before"), restarted.get("after")]).to.deep.equal([1, 2]);
        expect(errors).to.have.lengthOf(1);
      });
    }

    it("loses nothing if that happens in the middle of a commit", async () => {
      const directory = createDirectory();
      const map = await VersionedMap.open(directory);
      await map.set("before", 1);
      const interfere = () => {
        cleanUpLogs(directory);
        return true;
      };

      await map.set("after", 2, { if: interfere });
      await map.close();

      await using restarted = await VersionedMap.open(directory);
      expect([restarted.get("before"), restarted.get("after")]).to.deep.equal([1, 2]);
    });

    it("saves its commits without another write, so that a later crash loses nothing", async () => {
      const directory = createDirectory();
      await using map = await VersionedMap.open(directory);
      await map.set("before", 1);
      const errors: Error[] = [];
      map.on("storageError", (error) => errors.push(error));
      const interfere = () => {
        cleanUpLogs(directory);
        return true;
      };

      await map.set("after", 2, { if: interfere });
      for (let poll = 0; poll < 3_000 && errors.length === 0; poll++) {
        await setTimeout(20);
      }
      expect(errors).to.have.lengthOf(1);
      await map.writer.flush();
      const crashImage = copyStore(directory);

      await using restarted = await VersionedMap.open(crashImage);
      expect([restarted.get("before"), restarted.get("after")]).to.deep.equal([1, 2]);
    });

    it("loses nothing if it is closed without another write", async () => {
      const directory = createDirectory();
      await (await openAndCleanUp(directory, true)).close();

      await using restarted = await VersionedMap.open(directory);
      expect(restarted.get("before")).to.equal(1);
      expect(restarted.dataLoss).to.equal(undefined);
    });
  });
}

describe("A store whose directory is deleted while it is open", () => {
  it("refuses writes", async () => {
    const directory = createDirectory();
    await using map = await VersionedMap.open(directory);
    await map.set("before", 1);

    rmSync(directory, { recursive: true });

    await rejects(map.set("after", 2), { code: "storage-failed" });
  });
});
