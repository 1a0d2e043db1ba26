// Counts the distinct keys of a cluster. A member reports only how many keys it stores in all, so
// the count is extrapolated from the number of partitions that those keys belong to.
//
// During a transfer, that number is more than the in-sync partitions: a member also stores part of
// what it is still copying, and what it has handed off but not yet purged.
import type { Ring, RingMember } from "@dnd/api";
import { isCatchingUp, isResponding } from "./cluster_stats.ts";

/** The bounds differ only if every member has partitions of which it has copied an unknown part. */
export interface KeyCount {
  min: number;
  max: number;
  /** Whether every partition was counted equally often, so that nothing was extrapolated. */
  isExact: boolean;
}

/** Estimates the number of keys in a cluster. Returns undefined if no member is in sync. */
export function estimateKeyCount(ring: Ring): KeyCount | undefined {
  const holders = ring.members.filter((member) => isResponding(member) && countFull(member) > 0);
  const filled = holders.filter((member) => !isCatchingUp(member));
  // A purge may be of a fallback's partitions, which hold only a few sloppy writes.
  const settled = filled.filter(({ purging }) => (purging ?? 0) === 0);
  const sample = [settled, filled, holders].find((members) => members.length > 0);
  if (sample === undefined) {
    return undefined;
  }

  const sum = (count: (member: RingMember) => number) =>
    sample.reduce((total, member) => total + count(member), 0);
  const keys = sum((member) => member.keys ?? 0);
  const fullPartitions = sum(countFull);
  const partialPartitions = sum(({ assigned, inSync }) => Math.max(assigned - (inSync ?? 0), 0));

  return {
    min: Math.round((keys * ring.partitions) / (fullPartitions + partialPartitions)),
    max: Math.round((keys * ring.partitions) / fullPartitions),
    isExact: ring.pendingPartitions === 0 && coversEvenly(ring, sample),
  };
}

/** Partitions are purged one at a time, so all but one of those that wait still have every key. */
function countFull({ inSync, purging }: RingMember): number {
  return (inSync ?? 0) + (purging ?? 0);
}

function coversEvenly({ members, owners }: Ring, sample: readonly RingMember[]): boolean {
  const isSampled = members.map((member) => sample.includes(member));
  const counts = owners.map((indexes) => indexes.filter((index) => isSampled[index]).length);
  return new Set(counts).size === 1;
}
