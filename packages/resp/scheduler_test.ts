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
});
