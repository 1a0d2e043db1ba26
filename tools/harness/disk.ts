// Real file systems that can be filled up or frozen. Mounting them requires root on Linux.
import { execFileSync, spawnSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { mkdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

export interface DiskOptions {
  type: "tmpfs" | "ext4";
  megabytes: number;
}

export class Disk {
  /** The mount point. */
  readonly path: string = join(tmpdir(), `dnd-disk-${randomUUID()}`);
  readonly #image = `${this.path}.img`;

  /** Mounts an empty file system. Throws if this process lacks the privilege. */
  mount({ type, megabytes }: DiskOptions): void {
    mkdirSync(this.path);

    if (type === "tmpfs") {
      run("mount", ["-t", "tmpfs", "-o", `size=${megabytes}m`, "tmpfs", this.path]);
    } else {
      run("truncate", [`--size=${megabytes}M`, this.#image]);
      run("mkfs.ext4", ["-q", this.#image]);
      run("mount", ["-o", "loop", this.#image, this.path]);
    }
  }

  /** Blocks every write until {@linkcode thaw} is called. Only ext4 supports this. */
  freeze(): void {
    run("fsfreeze", ["--freeze", this.path]);
  }

  thaw(): void {
    run("fsfreeze", ["--unfreeze", this.path]);
  }

  /** Call this before killing nodes: a process that waits for a frozen disk cannot be killed. */
  remove(): void {
    // These fail harmlessly if the disk is not frozen, or was never mounted.
    spawnSync("fsfreeze", ["--unfreeze", this.path]);
    spawnSync("umount", ["--lazy", this.path]);

    rmSync(this.path, { recursive: true, force: true });
    rmSync(this.#image, { force: true });
  }
}

function run(program: string, args: readonly string[]): void {
  execFileSync(program, args, { stdio: "pipe" });
}
