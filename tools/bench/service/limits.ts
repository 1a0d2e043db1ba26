// Runs a node with the limits of a container.
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import process from "node:process";
import type { Host } from "@dnd/harness";

const CGROUP_ROOT = "/sys/fs/cgroup";
const REMOVAL_ATTEMPTS = 50;

export interface Limits {
  /** Includes the page cache. */
  memoryMib: number | undefined;
  openFiles: number | undefined;
}

/** Returns a host for one node. With a memory limit, evicts its files from the page cache. */
export function limitedHost(address: string, dataDir: string, limits: Limits): Host {
  const steps: string[] = [];
  if (limits.openFiles !== undefined) {
    // This also sets the hard limit, to which Node.js would raise a soft one.
    steps.push(`ulimit -n ${limits.openFiles}`);
  }
  if (limits.memoryMib !== undefined) {
    const cgroup = createCgroup(`dnd-bench-${address}`, limits.memoryMib * 2 ** 20);
    steps.push(`echo $$ > '${cgroup}/cgroup.procs'`);
    evictFromPageCache(dataDir);
  }

  const script = [...steps, 'exec "$0" "$@"'].join(" && ");
  return { address, command: (program, args) => ["sh", ["-c", script, program, ...args]] };
}

/** A cached page stays charged to the cgroup that first used it, and is free for any other. */
function evictFromPageCache(directory: string): void {
  if (existsSync(directory)) {
    const evict = "dd of={} oflag=nocache conv=nocreat,notrunc,fdatasync count=0 status=none";
    execFileSync("find", [directory, "-type", "f", "-exec", ...evict.split(" "), ";"]);
  }
}

/** Creates a memory cgroup without swap, which lasts until this process exits. */
function createCgroup(name: string, limitBytes: number): string {
  const memberships = readFileSync("/proc/self/cgroup", "utf8");
  const v1Path = /^\d+:memory:(.*)$/m.exec(memberships)?.[1];
  const v2Path = /^0::(.*)$/m.exec(memberships)?.[1] ?? "/";
  // In version 2, a cgroup that has processes cannot limit its children, so create a sibling.
  const { parent, limitFile, swapFile } =
    v1Path === undefined
      ? { parent: dirname(v2Path), limitFile: "memory.max", swapFile: "memory.swap.max" }
      : {
          parent: `memory${v1Path}`,
          limitFile: "memory.limit_in_bytes",
          swapFile: "memory.swappiness",
        };
  const path = join(CGROUP_ROOT, parent, name);

  try {
    mkdirSync(path, { recursive: true });
    process.once("exit", () => removeCgroup(path));
    writeFileSync(join(path, limitFile), String(limitBytes), { flag: "r+" });
    if (existsSync(join(path, swapFile))) {
      writeFileSync(join(path, swapFile), "0");
    }
  } catch (error) {
    throw new RangeError(`Cannot create a cgroup: ${error}. Run as root, or omit --memory-mib`);
  }
  return path;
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
