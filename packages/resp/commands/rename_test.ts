import { setImmediate } from "node:timers/promises";
import { DndError } from "@dnd/api";
import { expect } from "chai";
import { connect, MemoryHost, type Send } from "../_test_host.ts";

describe("RENAME", () => {
  let host: MemoryHost;
  let send: Send;

  beforeEach(async () => {
    host = new MemoryHost();
    send = connect(host);
    await send("set a 1 px 5000");
  });

  /** Runs an action before the nth operation of the store from now, counted from 0. */
  function before(operationIndex: number, action: () => unknown): void {
    let index = 0;
    host.keyspace.intercept = () => (index++ === operationIndex ? action() : setImmediate());
  }

  it("keeps its place among the commands on both keys, also in a transaction", async () => {
    const commands = ["incr a", "set b 9", "rename a b", "incr b", "exists a", "pttl b"];

    expect(await send(...commands)).to.deep.equal([":2", "+OK", "+OK", ":3", ":0", ":5000"]);
    const replies = await send("multi", "rename b a", "keys *", "incr a", "exec");
    expect(replies.at(-1)).to.equal("*3 +OK *1 $1 a :4");
  });

  for (const [index, outcome, values] of [
    [0, "not applied", "*2 $1 1 $-1"],
    [1, "not applied", "*2 $1 1 $-1"],
    [2, "outcome unknown", "*2 $1 1 $1 1"],
  ] as const) {
    it(`keeps the value if operation ${index} fails`, async () => {
      before(index, () => {
        throw new DndError("quorum-unavailable", "No quorum", { outcome: "not-applied" });
      });

      expect((await send("rename a b"))[0]).to.include(outcome);
      expect(await send("mget a b")).to.deep.equal([values]);
    });
  }

  it("keeps the writes that arrive between the copy and the delete", async () => {
    before(2, () => connect(host)("set a 2", "set b 3"));

    expect(await send("rename a b", "mget a b")).to.deep.equal(["+OK", "*2 $1 2 $1 3"]);
  });

  it("keeps the value while another client renames it back", async () => {
    for (const index of [0, 1, 2]) {
      await send("set a 1", "del b");
      before(index, () => connect(host)("rename b a"));

      const [, existing] = await send("rename a b", "exists a b");
      expect(existing, `before operation ${index}`).to.equal(":1");
    }
  });
});
