// Preloaded into a node, so that a test can control its file system with marker files beside the
// data directory. Polling for the middle of a download would miss it on a fast machine.
import { existsSync } from "node:fs";
import fs from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import process from "node:process";
import { setTimeout } from "node:timers/promises";

export type Marker = "hold-start" | "hold-download" | "no-hard-links";

/** A small volume gets small tables, so that most are still unread when a download is held. */
const MAX_VOLUME_BYTES = 2 * 2 ** 30;
const POLL_INTERVAL_MS = 50;
const DATA_DIR_FLAG = "--data-dir=";

const dataDir = process.argv
  .find((arg) => arg.startsWith(DATA_DIR_FLAG))
  ?.slice(DATA_DIR_FLAG.length);
const isSet = (marker: Marker) => existsSync(`${dataDir}.${marker}`);
const { link, statfs, writeFile } = fs;

async function waitWhile(marker: Marker): Promise<void> {
  while (isSet(marker)) {
    await setTimeout(POLL_INTERVAL_MS);
  }
}

Object.assign(fs, {
  async writeFile(...args: Parameters<typeof writeFile>) {
    await writeFile(...args);

    const [path] = args;
    if (typeof path === "string" && /staged.probe$/.test(path)) {
      await waitWhile("hold-start");
    } else if (typeof path === "string" && /staged.\d+\.ldb$/.test(path)) {
      await waitWhile("hold-download");
    }
  },

  async link(...args: Parameters<typeof link>) {
    if (isSet("no-hard-links")) {
      throw Object.assign(new Error("EPERM: operation not permitted, link"), {
        code: "EPERM",
        syscall: "link",
      });
    }
    await link(...args);
  },

  async statfs(path: string) {
    const stats = await statfs(path);
    const blocks = Math.min(stats.blocks, MAX_VOLUME_BYTES / stats.bsize);
    return { ...stats, blocks, bavail: Math.min(stats.bavail, blocks) };
  },
});
syncBuiltinESMExports();
