import type { TaskProgress } from "@dnd/api";
import { describeDuration, formatCount } from "../shared/format.ts";

/** The counts of other kinds mean little to an operator, so only their percentage is shown. */
const UNITS = new Map([
  ["bootstrap", "partitions"],
  ["catch-up", "partitions"],
  ["copy", "keys"],
  ["delete", "keys"],
  ["expiry", "entries"],
  ["export", "keys"],
  ["handoff", "partitions"],
  ["hints", "keys"],
  ["import", "keys"],
  ["purge", "partitions"],
  ["sweep", "registers"],
]);

/** Describes a task in one line: `copy, 25% of 2,000 keys, about 3 min left`. */
export function describeTask({ kind, done, total, etaMs }: TaskProgress): string {
  const unit = UNITS.get(kind);
  if (done >= total) {
    return unit === undefined ? kind : `${kind}, ${formatCount(done)} ${unit} so far`;
  }

  const size = unit === undefined ? "" : ` of ${formatCount(total)} ${unit}`;
  const remaining = etaMs === undefined ? "" : `, about ${describeDuration(etaMs)} left`;
  return `${kind}, ${Math.floor((100 * done) / total)}%${size}${remaining}`;
}
