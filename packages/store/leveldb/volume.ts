import type { StatsFs } from "node:fs";
import { statfs } from "node:fs/promises";

export interface Volume {
  totalBytes: number;
  /** What a process without privileges may use. */
  freeBytes: number;
}

/** Measures the file system that holds a path. */
export async function measureVolume(path: string): Promise<Volume> {
  return toVolume(await statfs(path));
}

/**
 * Blocks are counted in units of `frsize`, which only recent releases of Node.js report. `bsize` is
 * the preferred size of a transfer. It is usually equal, but not on Docker Desktop's bind mounts.
 */
export function toVolume(
  stats: Pick<StatsFs, "blocks" | "bavail" | "bsize"> & { frsize?: number },
): Volume {
  const blockBytes = stats.frsize || stats.bsize;
  return { totalBytes: stats.blocks * blockBytes, freeBytes: stats.bavail * blockBytes };
}
