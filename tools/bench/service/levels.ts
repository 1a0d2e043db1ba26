// The figures of a node that must level off in a long run. They come from its metrics, because a
// scrape causes no RPCs.
import { anonymousMegabytes, type NodeProcess } from "@dnd/harness";

const SCRAPE_TIMEOUT_MS = 5_000;

/** A node that does not respond has only its memory. */
export interface Levels {
  privateMegabytes: number;
  diskMegabytes?: number;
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
    return { privateMegabytes, ...parseMetrics(metrics) };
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
    pacerShare: values.get("pacer_share_ratio"),
    hints: values.get("hints_pending"),
    pendingPartitions: values.get("rebalance_pending_partitions"),
    repairBacklog: values.get("anti_entropy_backlog_partitions"),
    tasks,
  };
}

/** Returns one line, in which each figure has a value for each node. */
export function formatLevels(nodes: Record<string, Levels>): string {
  const each = (figure: Exclude<keyof Levels, "tasks">, digits = 0) =>
    Object.values(nodes)
      .map((levels) => levels[figure]?.toFixed(digits) ?? "-")
      .join(" ");
  const tasks = Object.entries(nodes).flatMap(([name, levels]) =>
    Object.entries(levels.tasks).map(
      ([kind, { done, backlog }]) => `${name} ${kind} ${done}/${done + backlog}`,
    ),
  );

  return [
    `private MB ${each("privateMegabytes")}`,
    `disk MB ${each("diskMegabytes")}`,
    `share ${each("pacerShare", 2)}`,
    `hints ${each("hints")}`,
    `pending ${each("pendingPartitions")}`,
    ...tasks,
  ].join(" | ");
}
