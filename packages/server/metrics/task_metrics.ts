// The progress and the pace of long background work.
import type { TaskProgress } from "@dnd/api";
import { Gauge, type Registry } from "prom-client";
import type { Core } from "../core/core.ts";
import { registerGauge } from "./instruments.ts";

const TASK_GAUGES = [
  {
    name: "dnd_task_done",
    help: "Work that a running task has done, in the unit of its kind",
    read: ({ done }: TaskProgress) => done,
  },
  {
    name: "dnd_task_backlog",
    help: "Estimated work that a running task has yet to do, in the unit of its kind",
    read: ({ done, total }: TaskProgress) => total - done,
  },
  {
    name: "dnd_task_remaining_seconds",
    help: "Estimated time until a task ends; absent if unknown, or after a long wait",
    read: ({ etaMs }: TaskProgress) => (etaMs === undefined ? undefined : etaMs / 1000),
  },
];

export function registerTaskMetrics(
  registry: Registry,
  { pacer, tasks, lastBackupAt, settings, name: nodeName }: Core,
): void {
  for (const { name, help, read } of TASK_GAUGES) {
    registerGauge(registry, {
      name,
      help,
      label: "kind",
      read: () =>
        tasks.progress.flatMap((task) => {
          const value = read(task);
          return value === undefined ? [] : [[task.kind, value] as const];
        }),
    });
  }

  new Gauge({
    name: "dnd_last_backup_timestamp_seconds",
    help: "When this node last sent a snapshot, or a quorum export of all keys; absent if it has not since its start. `part` names the group or node of a partial snapshot, and a group's is 0 at first",
    labelNames: ["kind", "part"],
    registers: [registry],
    collect() {
      const partialLabels = { kind: "snapshot", part: settings.group ?? nodeName };
      if (settings.group !== undefined) {
        // Without a sample, no alert could notice a group whose saves have never succeeded.
        this.set(partialLabels, 0);
      }
      for (const [kind, time] of lastBackupAt) {
        this.set(kind === "partial-snapshot" ? partialLabels : { kind }, time / 1000);
      }
    },
  });
  registerGauge(registry, {
    name: "dnd_pacer_share_ratio",
    help: "Fraction of the time that background work may take; below 1 after slow requests",
    read: () => pacer.share,
  });
}
