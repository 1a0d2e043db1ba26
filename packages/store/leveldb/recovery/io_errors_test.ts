// Makes system calls on one file fail, with strace. No error may cost data or count as damage.
import { execFile, spawnSync } from "node:child_process";
import { readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { promisify } from "node:util";
import { expect } from "chai";
import { copyStore, openRawLevel } from "../../_test_damage.ts";
import { createDirectory, MODULE_URL, numberedKeys } from "../../_test_utils.ts";
import { VersionedMap } from "../../versioned_map.ts";
import { holdLogs } from "./held_logs.ts";

const KEYS = numberedKeys(30);

interface Fault {
  file: RegExp;
  /** The system call, its error and the calls that fail, in the syntax of `strace --inject`. */
  inject: string;
}

/** Opens a store in another process. Returns its data loss, or the message of its error. */
async function openWithFault(directory: string, { file, inject }: Fault): Promise<string> {
  const script = `
    import { VersionedMap } from ${JSON.stringify(MODULE_URL)};
    try {
      const map = await VersionedMap.open(${JSON.stringify(directory)});
      console.log(map.dataLoss?.description ?? "intact");
      await map.close();
    } catch (error) {
      console.log(error.message);
    }`;
  const path = join(directory, readdirSync(directory).find((name) => file.test(name)) ?? "");
  const flags = ["--follow-forks", `--trace-path=${path}`, `--inject=${inject}`];
  const command = [process.execPath, "--input-type=module", "-e", script];

  // strace counts the calls of each thread separately.
  const env = { ...process.env, UV_THREADPOOL_SIZE: "1", UV_USE_IO_URING: "0" };
  const { stdout, stderr } = await promisify(execFile)("strace", [...flags, ...command], { env });
  expect(stderr).to.include("INJECTED");
  return stdout.trim();
}

describe("A store that is opened despite I/O errors", () => {
  const original = createDirectory();

  before(async function () {
    if (spawnSync("strace", ["true"]).status !== 0) {
      console.log("skipped: strace is missing or not permitted");
      this.skip();
    }

    // The old values end up in a table, and the new ones in the log.
    for (const value of ["old", "new"]) {
      await using map = await VersionedMap.open(original);
      for (const key of KEYS) {
        await map.set(key, value.repeat(1_000));
      }
    }
  });

  async function expectAllValues(directory: string): Promise<string | undefined> {
    await using map = await VersionedMap.open(directory);
    map.on("corruption", () => {});
    expect(KEYS.filter((key) => map.get(key) !== "new".repeat(1_000))).to.deep.equal([]);
    return map.dataLoss?.description;
  }

  // The store reads a log once by itself, before LevelDB reads it in blocks of 32 KiB.
  const faults: [Fault, RegExp][] = [
    [{ file: /\.log$/, inject: "openat:error=EMFILE:when=2" }, /^intact$/],
    [{ file: /\.log$/, inject: "read:error=EIO:when=3" }, /^intact$/],
    [{ file: /\.log$/, inject: "read:error=EIO" }, /\.log is unreadable.*EIO/],
    [{ file: /\.ldb$/, inject: "read:error=EIO:when=1..2" }, /^intact$/],
    [{ file: /\.ldb$/, inject: "read,pread64:error=EIO" }, /\.ldb is unreadable.*EIO/],
    [{ file: /^CURRENT$/, inject: "read:error=EIO:when=1" }, /CURRENT is unreadable.*EIO/],
    [{ file: /^witness$/, inject: "read:error=EIO:when=1" }, /witness is unreadable.*EIO/],
  ];
  for (const [fault, outcome] of faults) {
    it(`loses nothing after ${fault.inject} on ${String(fault.file)}`, async () => {
      const directory = copyStore(original);

      expect(await openWithFault(directory, fault)).to.match(outcome);

      expect(await expectAllValues(directory)).to.equal(undefined);
    });
  }

  it("loses nothing if it is killed after LevelDB has dropped a log", async () => {
    const directory = copyStore(original);
    const log = readdirSync(directory).find((name) => name.endsWith(".log")) ?? "";

    await holdLogs(directory);
    rmSync(join(directory, log));
    const level = openRawLevel(directory);
    await level.open();
    await level.close();

    expect(await expectAllValues(directory)).to.equal(undefined);
  });

  it("keeps the rows of a log that a repair fails to read", async () => {
    const directory = copyStore(original);
    rmSync(join(directory, "CURRENT"));

    await openWithFault(directory, { file: /\.log$/, inject: "read:error=EIO:when=3" });

    await expectAllValues(directory);
  });
});
