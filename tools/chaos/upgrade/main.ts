// Upgrades an encrypted cluster from the baseline, under quorum operations that must be
// linearizable. Within a protocol revision, it replaces one node at a time, and downgrades them
// again. Across revisions, it stops all nodes and then starts them all. It takes
// --mutant <part of a name>.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import {
  binOf,
  Cluster,
  DND_BIN,
  eventually,
  importCreateClient,
  type NodeProcess,
  reportSkip,
  runProgram,
  waitUntil,
  waitUntilSettled,
} from "@dnd/harness";
import { createReportDirectory } from "../experiment.ts";
import { CLIENT_PROFILES } from "../linearizability/client_calls.ts";
import { History } from "../linearizability/history.ts";
import { checkHistory, isGoInstalled, prepareChecker } from "../linearizability/porcupine.ts";
import { report } from "../linearizability/report.ts";
import { Workload } from "../linearizability/workload.ts";
import { mutantExecArgv } from "../mutant.ts";
import { prepareRecoveryCheck, type Recovery } from "../recovery/check.ts";
import { Load } from "../recovery/load.ts";
import { hasSameRevision, prepareBaseline } from "./baseline.ts";
import { CHECKS, type Stage, writeFixture } from "./checks.ts";

const NODE_COUNT = 3;
const MIN_WRITES = 30;

/** A history of failures is linearizable, so each node and client must write in every stage. */
async function awaitWrites(nodes: readonly NodeProcess[], { operations }: History): Promise<void> {
  const start = operations.length;
  for (const { name } of [...nodes, ...CLIENT_PROFILES.filter((each) => !each.isHandicapped)]) {
    await waitUntil(`${name} has completed ${MIN_WRITES} writes`, () => {
      const writes = operations
        .slice(start)
        .filter(({ node, type, outcome }) => node === name && type !== "get" && outcome === "ok");
      return writes.length >= MIN_WRITES;
    });
  }
}

type Context = Omit<Stage, "replaced"> & { history: History };

async function stop(node: NodeProcess): Promise<void> {
  node.assertRunning();
  assert.equal(await node.stop(), 0, `${node.name} did not shut down cleanly`);
}

async function runChecks(replaced: NodeProcess, { history, ...stage }: Context): Promise<void> {
  await waitUntilSettled(stage.cluster.nodes);
  await awaitWrites(stage.cluster.nodes, history);

  for (const [title, check] of Object.entries(CHECKS)) {
    await check({ ...stage, replaced }).catch((cause: unknown) => {
      throw new Error(`Failed check: ${title}`, { cause });
    });
  }
}

/** Restarts each node in turn with another program, on the same ports and data. */
async function replaceInTurn(bin: string, context: Context): Promise<void> {
  const { cluster, history } = context;
  for (const node of [...cluster.nodes]) {
    const seconds = (performance.now() / 1000).toFixed(1);
    console.log(`${seconds} s: ${bin === DND_BIN ? "upgrading" : "downgrading"} ${node.name}`);
    const others = cluster.nodes.filter((other) => other !== node);

    await stop(node);
    await awaitWrites(others, history);

    node.bin = bin;
    await node.start(others);
    await runChecks(node, context);
  }
}

/** Upgrades one node, as an operator who has missed the new revision would, and then all. */
async function upgradeAtOnce(context: Context): Promise<void> {
  const { nodes } = context.cluster;
  const [first, ...others] = nodes as [NodeProcess, ...NodeProcess[]];

  console.log(`upgrading ${first.name} alone, which must not become ready`);
  await stop(first);
  first.bin = DND_BIN;
  await first.start(others);
  await awaitWrites(others, context.history);
  await eventually(async () => {
    const { ready, issues = [] } = await first.client.readiness();
    assert(!ready && issues.some(({ code }) => code === "incompatible-build"));
  });

  console.log("stopping all nodes, and starting them upgraded");
  await Promise.all(nodes.map(stop));
  nodes.forEach((node) => (node.bin = DND_BIN));
  await Promise.all(nodes.map((node) => node.start()));
  await runChecks(first, context);
}

async function main(): Promise<number> {
  const { values } = parseArgs({ options: { mutant: { type: "string" } } });
  const execArgv = values.mutant === undefined ? [] : mutantExecArgv(values.mutant);

  if (!isGoInstalled()) {
    reportSkip("the upgrade check needs Go (https://go.dev/doc/install)");
    return 0;
  }
  const checkout = prepareBaseline();
  const baseline = binOf(checkout);
  const createBaselineClient = await importCreateClient(checkout);
  const isRolling = await hasSameRevision(checkout);
  prepareChecker();

  const logDirectory = createReportDirectory("upgrade");
  const historyFile = join(logDirectory, "history.ndjson");
  const history = new History();
  const keyFile = join(logDirectory, "cluster.key");
  writeFileSync(keyFile, randomBytes(32).toString("base64"), { mode: 0o600 });

  let recovery: Recovery;
  try {
    const flags = ["--profile=local", `--key-file=${keyFile}`];
    await using cluster = new Cluster({
      bin: baseline,
      redis: true,
      logDirectory,
      flags,
      execArgv,
    });
    await cluster.start(NODE_COUNT);
    await writeFixture(cluster);
    const context = { cluster, history, createBaselineClient };

    await using load = new Load(cluster);
    const checkRecovery = await prepareRecoveryCheck(cluster, load);
    // The default level of the baseline is `one`, which is not linearizable. An earlier protocol
    // revision may have no transactions.
    await using workload = new Workload(cluster, history, {
      usesDefaultLevel: false,
      usesTransactions: isRolling,
    });

    await workload.runDuring(() =>
      isRolling ? replaceInTurn(DND_BIN, context) : upgradeAtOnce(context),
    );
    // After the downgrade, the check would judge a release that can no longer be changed.
    recovery = await checkRecovery();
    if (isRolling) {
      await workload.runDuring(() => replaceInTurn(baseline, context));
    }
  } finally {
    writeFileSync(historyFile, history.toNdjson());
    // A report may be collected by another user, who could not read this file.
    rmSync(keyFile);
  }

  return report(history.operations, checkHistory(historyFile), recovery);
}

await runProgram(main);
