// What happens beyond a cluster's capacity? Every node gets a small CPU quota, so that the load
// generator can offer ten times what they carry. Needs root on Linux. It exits with 1 if dnd breaks
// one of the promises in figures.ts.
import { resolve } from "node:path";
import { setTimeout } from "node:timers/promises";
import { parseArgs } from "node:util";
import { Cluster, importCreateClient, parsePositive, runProgram, select } from "@dnd/harness";
import { QUOTA_PERIOD_MS } from "../cgroup.ts";
import { describeEnvironment, withInstalledDrivers } from "../comparison/environment.ts";
import { ROOT } from "../pages.ts";
import type { Send } from "../service/checked_commands.ts";
import { goodputOf, latenciesOf, missesOf, type Point, recoveryMsOf } from "./figures.ts";
import { formatPoint, publish } from "./report.ts";
import { DndSystem, startEtcdSystem, type System } from "./systems.ts";

const USAGE = `npx nx run bench:overload -- --only one --multiples 3

--only <list>        any of one,thirty,one-cold,thirty-cold,etcd; default: all
--multiples <list>   the offered loads, in capacities; default: 0.5,1,1.5,3,10
--capacity <rate>    default: the rate of a closed loop
--seconds 20         the length of each step
--cores 0.15         the CPU quota of each node
--period-ms ${QUOTA_PERIOD_MS}       the period of that quota
--no-auto-batch      each call is a request of its own
--checkout <path>    measures the nodes and the client of another checkout
--publish            writes the table and the chart into the docs`;

const SCENARIOS = [
  { name: "one", title: "one client", clientCount: 1, isCold: false },
  { name: "thirty", title: "30 clients", clientCount: 30, isCold: false },
  { name: "one-cold", title: "one client, cold", clientCount: 1, isCold: true },
  { name: "thirty-cold", title: "30 clients, cold", clientCount: 30, isCold: true },
];

/** The capacity is the rate of this many callers in a closed loop. */
const CALLERS = 300;
const CAPACITY_MS = 10_000;

/** Before and after a step, the load is this share of the capacity. */
const NORMAL_SHARE = 0.1;
const NORMAL_MS = 3_000;
const RECOVERY_MS = 7_000;

interface Baseline {
  capacity: number;
  normal: { rate: number; p50Ms: number };
}

interface Step extends Pick<Baseline, "normal"> {
  scenario: string;
  senders: Send[];
  rate: number;
  durationMs: number;
}

await runProgram(async () => {
  const options = parseOptions();
  const { cores, multiples, durationMs, names } = options;
  const scenarios = SCENARIOS.filter(({ name }) => names.includes(name));
  const etcdCase = { drivers: names.includes("etcd") ? [{ programs: ["etcd"] }] : [] };
  const cases = withInstalledDrivers([etcdCase]);
  const environment = describeEnvironment(cases);
  const points: Point[] = [];
  const misses: string[] = [];
  /** Those of the first scenario, which etcd gets too. */
  let rates: number[] | undefined;

  {
    await using cluster = new Cluster();
    const createClient = await importCreateClient(options.checkout);
    const dnd = new DndSystem(cluster, { ...options, createClient });
    await dnd.start();

    // Measure these first, because the nodes are cold after any later restart.
    const baselines = new Map<number, Baseline>();
    for (const clientCount of new Set(scenarios.map((each) => each.clientCount))) {
      baselines.set(clientCount, await measureBaseline(dnd, clientCount, options.capacity));
    }

    for (const { title, clientCount, isCold } of scenarios) {
      const { capacity, normal } = baselines.get(clientCount) as Baseline;
      rates ??= multiples.map((multiple) => multiple * capacity);
      const measured: Point[] = [];
      for (const multiple of multiples.filter((each) => !isCold || each > 1)) {
        if (isCold) {
          await dnd.restart();
        }
        const senders = await dnd.connect(clientCount);
        const rate = multiple * capacity;
        measured.push(await runStep(dnd, { scenario: title, senders, rate, durationMs, normal }));
      }

      const peak = Math.max(...measured.map(({ goodput }) => goodput));
      for (const point of measured) {
        const where = `${title}, at ${point.offeredRate.toFixed()} a second`;
        misses.push(...missesOf(point, peak).map((promise) => `Missed ${promise}: ${where}`));
      }
      points.push(...measured);
    }
    await dnd.connect(0);
  }

  if (cases.some(({ drivers }) => drivers.length > 0)) {
    await using cluster = new Cluster();
    const etcd = await startEtcdSystem(cluster, options);
    const { capacity, normal } = await measureBaseline(etcd, 1);
    const senders = await etcd.connect(1);
    for (const rate of rates ?? multiples.map((multiple) => multiple * capacity)) {
      const scenario = "one client";
      points.push(await runStep(etcd, { scenario, senders, rate, durationMs, normal }));
    }
  }

  misses.forEach((miss) => console.log(miss));
  if (options.publish) {
    const method = `Each row is ${durationMs / 1000} s, and each node has ${cores} cores.`;
    await publish(points, { environment, method });
  }
  return misses.length === 0 ? 0 : 1;
});

async function measureBaseline(
  system: System,
  clientCount: number,
  knownCapacity?: number,
): Promise<Baseline> {
  const senders = await system.connect(clientCount);
  const capacity =
    knownCapacity ??
    goodputOf(await system.load.saturate(senders, CALLERS, CAPACITY_MS), CAPACITY_MS);
  const rate = NORMAL_SHARE * capacity;
  const { p50Ms } = latenciesOf(await system.load.offer(senders, rate, NORMAL_MS));
  console.log(
    `${system.name}, clients: ${clientCount}: a capacity of ${capacity.toFixed()} a second, ` +
      `and a normal median of ${p50Ms.toFixed(1)} ms`,
  );
  return { capacity, normal: { rate, p50Ms } };
}

/** Offers a load, and then the normal one, through the same clients. */
async function runStep(system: System, step: Step): Promise<Point> {
  const { scenario, senders, rate, durationMs, normal } = step;
  const offered = system.load.offer(senders, rate, durationMs);
  const [outcomes, details, afterwards] = await Promise.all([
    offered,
    system.observe?.(offered, durationMs),
    setTimeout(durationMs).then(() => system.load.offer(senders, normal.rate, RECOVERY_MS)),
  ]);

  const point: Point = {
    system: system.name,
    scenario,
    offeredRate: (1000 * outcomes.length) / durationMs,
    goodput: goodputOf(outcomes, durationMs),
    ...latenciesOf(outcomes),
    recoveryMs: recoveryMsOf(afterwards, normal.p50Ms),
    details,
  };
  console.log(formatPoint(point));
  return point;
}

function parseOptions() {
  const text = (value: string) => ({ type: "string", default: value }) as const;
  const { values } = parseArgs({
    allowNegative: true,
    options: {
      only: { type: "string" },
      multiples: text("0.5,1,1.5,3,10"),
      capacity: { type: "string" },
      seconds: text("20"),
      cores: text("0.15"),
      "period-ms": text(String(QUOTA_PERIOD_MS)),
      "auto-batch": { type: "boolean", default: true },
      checkout: text(ROOT),
      publish: { type: "boolean", default: false },
      help: { type: "boolean" },
    },
  });
  if (values.help === true) {
    throw new RangeError(USAGE);
  }

  return {
    names: select([...SCENARIOS, { name: "etcd" }], values.only).map(({ name }) => name),
    multiples: values.multiples.split(",").map((each) => parsePositive("--multiples", each)),
    capacity:
      values.capacity === undefined ? undefined : parsePositive("--capacity", values.capacity),
    durationMs: 1000 * parsePositive("--seconds", values.seconds),
    cores: parsePositive("--cores", values.cores),
    periodMs: parsePositive("--period-ms", values["period-ms"]),
    autoBatch: values["auto-batch"],
    checkout: resolve(values.checkout),
    publish: values.publish,
  };
}
