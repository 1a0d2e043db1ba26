import type { Entry } from "@dnd/protocol";
import { expect } from "chai";
import { InstrumentedLevel, numberedKeys, withRandom } from "../_test_utils.ts";
import { headerOf } from "../model/header.ts";
import { VersionedMap } from "../versioned_map.ts";
import { RecordCache } from "./record_cache.ts";

const OLD: Entry = { key: "k", version: "1", value: Buffer.from("old") };
const NEW: Entry = { key: "k", version: "2", value: Buffer.from("new") };
const OVERWRITE = [{ key: "k", before: headerOf(OLD), after: NEW }];

function createGate() {
  let open = () => {};
  const opened = new Promise<void>((resolve) => (open = resolve));
  return { open, opened };
}

describe("RecordCache", () => {
  it("ignores a read that started before a write and finished after it", async () => {
    const cache = new RecordCache();
    const { open, opened } = createGate();
    const fill = cache.trackRead("k", "entry");
    const read = opened.then(() => fill({ record: OLD }));

    await cache.write(OVERWRITE, () => Promise.resolve());
    open();
    await read;

    expect(cache.get("k", "entry")).to.equal(undefined);
  });

  it("neither serves nor accepts a key while it is being written", async () => {
    const cache = new RecordCache();
    cache.trackRead("k", "entry")({ record: OLD });
    const { open, opened } = createGate();

    const write = cache.write(OVERWRITE, () => opened);
    cache.trackRead("k", "entry")({ record: OLD });
    expect(cache.get("k", "entry")).to.equal(undefined);

    open();
    await write;
    expect(cache.get("k", "entry")?.record).to.deep.include(NEW);
  });

  it("updates the cached keys of a large write, and adds no others", async () => {
    const cache = new RecordCache();
    cache.trackRead("k", "header")({ record: headerOf(OLD) });
    const inserts = numberedKeys(10).map((key) => ({
      key,
      before: undefined,
      after: { ...NEW, key },
    }));

    await cache.write([...OVERWRITE, ...inserts], () => Promise.resolve());

    expect(cache.get("k", "header")?.record).to.deep.equal(headerOf(NEW));
    expect(cache.get("key0", "header")).to.equal(undefined);
  });

  it("is not affected by a caller that modifies a value", async () => {
    await using map = await VersionedMap.open();
    await map.set("k", Buffer.from("abc"));

    (await map.reader.read("k", "entry"))?.value?.fill(0);
    (await map.reader.read("k", "entry"))?.value?.fill(0);

    expect(map.reader.peek("k", "entry")?.record?.value).to.deep.equal(Buffer.from("abc"));
  });

  it("does not keep an old value after a write that failed but reached the disk", async () => {
    const level = new InstrumentedLevel();
    await using map = await VersionedMap.open(level);
    await map.set("k", 1);
    await map.reader.read("k", "entry");

    level.interceptNextWrite(async (write) => {
      await write();
      throw new Error("I/O error");
    });
    const { version } = await map.set("k", 2);

    expect(await map.reader.read("k", "entry")).to.include({ version });
  });

  it("never lets racing reads go back in time", () =>
    withRandom(async (random) => {
      await using map = await VersionedMap.open(undefined, { sync: false });
      const newestSeen = new Map<string, string>();

      async function client(): Promise<void> {
        for (let step = 0; step < 200; step++) {
          const key = random.pick(["a", "b", "c"]);
          const floor = newestSeen.get(key) ?? "";
          const entry = await random.pick([
            () => map.set(key, step),
            () => map.delete(key),
            () => map.reader.read(key, "entry"),
            () => map.reader.read(key, "header"),
            () =>
              map.reader
                .prefetch({ header: [key], entry: [key] })
                .then(() => map.reader.read(key, "entry")),
          ])();

          const version = entry?.version ?? "";
          expect(version >= floor, `${version} was returned after ${floor}`).to.equal(true);
          if (version > (newestSeen.get(key) ?? "")) {
            newestSeen.set(key, version);
          }
        }
      }
      await Promise.all(Array.from({ length: 8 }, client));
    }));
});
