import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { expect } from "chai";
import { createNode } from "../node/create_node.ts";
import type { DndNode } from "../node/dnd_node.ts";
import { checkReadiness } from "./readiness.ts";

describe("readiness of a node that has caught up", () => {
  it("ends while its store is older than the purge horizon", async () => {
    const quarantine = { isOutdated: false };
    const replicator = {
      status: { hasCaughtUp: true, partitionsBehind: 0, issues: () => [] },
      quarantine,
    };
    const sources = { map: { recordCount: 1 }, membership: { peers: [] }, replicator } as never;
    expect(await checkReadiness(sources)).to.include({ ready: true });

    quarantine.isOutdated = true;

    expect(await checkReadiness(sources)).to.include({ ready: false });
  });
});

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

  it("reports that it is waiting", async () => {
    const { ready, issues = [] } = await node.readiness();

    expect(ready).to.equal(false);
    expect(issues.map(({ code }) => code)).to.include("awaiting-cluster");
  });

  it("names the seed when ready() times out", async () => {
    const error = await node.ready({ timeoutMs: 100 }).catch((reason: unknown) => reason);
    expect(error).to.include({ code: "not-ready" });
    expect(String(error)).to.include(`through 127.0.0.1:${silentSeed.address().port}`);
  });
});
