// Real file systems that can be filled up or frozen. Mounting them requires root on Linux.
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { temporaryPath } from "./fixtures.ts";
import { skip } from "./prerequisites.ts";

export interface Disk {
  /** The mount point. */
  path: string;
  /** Blocks every write until {@linkcode thaw} is called. Only ext4 supports this. */
  freeze(): void;
  thaw(): void;
}

interface DiskOptions {
  type: "tmpfs" | "ext4";
  megabytes: number;
}

/**
 * Mounts an empty file system for the duration of a suite, or skips the suite if it cannot. Call
 * this before `useNodeProcesses()`: a process that waits for a frozen disk cannot be killed, so the
 * disk has to be released first.
 */
export function useDisk(suite: Mocha.Suite, options: DiskOptions): Disk {
  const directory = temporaryPath();
  const path = join(directory, "mount");

  suite.beforeAll(function () {
    mkdirSync(path, { recursive: true });
    try {
      mount(path, options);
    } catch {
      skip(this, `this test needs the privilege to mount a file system (${options.type})`);
    }
  });

  suite.afterAll(() => {
    // These fail harmlessly if the disk is not frozen, or was never mounted.
    spawnSync("fsfreeze", ["--unfreeze", path]);
    spawnSync("umount", ["--lazy", path]);
    rmSync(directory, { recursive: true, force: true });
  });

  return {
    path,
    freeze: () => run("fsfreeze", ["--freeze", path]),
    thaw: () => run("fsfreeze", ["--unfreeze", path]),
  };
}

function mount(path: string, { type, megabytes }: DiskOptions): void {
  if (type === "tmpfs") {
    run("mount", ["-t", "tmpfs", "-o", `size=${megabytes}m`, "tmpfs", path]);
    return;
  }

  const image = `${path}.img`;
  run("truncate", [`--size=${megabytes}M`, image]);
  run("mkfs.ext4", ["-q", image]);
  run("mount", ["-o", "loop", image, path]);
}

function run(program: string, args: readonly string[]): void {
  execFileSync(program, args, { stdio: "pipe" });
}
