import type { TaskProgress } from "@dnd/api";
import { describeDuration, formatBytes, formatCount } from "../shared/format.ts";

/** The counts of other kinds mean little to an operator, so only their percentage is shown. */
const UNITS = new Map([
  ["bootstrap", "partitions"],
  ["catch-up", "partitions"],
  ["copy", "keys"],
  ["delete", "keys"],
  ["download", "bytes"],
  ["expiry", "entries"],
  ["export", "keys"],
  ["handoff", "partitions"],
  ["hints", "keys"],
  ["import", "keys"],
  ["install", "records"],
  ["purge", "partitions"],
  ["snapshot", "bytes"],
  ["sweep", "registers"],
]);

/** Describes a task in one line: `copy, 25% of 2,000 keys, about 3 min left`. */
export function describeTask({ kind, done, total, etaMs }: TaskProgress): string {
  const unit = UNITS.get(kind);
  if (done >= total) {
    return unit === undefined ? kind : `${kind}, ${formatAmount(done, unit)} so far`;
  }

  const size = unit === undefined ? "" : ` of ${formatAmount(total, unit)}`;
  const remaining = etaMs === undefined ? "" : `, about ${describeDuration(etaMs)} left`;
  return `${kind}, ${Math.floor((100 * done) / total)}%${size}${remaining}`;
}

function formatAmount(amount: number, unit: string): string {
  return unit === "bytes" ? formatBytes(amount) : `${formatCount(amount)} ${unit}`;
}
