import { mock } from "node:test";
import { setImmediate } from "node:timers/promises";
import { expect } from "chai";
import { connect, MemoryHost } from "./_test_host.ts";

describe("Scheduler", () => {
  const keys = Array.from({ length: 500 }, (_, index) => `key${index}`);
  const requests = {
    MGET: [["MGET", ...keys]],
    MULTI: ["MULTI", ...keys.map((key) => `GET ${key}`), "EXEC"],
  };
  for (const [name, commands] of Object.entries(requests)) {
    it(`stops reading once the reply to ${name} has run out of memory`, async () => {
      const host = new MemoryHost();
      const value = Buffer.alloc(9_999);
      keys.forEach((key) => host.keyspace.values.set(`redis/0/${key}`, { value }));
      const send = connect(host, (bytes) => bytes !== value.length);

      expect((await send(...commands)).at(-1)).to.match(/^-/);
      expect(host.keyspace.operations.length).to.be.within(1, 70);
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

  it("limits the concurrent reads before a barrier", async () => {
    const host = new MemoryHost();
    host.keyspace.intercept = () => new Promise(() => undefined);

    void connect(host)(["MGET", ...keys], "DBSIZE");
    await setImmediate();

    expect(host.keyspace.operations).to.have.length(64);
  });
});
