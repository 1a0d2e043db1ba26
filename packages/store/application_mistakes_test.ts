// How a map behaves in applications that are short-lived, or that have bugs of their own.
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { statSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { runInNewContext } from "node:vm";
import { setTimerSource } from "@dnd/async";
import { install } from "@sinonjs/fake-timers";
import { expect } from "chai";
import { createDirectory, DAY_MS, MODULE_URL, numberedKeys } from "./_test_utils.ts";
import { VersionedMap } from "./versioned_map.ts";

const MB = 1_000_000;

async function nextWarning(): Promise<{ code: string; detail?: string }> {
  const [warning] = (await once(process, "warning")) as [{ code: string }];
  return warning;
}

function failureOf(promise: Promise<unknown>): Promise<unknown> {
  return promise.then(
    () => undefined,
    (error: unknown) => error,
  );
}

describe("A VersionedMap that is only ever open for a moment", () => {
  it("frees the values that expired in earlier runs", async () => {
    const directory = createDirectory();
    for (let run = 0; run < 15; run++) {
      await using map = await VersionedMap.open(directory);
      const keys = numberedKeys(20).map((key) => `${run}/${key}`);
      await Promise.all(keys.map((key) => map.set(key, randomBytes(100_000), { ttlMs: 1 })));
      await sleep(2);
    }

    await using map = await VersionedMap.open(directory);
    const dataBytes = (await map.disk.diskUsage()) - statSync(join(directory, "reserve")).size;
    expect(map.size).to.be.at.most(40);
    expect(dataBytes).to.be.below(12 * MB);
  });

  it("purges a tombstone only after four weeks, and only as it closes", async () => {
    const directory = createDirectory();
    let ageMs = 30 * DAY_MS;
    const past = await VersionedMap.open(directory, { now: () => Date.now() - ageMs });
    await past.delete("old");
    ageMs = 27 * DAY_MS;
    await past.delete("recent");
    await past.close();

    const first = await VersionedMap.open(directory);
    await first.collectGarbage();
    expect(first.tombstoneCount).to.equal(2);
    await first.close();

    await using second = await VersionedMap.open(directory);
    expect(await second.reader.read("old", "header")).to.equal(undefined);
    expect(await second.reader.read("recent", "header")).to.include({ key: "recent" });
  });

  it("completes the writes from before close(), and refuses those after it", async () => {
    const map = await VersionedMap.open(createDirectory());

    const [entry, , late] = await Promise.all([
      map.set("early", 1),
      map.close(),
      failureOf(map.set("late", 1)),
    ]);

    expect(entry).to.include({ key: "early" });
    expect(late).to.include({ code: "closed" });
  });
});

describe("A VersionedMap in an application with a bug", () => {
  let warningPrinters: NodeJS.WarningListener[];

  before(() => {
    warningPrinters = process.listeners("warning");
    process.removeAllListeners("warning");
  });
  after(() => warningPrinters.forEach((print) => process.on("warning", print)));

  it("reclaims space after an unfinished iterator was dropped", () => {
    const script = `
      import { randomBytes } from "node:crypto";
      import { setTimeout as sleep } from "node:timers/promises";
      import { VersionedMap } from ${JSON.stringify(MODULE_URL)};
      const map = await VersionedMap.open();
      const keys = Array.from({ length: 200 }, (_, index) => String(index));
      await Promise.all(keys.map((key) => map.set(key, randomBytes(100_000))));
      await map.entries().next();
      await Promise.all(keys.map((key) => map.delete(key)));
      for (let poll = 0; poll < 300 && (await map.disk.diskUsage()) > ${MB}; poll++) {
        gc();
        await sleep(100);
      }
      console.log(await map.disk.diskUsage());
      await map.close();`;

    const args = ["--expose-gc", "--input-type=module", "-e", script];

    expect(Number(execFileSync(process.execPath, args))).to.be.below(MB);
  }).timeout(60_000);

  it("warns of an idle iterator, which still works afterwards", async () => {
    await using map = await VersionedMap.open();
    await Promise.all([map.set("a", 1), map.set("b", 2)]);
    const clock = install({
      toFake: ["setTimeout", "clearTimeout"],
      shouldClearNativeTimers: true,
    });
    const realTimers = setTimerSource(globalThis);
    const entries = map.entries();

    try {
      await entries.next();
      clock.tick(10_000);
    } finally {
      setTimerSource(realTimers);
      clock.uninstall();
    }

    expect(await nextWarning()).to.include({ code: "DND_IDLE_ITERATOR" });
    expect((await entries.next()).value).to.include({ key: "b" });
    await entries.return(undefined);
  });

  for (const event of ["change", "commit"] as const) {
    it(`acknowledges a write, and calls the next listener, if a ${event} listener throws`, async () => {
      await using map = await VersionedMap.open();
      let callCount = 0;
      map.once(event, () => {
        throw new Error("a bug");
      });
      map.on(event, () => callCount++);

      const [warning] = await Promise.all([nextWarning(), map.set("a", 1)]);

      expect(warning.detail).to.include("a bug");
      expect(callCount).to.equal(1);
    });
  }

  it("fails only the write whose condition throws, whatever it throws", async () => {
    await using map = await VersionedMap.open();
    const thrown: unknown[] = ["text", undefined, { key: "a" }, runInNewContext("new Error('vm')")];
    const throwing = (value: unknown) => () => {
      throw value;
    };

    const [failures] = await Promise.all([
      Promise.all(thrown.map((value) => failureOf(map.set("a", 1, { if: throwing(value) })))),
      map.set("b", 2),
    ]);

    expect(failures.map((error) => (error as Error).cause)).to.deep.equal(thrown);
    expect(failures.every((error) => error instanceof Error)).to.equal(true);
    expect([map.get("a"), map.get("b")]).to.deep.equal([undefined, 2]);
  });

  it("fails only a purge that has invalid keys", async () => {
    await using map = await VersionedMap.open();

    const [first, second] = await Promise.all([
      failureOf(map.purge(["a"] as never)),
      failureOf(map.purge([{ key: 7, version: "" }] as never)),
      map.set("b", 2),
    ]);

    expect([first, second].map((error) => (error as { code: string }).code)).to.deep.equal([
      "invalid-argument",
      "invalid-argument",
    ]);
  });

  it("returns an intact entry although an async listener changes it and rejects", async () => {
    await using map = await VersionedMap.open();
    const listener = async ([entry = {}]: object[]) => {
      Object.assign(entry, { value: undefined });
      throw new Error("a bug");
    };
    // eslint-disable-next-line @typescript-eslint/no-misused-promises -- this is the mistake
    map.on("change", listener);

    const [warning, entry] = await Promise.all([nextWarning(), map.set("a", 1)]);

    expect(warning.detail).to.include("a bug");
    expect(entry.value).to.have.length(1);
  });

  it("is not affected by an entry that is changed while it is being merged", async () => {
    await using source = await VersionedMap.open();
    await using map = await VersionedMap.open();
    const entry = await source.set("a", 1);

    const writes = Promise.all([map.merge([entry]), map.set("b", 2)]);
    Object.assign(entry, { key: 7, version: "nonsense" });
    await writes;

    expect([map.get("a"), map.get("b")]).to.deep.equal([1, 2]);
  });
});
