import { randomBytes } from "node:crypto";
import { expect } from "chai";
import { ClassicLevel } from "classic-level";
import { expectRestoredByMerge, finishScrub } from "../_test_damage.ts";
import { createDirectory, DAY_MS } from "../_test_utils.ts";
import type { LiveEntry } from "../model/entry.ts";
import { VersionedMap } from "../versioned_map.ts";
import { indexRow, valueRow } from "./row_layout.ts";

describe("Scrubber", () => {
  let now: number;
  let level: ClassicLevel;
  let map: VersionedMap;
  let entry: LiveEntry;

  beforeEach(async () => {
    now = Date.UTC(2026, 0, 1);
    level = new ClassicLevel(createDirectory());
    map = await VersionedMap.open(level, { now: () => now });
    entry = await map.set("user1", randomBytes(9));
  });

  afterEach(() => map.close());

  it("finds a corrupted value that is never read, soon after the map is opened", async () => {
    await level.put(valueRow("user1"), "corrupted");

    await finishScrub(map);

    await expectRestoredByMerge(map, [entry]);
  });

  it("runs again after a day, and reports a vanished row as unrecoverable", async () => {
    await finishScrub(map);
    // A corrupted name has this effect: LevelDB silently skips a row that is out of order.
    await level.del(indexRow("user1"));

    now += DAY_MS;
    await finishScrub(map);

    expect(map.isUnrecoverable).to.equal(true);
  });
});
