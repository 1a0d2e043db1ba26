// The membership changes that move every key of a node.
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { createClient } from "@dnd/client";
import { TOMBSTONE_GRACE_MS } from "@dnd/store/replica";
import { pollUntil } from "../measure.ts";
import { fetchClusterInfo, sendControl, startNode, stopNode, waitUntilReady } from "../servers.ts";
import { copyDataSet, type DataSet } from "./data_set.ts";
import { Measurement, waitForNode } from "./measurement.ts";

/** Measures how long an empty node takes to become a second replica of every key. */
export async function measureBootstrap(directory: string, dataSet: DataSet): Promise<void> {
  const dataDir = join(directory, "source");
  await copyDataSet(dataSet, dataDir);
  const source = await startNode({ dataDir });
  await waitForNode(source);

  const measurement = new Measurement("bootstrap");
  measurement.watch("source", source);
  const seeds = [source.gossipAddress];
  const joining = await startNode({ dataDir: join(directory, "joining"), seeds });
  measurement.watch("joining node", joining);
  await waitForNode(joining, dataSet);
  await measurement.report();
}

/** Measures how long the only replica takes to hand every key off to an empty node, and leave. */
export async function measureDecommission(directory: string, dataSet: DataSet): Promise<void> {
  const dataDir = join(directory, "leaving");
  await copyDataSet(dataSet, dataDir);
  const leaving = await startNode({ dataDir, replicas: 1 });
  await waitForNode(leaving);

  const measurement = new Measurement("decommission");
  measurement.watch("leaving node", leaving);
  const seeds = [leaving.gossipAddress];
  const remaining = await startNode({ dataDir: join(directory, "remaining"), seeds });
  measurement.watch("remaining node", remaining);
  await pollUntil(async () => (await fetchClusterInfo(leaving)).members.length === 2);

  await sendControl(leaving, { type: "leave" });
  await waitForNode(remaining, dataSet);
  await measurement.report();
}

/** Measures how long a node that returns after the tombstone grace period takes to rejoin. */
export async function measureQuarantine(directory: string, dataSet: DataSet): Promise<void> {
  const seed = await startNode({ dataDir: join(directory, "seed") });
  const options = { dataDir: join(directory, "returning"), seeds: [seed.gossipAddress] };
  const absent = await startNode(options);
  await waitUntilReady([seed, absent]);
  await stopNode(absent);
  await createClient({ urls: [`http://${seed.httpAddress}`] }).forget(absent.id);

  await copyDataSet(dataSet, options.dataDir);
  await backdateAbsence(options.dataDir);

  const measurement = new Measurement("quarantine");
  const returning = await startNode(options);
  measurement.watch("returning node", returning);
  await waitForNode(returning, { keyCount: 0 });
  await measurement.report();
}

async function backdateAbsence(dataDir: string): Promise<void> {
  const file = join(dataDir, "node.json");
  const state = JSON.parse(await readFile(file, "utf8")) as Record<string, unknown>;
  delete state["checksum"];
  state["lastInMajorityAt"] = Date.now() - TOMBSTONE_GRACE_MS;
  await writeFile(file, JSON.stringify({ ...state, checksum: crc32(JSON.stringify(state)) }));
}
