import { rejects } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import fs, { type FileHandle } from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { mock } from "node:test";
import { expect } from "chai";
import { createDirectory, numberedKeys } from "../../_test_utils.ts";
import { VersionedMap } from "../../versioned_map.ts";

const KEYS = numberedKeys(100);

/** Makes reads of the tables fail wherever they include a position that the test names. */
function breakTables(isBad: (position: number) => boolean): void {
  const { open, readFile } = fs;
  const fail = () => Promise.reject(Object.assign(new Error("EIO: i/o error"), { code: "EIO" }));
  const isTable = (file: unknown) => /\d\.ldb$/.test(String(file));

  mock.method(fs, "readFile", (...args: Parameters<typeof readFile>) =>
    isTable(args[0]) ? fail() : readFile(...args),
  );
  mock.method(fs, "open", async (...args: Parameters<typeof open>) => {
    const handle: FileHandle = await open(...args);
    const read = handle.read.bind(handle);
    const readUnlessBad = (buffer: Buffer, offset: number, length: number, position: number) =>
      isBad(position) ? fail() : read(buffer, offset, length, position);
    return isTable(args[0]) ? Object.assign(handle, { read: readUnlessBad }) : handle;
  });
  syncBuiltinESMExports();
}

function restoreTables(): void {
  mock.restoreAll();
  syncBuiltinESMExports();
}

describe("A store with an unreadable table", () => {
  let directory: string;
  const countKeys = (map: VersionedMap) => KEYS.filter((key) => map.get(key) !== undefined).length;

  beforeEach(async () => {
    directory = createDirectory();
    const map = await VersionedMap.open(directory);
    await Promise.all(KEYS.map((key) => map.set(key, randomBytes(1_000))));
    await map.close();
    // This moves the log into a table.
    await (await VersionedMap.open(directory)).close();
  });

  afterEach(restoreTables);

  it("salvages the rest if one sector is bad, and reports the loss", async () => {
    breakTables((position) => position === 8192);
    await using map = await VersionedMap.open(directory);
    restoreTables();
    map.on("corruption", () => {});

    expect(map.dataLoss?.description).to.match(/the table .* is damaged/);
    expect(countKeys(map)).to.be.within(80, 99);
  });

  it("refuses to open, and loses nothing, if the whole disk fails", async () => {
    breakTables(() => true);
    await rejects(VersionedMap.open(directory), /\.ldb is unreadable.*EIO/);
    restoreTables();

    await using map = await VersionedMap.open(directory);
    expect(map.dataLoss).to.equal(undefined);
    expect(countKeys(map)).to.equal(KEYS.length);
  });
});
