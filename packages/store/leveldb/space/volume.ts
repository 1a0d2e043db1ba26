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
 * Blocks are counted in units of `frsize`. `bsize` is the preferred size of a transfer, which is
 * usually equal, but not on Docker Desktop's bind mounts.
 */
export function toVolume({
  blocks,
  bavail,
  frsize,
}: Pick<StatsFs, "blocks" | "bavail" | "frsize">): Volume {
  return { totalBytes: blocks * frsize, freeBytes: bavail * frsize };
}
