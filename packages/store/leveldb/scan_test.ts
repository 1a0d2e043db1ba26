import { readdirSync } from "node:fs";
import { join } from "node:path";
import { BUCKET_COUNT } from "@dnd/protocol";
import { expect } from "chai";
import { editFile, openRawLevel } from "../_test_damage.ts";
import { collectKeys, createDirectory, numberedKeys } from "../_test_utils.ts";
import { VersionedMap } from "../versioned_map.ts";

/** Opens a map whose keys have all been deleted, in a table of which most blocks are unreadable. */
async function openWithUnreadableDeletes(): Promise<VersionedMap> {
  const directory = createDirectory();
  const level = openRawLevel(directory);
  const map = await VersionedMap.open(level, { sync: false });
  const entries = await Promise.all(numberedKeys(5000).map((key) => map.set(key, "x".repeat(500))));
  await level.compactRange("", "~");
  await map.purge(entries);
  await level.compactRange("~", "~");

  const tables = readdirSync(directory).filter((name) => name.endsWith(".ldb"));
  editFile(join(directory, tables.sort().at(-1) ?? ""), (bytes) =>
    bytes.fill(0xff, 0, Math.floor(bytes.length * 0.8)),
  );
  return map;
}

describe("A scan", () => {
  const scans: Record<string, (map: VersionedMap) => AsyncGenerator<unknown>> = {
    "a snapshot": (map) => map.entries({ limit: 1 }),
    values: (map) => map.entries({ limit: 1, snapshot: false }),
    "a bulk copy": (map) => map.reader.scanValues(),
    headers: (map) => map.reader.scanHeaders(0, BUCKET_COUNT),
  };

  for (const [name, scan] of Object.entries(scans)) {
    it(`of ${name} yields no deleted row from beneath an unreadable block`, async () => {
      await using map = await openWithUnreadableDeletes();

      const [first] = await Promise.allSettled([scan(map).next()]);

      expect(first).to.have.nested.property("reason.code", "storage-failed");
    });
  }

  it("yields values of very different sizes once each", async () => {
    await using map = await VersionedMap.open();
    const keys = numberedKeys(3000).sort();
    await Promise.all(
      keys.map((key, index) => map.set(key, new Uint8Array(index % 700 < 3 ? 2e6 : 100))),
    );

    const copied: string[] = [];
    for await (const page of map.reader.scanValues()) {
      expect(page.reduce((sum, { value }) => sum + (value?.length ?? 0), 0)).to.be.below(3e6);
      copied.push(...page.map(({ key }) => key));
    }

    expect(copied).to.deep.equal(keys);
    expect(await collectKeys(map.entries({ snapshot: true }))).to.deep.equal(keys);
    expect(await collectKeys(map.entries({ snapshot: false }))).to.deep.equal(keys);
  });
});
