import { expect } from "chai";
import { connect, MemoryHost } from "../_test_host.ts";

describe("SET", () => {
  it("keeps a lease with KEEPTTL although the faster of two clocks has passed its expiry", async () => {
    const host = new MemoryHost();
    const { keyspace } = host;
    const modify = keyspace.modify.bind(keyspace);
    keyspace.modify = (key, change) => modify(key, (current, now) => change(current, now + 100));
    const send = connect(host);
    await send("set lock a px 80");

    await send("set lock a keepttl");

    expect(await send("set lock b nx px 80")).to.deep.equal(["$-1"]);
  });
});
