import { mkdirSync } from "node:fs";
import { resolve } from "node:path";
import { Cluster, type ClusterOptions, isIsolated, NamespaceNetwork } from "@dnd/harness";

/** The definition of `--nodes` for `parseArgs`. */
export const NODES_OPTION = { type: "string", default: "5" } as const;

/** Creates a directory below `.reports` for the logs and the results of one run of a program. */
export function createReportDirectory(program: string): string {
  const directory = resolve(".reports", program, new Date().toISOString().replaceAll(":", "-"));
  mkdirSync(directory, { recursive: true });
  console.log(`Logs and results: ${directory}`);
  return directory;
}

/** Runs an experiment on a new cluster, whose network can be cut if this process is isolated. */
export async function withCluster<T>(
  { nodeCount, ...options }: ClusterOptions & { nodeCount: number },
  experiment: (cluster: Cluster) => Promise<T>,
): Promise<T> {
  const network = isIsolated() ? await NamespaceNetwork.create() : undefined;

  try {
    console.log(`Starting ${nodeCount} nodes`);
    await using cluster = new Cluster({ ...options, network });
    await cluster.start(nodeCount);
    return await experiment(cluster);
  } finally {
    await network?.close();
  }
}
