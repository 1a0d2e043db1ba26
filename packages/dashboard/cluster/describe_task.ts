import type { Ring, RingMember, TaskProgress } from "@dnd/api";
import { describeDuration, formatBytes, formatCount, formatNames } from "../shared/format.ts";
import { isCatchingUp } from "./cluster_stats.ts";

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

/** The tasks with which a member fills its new partitions. */
const COPY_KINDS = ["copy", "download", "install"];

/** One task of one member. */
export interface TaskDescription {
  id: string;
  /** Such as `db1: copy, 25% of 2,000 keys`. */
  text: string;
  /** How much is done, from 0 to 1. Undefined if that is unknown. */
  share: number | undefined;
}

/** Describes the tasks of all members. */
export function describeTasks({ members }: Pick<Ring, "members">): TaskDescription[] {
  const receivers = members.filter(isCatchingUp);

  return members.flatMap((member) =>
    member.tasks.map((task) => {
      const awaited = task.kind === "handoff" ? receivers.filter((each) => each !== member) : [];
      const { text, share } =
        awaited.length > 0
          ? describeHandoff(awaited)
          : { text: describeTask(task), share: shareOf(task) };
      return { id: `${member.id}/${task.kind}`, text: `${member.name}: ${text}`, share };
    }),
  );
}

/**
 * A member gives up no partition before the new replicas have copied it, so its own count stays at
 * zero for most of a handoff. The slowest of those copies is its real progress.
 */
function describeHandoff(receivers: readonly RingMember[]): Omit<TaskDescription, "id"> {
  const kind = `handoff to ${formatNames(receivers)}`;
  const [slowest] = receivers
    .flatMap(({ tasks }) => tasks.filter((task) => COPY_KINDS.includes(task.kind)))
    .sort((a, b) => (shareOf(a) ?? 1) - (shareOf(b) ?? 1));

  return slowest === undefined
    ? { text: `${kind}, waiting for the bootstrap`, share: undefined }
    : { text: `${kind}, waiting for the ${describeTask(slowest)}`, share: shareOf(slowest) };
}

function shareOf({ done, total }: TaskProgress): number | undefined {
  return done < total ? done / total : undefined;
}

/** Describes a task in one line: `copy, 25% of 2,000 keys, about 3 minutes left`. */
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
