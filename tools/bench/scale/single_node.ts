import { createClient } from "@dnd/client";
import { startNode, stopNode } from "../servers.ts";
import { copyDataSet, type DataSet } from "./data_set.ts";
import { Measurement, waitForNode } from "./measurement.ts";

/** Measures the time from the start of the process until the node is ready. */
export async function measureStartup(dataDir: string, dataSet: DataSet): Promise<void> {
  await copyDataSet(dataSet, dataDir);
  let node = await startNode({ dataDir });
  await waitForNode(node);

  for (const signal of ["SIGTERM", "SIGKILL"] as const) {
    await stopNode(node, signal);

    const measurement = new Measurement(`startup after ${signal}`);
    node = await startNode({ dataDir });
    measurement.watch("node", node);
    await waitForNode(node, dataSet);
    await measurement.report();
  }
}

export async function measureExport(dataDir: string, dataSet: DataSet): Promise<void> {
  await copyDataSet(dataSet, dataDir);
  const node = await startNode({ dataDir });
  await waitForNode(node);

  const measurement = new Measurement("export");
  measurement.watch("node", node);
  const entries = createClient({ urls: [`http://${node.httpAddress}`] }).export();
  const iterator = entries[Symbol.asyncIterator]();
  let entryCount = 0;
  while (!(await iterator.next()).done) {
    entryCount++;
  }
  await measurement.report();

  if (entryCount !== dataSet.keyCount) {
    throw new Error(`The export has ${entryCount} entries instead of ${dataSet.keyCount}`);
  }
}
