// Cuts the clients' seed off from its peers, but not from the clients. It is a program, because it
// needs its own network namespace.
import process from "node:process";
import {
  Cluster,
  eventually,
  isIsolated,
  NamespaceNetwork,
  type NodeProcess,
  rerunIsolated,
} from "@dnd/harness";
import { expect } from "chai";
import { readinessIssues } from "../../support/steps.ts";
import { Load } from "./_test_load.ts";

async function run(network: NamespaceNetwork): Promise<void> {
  await using cluster = new Cluster({ network, redisCluster: true, flags: ["--log-level=error"] });
  await cluster.start(4);
  using load = await Load.start(cluster.nodes);
  const [seed, peer, ...others] = cluster.nodes as [NodeProcess, NodeProcess, ...NodeProcess[]];

  const linksToSeed = ({ host }: NodeProcess) => [
    { from: seed.host, to: host },
    { from: host, to: seed.host },
  ];

  // Both ends of the link keep their quorums, but each leaves the other out of its map.
  await network.cut(linksToSeed(peer));
  await eventually(async () => expect(await readinessIssues(seed)).to.include("peer-unreachable"));
  await load.waitForRecovery();

  await network.cut(others.flatMap(linksToSeed));
  await load.waitForRecovery();
  await load.expectNoLoss(peer);

  await network.heal();
  await load.waitForSpread(cluster.nodes);
  await load.expectNoLoss(seed);
}

if (isIsolated()) {
  const network = await NamespaceNetwork.create();
  await run(network).finally(() => network.close());
} else {
  process.exitCode = await rerunIsolated();
}
