import { mock } from "node:test";
import { setTimeout } from "node:timers/promises";
import { performance } from "@dnd/async";
import { expect } from "chai";
import { connect, MemoryHost, type Send } from "../_test_host.ts";
import { Session } from "../session/session.ts";
import { LuaEngine } from "./engine.ts";

const INCREMENT = ["eval", "return redis.call('incr', KEYS[1])", "1", "key"];
const LOOP = "while true do end";

describe("A script", () => {
  let host: MemoryHost;
  let send: Send;

  beforeEach(() => {
    host = new MemoryHost();
    send = connect(host);
  });

  const operationsOnKey = () => host.keyspace.operations.filter((each) => each.endsWith("/key"));

  it("is one operation of the store, together with its transaction", async () => {
    const replies = await send("multi", "set key 5", INCREMENT, INCREMENT, "expire key 9", "exec");

    expect(replies.at(-1)).to.equal("*4 +OK :6 :7 :1");
    expect(operationsOnKey()).to.deep.equal(["modify redis/0/key"]);
  });

  it("keeps its place and its database in a pipeline while it is being compiled", async () => {
    const replies = await send("set key 5", INCREMENT, "incr key", "select 1", INCREMENT);

    expect(replies).to.deep.equal(["+OK", ":6", ":7", "+OK", ":1"]);
  });

  it("gets the time of its change function from TIME", async () => {
    host.keyspace.time = 1_700_000_000_123;

    expect(await send(["eval", "return redis.call('time')", "1", "key"])).to.deep.equal([
      "*2 $10 1700000000 $6 123000",
    ]);
  });

  it("changes nothing if it touches an undeclared key, even if it catches the error", async () => {
    for (const call of ["'get', 'other'", "'del', KEYS[1], 'other'", "'rename', KEYS[1], 'b'"]) {
      const source = `redis.call('set', KEYS[1], 1) redis.pcall(${call}) return 1`;

      const replies = await send(["eval", source, "1", "key"], "dbsize");
      expect(replies[0], call).to.include("can only use the keys that it declares");
      expect(replies[1]).to.equal(":0");
    }
  });

  it("may take keys from a loop over ARGV, as Laravel's flush of a tag does", async () => {
    const source = `
      for _, key in ipairs(KEYS) do
        redis.call('DEL', key)
        for _, tag in ipairs(ARGV) do redis.call('ZREM', tag, key) end
      end`;
    await send("mset a 1 b 2 c 3", "zadd tag 0 a 0 b 0 c");

    const replies = await send(["eval", source, "2", "a", "b", "tag"], "exists a b c", "zcard tag");

    expect(replies).to.deep.equal(["$-1", ":1", ":1"]);
  });

  it("stays on its one key if it loops over arguments that are no keys", async () => {
    const source = "for _, member in ipairs(ARGV) do redis.call('sadd', KEYS[1], member) end";

    await send(["eval", source, "1", "key", "a", "b"]);

    // The operation is repeated if the script meets the cooldown of an earlier test.
    expect([...new Set(operationsOnKey())]).to.deep.equal(["modify redis/0/key"]);
  });

  it("changes nothing if an unsupported command fails it, and is reported", async () => {
    const source = "redis.call('set', KEYS[1], 1) redis.call('PUBLISH', 'channel', 1)";

    const replies = await send(["eval", source, "1", "key"], "exists key");

    expect(replies[0]).to.match(/^-ERR Unknown Redis command called from script/);
    expect(replies[1]).to.equal(":0");
    expect(host.reports[0]).to.include({ name: "publish", status: "unsupported" });
  });

  for (const [feature, call] of Object.entries({
    cmsgpack: "cmsgpack.pack({})",
    bit: "bit.band(1, 1)",
    "math.random": "math.random()",
    coroutine: "coroutine.create(type)",
    dbsize: "redis.call('dbsize')",
  })) {
    it(`changes nothing if it fails on ${feature}, and is reported`, async () => {
      const replies = await send(["eval", `redis.call('set', KEYS[1], 1) ${call}`, "1", "key"]);

      expect(replies[0]).to.match(/^-ERR /);
      expect(host.reports.at(-1)).to.include({ name: feature, status: "unsupported" });
      expect(await send("exists key")).to.deep.equal([":0"]);
    });
  }

  it("does not run once the scripts of a client that has gone have taken 250 ms", async () => {
    const session = new Session(host);
    const loop = (key: string) => ["eval", LOOP, "1", key].map((word) => Buffer.from(word));
    const loops = [..."abcdefghij"].map((key) => session.execute(loop(key), () => true));
    await Promise.race(loops);

    session.close();

    const replies = (await Promise.all(loops)).map((chunks) => Buffer.concat(chunks).toString());
    expect(replies.filter((reply) => reply.includes("has exceeded"))).to.have.length.below(7);
  });

  it("of an ordinary transaction runs after its client has gone, despite an earlier slow one", async () => {
    const session = new Session(host);
    const execute = (words: string[]) =>
      session.execute(
        words.map((word) => Buffer.from(word)),
        () => true,
      );
    await execute(["eval", LOOP, "0"]);

    const reply = execute(INCREMENT);
    session.close();

    expect(Buffer.concat(await reply).toString()).to.equal(":1\r\n");
  });

  it("may declare keys that it does not use", async () => {
    const source = "return redis.call('incrby', KEYS[1], KEYS[2])";

    expect(await send(["eval", source, "3", "a", "5", "x".repeat(3000)])).to.deep.equal([":5"]);
  });

  it("uses every key that it declares, in one operation of the store", async () => {
    const source = "return redis.call('incrby', KEYS[2], redis.call('incr', KEYS[1]) + 1)";

    const replies = await send(["eval", source, "2", "a", "key"], "mget a key");

    expect(replies).to.deep.equal([":2", "*2 $1 1 $1 2"]);
    expect(operationsOnKey()[0]).to.equal("modifyAll redis/0/a redis/0/key");
  });

  it("commits although each of its runs is slow", async () => {
    const source = "for _ = 1, 1e6 do end return redis.call('incr', KEYS[1])";
    const slow = ["eval", source, "1", "key"];

    expect(await send(slow, slow, slow, slow)).to.deep.equal([":1", ":2", ":3", ":4"]);
  });

  it("that is stopped fails its whole transaction", async () => {
    const transaction = ["set key 5", "set other 1", ["eval", LOOP, "1", "key"], INCREMENT];

    const replies = await send("multi", ...transaction, "exec", "mget key other");

    expect(replies.at(-2)).to.match(/^-EXECABORT .* the script has exceeded/);
    expect(replies.at(-1)).to.equal("*2 $-1 $-1");
  });

  it("is not applied in part if its transaction takes too long", async () => {
    const source = "for _ = 1, 1e6 do end return redis.call('incr', KEYS[1])";
    const transaction = Array.from({ length: 5_000 }, () => ["eval", source, "1", "key"]);

    const replies = await send("multi", ...transaction, "exec", "exists key");

    expect(replies.at(-2)).to.match(/^-EXECABORT .* the transaction have exceeded 2500 ms/);
    expect(replies.at(-1)).to.equal(":0");
  });

  describe("beside hostile scripts", () => {
    // A script that takes 10 ms is treated as a hostile one for a while. On a busy machine that can
    // happen to any script, so the clock leaves out the runs that are not stopped.
    beforeEach(() => {
      const realNow = performance.now.bind(performance);
      const run = Reflect.get(LuaEngine.prototype, "run");
      let excusedMs = 0;
      mock.method(performance, "now", () => realNow() - excusedMs);
      mock.method(
        LuaEngine.prototype,
        "run",
        function (this: LuaEngine, ...args: Parameters<typeof run>) {
          const startedAt = realNow();
          const reply = run.apply(this, args);
          excusedMs += this.isUsable ? realNow() - startedAt : 0;
          return reply;
        },
      );
    });
    afterEach(() => mock.reset());

    const stoppedCount = () => host.reports.filter(({ status }) => status === "error").length;

    it("runs in turns with keyless scripts that break the engine at once", async () => {
      const overflow = ["eval", "return string.find(('a'):rep(1e6), ('a?'):rep(1e6))", "0"];
      const overflows = Array.from({ length: 12 }, () => overflow);
      await send(INCREMENT);
      host.keyspace.intercept = () => setTimeout(2);
      const hostile = [1, 2, 3].map(() => connect(host)(...overflows));

      expect(await send(INCREMENT)).to.deep.equal([":2"]);

      expect(stoppedCount()).to.be.below(overflows.length);
      await Promise.all(hostile);
    });

    it("runs in turns with an endless script on each connection of a pool @slow", async () => {
      await send(INCREMENT, ["script", "load", LOOP]);
      host.keyspace.intercept = () => setTimeout(2);
      const pool = Array.from({ length: 8 }, () => connect(host)(["eval", LOOP, "0"]));

      expect(await connect(host)(INCREMENT)).to.deep.equal([":2"]);

      expect(stoppedCount()).to.be.below(pool.length);
      await Promise.all(pool);
    });

    for (const [where, keysOf] of Object.entries({
      "one key": () => ["1", "hot"],
      "distinct keys @slow": (index: number) => ["1", `key${index}`],
      "no key @slow": () => ["0"],
    })) {
      it(`runs in turns with a pipeline of endless scripts on ${where}`, async () => {
        const loops = Array.from({ length: 8 }, (_, index) => ["eval", LOOP, ...keysOf(index)]);
        const hostile = connect(host)(...loops);

        // Each of these needs turns of the event loop, and at times a new engine.
        for (let count = 1; stoppedCount() < 2 && count < 100_000; count++) {
          expect(await send(INCREMENT)).to.deep.equal([`:${count}`]);
        }

        expect(stoppedCount()).to.be.below(loops.length);
        await hostile;
      });
    }
  });
});
