// The figures of a node that must level off in a long run. Most come from its metrics, because a
// scrape causes no RPCs.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { anonymousMegabytes, diskBytes, type NodeProcess, storePath } from "@dnd/harness";
import { type Compactions, parseCompactions } from "./compactions.ts";

const SCRAPE_TIMEOUT_MS = 5_000;

/** A node that does not respond has only its memory. */
export interface Levels {
  privateMegabytes: number;
  diskMegabytes?: number;
  /** Since the node started, as are the compactions. */
  writtenBytes?: number;
  compactions?: Compactions;
  tombstones?: number;
  horizonAgeSeconds?: number;
  pacerShare?: number;
  hints?: number;
  pendingPartitions?: number;
  /** The partitions that wait for anti-entropy. */
  repairBacklog?: number;
  tasks: Record<string, { done: number; backlog: number }>;
}

export async function readLevels(node: NodeProcess): Promise<Levels> {
  const privateMegabytes = anonymousMegabytes(node.pid);
  try {
    const metrics = await node.client.metrics({ timeoutMs: SCRAPE_TIMEOUT_MS });
    const { writtenBytes } = diskBytes(node.pid);
    const log = await readFile(join(storePath(node.dataDir), "LOG"), "latin1");
    const compactions = parseCompactions(log);
    return { privateMegabytes, writtenBytes, compactions, ...parseMetrics(metrics) };
  } catch {
    // The node is starting, stopping or overloaded, which the gap in its figures shows.
    return { privateMegabytes, tasks: {} };
  }
}

function parseMetrics(text: string): Omit<Levels, "privateMegabytes"> {
  const lines = [...text.matchAll(/^dnd_(\S+) (\S+)$/gm)];
  const values = new Map(lines.map(([, series, value]) => [series, Number(value)]));

  const tasks: Levels["tasks"] = {};
  for (const [, kind = "", done] of text.matchAll(/^dnd_task_done\{kind="(.+)"\} (\S+)$/gm)) {
    tasks[kind] = { done: Number(done), backlog: values.get(`task_backlog{kind="${kind}"}`) ?? 0 };
  }

  const diskBytes = values.get("store_disk_used_bytes");
  return {
    diskMegabytes: diskBytes === undefined ? undefined : diskBytes / 1e6,
    tombstones: values.get("tombstones"),
    horizonAgeSeconds: values.get("purge_horizon_age_seconds"),
    pacerShare: values.get("pacer_share_ratio"),
    hints: values.get("hints_pending"),
    pendingPartitions: values.get("rebalance_pending_partitions"),
    repairBacklog: values.get("anti_entropy_backlog_partitions"),
    tasks,
  };
}
