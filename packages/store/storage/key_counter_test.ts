import { expect } from "chai";
import { ClassicLevel } from "classic-level";
import { createDirectory, numberedKeys } from "../_test_utils.ts";
import { VersionedMap } from "../versioned_map.ts";
import { indexRow, SIZE_ROW } from "./row_layout.ts";

const KEY_COUNT = 2000;

describe("VersionedMap.size", () => {
  let level: ClassicLevel;
  let map: VersionedMap;

  beforeEach(async () => {
    level = new ClassicLevel(createDirectory());
    map = await VersionedMap.open(level);
    await Promise.all(numberedKeys(KEY_COUNT).map((key, index) => map.set(key, index)));
    await map.delete("absent");
    await map.digestsReady;
  });

  afterEach(() => map.close());

  it("stays correct while the digests are rebuilt after a corrupted index row", async () => {
    await level.put(indexRow("key1"), "corrupted");

    await map.set("key1", "new");
    expect(map.size).to.equal(KEY_COUNT);

    await map.digestsReady;
    expect(map.size).to.equal(KEY_COUNT);
  });

  it("is recounted during open if the size row is corrupted", async () => {
    // The content has the length of a valid size row, so only the checksum reveals the corruption.
    await level.put(SIZE_ROW, "twelve bytes");
    await map.close();

    await using reopened = await VersionedMap.open(level);

    expect(reopened.size).to.equal(KEY_COUNT);
  });
});
