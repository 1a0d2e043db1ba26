import { DndError } from "@dnd/api";
import { expect } from "chai";
import { connect, MemoryHost, type Send } from "../_test_host.ts";

describe("INFO", () => {
  let host: MemoryHost;
  let send: Send;

  beforeEach(async () => {
    host = new MemoryHost();
    await connect(host)("set a 1", "set b 1 px 10", "select 15", "hset c field 1");
    send = connect(host);
  });

  it("counts the live keys of each database that has any", async () => {
    const [before] = await send("info KEYSPACE");
    host.keyspace.time += 10;
    const [after] = await send("info server keyspace");

    expect(before).to.match(/^\$\d+ # Keyspace db0:keys=2,expires=1 db15:keys=1,expires=0$/);
    expect(after).to.include("# Server").and.include("db0:keys=1,expires=0");
  });

  it("neither counts nor shows the keyspace unless it is named", async () => {
    host.keyspace.operations.length = 0;

    const replies = await send("info", "info default", "info all", "info everything");

    expect(replies.join()).not.to.include("Keyspace");
    expect(host.keyspace.operations).to.deep.equal([]);
  });

  it("counts at its position in a transaction", async () => {
    const replies = await send("multi", "set d 1 px 10", "info keyspace", "del a d", "exec");

    expect(replies.at(-1)).to.include("db0:keys=3,expires=2 db15:keys=1,expires=0");
  });

  it("counts only the keys that the password permits", async () => {
    host.passwords = new Map([["reader", { read: ["redis/0/b"], write: [] }]]);

    const [, reply] = await send("auth reader", "info keyspace");

    expect(reply).to.match(/# Keyspace db0:keys=1,expires=1$/);
  });

  it("fails if any database cannot be counted", async () => {
    host.keyspace.intercept = (operation) => {
      if (operation === "scan redis/15/") {
        throw new DndError("quorum-unavailable", "Cannot count");
      }
    };

    expect((await send("info keyspace")).join()).to.match(/^-TRYAGAIN/);
  });
});

describe("CONFIG GET", () => {
  it("claims persistence only if the data survives a restart", async () => {
    const appendOnly = (isPersistent: boolean) =>
      connect(Object.assign(new MemoryHost(), { isPersistent }))("config get appendonly");

    expect((await appendOnly(true)).join()).to.match(/ yes$/);
    expect((await appendOnly(false)).join()).to.match(/ no$/);
  });
});

describe("COMMAND INFO", () => {
  it("does not describe a script as having no keys", async () => {
    const [reply] = await connect(new MemoryHost())("command info evalsha");

    expect(reply).to.include("+movablekeys");
  });
});
