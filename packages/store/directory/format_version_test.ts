import { rejects } from "node:assert/strict";
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "chai";
import { createDirectory } from "../_test_utils.ts";
import { VersionedMap } from "../versioned_map.ts";
import { LOCK_FILE } from "./directory_lock.ts";
import { FORMAT_FILE } from "./format_version.ts";

const CURRENT_FORMAT = "dnd-store 4\n";

/** Opens a store, writes one key and closes it. */
async function writeStore(directory: string): Promise<void> {
  await using map = await VersionedMap.open(directory);
  await map.set("user1", "Jack");
}

async function readStore(directory: string): Promise<unknown> {
  await using map = await VersionedMap.open(directory);
  return map.get("user1");
}

/** Captures every file, and the directory's own mtime, which even a temporary file would change. */
function snapshotDirectory(directory: string): unknown {
  const files = readdirSync(directory).map((name) => {
    const file = join(directory, name);
    return { name, bytes: readFileSync(file), mtimeMs: statSync(file).mtimeMs };
  });
  return { files, mtimeMs: statSync(directory).mtimeMs };
}

async function expectRefusedUnmodified(directory: string, message: RegExp): Promise<void> {
  const before = snapshotDirectory(directory);

  const opening = VersionedMap.open(directory);
  await rejects(opening, { code: "unsupported-format", message });
  // With the content of a current format file, an operator could make the store misread its rows.
  await rejects(opening, (error: Error) => !error.message.includes(CURRENT_FORMAT.trim()));

  expect(snapshotDirectory(directory)).to.deep.equal(before);
}

describe("The on-disk format version", () => {
  let directory: string;
  let formatFile: string;

  beforeEach(() => {
    directory = createDirectory();
    formatFile = join(directory, FORMAT_FILE);
  });

  it("is written to a new directory", async () => {
    await writeStore(directory);

    expect(readFileSync(formatFile, "utf8")).to.equal(CURRENT_FORMAT);
  });

  it("is written to the root of an empty file system", async () => {
    mkdirSync(join(directory, "lost+found"));

    await writeStore(directory);

    expect(readFileSync(formatFile, "utf8")).to.equal(CURRENT_FORMAT);
  });

  it("is present in both the store and the files that a reset has set aside", async () => {
    const map = await VersionedMap.open(directory);
    await map.set("user1", "before reset");
    map.on("corruption", () => {});
    await map.reset();
    await map.set("user1", "after reset");
    await map.close();

    expect(await readStore(directory)).to.equal("after reset");
    expect(await readStore(`${directory}-corrupted`)).to.equal("before reset");
  });

  describe("refuses, without modifying it,", () => {
    for (const version of [3, 5]) {
      it(`a store of version ${version}`, async () => {
        await writeStore(directory);
        writeFileSync(formatFile, `dnd-store ${version}\n`);

        await expectRefusedUnmodified(
          directory,
          new RegExp(`version ${version}.*version 4.*export`),
        );
      });
    }

    it("a store of another version that has no lock file", async () => {
      await writeStore(directory);
      writeFileSync(formatFile, "dnd-store 5\n");
      rmSync(join(directory, LOCK_FILE));

      await expectRefusedUnmodified(directory, /format version 5/);
    });

    it("a store whose format file is malformed", async () => {
      await writeStore(directory);
      writeFileSync(formatFile, "");

      await expectRefusedUnmodified(directory, /FORMAT file is malformed/);
    });

    it("a store whose format file is missing", async () => {
      await writeStore(directory);
      rmSync(formatFile);

      await expectRefusedUnmodified(directory, /has no FORMAT file/);
    });

    it("a directory of unrelated files", async () => {
      writeFileSync(join(directory, "notes.txt"), "not a store");

      await expectRefusedUnmodified(directory, /has no FORMAT file/);
    });
  });

  describe("leaves a new directory usable after a crash", () => {
    const filesLeftByCrash: Record<string, Record<string, string>> = {
      "after locking it": { [LOCK_FILE]: "" },
      "while writing the format file": { [LOCK_FILE]: "", "FORMAT.tmp": "dnd-st" },
      "before renaming the format file": { [LOCK_FILE]: "", "FORMAT.tmp": CURRENT_FORMAT },
      "before creating the database": { [LOCK_FILE]: "", [FORMAT_FILE]: CURRENT_FORMAT },
      "while creating the database": {
        [LOCK_FILE]: "",
        [FORMAT_FILE]: CURRENT_FORMAT,
        LOCK: "",
        LOG: "",
        "MANIFEST-000001": "torn",
      },
    };

    for (const [moment, files] of Object.entries(filesLeftByCrash)) {
      it(moment, async () => {
        for (const [name, content] of Object.entries(files)) {
          writeFileSync(join(directory, name), content);
        }

        await writeStore(directory);

        expect(await readStore(directory)).to.equal("Jack");
      });
    }
  });
});
