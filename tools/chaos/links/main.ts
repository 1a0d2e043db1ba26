// Checks that real processes make progress over links that are half broken, narrow or distant.
// It takes --only <names>, and --checkout <directory> to run the nodes of another built checkout.
import { existsSync, mkdirSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import {
  canDegradeLinks,
  Cluster,
  type ClusterOptions,
  DND_BIN,
  isIsolated,
  NamespaceNetwork,
  rerunIsolated,
  reportSkip,
  runProgram,
  select,
} from "@dnd/harness";
import { createReportDirectory } from "../experiment.ts";
import { prepareRecoveryCheck } from "../recovery/check.ts";
import { Load } from "../recovery/load.ts";
import { HOT_KEY_STREAMS } from "../recovery/streams.ts";
import { deadConnections, wrongMtu } from "./broken.ts";
import { concurrentCommands, latencyTable } from "./distant.ts";
import { catchUp, largeReads, longWork, restartedJoin } from "./narrow.ts";
import { oldCluster } from "./old_cluster.ts";
import type { Testbed } from "./testbed.ts";

interface Case {
  name: string;
  run: (testbed: Testbed) => Promise<void>;
}

const CASES: readonly Case[] = [
  { name: "mtu", run: underLoad(wrongMtu) },
  { name: "catch-up", run: underLoad(catchUp) },
  { name: "large-reads", run: underLoad(largeReads) },
  { name: "long-work", run: underLoad(longWork) },
  { name: "dead-connections", run: underLoad(deadConnections) },
  { name: "distant", run: underLoad(concurrentCommands) },
  { name: "restarted-join", run: underLoad(restartedJoin) },
  { name: "old-cluster", run: underLoad(oldCluster) },
  { name: "latency-table", run: latencyTable },
];

/** Adds a load to a case, and expects a recovery once the links are sound again. */
function underLoad(run: Case["run"]): Case["run"] {
  return async (testbed) => {
    const { cluster, network, check } = testbed;
    // The cases measure progress by counting keys, so the load must not keep adding any.
    await using load = new Load(cluster, HOT_KEY_STREAMS);
    const checkRecovery = await prepareRecoveryCheck(cluster, load);

    await run(testbed);

    await Promise.all(cluster.nodes.map(({ host }) => network.restore(host)));
    const { hasRecovered, description } = await checkRecovery();
    check(hasRecovered, description);
  };
}

/** Returns whether the case has met all its expectations. */
async function runCase({ run }: Case, options: ClusterOptions): Promise<boolean> {
  let hasPassed = true;
  function check(isMet: boolean, description: string): void {
    console.log(`${isMet ? "ok    " : "FAILED"} ${description}`);
    hasPassed &&= isMet;
  }

  const network = await NamespaceNetwork.create();
  try {
    await using cluster = new Cluster({ ...options, network, redis: true });
    await cluster.start(3);
    await run({ cluster, network, nodes: [...cluster.nodes] as Testbed["nodes"], check });
  } catch (error) {
    check(false, "the case runs to its end");
    console.error(error);
  } finally {
    await network.close();
  }
  return hasPassed;
}

async function main(): Promise<number> {
  const { only, checkout } = parseArgs({
    options: { only: { type: "string" }, checkout: { type: "string" } },
  }).values;
  const cases = select(CASES, only);
  const bin = checkout === undefined ? DND_BIN : resolve(checkout, "packages/server/bin/dnd.js");
  if (!existsSync(bin)) {
    throw new RangeError(`Cannot find ${bin}: --checkout must be the root of a built checkout`);
  }

  if (!isIsolated()) {
    if (canDegradeLinks()) {
      return rerunIsolated();
    }
    reportSkip("degraded links need root on Linux, iproute2, nftables and Python");
    return 0;
  }

  const directory = createReportDirectory("links");
  let failed = 0;
  for (const linkCase of cases) {
    console.log(`\n${linkCase.name}`);
    const logDirectory = join(directory, linkCase.name);
    mkdirSync(logDirectory, { recursive: true });

    if (!(await runCase(linkCase, { bin, logDirectory }))) {
      failed++;
    }
  }

  console.log(`\n${cases.length - failed} passed, ${failed} failed`);
  return failed === 0 ? 0 : 1;
}

await runProgram(main);
