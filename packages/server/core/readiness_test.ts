import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { expect } from "chai";
import { eventually } from "../_test_utils.ts";
import { createNode } from "../node/create_node.ts";
import type { DndNode } from "../node/dnd_node.ts";

describe("readiness of a new node whose seeds do not respond", () => {
  let silentSeed: Socket;
  let node: DndNode;

  beforeEach(async () => {
    silentSeed = createSocket("udp4").bind(0, "127.0.0.1");
    await once(silentSeed, "listening");
    node = await createNode({ seeds: [`127.0.0.1:${silentSeed.address().port}`] });
  });
  afterEach(async () => {
    await node.close();
    silentSeed.close();
  });

  it("reports a catching-up issue at first", async () => {
    const { ready, issues = [] } = await node.readiness();

    expect(ready).to.equal(false);
    expect(issues.map(({ code }) => code)).to.include("catching-up");
  });

  it("becomes ready on its own after the discovery period, and keeps earlier writes", async () => {
    await node.put("user1", "Jack");

    await eventually(async () => expect(await node.readiness()).to.include({ ready: true }));

    expect(await node.readiness()).to.deep.equal({ ready: true, alone: true });
    expect(await node.get("user1")).to.equal("Jack");

    // The node serves requests, but an embedding application must learn that it has not joined.
    const error = await node.ready({ timeoutMs: 100 }).catch((reason: unknown) => reason);
    expect(error).to.include({ code: "not-ready" });
    expect(String(error)).to.include(`through 127.0.0.1:${silentSeed.address().port}`);
  });
});
