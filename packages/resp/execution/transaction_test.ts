import process from "node:process";
import { mock } from "node:test";
import { performance } from "@dnd/async";
import { expect } from "chai";
import { connect, MemoryHost } from "../_test_host.ts";

type Commands = (string | string[])[];

const VALUE_BYTES = 500_000;
const DISCARDED_APPEND = [
  "EVAL",
  "redis.call('append', 'k', '??') redis.call('get', 'forbidden')",
  "2",
  "k",
  "forbidden",
];

/** A script that uses a forbidden key changes nothing, but its block goes on. */
function hostForOneKey(): MemoryHost {
  const host = new MemoryHost();
  host.passwords = new Map([[undefined, { read: ["redis/0/k"], write: ["redis/0/k"] }]]);
  return host;
}

function repeat(count: number, commandsOf: (index: number) => Commands): Commands {
  return Array.from({ length: count }, (_, index) => commandsOf(index)).flat();
}

describe("A transaction", () => {
  afterEach(() => mock.reset());

  it("is discarded once it has computed for too long", async () => {
    // Each command seems to take 100 ms.
    let [cpuMs, elapsedMs] = [0, 0];
    mock.method(process, "threadCpuUsage", () => ({ user: (cpuMs += 100) * 1000, system: 0 }));
    mock.method(performance, "now", () => (elapsedMs += 10_000));
    const send = connect(new MemoryHost());
    const run = async (count: number) =>
      (await send("multi", ...repeat(count, () => ["incr k"]), "exec")).at(-1);

    expect(await run(30)).to.match(/^-EXECABORT .* exceeded 2500 ms/);
    expect(await run(10)).to.match(/^\*10 :1 /);
  });

  it("does not select a database if it is discarded for its size", async () => {
    const send = connect(new MemoryHost());
    const tooLarge = ["del", ...Array.from({ length: 20_001 }, (_, index) => `k${index}`)];

    const replies = await send("set k 1", "multi", "select 1", tooLarge, "exec", "get k");

    expect(replies.at(-2)).to.match(/^-EXECABORT .* too large/);
    expect(replies.at(-1)).to.equal("$1 1");
  });

  for (const [title, commands] of Object.entries({
    "APPEND and GETRANGE": ["APPEND k x", "GETRANGE k -50 -1"],
    "APPEND and a failing INCR": ["APPEND k x", "INCR k", "INCRBYFLOAT k 1"],
    "APPEND and a failing GETEX": ["APPEND k x", "GETEX k EX 0"],
    "a discarded APPEND": [DISCARDED_APPEND],
    "a discarded APPEND and another": [DISCARDED_APPEND, "APPEND k x", "GETRANGE k 0 0"],
  })) {
    it(`does not copy a value each time that it repeats ${title}`, async () => {
      const host = hostForOneKey();
      Object.assign(host.keyspace, { maxValueBytes: 2 * VALUE_BYTES });
      host.keyspace.values.set("redis/0/k", { value: Buffer.alloc(VALUE_BYTES) });
      const copiers = [mock.method(Buffer, "from"), mock.method(Buffer, "concat")];

      const replies = await connect(host)("MULTI", ...repeat(10, () => commands), "EXEC");

      const sizes = copiers.flatMap(({ mock }) => mock.calls.map(({ result }) => result?.length));
      expect(replies.at(-1)).to.match(/^\*/).and.not.include("exceeded");
      expect(sizes.filter((bytes = 0) => bytes >= VALUE_BYTES)).to.have.length.at.most(1);
    });
  }

  it("keeps the appended bytes around a script whose own are discarded", async () => {
    const send = connect(hostForOneKey());
    await send("SET k ab");

    const commands = repeat(3, (index) => [`APPEND k ${index}`, DISCARDED_APPEND]);
    const replies = await send("MULTI", ...commands, "GETRANGE k 1 99", "EXEC", "GET k");

    expect(replies.slice(-2).join()).to.match(/\$4 b012,\$5 ab012$/);
  });

  for (const commands of [["DBSIZE"], ["INFO keyspace"], ["FLUSHDB", "DBSIZE", "FLUSHALL"]]) {
    it(`does not visit all keys each time that it repeats ${commands.join(", ")}`, async () => {
      const costOf = async (count: number) => {
        const host = new MemoryHost();
        let bytes = 0;
        const send = connect(host, (reserved) => (bytes += reserved) >= 0);
        const queued = repeat(count, (index) => [`SET key${index} 1`, ...commands]);

        expect((await send("MULTI", ...queued, "EXEC")).at(-1)).to.match(/^\*/);
        return { bytes, scans: host.keyspace.operations.filter((each) => each.startsWith("scan")) };
      };

      const [small, large] = [await costOf(10), await costOf(40)];

      expect(large.bytes).to.be.below(5 * small.bytes);
      expect(large.scans).to.deep.equal(small.scans);
    });
  }

  it("changes nothing, and flushes nothing, once it has exceeded a limit", async () => {
    const send = connect(new MemoryHost());
    await send("MSET k old other 1");
    const endless = ["EVAL", "while true do end", "1", "k"];

    const replies = await send("MULTI", "MSET k 2 n 2", "FLUSHDB", endless, "INCR n", "EXEC");

    expect(replies.at(-1)).to.match(/^-EXECABORT .* changed nothing$/);
    expect(await send("MGET k other n")).to.deep.equal(["*3 $3 old $1 1 $-1"]);
  });

  it("keeps the other writes if one of its commands fails", async () => {
    const send = connect(new MemoryHost());

    const replies = await send(
      "MULTI",
      "SET a x",
      "INCR a",
      "RENAME c b",
      "INCR b",
      "EXEC",
      "MGET a b",
    );

    expect(replies.at(-2)).to.match(/^\*4 \+OK -ERR value .* -ERR no such key :1$/);
    expect(replies.at(-1)).to.equal("*2 $1 x $1 1");
  });

  for (const [excess, count, value] of [
    ["20001 keys", 20_001, "1"],
    ["writes \\d+ bytes", 101, "x".repeat(10_000)],
  ] as const) {
    it(`is refused without a call of the store if it has ${count} such keys`, async () => {
      const host = new MemoryHost();
      const commands = repeat(count, (index) => [`SET key${index} ${value}`]);

      const replies = await connect(host)("MULTI", ...commands, "EXEC");

      expect(replies.at(-1)).to.match(new RegExp(`^-EXECABORT .*${excess}.*without MULTI`));
      expect(host.keyspace.operations).to.deep.equal([]);
      expect(host.refusals).to.deep.equal(["execution"]);
    });
  }

  it("counts the keys that it does not name until it flushes them", async () => {
    const send = connect(new MemoryHost());
    await send("MSET a 1 b 2");

    const replies = await send("MULTI", "DBSIZE", "FLUSHDB", "DBSIZE", "INCR a", "DBSIZE", "EXEC");

    expect(replies.at(-1)).to.equal("*5 :2 +OK :0 :1 :1");
  });
});
