import process from "node:process";
import { mock } from "node:test";
import { performance } from "@dnd/async";
import { expect } from "chai";
import { connect, MemoryHost, type Send } from "../_test_host.ts";
import { HASH, SET, SORTED_SET } from "./encoding.ts";

const NAMES = Array.from({ length: 9000 }, (_, index) => `m${index}`);

for (const { type, add, remove, scan } of [
  { type: HASH, add: (name: string) => `${name} 1`, remove: "hdel", scan: "hscan" },
  { type: SET, add: (name: string) => name, remove: "srem", scan: "sscan" },
  { type: SORTED_SET, add: (name: string) => `1 ${name}`, remove: "zrem", scan: "zscan" },
]) {
  describe(`A large ${type.name}`, () => {
    const addCommand = { hash: "hset", set: "sadd", zset: "zadd" }[type.name];
    const removals = NAMES.slice(0, 12).map((name) => `${remove} k ${name}`);
    const parse = type.parse.bind(type);
    let host: MemoryHost;
    let send: Send;

    beforeEach(async () => {
      host = new MemoryHost();
      Object.assign(host.keyspace, { maxValueBytes: 2 ** 20 });
      send = connect(host);
      await send(`${addCommand} k ${NAMES.map(add).join(" ")}`);
      // Another collection replaces it in the cache.
      await send("sadd other a");
      host.keyspace.operations.length = 0;
    });

    afterEach(() => mock.reset());

    for (const [title, commands] of Object.entries({
      pipeline: removals,
      transaction: ["multi", ...removals, "exec"],
    })) {
      it(`is rewritten once for a ${title}, however long it takes to decode`, async () => {
        let nowMs = 0;
        mock.method(performance, "now", () => nowMs);
        mock.method(process, "threadCpuUsage", () => ({ user: nowMs * 1000, system: 0 }));
        mock.method(type, "parse", (json: string) => {
          nowMs += 10_000;
          return parse(json);
        });

        expect((await send(...commands)).join().match(/:1/g)).to.have.length(removals.length);
        expect(host.keyspace.operations).to.deep.equal(["modify redis/0/k"]);
      });
    }

    it("limits the bytes that all the commands of a script take", async () => {
      const script = `for _ = 1, 17 do redis.call('${remove}', 'k', ARGV[1]) end`;

      const replies = await send(["eval", script, "1", "k", "x".repeat(2 ** 20)]);

      expect(replies.join()).to.include("memory limit");
    });

    it("is scanned in smaller pages by a script that asks for them", async () => {
      const script = `return redis.call('${scan}', 'k', 0, 'count', ARGV[1])`;
      for (const [count, size] of Object.entries({ 10: 100, 300: 300, 5000: 1000 })) {
        const [reply = ""] = await send(["eval", script, "1", "k", count]);
        expect(reply.match(/m\d+/g)).to.have.length.within(size, size + 10);
      }
    });

    it("can shrink but not grow above the size limit", async () => {
      Object.assign(host.keyspace, { maxValueBytes: 1000 });

      const replies = await send(`${remove} k m0`, `${addCommand} k ${add("m0")}`);

      expect(replies.join()).to.match(/^:1,-ERR \w+ exceeds/);
    });

    it("is scanned in pages that miss no member while others come and go", async () => {
      const seen: string[] = [];
      let cursor = "0";
      do {
        const [reply = ""] = await send(`${scan} k ${cursor} match m*`);
        const page = reply.match(/m\d+/g) ?? [];
        expect(page.length).to.be.below(1100);
        seen.push(...page);
        cursor = reply.split(" ")[2] ?? "0";

        const additions = NAMES.slice(0, 100).map((_, index) => add(`new${cursor}:${index}`));
        await send([remove, "k", ...page.slice(500)], `${addCommand} k ${additions.join(" ")}`);
      } while (cursor !== "0");

      expect(seen.sort()).to.deep.equal([...NAMES].sort());
    });
  });
}

describe("A pipeline within its time slice", () => {
  afterEach(() => mock.reset());

  it("does not ask the system for the CPU time after each command", async () => {
    const host = new MemoryHost();
    const send = connect(host);
    mock.method(performance, "now", () => 0);
    const cpuUsage = mock.method(process, "threadCpuUsage");

    await send(...Array<string>(20).fill("incr k"));

    // The host evaluates each change function twice.
    expect(cpuUsage.mock.callCount()).to.be.at.most(2);
  });
});
