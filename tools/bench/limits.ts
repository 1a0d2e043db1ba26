// Runs a node with the limits of a container.
import { execFileSync } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import process from "node:process";
import { type Host, localHost } from "@dnd/harness";
import { createCgroup } from "./cgroup.ts";

export interface Limits {
  /** Includes the page cache. */
  memoryMib: number | undefined;
}

/** Returns a host for one node. With a memory limit, evicts its files from the page cache. */
export function limitedHost(address: string, dataDir: string, limits: Limits): Host {
  if (limits.memoryMib === undefined) {
    return localHost(address);
  }

  const name = `dnd-bench-${process.pid}-${basename(dataDir)}`;
  const cgroup = createMemoryCgroup(name, limits.memoryMib * 2 ** 20);
  evictFromPageCache(dataDir);

  const script = `echo $$ > '${cgroup}/cgroup.procs' && exec "$0" "$@"`;
  return { address, command: (program, args) => ["sh", ["-c", script, program, ...args]] };
}

/** A cached page stays charged to the cgroup that first used it, and is free for any other. */
export function evictFromPageCache(directory: string): void {
  if (existsSync(directory)) {
    const evict = "dd of={} oflag=nocache conv=nocreat,notrunc,fdatasync count=0 status=none";
    execFileSync("find", [directory, "-type", "f", "-exec", ...evict.split(" "), ";"]);
  }
}

/** Creates a cgroup without swap. */
function createMemoryCgroup(name: string, limitBytes: number): string {
  const path = createCgroup("memory", name, {
    v1: { "memory.limit_in_bytes": limitBytes, "memory.swappiness": 0 },
    v2: { "memory.max": limitBytes },
  });
  // A kernel that does not account for swap lacks this file.
  const swapFile = join(path, "memory.swap.max");
  if (existsSync(swapFile)) {
    writeFileSync(swapFile, "0");
  }
  return path;
}
