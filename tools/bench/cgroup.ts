// Linux control groups, with which container runtimes limit memory and CPU time.
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import process from "node:process";

const CGROUP_ROOT = "/sys/fs/cgroup";
const REMOVAL_ATTEMPTS = 50;

/** With the usual 100 ms, a node would act like a fast machine that stalls, not like a slow one. */
export const QUOTA_PERIOD_MS = 20;

const createdPaths = new Set<string>();

/** The contents of the control files by their names, for each version of cgroups. */
type Settings = Record<"v1" | "v2", Record<string, string | number>>;

/** Creates or updates a cgroup that lasts until this process exits, and returns its directory. */
export function createCgroup(
  controller: "cpu" | "memory",
  name: string,
  settings: Settings,
): string {
  const memberships = readFileSync("/proc/self/cgroup", "utf8");
  const v1Path = new RegExp(`^\\d+:[^:]*\\b${controller}\\b[^:]*:(.*)$`, "m").exec(
    memberships,
  )?.[1];
  const v2Path = /^0::(.*)$/m.exec(memberships)?.[1] ?? "/";
  // In version 2, a cgroup that has processes cannot limit its children, so create a sibling.
  const parent = v1Path === undefined ? dirname(v2Path) : `${controller}${v1Path}`;
  const path = join(CGROUP_ROOT, parent, name);

  try {
    mkdirSync(path, { recursive: true });
    // Only an empty cgroup can be removed, so this follows the listeners that kill the nodes.
    process.off("exit", removeAll).once("exit", removeAll);
    createdPaths.add(path);
    for (const [file, value] of Object.entries(settings[v1Path === undefined ? "v2" : "v1"])) {
      writeFileSync(join(path, file), String(value), { flag: "r+" });
    }
  } catch (error) {
    throw new RangeError(`Cannot create a ${controller} cgroup: ${error}. Run as root on Linux`);
  }
  return path;
}

/** Limits a process to a number of cores, or changes its limit. */
export function setCpuQuota(
  { name, pid }: { name: string; pid: number | undefined },
  cores: number,
  periodMs: number = QUOTA_PERIOD_MS,
): void {
  const periodUs = 1000 * periodMs;
  const quotaUs = Math.round(cores * periodUs);
  const cgroup = createCgroup("cpu", `dnd-bench-${process.pid}-${name}`, {
    v1: { "cpu.cfs_period_us": periodUs, "cpu.cfs_quota_us": quotaUs },
    v2: { "cpu.max": `${quotaUs} ${periodUs}` },
  });
  writeFileSync(join(cgroup, "cgroup.procs"), String(pid));
}

function removeAll(): void {
  createdPaths.forEach(removeCgroup);
}

function removeCgroup(path: string): void {
  for (let attempt = 0; attempt < REMOVAL_ATTEMPTS && existsSync(path); attempt++) {
    try {
      rmdirSync(path);
    } catch {
      // The node has been killed, but has not exited yet. An exit handler cannot await a timer.
      execFileSync("sleep", ["0.1"]);
    }
  }
}
