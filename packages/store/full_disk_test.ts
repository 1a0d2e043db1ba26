// A disk that is full, on a small one in memory. Only root can make that: others see these tests skipped.
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { appendFileSync, cpSync, rmSync, statfsSync } from "node:fs";
import { join } from "node:path";
import { expect } from "chai";
import { newFolder } from "./_test_utils.ts";
import { StoreError } from "./store_error.ts";
import { VersionedMap } from "./versioned_map.ts";

describe("A map on a full disk", () => {
  let disk = "";
  let others = "";
  before(function () {
    disk = newFolder();
    others = join(disk, "others");
    try {
      execFileSync("mount", ["-t", "tmpfs", "-o", "size=250m", "tmpfs", disk], { stdio: "ignore" });
    } catch {
      console.log("skipped: without the right to mount there is no full disk");
      this.skip();
    }
  });
  afterEach(() => {
    rmSync(others, { force: true });
    rmSync(join(disk, "map"), { recursive: true, force: true });
  });
  after(() => execFileSync("umount", ["-l", disk]));

  it("refuses values, reads and deletes on, and has room again after deletes", async () => {
    const map = await VersionedMap.open(join(disk, "map"));
    // To merge its files, LevelDB needs as much again. If it ever runs out of room, that of removed keys is lost.
    let least = Infinity;
    const measuring = setInterval(() => {
      const { bavail, bsize } = statfsSync(disk);
      least = Math.min(least, bavail * bsize);
    }, 5);
    let count = 0;
    const fill = async () => {
      const keys: string[] = [];
      for (;;) {
        const some = Array.from({ length: 20 }, () => `key${count++}`);
        const setting = some.map((key) => map.set(key, randomBytes(100_000)));
        const error = await Promise.all(setting).catch((error: unknown) => error);
        if (error instanceof StoreError) return { keys, error };
        keys.push(...some);
      }
    };
    try {
      const { keys, error } = await fill();
      expect(keys).to.have.length.above(500);
      expect(error.code).to.equal("storage-full");
      expect(error.message).not.to.include(disk);
      for (const key of keys) expect(map.get(key)).to.have.length(100_000);
      const gone = keys.filter((_, at) => at % 2 === 0);
      await Promise.all(gone.map((key) => map.delete(key)));
      for (let left = 300; left > 0;) left -= (await fill()).keys.length;
      // How much is left depends on when LevelDB merges what.
      expect(least, "the disk has run full").to.be.above(1e6);
    } finally {
      clearInterval(measuring);
      await map.close();
    }
  });

  it("opens where others have taken all the room", async () => {
    const map = await VersionedMap.open(join(disk, "map"));
    await map.set("user1", "Jack");
    await map.close();
    fillUp(others);
    const next = await VersionedMap.open(join(disk, "map"));
    expect(next.get("user1")).to.equal("Jack");
    await next.close();
  });

  it("deletes there, too, and loses nothing of it in a crash", async () => {
    const map = await VersionedMap.open(join(disk, "map"));
    const keys = Array.from({ length: 300 }, (_, n) => `key${n}`);
    await Promise.all(keys.map((key) => map.set(key, randomBytes(10_000))));
    fillUp(others);
    for (const key of keys.slice(100)) await map.delete(key);
    rmSync(others);
    await map.set("key100", "new");

    // What a killed process leaves behind is what lies there now.
    const left = newFolder();
    cpSync(join(disk, "map"), left, { recursive: true });
    await map.close();
    const next = await VersionedMap.open(left);
    const found: string[] = [];
    for await (const { key } of next.entries()) found.push(key);
    expect(found).to.have.members(keys.slice(0, 101));
    await next.close();
  });
});

/** Takes all the room that is left. */
function fillUp(file: string): void {
  for (const bytes of [1_000_000, 1000, 1]) {
    try {
      for (;;) appendFileSync(file, Buffer.alloc(bytes));
    } catch {
      // No more of these.
    }
  }
}
