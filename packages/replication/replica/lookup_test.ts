import { VersionedMap } from "@dnd/store";
import { expect } from "chai";
import { MemoryLevel } from "memory-level";
import { lookUp } from "./lookup.ts";

const LARGE = "x".repeat(40_000);

describe("lookUp", () => {
  for (const [title, values] of Object.entries({
    "a small value": ["small"],
    "a value that does not fit into the response": [LARGE],
    "a value that follows large ones": [LARGE, LARGE, LARGE, LARGE, "small"],
  })) {
    it(`finds ${title}, although its index row is missing`, async () => {
      const level = new MemoryLevel();
      await using map = await VersionedMap.open(level, { testCacheBytes: 0 });
      await map.digestsReady;
      const entries = await Promise.all(values.map((value, index) => map.set(`k${index}`, value)));
      const keys = entries.map(({ key }) => key);
      const indexRows = await level.keys({ gt: "i/" }).all();
      await level.del(indexRows.find((name) => name.endsWith(keys.at(-1) ?? "")) ?? "");

      const lookups = keys.map((key) => ({ key, version: "" }));
      const records = await lookUp(map.reader, lookups, undefined);

      expect(records.map(({ key }) => key)).to.have.members(keys);
    });
  }
});
