// The results of a run, and the environment that produced them.
import { spawnSync } from "node:child_process";
import os from "node:os";
import process from "node:process";
import { loadClient } from "../../clients.ts";
import type { Timing } from "../closed_loop.ts";
import type { EmbeddedResult } from "../embedded.ts";
import { type CaseResult, SYSTEMS } from "../run_suite.ts";

const CLIENT_PACKAGES = ["undici", "@grpc/grpc-js", "@redis/client"];

export interface Settings extends Timing {
  /** The size of the YCSB data set. */
  recordCount: number;
}

export const DEFAULT_SETTINGS: Settings = {
  warmUpMs: 5000,
  durationMs: 4000,
  recordCount: 100_000,
};

export interface Results {
  table: CaseResult[];
  ycsb: CaseResult[];
  embedded: EmbeddedResult[];
}

export interface Environment {
  date: string;
  machine: string;
  /** The one-minute load average before the run, which shows whether the machine was idle. */
  loadAverage: number;
  versions: Record<string, string>;
}

/** The content of benchmarks.json. */
export interface Report extends Environment, Results {
  settings: Settings;
}

export function describeEnvironment(): Environment {
  const versions: Record<string, string> = {};

  for (const system of SYSTEMS) {
    versions[system.name] = system.version() ?? "not installed";
  }
  const git = spawnSync("git", ["rev-parse", "--short", "HEAD"], { encoding: "utf8" });
  if (git.status === 0) {
    versions.dnd += ` (commit ${git.stdout.trim()})`;
  }
  versions["Node.js"] = process.versions.node;
  for (const name of CLIENT_PACKAGES) {
    versions[name] = loadClient<{ version: string }>(`${name}/package.json`).version;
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

/** Formats a figure with about three significant digits, or as a dash if there is none. */
export function formatNumber(value: number | undefined): string {
  if (value === undefined || !Number.isFinite(value)) {
    return "-";
  }
  return value >= 100 || value === 0
    ? Math.round(value).toLocaleString("en-US")
    : value.toPrecision(3);
}
