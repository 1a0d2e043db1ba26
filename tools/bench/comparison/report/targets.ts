// The ratios that dnd aims for. Ratios within a run vary less than the figures themselves.
import { table } from "@dnd/reference/markdown";
import type { CaseName } from "../cases.ts";
import type { Result } from "../measure.ts";
import { dndWithClient, dndWithRedisPort, dndWithWrk, standaloneDnd } from "../systems/dnd.ts";
import { etcd } from "../systems/etcd.ts";
import { koa } from "../systems/koa.ts";
import { standaloneRedis } from "../systems/redis.ts";
import type { Driver } from "../systems/system.ts";
import { formatRange, medianOf, valuesOf } from "./figures.ts";

type Series = [CaseName, Driver];

interface Target {
  title: string;
  subject: Series;
  baseline: Series;
  /** The goal is a minimum for throughput, and a maximum for CPU time and latency. */
  figure: "opsPerSecond" | "serverCpuMicros" | "p50Ms";
  goal: number;
}

function throughput(title: string, subject: Series, baseline: Series, goal: number): Target {
  return { title, subject, baseline, figure: "opsPerSecond", goal };
}

function againstEtcd(title: string, [name, driver]: Series, goal: number): Target {
  return throughput(`${title}, relative to etcd`, [name, driver], [name, etcd], goal);
}

function againstRedis(title: string, name: CaseName, goal: number): Target {
  const baseline: Series = [name, standaloneRedis];
  return throughput(`${title}, relative to Redis`, [name, standaloneDnd], baseline, goal);
}

function againstPuts(title: string, name: CaseName, goal: number): Target {
  const baseline: Series = ["put", dndWithWrk];
  return throughput(`${title}, relative to quorum PUTs`, [name, dndWithWrk], baseline, goal);
}

const TARGETS: Target[] = [
  againstEtcd("Quorum PUTs with `@dnd/client`", ["put", dndWithClient], 2),
  againstEtcd("Quorum GETs with `@dnd/client`", ["get", dndWithClient], 2),
  againstEtcd("Quorum PUTs with wrk", ["put", dndWithWrk], 1),
  againstEtcd("Quorum GETs with wrk", ["get", dndWithWrk], 1),
  againstEtcd("Quorum PUTs with wrk, one at a time", ["single-put", dndWithWrk], 1),
  {
    title: "Median quorum GET beside a slow replica, relative to none",
    subject: ["slow-get", dndWithWrk],
    baseline: ["get", dndWithWrk],
    figure: "p50Ms",
    goal: 1.5,
  },
  {
    title: "Server CPU of a plain GET, relative to Koa without a store",
    subject: ["plain-get", dndWithWrk],
    baseline: ["plain-get", koa],
    figure: "serverCpuMicros",
    goal: 1.4,
  },
  againstPuts("Quorum increments of one key", "hot-increment", 1),
  againstPuts("Quorum increments of distinct keys", "increment", 0.4),
  againstRedis("SETs on the Redis port of one node", "redis-set", 0.33),
  againstRedis("GETs on the Redis port of one node", "redis-get", 0.5),
  againstEtcd("Quorum SETs on the Redis port", ["redis-quorum-set", dndWithRedisPort], 1),
  againstEtcd("Quorum GETs on the Redis port", ["redis-quorum-get", dndWithRedisPort], 1),
];

/** Renders the targets for which both sides were measured. */
export function renderTargets(results: readonly Result[]): string {
  const find = ([name, driver]: Series) =>
    results.find((result) => result.case === name && result.driver === driver.name);
  const format = (ratio: number) => ratio.toFixed(2);

  const rows = TARGETS.flatMap(({ title, figure, goal, ...target }) => {
    const subject = find(target.subject);
    const baseline = find(target.baseline);
    if (subject === undefined || baseline === undefined) {
      return [];
    }

    const ratio = medianOf(subject, figure) / medianOf(baseline, figure);
    const divisors = valuesOf(baseline, figure);
    const ratios = valuesOf(subject, figure).map(
      (value, round) => value / (divisors[round] ?? NaN),
    );

    const isMinimum = figure === "opsPerSecond";
    const bound = `${isMinimum ? "at least" : "at most"} ${format(goal)}`;
    const isMet = isMinimum ? ratio >= goal : ratio <= goal;
    return [[title, format(ratio), formatRange(ratios, format), bound, isMet ? "yes" : "no"]];
  });
  return table(["Ratio", "Of the medians", "Per round", "Target", "Met"], rows);
}
