// The membership changes that move every key of a node.
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { type Cluster, runDnd, startCluster, waitUntil } from "@dnd/harness";
import { TOMBSTONE_GRACE_MS } from "@dnd/store/replica";
import { copyDataSet } from "./data_set.ts";
import { Measurement, waitForNode } from "./measurement.ts";

/** Measures how long an empty node takes to become a second replica of every key. */
export async function measureBootstrap(cluster: Cluster, keyCount: number): Promise<void> {
  const source = cluster.define("source");
  const joining = cluster.define("joining");
  await copyDataSet(keyCount, source);
  await source.start();
  await waitForNode(source);

  const measurement = new Measurement("bootstrap");
  measurement.watch(source);
  await joining.start([source]);
  measurement.watch(joining);
  await waitForNode(joining, keyCount);
  measurement.report();
}

/** Measures how long the only replica takes to hand every key off to an empty node, and leave. */
export async function measureDecommission(cluster: Cluster, keyCount: number): Promise<void> {
  const leaving = cluster.define("leaving", { flags: ["--replicas=1"] });
  const remaining = cluster.define("remaining");
  await copyDataSet(keyCount, leaving);
  await leaving.start();
  await waitForNode(leaving);

  const measurement = new Measurement("decommission");
  measurement.watch(leaving);
  await remaining.start([leaving]);
  measurement.watch(remaining);
  await waitUntil(
    "the node has joined",
    async () => (await leaving.client.cluster()).members.length === 2,
  );

  // A client would use fetch(), which gives up on a response after five minutes.
  const { exitCode, stderr } = await runDnd("leave", `--url=${leaving.url}`, "--timeout=2h");
  if (exitCode !== 0) {
    throw new Error(stderr);
  }
  await waitForNode(remaining, keyCount);
  measurement.report();
}

/** Measures how long a node that returns after the tombstone grace period takes to rejoin. */
export async function measureQuarantine(cluster: Cluster, keyCount: number): Promise<void> {
  const seed = cluster.define("seed");
  const returning = cluster.define("returning");
  await startCluster([seed, returning]);
  await returning.stop();
  await seed.client.forget(returning.id);

  await copyDataSet(keyCount, returning);
  await backdateAbsence(returning.dataDir);

  const measurement = new Measurement("quarantine");
  await returning.start([seed]);
  measurement.watch(returning);
  await waitForNode(returning, 0);
  measurement.report();
}

async function backdateAbsence(dataDir: string): Promise<void> {
  const file = join(dataDir, "node.json");
  const state = JSON.parse(await readFile(file, "utf8")) as Record<string, unknown>;
  delete state["checksum"];
  state["lastInMajorityAt"] = Date.now() - TOMBSTONE_GRACE_MS;
  await writeFile(file, JSON.stringify({ ...state, checksum: crc32(JSON.stringify(state)) }));
}
