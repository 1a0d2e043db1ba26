// Turns the outcomes of a step into its figures, and checks those against what dnd promises.
import { median, percentile } from "@dnd/harness";
import type { Outcome } from "./load.ts";

/** The latency is back to normal once the median of each half second is within this factor. */
const NORMAL_FACTOR = 3;
const BUCKET_MS = 500;

/** The goodput leaves out this part of a step, in which the first replies are on their way. */
const RAMP_SHARE = 0.2;

/** One system at one offered load. Rates are in commands a second. */
export interface Point {
  system: "dnd" | "etcd";
  /** Which clients have sent the load, and whether the nodes had just started. */
  scenario: string;
  offeredRate: number;
  /** The commands that have succeeded while the load lasted. */
  goodput: number;
  /** Of the successful commands. */
  p50Ms: number;
  p99Ms: number;
  recoveryMs: number;
  /** Only dnd has these. */
  details?: Details | undefined;
}

export interface Details {
  /** Of the failed writes. It is 1 if none has failed. */
  notAppliedShare: number;
  requestsPerCall: number;
  degradedCount: number;
  /** The slowest call of a light client, and the slowest health check. A failure is infinite. */
  lightMs: number;
  healthMs: number;
}

export function goodputOf(outcomes: readonly Outcome[], durationMs: number): number {
  const startedAt = outcomes.reduce((first, { dueAt }) => Math.min(first, dueAt), Infinity);
  const [from, to] = [startedAt + RAMP_SHARE * durationMs, startedAt + durationMs];
  const successes = outcomes.filter(
    ({ error, endedAt }) => !error && endedAt > from && endedAt <= to,
  );
  return (1000 * successes.length) / (to - from);
}

export function latenciesOf(outcomes: readonly Outcome[]): Pick<Point, "p50Ms" | "p99Ms"> {
  const latencies = outcomes.filter(({ error }) => error === undefined).map(latencyOf);
  return { p50Ms: percentile(latencies, 0.5), p99Ms: percentile(latencies, 0.99) };
}

export function latencyOf({ dueAt, endedAt, error }: Outcome): number {
  return error === undefined ? endedAt - dueAt : Infinity;
}

export function notAppliedShareOf(outcomes: readonly Outcome[]): number {
  const failed = outcomes.filter(({ isWrite, error }) => isWrite && error !== undefined);
  const notApplied = failed.filter(
    ({ error }) => (error as { outcome?: string }).outcome === "not-applied",
  );
  return failed.length === 0 ? 1 : notApplied.length / failed.length;
}

/** Returns when the latency of a light load was first normal for a whole second. */
export function recoveryMsOf(outcomes: readonly Outcome[], normalMs: number): number {
  const startedAt = outcomes[0]?.dueAt ?? 0;
  const buckets = Map.groupBy(outcomes, ({ dueAt }) => Math.floor((dueAt - startedAt) / BUCKET_MS));
  const areNormal = [...buckets.values()].map(
    (bucket) => median(bucket.map(latencyOf)) <= NORMAL_FACTOR * normalMs,
  );
  const index = areNormal.findIndex((isNormal, at) => isNormal && areNormal[at + 1] === true);
  return index === -1 ? Infinity : index * BUCKET_MS;
}

/** Returns the promises that a point of dnd breaks. `peak` is the best goodput of its scenario. */
export function missesOf(point: Point, peak: number): string[] {
  const { offeredRate, goodput, recoveryMs, details } = point;
  if (details === undefined) {
    return [];
  }
  const promises = {
    "goodput above 80% of the peak": goodput >= 0.8 * Math.min(peak, offeredRate),
    "95% of the failed writes not applied": details.notAppliedShare >= 0.95,
    "a light client served within a second": details.lightMs <= 1_000,
    "a health check served within a second": details.healthMs <= 1_000,
    "at most 1.2 requests for a call": details.requestsPerCall <= 1.2,
    "normal latency within 5 s": recoveryMs <= 5_000,
    "no degraded answer": details.degradedCount === 0,
  };
  return Object.entries(promises).flatMap(([promise, isKept]) => (isKept ? [] : [promise]));
}
