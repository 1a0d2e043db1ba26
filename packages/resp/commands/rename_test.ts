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

  it("keeps its place among the commands on both keys, also in a transaction", async () => {
    const commands = ["incr a", "set b 9", "rename a b", "incr b", "exists a", "pttl b"];

    expect(await send(...commands)).to.deep.equal([":2", "+OK", "+OK", ":3", ":0", ":5000"]);
    const replies = await send("multi", "rename b a", "keys *", "incr a", "exec");
    expect(replies.at(-1)).to.equal("*3 +OK *1 $1 a :4");
  });

  it("succeeds for only one of several clients", async () => {
    const replies = await Promise.all([1, 2, 3].map((n) => connect(host)(`rename a claimed${n}`)));

    expect(replies.flat().sort()).to.deep.equal(["+OK", "-ERR no such key", "-ERR no such key"]);
  });

  it("and COPY leave values that later commands of a transaction change separately", async () => {
    const strings = ["append a x", "copy a b", "append a y", "append b z", "mget a b"];
    const sets = ["sadd s m", "copy s t", "sadd s n", "rename t u", "sadd u o", "sdiff s u"];

    const replies = await send("multi", ...strings, ...sets, "exec");

    expect(replies.at(-1)).to.match(/ \$3 1xy \$3 1xz .* \*1 \$1 n$/);
  });
});
