import { mock } from "node:test";
import { setImmediate } from "node:timers/promises";
import { DndError } from "@dnd/api";
import { expect } from "chai";
import { connect, MemoryHost } from "../_test_host.ts";

describe("Scheduler", () => {
  const keys = Array.from({ length: 500 }, (_, index) => `key${index}`);
  const requests = {
    MGET: [["MGET", ...keys]],
    MULTI: ["MULTI", ...keys.map((key) => `GET ${key}`), "EXEC"],
  };
  for (const [name, commands] of Object.entries(requests)) {
    it(`loads no value if the reply to ${name} would not fit into memory`, async () => {
      const host = new MemoryHost();
      const value = Buffer.alloc(9_999);
      keys.forEach((key) => host.keyspace.values.set(`redis/0/${key}`, { value }));
      const send = connect(host, (bytes) => bytes !== keys.length * value.length);

      expect((await send(...commands)).at(-1)).to.match(/^-OOM not applied/);
      expect(await send("STRLEN key499")).to.deep.equal([":9999"]);
    });
  }

  it("charges a value once, however often its change is evaluated", async () => {
    let reservedBytes = 0;
    const send = connect(new MemoryHost(), (bytes) => {
      reservedBytes += bytes;
      return true;
    });

    await send(`APPEND a ${"x".repeat(50)}`);
    const baseline = reservedBytes;
    await send(`APPEND b ${"x".repeat(60)}`);

    expect(reservedBytes - 2 * baseline).to.equal(10);
  });

  for (const [edit, read] of [
    ["HSET k", "HLEN k"],
    ["APPEND", "STRLEN k"],
  ] as const) {
    it(`encodes and charges a value once for a transaction that repeats ${edit}`, async () => {
      const costOf = async (count: number) => {
        const host = new MemoryHost();
        Object.assign(host.keyspace, { maxValueBytes: 2 ** 20 });
        let bytes = 0;
        const send = connect(host, (reserved) => (bytes += reserved) >= 0);
        const commands = keys
          .slice(0, count)
          .flatMap((field) => [
            `${edit} ${edit === "APPEND" ? "k" : field} ${"x".repeat(5_000)}`,
            "EXPIRE k 9",
            read,
          ]);

        const copies = mock.method(Buffer, "from").mock;
        const replies = await send("MULTI", ...commands, "EXEC").finally(() => copies.restore());
        expect(replies.at(-1)).not.to.include("-");
        return copies.calls.reduce((sum, { result }) => sum + (result?.length ?? 0), bytes);
      };

      expect(await costOf(40)).to.be.below(5 * (await costOf(10)));
    });
  }

  it("stores a value with an absolute expiry time without a change function", async () => {
    const host = new MemoryHost();
    const send = connect(host);

    await send("SET a 1 PX 5", "SET a 1 PXAT 2000000", "SET b 1 EXAT 3000", "SET b 1 PX 5");

    expect(host.keyspace.operations).to.deep.equal(["put redis/0/a", "put redis/0/b"]);
    expect(await send("PEXPIRETIME a", "PTTL b")).to.deep.equal([":2000000", ":5"]);
  });

  for (const [likelyEffect, commands] of [
    [
      "write",
      ["INCR k", "APPEND k 1", "GETSET k 1", "SET k 1 KEEPTTL", "HSET k a 1", "ZADD k 1 a"],
    ],
    [undefined, ["SET k 1 NX", "DEL k", "EXPIRE k 1", "HSETNX k a 1", "ZADD k GT 1 a", "SADD k a"]],
  ] as const) {
    it(`tells the store that the effect of ${commands.join(", ")} is ${likelyEffect}`, async () => {
      for (const command of commands) {
        const host = new MemoryHost();
        await connect(host)(command);
        expect(host.keyspace.lastHints, command).to.include({ likelyEffect });
      }
    });
  }

  it("tells the store how many bytes the commands of a change carry", async () => {
    const host = new MemoryHost();

    await connect(host)(`SET k ${"x".repeat(5_000)} NX`, `APPEND k ${"x".repeat(3_000)}`);

    expect(host.keyspace.lastHints?.inputBytes).to.be.within(8_000, 8_010);
  });

  it("expects a script to write until it has once changed nothing", async () => {
    const host = new MemoryHost();
    const send = connect(host);
    const acquire = async (key: string) => {
      await send(["EVAL", "return redis.call('SET', KEYS[1], 1, 'NX')", "1", key]);
      return host.keyspace.lastHints?.likelyEffect;
    };

    expect(await acquire("first")).to.equal(undefined);
    for (const key of keys.slice(0, 20)) {
      await acquire(key);
    }

    expect([await acquire("first"), await acquire("first")]).to.deep.equal(["write", undefined]);
  });

  it("composes the waiting blocks that share a key, but apart from reads and single keys", async () => {
    const host = new MemoryHost();
    const block = (key: string) => ["MULTI", "INCR n", `INCR ${key}`, "EXEC"];

    const replies = await connect(host)(...block("a"), ...block("b"), "MGET n b", "INCR n");

    expect(replies.slice(-3)).to.deep.equal(["*2 :2 :1", "*2 $1 2 $1 1", ":3"]);
    expect(host.keyspace.operations.map((each) => each.replaceAll("redis/0/", ""))).to.deep.equal([
      "modifyAll n a b",
      "getAll n b",
      "modify n",
    ]);
  });

  it("runs blocks one by one if the store finds them too large together", async () => {
    const host = new MemoryHost();
    host.keyspace.intercept = (operation) => {
      if (operation.includes("/large")) {
        throw new DndError("value-too-large", "Too large");
      }
    };

    const replies = await connect(host)("DEL n a", "DEL n large", "DEL n b");

    expect(replies.join()).to.match(/^:0,-ERR too large to run atomically.*Too large,:0$/);
  });

  describe("on a store that is always writable", () => {
    async function run(...commands: string[]) {
      const host = new MemoryHost();
      host.keyspace.isAlwaysWritable = true;
      const replies = await connect(host)(...commands);
      return { replies, operations: host.keyspace.operations.map((each) => each.split(" ")[0]) };
    }

    it("runs a pipeline of SET, GET and DEL on one key without a change function", async () => {
      expect(
        await run("SET k 1", "SET k 2", "GET k", "DEL k k", "UNLINK k", "GET k"),
      ).to.deep.equal({
        replies: ["+OK", "+OK", "$1 2", ":1", ":0", "$-1"],
        operations: ["put", "get", "delete", "get"],
      });
    });

    it("deletes nothing for a block whose replies do not fit into memory", async () => {
      const host = new MemoryHost();
      host.keyspace.isAlwaysWritable = true;
      await connect(host)("SET k 1");
      let reservationCount = 0;
      const send = connect(host, (bytes) => bytes === 0 || ++reservationCount === 1);

      expect((await send("MULTI", "DEL k", "FLUSHDB", "EXEC")).at(-1)).to.match(
        /^-OOM not applied/,
      );
      expect(await connect(host)("GET k")).to.deep.equal(["$1 1"]);
    });

    it("combines updates with each other and with later reads, but with no SET", async () => {
      const { operations } = await run("SET k 1", "INCR k", "PTTL k", "INCR k", "SET k 1", "GET k");

      expect(operations).to.deep.equal(["put", "modify", "put", "get"]);
    });

    it("needs no transaction for keys that are only read, only set or only deleted", async () => {
      const commands = ["MSET a 1 b 2", "MGET a b", "DEL a b", "MULTI", "SET a 1", "DEL b", "EXEC"];

      const { replies, operations } = await run(...commands);

      expect(replies.join()).to.equal("+OK,*2 $1 1 $1 2,:2,+OK,+QUEUED,+QUEUED,*2 +OK :0");
      expect(new Set(operations)).to.deep.equal(new Set(["put", "get", "delete"]));
    });

    it("runs a block as a transaction if any of its keys needs a majority", async () => {
      const { operations } = await run("MULTI", "SET a 1", "INCR b", "EXEC");

      expect(operations).to.deep.equal(["modifyAll"]);
    });

    it("sets no key of a block whose script without keys exceeds a limit", async () => {
      const script = "EVAL return('x'):rep(1e6):rep(99) 0";

      const { replies, operations } = await run("MULTI", "MSET a 1 b 2", script, "EXEC", "GET a");

      expect(replies.slice(-2).join()).to.match(/^-EXECABORT .*memory limit.*,\$-1$/);
      expect(operations).not.to.include("put");
    });

    it("reads from a majority while it watches", async () => {
      const { operations } = await run("WATCH a", "GET a", "MULTI", "SET a 1", "EXEC", "GET a");

      expect(operations).to.deep.equal(["getAll", "getAll", "modifyAll", "get"]);
    });

    it("keeps a transaction atomic on its key", async () => {
      const { operations } = await run("GET k", "MULTI", "GET k", "DEL k", "EXEC", "DEL k");

      expect(operations).to.deep.equal(["get", "modify", "delete"]);
    });
  });

  it("limits the concurrent reads before a barrier", async () => {
    const host = new MemoryHost();
    host.keyspace.intercept = () => new Promise(() => undefined);

    void connect(host)(...keys.map((key) => `GET ${key}`), "DBSIZE");
    await setImmediate();

    expect(host.keyspace.operations).to.have.length(64);
  });
});
