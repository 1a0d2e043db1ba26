import type { Cluster } from "@dnd/harness";
import { copyDataSet } from "./data_set.ts";
import { Measurement, waitForNode } from "./measurement.ts";

/** Measures the time from the start of the process until the node is ready. */
export async function measureStartup(cluster: Cluster, keyCount: number): Promise<void> {
  const node = cluster.define("node");
  await copyDataSet(keyCount, node);
  await node.start();
  await waitForNode(node);

  for (const method of ["stop", "kill"] as const) {
    await node[method]();

    const measurement = new Measurement(`startup after a ${method}`);
    await node.start();
    measurement.watch(node);
    await waitForNode(node, keyCount);
    measurement.report();
  }
}

export async function measureExport(cluster: Cluster, keyCount: number): Promise<void> {
  const node = cluster.define("node");
  await copyDataSet(keyCount, node);
  await node.start();
  await waitForNode(node);

  const measurement = new Measurement("export");
  measurement.watch(node);
  const iterator = node.client.export()[Symbol.asyncIterator]();
  let entryCount = 0;
  while (!(await iterator.next()).done) {
    entryCount++;
  }
  measurement.report();

  if (entryCount !== keyCount) {
    throw new Error(`The export has ${entryCount} entries instead of ${keyCount}`);
  }
}
