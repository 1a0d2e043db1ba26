import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { expect } from "chai";
import { createNode } from "../node/create_node.ts";
import type { DndNode } from "../node/dnd_node.ts";
import { checkReadiness } from "./readiness.ts";

describe("readiness of a node that has its data", () => {
  it("ends while its store is older than the purge horizon", async () => {
    const quarantine = { isOutdated: false };
    const replicator = {
      status: { hasBecomeReady: true, partitionsBehind: 0, issues: () => [] },
      quarantine,
    };
    const sources = { map: { recordCount: 1 }, membership: { peers: [] }, replicator } as never;
    expect(await checkReadiness(sources)).to.include({ ready: true });

    quarantine.isOutdated = true;

    expect(await checkReadiness(sources)).to.include({ ready: false });
  });
});

describe("readiness for quorums", () => {
  const cases: [string, { members: number; reached: number; lacking: number; ready: boolean }][] = [
    ["the larger of two groups is lost", { members: 6, reached: 3, lacking: 540, ready: true }],
    ["the smaller of two groups is lost", { members: 6, reached: 3, lacking: 484, ready: true }],
    ["two of three groups lack a quorum", { members: 9, reached: 5, lacking: 700, ready: true }],
    ["a minority has nearly all quorums", { members: 7, reached: 3, lacking: 50, ready: true }],
    ["the node is cut off", { members: 3, reached: 1, lacking: 1024, ready: false }],
    ["two of five nodes are cut off", { members: 5, reached: 2, lacking: 717, ready: false }],
    ["two of the larger group are cut off", { members: 6, reached: 2, lacking: 484, ready: false }],
    ["one of three groups is cut off", { members: 9, reached: 3, lacking: 660, ready: false }],
    ["the largest zone is cut off", { members: 5, reached: 3, lacking: 1024, ready: false }],
  ];

  for (const [title, { members, reached, lacking, ready }] of cases) {
    it(`${ready ? "lasts" : "ends"} if ${title}`, async () => {
      const status = {
        hasBecomeReady: true,
        reachableReplicas: () => ({ size: reached }),
        issues: () => [],
        reportedHealth: () => ({ partitionsWithoutQuorum: lacking }),
      };
      const peers = Array.from({ length: members - 1 }, () => ({ isAlive: true }));
      const sources = { membership: { peers }, replicator: { status, quarantine: {} } } as never;

      expect(await checkReadiness(sources, { quorum: true })).to.include({ ready });
    });
  }
});

describe("readiness of a new node whose seeds do not respond", () => {
  let silentSeed: Socket;
  let node: DndNode;

  beforeEach(async () => {
    silentSeed = createSocket("udp4").bind(0, "127.0.0.1");
    await once(silentSeed, "listening");
    node = await createNode({ ephemeral: true, seeds: [`127.0.0.1:${silentSeed.address().port}`] });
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
