import { filesize } from "filesize";
import ms from "ms";
import { nodeNow } from "./node_clock.ts";

const MAX_LISTED_NAMES = 4;
const JUST_NOW_MS = 5000;
const TTL_UNITS_MS = [86_400_000, 3_600_000, 60_000, 1000];

/** Rounds a number and adds thousands separators: `20,464`. */
export function formatCount(value: number): string {
  return Math.round(value).toLocaleString("en");
}

/** Formats a count that is sampled or extrapolated: `~20,500`. */
export function formatEstimate(value: number): string {
  return `~${value.toLocaleString("en", { maximumSignificantDigits: 3 })}`;
}

/** Formats the bounds of an unknown count: `15K–20K`. */
export function formatRange(min: number, max: number): string {
  return new Intl.NumberFormat("en", { notation: "compact" }).formatRange(min, max);
}

/** Formats a rate, with a decimal if it is low: `0.2`, `1,250`. */
export function formatRate(perSecond: number): string {
  return perSecond.toLocaleString("en", { maximumFractionDigits: perSecond < 10 ? 1 : 0 });
}

/** Formats a latency with two significant digits: `0.42 ms`, `130 ms`, `2.5 s`. */
export function formatLatency(latencyMs: number): string {
  const rounded = Number(latencyMs.toPrecision(2));
  return rounded < 1000 ? `${rounded} ms` : `${rounded / 1000} s`;
}

/** Formats a replica count: `1 replica`, `3 replicas`. */
export function formatReplicas(count: number): string {
  return `${count} ${count === 1 ? "replica" : "replicas"}`;
}

/** Joins names as in `a, b and c`, and shortens a long list to `a, b, c and 5 others`. */
export function formatNames(members: readonly { name: string }[]): string {
  const names = members.map(({ name }) => name);
  if (names.length > MAX_LISTED_NAMES) {
    const listed = names.slice(0, MAX_LISTED_NAMES - 1);
    return `${listed.join(", ")} and ${names.length - listed.length} others`;
  }

  return new Intl.ListFormat("en-GB").format(names);
}

/** Formats a size in decimal units: `24 B`, `1.50 kB`, `120 GB`. */
export function formatBytes(size: number): string {
  return filesize(size, { precision: size < 1000 ? 0 : 3 });
}

/** Rounds a duration to its largest unit, and to at least a second: `12 seconds`, `3 days`. */
export function describeDuration(durationMs: number): string {
  return ms(Math.max(1000, durationMs), { long: true });
}

/** Formats a TTL to the second, because it is what a key gets: `1 hour 30 minutes`. */
export function describeTtl(ttlMs: number): string {
  if (ttlMs < 1000) {
    return ms(ttlMs, { long: true });
  }

  const parts: string[] = [];
  let restMs = Math.round(ttlMs / 1000) * 1000;
  for (const unitMs of TTL_UNITS_MS) {
    if (restMs >= unitMs) {
      parts.push(describeDuration(restMs - (restMs % unitMs)));
      restMs %= unitMs;
    }
  }
  return parts.join(" ");
}

/** Formats the time since a timestamp: `just now`, `5 minutes ago`. */
export function formatAge(timestampMs: number): string {
  const ageMs = nodeNow() - timestampMs;
  return ageMs < JUST_NOW_MS ? "just now" : `${describeDuration(ageMs)} ago`;
}

/** Formats the local time of day: `18:46:15`. */
export function formatTime(timestampMs: number): string {
  return new Date(timestampMs).toLocaleTimeString("en-GB");
}

/** Formats a local date and time, omitting the date if it is today. */
export function formatDateTime(timestampMs: number): string {
  const date = new Date(timestampMs);
  const isToday = date.toDateString() === new Date(nodeNow()).toDateString();
  return isToday ? formatTime(timestampMs) : date.toLocaleString("en-GB");
}
