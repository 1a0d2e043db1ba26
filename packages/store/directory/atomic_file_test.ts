import { rejects } from "node:assert/strict";
import { mkdir, readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect } from "chai";
import { createDirectory } from "../_test_utils.ts";
import { commitFile, replaceFile } from "./atomic_file.ts";

describe("An atomic file", () => {
  let directory: string;
  let file: string;

  beforeEach(async () => {
    directory = createDirectory();
    file = join(directory, "state");
    await mkdir(directory, { recursive: true });
    await replaceFile(file, "old");
  });

  it("is replaced despite the remains of a crash, and leaves none", async () => {
    await writeFile(`${file}.tmp`, "a torn write");

    await replaceFile(file, "new");

    expect(await readFile(file, "utf8")).to.equal("new");
    expect(await readdir(directory)).to.deep.equal(["state"]);
  });

  it("keeps its content if the new one cannot be written", async () => {
    await mkdir(`${file}.tmp`);

    await rejects(replaceFile(file, "new"));
    expect(await readFile(file, "utf8")).to.equal("old");
  });

  it("is not overwritten if the caller forbids that", async () => {
    const other = join(directory, "other");
    await writeFile(other, "new");

    await rejects(commitFile(other, file, { overwrite: false }), { code: "EEXIST", path: file });
    expect(await readFile(file, "utf8")).to.equal("old");
  });
});
