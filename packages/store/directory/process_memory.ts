// How much memory this process may use. `process.constrainedMemory()` does not tell: it reads only
// the process's own control group (cgroup), although the limits of all its ancestors apply too, and
// it takes the soft limit of cgroups v1, which is only a reservation, for a limit.
//
// See cgroups(7), and the kernel's admin-guide/cgroup-v2 and admin-guide/cgroup-v1/memory.
import { readFileSync } from "node:fs";
import { totalmem } from "node:os";
import { posix } from "node:path";
import process from "node:process";

/** Returns the text of a file, or undefined if it cannot be read. */
type FileReader = (path: string) => string | undefined;

/** A line of /proc/self/mountinfo. */
interface Mount {
  /** The cgroup that appears at the mount point. In a container, it is not the topmost one. */
  root: string;
  mountPoint: string;
  type: string;
  options: string[];
}

/** Returns the lowest limit of this process's cgroups, or else the machine's memory, in bytes. */
export function processMemoryBytes(): number {
  // Without a limit, `constrainedMemory` is 0 or huge, depending on the runtime.
  const limit = cgroupLimitBytes(readIfPossible) ?? (process.constrainedMemory() || Infinity);
  return Math.min(limit, totalmem());
}

/** Returns Infinity if there is no limit, and undefined if the process cannot see its cgroup. */
export function cgroupLimitBytes(read: FileReader): number | undefined {
  const memberships = read("/proc/self/cgroup") ?? "";
  const mounts = (read("/proc/self/mountinfo") ?? "").split("\n").map(parseMount);

  // A system can have both versions, but the memory controller belongs to only one of them.
  const v1Path = /^\d+:(?:[^:\n]*,)?memory(?:,[^:\n]*)?:(.*)$/m.exec(memberships)?.[1];
  if (v1Path !== undefined) {
    const v1Mounts = mounts.filter(
      ({ type, options }) => type === "cgroup" && options.includes("memory"),
    );
    return lowestLimit(visibleDirectories(v1Path, v1Mounts), (directory) => [
      read(`${directory}/memory.limit_in_bytes`),
      // Read this limit too, because it includes the ancestors that a container cannot see.
      /^hierarchical_memory_limit (\d+)$/m.exec(read(`${directory}/memory.stat`) ?? "")?.[1],
    ]);
  }

  const v2Path = /^0::(.*)$/m.exec(memberships)?.[1] ?? "/";
  const v2Mounts = mounts.filter(({ type }) => type === "cgroup2");
  return lowestLimit(visibleDirectories(v2Path, v2Mounts), (directory) => [
    read(`${directory}/memory.max`),
    // Count this as a limit too. Above it, the kernel slows the process to a near standstill.
    read(`${directory}/memory.high`),
  ]);
}

function lowestLimit(
  directories: string[],
  readLimits: (directory: string) => (string | undefined)[],
): number | undefined {
  const limits = directories.flatMap(readLimits).filter((limit) => limit !== undefined);
  // Drop "max", which version 2 writes for no limit, and which converts to NaN.
  const numbers = limits.map(Number).filter((bytes) => bytes > 0);
  return limits.length === 0 ? undefined : Math.min(...numbers);
}

/** Returns the directories of a cgroup and of those of its ancestors that are mounted. */
function visibleDirectories(cgroup: string, mounts: Mount[]): string[] {
  return mounts.flatMap(({ root, mountPoint }) => {
    const names = posix.relative(root, cgroup).split("/");
    if (names[0] === "..") {
      return [];
    }
    const descendants = names.map((_, depth) => names.slice(0, depth + 1));
    return [[], ...descendants].map((path) => posix.join(mountPoint, ...path));
  });
}

/** Parses a line of /proc/self/mountinfo. See proc_pid_mountinfo(5). */
function parseMount(line: string): Mount {
  const [mountFields = "", fileSystemFields = ""] = line.split(" - ");
  const [, , , root = "", mountPoint = ""] = mountFields.split(" ").map(unescapeField);
  const [type = "", , options = ""] = fileSystemFields.split(" ");
  return { root, mountPoint, type, options: options.split(",") };
}

/** Decodes the octal escapes of spaces and backslashes, which systemd's unit names can have. */
function unescapeField(field: string): string {
  return field.replace(/\\([0-7]{3})/g, (_, code: string) =>
    String.fromCharCode(parseInt(code, 8)),
  );
}

function readIfPossible(path: string): string | undefined {
  try {
    return readFileSync(path, "utf8");
  } catch {
    // The system is not Linux, or the cgroup has no memory controller.
    return undefined;
  }
}
