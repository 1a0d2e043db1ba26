// Starts the clusters that bench:ab compares. Those of dnd all start from copies of one filled
// cluster, so that none has files of another shape, or compactions left over from its own fill.
import { existsSync } from "node:fs";
import { cp, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { becomesTrue, binOf, Cluster, type NodeProcess, startCluster } from "@dnd/harness";
import type { Send } from "../service/checked_commands.ts";
import { startEtcd } from "../service/curve/etcd.ts";
import { VALUE_BYTES } from "../service/data_set.ts";
import { dataLines, importRange } from "../service/fill.ts";

const NODE_NAMES = ["node1", "node2", "node3"];
const FILL_TIMEOUT_MS = 3_600_000;
/** A store whose keys do not fit into the cache never loads it. */
const CACHE_LOAD_TIMEOUT_MS = 300_000;
const CACHE_POLL_MS = 1_000;
const COMPLETE_CACHE = /^dnd_cache_complete_ratio 1$/m;
const CACHE_LOAD_TASK = /^dnd_task_backlog{kind="cache-load"}/m;

export interface DndBuild {
  system: "dnd";
  name: string;
  checkout: string;
  /** Flags for Node.js. */
  execArgv: string[];
}

export type Build = DndBuild | { system: "etcd"; name: string };

export interface DndTarget {
  system: "dnd";
  pids: number[];
  checkout: string;
  nodes: readonly NodeProcess[];
}

/** A running cluster of one build. */
export type Target = DndTarget | { system: "etcd"; pids: number[]; send: Send };

export interface DataSet {
  /** Holds a data directory for each node, once the fill has finished. */
  directory: string;
  keyCount: number;
}

/** Fills the directory through a cluster of the build, unless an earlier run has. */
export async function prepareDataSet(build: DndBuild, dataSet: DataSet): Promise<void> {
  const { directory, keyCount } = dataSet;
  if (existsSync(directory)) {
    return;
  }

  console.log(`Filling ${keyCount} keys`);
  const unfinished = `${directory}.partial`;
  await rm(unfinished, { recursive: true, force: true });

  await using cluster = new Cluster();
  const nodes = await startNodes(cluster, build, unfinished);
  const range = { start: 0, end: keyCount, signal: AbortSignal.timeout(FILL_TIMEOUT_MS) };
  await importRange(nodes, (index) => dataLines(index, VALUE_BYTES), range);
  await Promise.all(nodes.map((node) => node.stop()));
  await rename(unfinished, directory);
}

/** The processes run until `cluster` is closed. */
export async function startTarget(
  cluster: Cluster,
  build: Build,
  { directory, keyCount }: DataSet,
): Promise<Target> {
  if (build.system === "etcd") {
    return { system: "etcd", ...(await startEtcd(cluster, keyCount)) };
  }

  await cp(directory, cluster.directory, { recursive: true });
  const nodes = await startNodes(cluster, build, cluster.directory);
  return { system: "dnd", pids: nodes.map(({ pid }) => pid), checkout: build.checkout, nodes };
}

async function startNodes(
  cluster: Cluster,
  { checkout, execArgv }: DndBuild,
  directory: string,
): Promise<NodeProcess[]> {
  const options = { bin: binOf(checkout), execArgv, redis: true, flags: ["--log-level=error"] };
  const nodes = NODE_NAMES.map((name) =>
    cluster.define(name, { ...options, dataDir: join(directory, name) }),
  );
  await startCluster(nodes);
  return nodes;
}

/** Waits until the nodes have loaded their caches, or the first case would pay for that. */
export async function waitForCaches(target: Target): Promise<void> {
  const nodes = target.system === "dnd" ? target.nodes : [];
  const areLoaded = async () => {
    await setTimeout(CACHE_POLL_MS);
    const pages = await Promise.all(nodes.map(({ client }) => client.metrics()));
    return pages.every((page) => COMPLETE_CACHE.test(page) && !CACHE_LOAD_TASK.test(page));
  };
  if (!(await becomesTrue(areLoaded, { timeoutMs: CACHE_LOAD_TIMEOUT_MS }))) {
    console.log("The caches do not hold all keys, or are still loading. Measuring anyway");
  }
}
