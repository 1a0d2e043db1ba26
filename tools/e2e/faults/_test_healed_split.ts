// Cuts a node off from its peers while its clients' writes wait, and heals the split before their
// deadline. It is a program, because it needs its own network namespace.
import process from "node:process";
import { setTimeout } from "node:timers/promises";
import {
  Cluster,
  isIsolated,
  NamespaceNetwork,
  type NodeProcess,
  rerunIsolated,
} from "@dnd/harness";
import { expect } from "chai";
import { RawConnection, textOf } from "../redis/_test_connection.ts";

const CLIENT_TIMEOUT_MS = 1_000;

async function run(network: NamespaceNetwork): Promise<void> {
  await using cluster = new Cluster({ network, redis: true, flags: ["--log-level=error"] });
  await cluster.start(3);
  const [victim, ...peers] = cluster.nodes as [NodeProcess, NodeProcess, NodeProcess];
  using abandoned = await RawConnection.open(victim);
  using current = await RawConnection.open(peers[0]);

  await network.cut(
    peers.flatMap(({ host }) => [
      { from: victim.host, to: host },
      { from: host, to: victim.host },
    ]),
  );
  const replies = abandoned.pipeline([
    ["SET", "order", "pending"],
    ["SET", "untouched", "value"],
  ]);
  await setTimeout(CLIENT_TIMEOUT_MS);
  textOf(await current.send("SET", "order", "paid"));
  await network.heal();

  const [overdue, harmless] = await replies;
  expect(overdue?.value).to.include("has been written meanwhile");
  expect(textOf(harmless)).to.equal("OK");
  expect(textOf(await current.send("GET", "order"))).to.equal("paid");
}

if (isIsolated()) {
  const network = await NamespaceNetwork.create();
  await run(network).finally(() => network.close());
} else {
  process.exitCode = await rerunIsolated();
}
