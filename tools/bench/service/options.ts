import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { parsePositive } from "@dnd/harness";

/** About how many keys the realistic workload creates, each of which ends as a tombstone. */
export const TOMBSTONES_PER_COMMAND = 0.25;

const CURVE_RATES = "100,200,400,600,800,1200,1600,2000,2400,3200,4000,6000,8000,12000";

export type Options = ReturnType<typeof parseOptions>;

const USAGE = `npx nx run bench:service -- --memory-mib 1024 --phases steady,restart

--workload realistic  sessions, limiters and locks that come and go, beside the permanent keys;
                      or "uniform": only permanent keys, of 1 kB and equally popular
--mix mixed           the commands on permanent keys: 60% GET, 20% SET, 10% EXPIRE and 10% INCR;
                      or "reads": 95% GET and 5% SET
--cache-size <size>   the nodes' --cache-size; the curve then runs without etcd
--tombstone-hours 2   each run first adds the tombstones of this many past hours
--tombstones <n>      their number; default: what the workload leaves at --rate
--keys 2000000        permanent keys; a smaller fill in the directory is grown
--direct-fill         a new directory gets its keys without an import, in the store of the first
                      node, which is alone until the phase grow; not for --workload realistic
--rate 500            commands a second
--nodes 3             not counting the one that joins
--phases <list>       any of steady,dbsize,export,save,restore,restart,join,leave,expire;
                      they may repeat; a restore is compared with the fill of a new --data-dir
                      and, only on request:
                        curve        rising rates up to saturation, after a warm-up at --rate;
                                     three nodes with the uniform workload take turns with etcd
                      and with three nodes:
                        grow         the other two join the first, after --direct-fill
                        replace      a node loses its disk
                        crash-all    all nodes are killed at once
                        repair       a node has missed writes whose hints are lost
                        restore-all  all disks are lost, after a save in this or an earlier run
--missed-writes 50000 for the phase repair
--steady-seconds 60   the length of the steady phase, and of each step of the curve
--curve-rates <list>  default: ${CURVE_RATES}
--limit-seconds 3600  for each phase, except the fill and the steady one
--expiring-keys <n>   default: a tenth of --keys
--data-dir <path>     the data and logs, which are kept; default: in the temporary directory
--checkout <path>     the nodes run the build of another checkout
--memory-mib <n>      a cgroup for each node, which needs root; the Helm chart allows 1024
--report <file>       default: .reports/service/<time>.json, see "report.ts";
                      samples are appended to <file>.samples as JSON lines, see "samples.ts"
--publish <files>     runs nothing, and writes the curves of these reports into the docs`;

export function parseOptions() {
  const text = { type: "string" } as const;
  const { values } = parseArgs({
    options: {
      workload: text,
      "tombstone-hours": text,
      tombstones: text,
      keys: text,
      "direct-fill": { type: "boolean" },
      "missed-writes": text,
      checkout: text,
      rate: text,
      "curve-rates": { ...text, default: CURVE_RATES },
      mix: text,
      "cache-size": text,
      nodes: text,
      phases: text,
      "steady-seconds": text,
      "limit-seconds": text,
      "expiring-keys": text,
      "data-dir": text,
      "memory-mib": text,
      report: text,
      publish: text,
      help: { type: "boolean" },
    },
  });
  if (values.help === true) {
    throw new RangeError(USAGE);
  }
  const integer = (flag: Exclude<keyof typeof values, "help" | "direct-fill">) => {
    const value = values[flag];
    return value === undefined ? undefined : Math.ceil(parsePositive(`--${flag}`, value));
  };

  const phases = values.phases?.split(",") ?? [];
  if (phases.includes("leave") && !phases.slice(0, phases.indexOf("leave")).includes("join")) {
    throw new RangeError(`No node can leave in --phases ${values.phases}: put join before leave`);
  }
  if (phases.includes("restore") && !phases.slice(0, phases.indexOf("restore")).includes("save")) {
    throw new RangeError(
      `There is no snapshot in --phases ${values.phases}: put save before restore`,
    );
  }

  const { workload = "realistic" } = values;
  if (workload !== "realistic" && workload !== "uniform") {
    throw new RangeError(`There is no --workload ${workload}: choose realistic or uniform`);
  }

  const { mix = "mixed" } = values;
  if (mix !== "mixed" && mix !== "reads") {
    throw new RangeError(`There is no --mix ${mix}: choose mixed or reads`);
  }

  const directFill = values["direct-fill"] === true;
  if (directFill && workload === "realistic") {
    throw new RangeError("--direct-fill writes values of one size: add --workload uniform");
  }

  const rate = integer("rate") ?? 500;
  const tombstoneHours = integer("tombstone-hours") ?? 2;
  const tombstonesPerHour = workload === "realistic" ? 3600 * rate * TOMBSTONES_PER_COMMAND : 0;
  const keys = integer("keys") ?? 2_000_000;
  const nodes = integer("nodes") ?? 3;
  const timestamp = new Date().toISOString().replaceAll(":", "-");
  return {
    keys,
    nodes,
    rate,
    curveRates: values["curve-rates"]
      .split(",")
      .map((each) => parsePositive("--curve-rates", each))
      .sort((a, b) => a - b),
    cacheSize: values["cache-size"],
    workload,
    mix,
    tombstoneHours,
    tombstones: integer("tombstones") ?? Math.ceil(tombstoneHours * tombstonesPerHour),
    directFill,
    checkout: values.checkout,
    phases: values.phases,
    missedWrites: integer("missed-writes") ?? 50_000,
    steadySeconds: integer("steady-seconds") ?? 60,
    limitSeconds: integer("limit-seconds") ?? 3600,
    expiringKeys: integer("expiring-keys") ?? Math.ceil(keys / 10),
    dataDir: resolve(
      values["data-dir"] ?? join(tmpdir(), `dnd-bench-service-${workload}-${nodes}`),
    ),
    memoryMib: integer("memory-mib"),
    publish: values.publish?.split(","),
    report: values.report ?? `.reports/service/${timestamp}.json`,
  } as const;
}
