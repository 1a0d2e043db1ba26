/**
 * The web dashboard of a dnd node, which shows cluster status and lets users browse and edit keys.
 * This module provides it as static files for an HTTP server to serve. `dnd status` shares its
 * summary of a cluster.
 *
 * @example
 * ```ts
 * import { readDashboard } from "@dnd/dashboard";
 *
 * const { page, files } = readDashboard("dashboard/");
 * console.log(page.headers["Content-Security-Policy"], files.size);
 * ```
 *
 * @module
 */
export { describeCache } from "./cluster/describe_cache.ts";
export { describeTask, describeTasks, type TaskDescription } from "./cluster/describe_task.ts";
export { estimateKeyCount, type KeyCount } from "./cluster/key_count.ts";
export type { ClusterState } from "./cluster/summary/condition.ts";
export { summarize, type Summary } from "./cluster/summary/summary.ts";
export { type Dashboard, readDashboard, type WebFile } from "./read_dashboard.ts";
