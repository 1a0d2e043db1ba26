import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync, statSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { Worker } from "node:worker_threads";
import type { DndError } from "@dnd/api";
import { expect } from "chai";
import { untilWitnessed } from "../_test_damage.ts";
import { createDirectory, MODULE_URL } from "../_test_utils.ts";
import { VersionedMap } from "../versioned_map.ts";
import { trySocketLock } from "./directory_lock.ts";

/** Either "opened", or the code of the error. */
type OpenResult = string;

/** Appended to a script, this keeps its process or thread alive until the test ends it. */
const KEEP_ALIVE = "setTimeout(() => {}, 120_000);";

/** Returns a script that opens a store, prints the result, and never closes the store. */
function openScript(directory: string): string {
  return `
    import(${JSON.stringify(MODULE_URL)})
      .then(({ VersionedMap }) => VersionedMap.open(${JSON.stringify(directory)}))
      .then(() => "opened", (error) => error.code)
      .then((result) => process.stdout.write(result));`;
}

async function openInThisThread(directory: string): Promise<OpenResult> {
  try {
    const map = await VersionedMap.open(directory);
    await map.close();
    return "opened";
  } catch (error) {
    return (error as DndError).code;
  }
}

function openInChildProcess(directory: string): OpenResult {
  return execFileSync(process.execPath, ["-e", openScript(directory)], { encoding: "utf8" });
}

async function openInWorker(directory: string): Promise<OpenResult> {
  const worker = new Worker(openScript(directory) + KEEP_ALIVE, { eval: true, stdout: true });
  const result = String(await once(worker.stdout, "data"));
  await worker.terminate();
  return result;
}

function openThroughSymlink(directory: string): Promise<OpenResult> {
  const link = join(createDirectory(), "link");
  symlinkSync(directory, link);
  return openInThisThread(link);
}

function statFiles(directory: string): unknown[] {
  return readdirSync(directory).map((name) => {
    const { ino, size, mtimeMs } = statSync(join(directory, name));
    return { name, ino, size, mtimeMs };
  });
}

describe("The directory lock", () => {
  let directory: string;

  beforeEach(() => {
    directory = createDirectory();
  });

  const secondOpens = {
    "from the same thread": openInThisThread,
    "from a worker thread": openInWorker,
    "through a symbolic link": openThroughSymlink,
  };

  for (const [origin, openAgain] of Object.entries(secondOpens)) {
    it(`refuses a second open ${origin} without affecting the first`, async () => {
      await using map = await VersionedMap.open(directory);
      await map.set("before", 1);
      await untilWitnessed(map, directory);
      const filesBefore = statFiles(directory);

      expect(await openAgain(directory)).to.equal("in-use");
      // The refused attempt must not have released the lock, as it would with LevelDB's own.
      expect(openInChildProcess(directory)).to.equal("in-use");
      expect(statFiles(directory)).to.deep.equal(filesBefore);

      await map.set("after", 2);
      await map.close();
      await using reopened = await VersionedMap.open(directory);
      expect([reopened.get("before"), reopened.get("after")]).to.deep.equal([1, 2]);
    });
  }

  it("survives a backup that reads every file from the same process", async () => {
    const map = await VersionedMap.open(directory);
    for (const name of readdirSync(directory)) {
      readFileSync(join(directory, name));
    }

    expect(openInChildProcess(directory)).to.equal("in-use");
    await map.close();
  });

  it("is held throughout a reset", async () => {
    await using map = await VersionedMap.open(directory);

    const reset = map.reset();
    for (let attempt = 0; attempt < 200; attempt++) {
      expect(await openInThisThread(directory)).to.equal("in-use");
    }
    await reset;

    expect(openInChildProcess(directory)).to.equal("in-use");
  });

  it("stays with its new owner when the previous owner is closed again", async () => {
    const previousOwner = await VersionedMap.open(directory);
    await previousOwner.close();
    await using newOwner = await VersionedMap.open(directory);
    await newOwner.set("key", 1);
    await untilWitnessed(newOwner, directory);
    const filesBefore = statFiles(directory);

    await previousOwner.close();

    expect(await openInThisThread(directory)).to.equal("in-use");
    expect(statFiles(directory)).to.deep.equal(filesBefore);
  });

  it("is released when its process is killed", async () => {
    const child = spawn(process.execPath, ["-e", openScript(directory) + KEEP_ALIVE]);
    expect(String(await once(child.stdout, "data"))).to.equal("opened");

    child.kill("SIGKILL");
    await once(child, "exit");

    expect(await openInThisThread(directory)).to.equal("opened");
  });

  it("is released when its worker thread is terminated", async () => {
    expect(await openInWorker(directory)).to.equal("opened");

    expect(await openInThisThread(directory)).to.equal("opened");
  });

  it("is exclusive without the native addon", async function () {
    if (process.platform !== "linux") {
      console.log("skipped: only Linux has abstract sockets");
      this.skip();
    }

    // The second round shows that a released lock can be acquired again.
    for (let round = 0; round < 2; round++) {
      const attempts = await Promise.all([trySocketLock(directory), trySocketLock(directory)]);
      const locks = attempts.filter((lock) => lock !== undefined);

      expect(locks).to.have.length(1);
      locks[0]?.release();
    }
  });
});
