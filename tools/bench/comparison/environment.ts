// The machine and the programs that a run uses.
import { spawnSync } from "node:child_process";
import os from "node:os";
import process from "node:process";
import { ROOT } from "../pages.ts";

interface Case {
  drivers: readonly { programs: string[] }[];
}

export interface Environment {
  date: string;
  machine: string;
  /** The one-minute load average before the run, which shows whether the machine was idle. */
  loadAverage: number;
  versions: Record<string, string>;
}

/** Leaves out each driver that needs a program that is not on the PATH, and prints why. */
export function withInstalledDrivers<T extends Case>(cases: readonly T[]): T[] {
  const missing = programsOf(cases).filter((program) => askVersion(program).error !== undefined);
  for (const program of missing) {
    console.log(`Skipping the runs that need "${program}", because it is not on the PATH`);
  }

  return cases.map((each) => ({
    ...each,
    drivers: each.drivers.filter(({ programs }) => !programs.some((p) => missing.includes(p))),
  }));
}

export function describeEnvironment(cases: readonly Case[]): Environment {
  const git = spawnSync("git", ["-C", ROOT, "describe", "--always", "--dirty"]);
  const versions: Record<string, string> = {
    dnd: git.status === 0 ? `at ${git.stdout.toString().trim()}` : "at an unknown commit",
    "Node.js": process.versions.node,
  };

  for (const program of programsOf(cases)) {
    // etcd's `benchmark` does not report a version.
    const version = /\d+\.\d+\.\d+/.exec(askVersion(program).stdout)?.[0];
    if (version !== undefined) {
      versions[program] = version;
    }
  }

  return {
    date: new Date().toISOString().slice(0, 10),
    machine: [
      `${os.availableParallelism()} cores (${os.cpus()[0]?.model ?? "unknown model"})`,
      `${Math.round(os.totalmem() / 2 ** 30)} GiB of memory`,
      `${os.type()} ${/^[\d.]+/.exec(os.release())?.[0] ?? ""} on ${os.arch()}`,
    ].join(", "),
    loadAverage: os.loadavg()[0] ?? 0,
    versions,
  };
}

/** Returns a Markdown list. `method` is a sentence that says for how long the run has measured. */
export function renderEnvironment(environment: Environment, method: string): string {
  const { date, machine, loadAverage, versions } = environment;
  const programs = Object.entries(versions).map((entry) => entry.join(" "));

  return [
    `- Measured on ${date}. ${method}`,
    `- Machine: ${machine}. Load average at the start: ${loadAverage.toFixed(2)}.`,
    `- Versions: ${programs.join(", ")}.`,
  ].join("\n");
}

function programsOf(cases: readonly Case[]): string[] {
  return [...new Set(cases.flatMap(({ drivers }) => drivers).flatMap(({ programs }) => programs))];
}

function askVersion(program: string) {
  return spawnSync(program, ["--version"], { encoding: "utf8" });
}
