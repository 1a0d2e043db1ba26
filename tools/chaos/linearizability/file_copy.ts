// Checks that operations stay linearizable while empty nodes are filled with files. An
// installation replaces the store of a node that is already voting, and drops the source's
// registers.
import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  Cluster,
  fileCopyOutcomes,
  type NodeProcess,
  reportSkip,
  runProgram,
  sample,
  waitUntilSettled,
  writeBallast,
} from "@dnd/harness";
import { createReportDirectory } from "../experiment.ts";
import { History } from "./history.ts";
import { checkHistory, isGoInstalled, prepareChecker } from "./porcupine.ts";
import { reportHistory } from "./report.ts";
import { Workload } from "./workload.ts";

/** A node uses files only while it has few of its source's records, and the workload adds many. */
const SMALL_VALUE_COUNT = 10_000;

async function awaitFill({ nodes }: Cluster, node: NodeProcess): Promise<void> {
  await waitUntilSettled(nodes);
  assert.deepEqual(fileCopyOutcomes(node), ["installed"], `${node.name} did not copy files`);
  console.log(`${(performance.now() / 1000).toFixed(1)} s: filled ${node.name}`);
}

async function replaceDisk(cluster: Cluster, node: NodeProcess): Promise<void> {
  await node.kill();
  rmSync(node.dataDir, { recursive: true });
  node.log.length = 0;

  await node.start(cluster.nodes.filter((other) => other !== node));
  await awaitFill(cluster, node);
}

async function record(cluster: Cluster, history: History): Promise<void> {
  await cluster.start(1);
  const first = sample(cluster.nodes);
  await writeBallast(first);
  const { imported } = await first.client.import(
    Array.from({ length: SMALL_VALUE_COUNT }, (_, index) => `{"key":"small/${index}","value":"1"}`),
  );
  assert.equal(imported, SMALL_VALUE_COUNT);
  await Promise.all([cluster.addNode(), cluster.addNode()]);
  await waitUntilSettled(cluster.nodes);

  await using workload = new Workload(cluster, history);
  await workload.runDuring(async () => {
    await replaceDisk(cluster, first);
    await awaitFill(cluster, await cluster.addNode());
  });
}

async function main(): Promise<number> {
  if (!isGoInstalled()) {
    reportSkip("the linearizability check needs Go (https://go.dev/doc/install)");
    return 0;
  }
  prepareChecker();

  const logDirectory = createReportDirectory("file-copy");
  const historyFile = join(logDirectory, "history.ndjson");
  const history = new History();

  try {
    await using cluster = new Cluster({ logDirectory, flags: ["--profile=local"] });
    await record(cluster, history);
  } finally {
    writeFileSync(historyFile, history.toNdjson());
  }

  return reportHistory(history.operations, checkHistory(historyFile));
}

await runProgram(main);
