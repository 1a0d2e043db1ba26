import { createSocket } from "node:dgram";
import { once } from "node:events";
import { expect } from "chai";
import { createNode } from "./create_node.ts";

describe("A first node whose seeds do not answer", () => {
  it("takes writes at once, and is ready alone after 10 s", async () => {
    const silent = createSocket("udp4").bind(0, "127.0.0.1");
    await once(silent, "listening");
    const began = performance.now();
    await using node = await createNode({ seeds: [`127.0.0.1:${silent.address().port}`] });
    await node.put("user1", "Jack");
    await node.ready({ timeoutMs: 30_000 });
    expect(performance.now() - began).to.be.at.least(10_000);
    expect(await node.readiness()).to.deep.equal({ ready: true, alone: true });
    expect(await node.get("user1")).to.equal("Jack");
    silent.close();
  });
});
