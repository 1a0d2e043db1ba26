import { DndError } from "@dnd/api";
import { expect } from "chai";
import { connect, MemoryHost, type Send } from "../_test_host.ts";

const BLOCK = ["multi", "incr n", "exec"];
const [APPLIED, ABORTED] = ["*1 :1", "*-1"];

describe("WATCH", () => {
  let host: MemoryHost;
  let send: Send;

  beforeEach(async () => {
    host = new MemoryHost();
    send = connect(host);
    await send("set live 1 px 100", "set expired 1 px 1", "set lasting 1");
    host.keyspace.time += 1;
    await send("watch live expired absent lasting");
  });

  for (const [commands, expected] of [
    [["set live 1"], ABORTED],
    [["pexpire live 200"], ABORTED],
    [["flushdb"], ABORTED],
    [["set absent 1", "del absent"], ABORTED],
    [["multi", "incr absent", "rename absent other", "exec"], ABORTED],
    [["get live", "set live 2 nx", "del absent", "set other 1"], APPLIED],
    [["select 1", "set live 2"], APPLIED],
    [["getex live persist"], ABORTED],
    [["getex lasting persist", "persist lasting"], APPLIED],
  ] as const) {
    it(`makes EXEC reply ${expected} after ${commands.join(", ")}`, async () => {
      await connect(host)(...commands);

      expect((await send(...BLOCK)).at(-1)).to.equal(expected);
    });
  }

  it("counts a key that expires as changed", async () => {
    host.keyspace.time += 100;

    expect((await send(...BLOCK, "exists n")).slice(-2)).to.deep.equal([ABORTED, ":0"]);
  });

  for (const commands of [["unwatch"], ["reset"], ["multi", "discard"], ["multi", "exec"]]) {
    it(`ends with ${commands.join(", ")}`, async () => {
      expect((await send("del live", ...commands, ...BLOCK)).at(-1)).to.equal(APPLIED);
    });
  }

  it("keeps the first state of a key that is watched again", async () => {
    expect((await send("incr live", "watch live", ...BLOCK)).at(-1)).to.equal(ABORTED);
  });

  it("is not overtaken by the read of a key that a watched one guards", async () => {
    host.keyspace.intercept = async (operation) => {
      if (operation === "getAll redis/0/guard") {
        await connect(host)("mset guard 1 data 1");
      }
    };

    expect(await send("watch guard", "get data")).to.deep.equal(["+OK", "$1 1"]);
  });

  it("keeps an aborted block from flushing, and from selecting a database", async () => {
    const replies = await send("incr live", "multi", "flushall", "select 1", "exec", "get live");

    expect(replies.slice(-2)).to.deep.equal([ABORTED, "$1 2"]);
  });

  it("lets the rest of a pipeline use the database that its block has selected", async () => {
    expect((await send("multi", "select 1", "exec", "get live")).at(-1)).to.equal("$-1");
  });

  it("aborts EXEC if it has failed itself", async () => {
    host.keyspace.intercept = (operation) => {
      if (operation.startsWith("getAll")) {
        throw new DndError("quorum-unavailable", "No quorum");
      }
    };

    expect(await send("watch other")).to.match(/^-TRYAGAIN/);
    expect((await send(...BLOCK)).at(-1)).to.equal(ABORTED);
  });
});
