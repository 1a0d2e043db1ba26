import assert from "node:assert/strict";
import { mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimerSource } from "@dnd/async";
import { install } from "@sinonjs/fake-timers";
import { expect } from "chai";
import { VersionedMap } from "./versioned_map.ts";

describe("VersionedMap in an application", () => {
  it("refuses a slip instead of giving it another meaning", async () => {
    await using map = await VersionedMap.open();
    const slips = [
      () => map.set("a", 1, 5000 as never),
      () => Reflect.apply(map.set.bind(map), undefined, ["a", 1, {}, 5000]) as Promise<unknown>,
      () => map.set("a", 1, { ttl: 5000 } as never),
      () => map.set("a", 1, { if: (async () => false) as never }),
      () => map.delete("a", { ifMatch: "1" } as never),
      () => map.entries("prefix/" as never).next(),
      () => map.merge({ key: "a" } as never),
      () => VersionedMap.open({ path: "data" } as never),
      () => VersionedMap.open(""),
      () => VersionedMap.open(undefined, { sync: "false" as never }),
    ];

    for (const slip of slips) {
      await assert.rejects(slip, { code: "invalid-argument" }, String(slip));
    }
    assert.throws(() => map.get(1 as never), { code: "invalid-key" });
    expect(map.recordCount).to.equal(0);
  });

  it("opens a directory that has only a placeholder, and keeps that", async () => {
    const directory = await mkdtemp(join(tmpdir(), "dnd-placeholder-"));
    try {
      await writeFile(join(directory, ".gitkeep"), "");
      await (await VersionedMap.open(directory)).close();

      expect(await readdir(directory)).to.include(".gitkeep");
    } finally {
      await rm(directory, { recursive: true });
    }
  });

  it("writes under fake timers, and expires a value by their date", async () => {
    const previous = setTimerSource();
    const clock = install({
      now: Date.now(),
      toNotFake: ["nextTick", "queueMicrotask"],
      shouldClearNativeTimers: true,
    });
    try {
      await using map = await VersionedMap.open();
      await map.set("a", 1, { ttlMs: 60_000 });
      expect(map.get("a")).to.equal(1);

      clock.tick(60_000);
      expect(map.get("a")).to.equal(undefined);
    } finally {
      clock.uninstall();
      setTimerSource(previous);
    }
  });
});
