// Decides which snapshot a restore takes each partition from: the newest one that covers it.
// Merging the overlap instead would bring back the keys whose tombstones were purged between two
// snapshots.
//
// The newest is the best only if it was saved with a quorum. A *rescue*, which was saved with
// `--consistency one`, may lack acknowledged writes that an older snapshot has.
import { invalidArgument } from "@dnd/api";
import { PARTITION_COUNT } from "@dnd/protocol";
import type { SnapshotMetadata } from "./metadata.ts";

interface Snapshot {
  source: string;
  metadata: SnapshotMetadata;
}

/** A rescue, and an older snapshot from which it takes partitions. */
interface Conflict {
  rescue: Snapshot;
  older: Snapshot;
}

/**
 * Returns the snapshots, newest first.
 *
 * @throws {DndError} `invalid-argument` if they are from different clusters
 */
export function rankSnapshots<T extends Snapshot>(snapshots: readonly T[]): T[] {
  if (new Set(snapshots.map(({ metadata }) => metadata.clusterId)).size > 1) {
    const origins = snapshots.map(
      ({ source, metadata }) => `${source} is from ${metadata.clusterId}`,
    );
    throw invalidArgument(
      `The snapshots are from different clusters: ${origins.join(", ")}. Use those of one cluster`,
    );
  }

  return snapshots.toSorted(
    (a, b) =>
      Date.parse(b.metadata.time) - Date.parse(a.metadata.time) ||
      Number(isRescue(a)) - Number(isRescue(b)),
  );
}

/**
 * Returns the snapshots from which a restore takes partitions.
 *
 * @param ranked the result of {@linkcode rankSnapshots}
 */
export function usedSnapshots<T extends Snapshot>(ranked: readonly T[]): T[] {
  const missingAmong = (count: number) => missingPartitions(ranked.slice(0, count)).length;
  return ranked.filter((_, position) => missingAmong(position + 1) < missingAmong(position));
}

/** Returns the partitions that none of the snapshots covers, in ascending order. */
export function missingPartitions(snapshots: readonly Snapshot[]): number[] {
  const covered = new Set(snapshots.flatMap(({ metadata }) => metadata.partitions));
  return [...Array(PARTITION_COUNT).keys()].filter((partition) => !covered.has(partition));
}

/**
 * Refuses a rescue that would replace partitions of another snapshot. With `partial`, it may
 * replace those of another rescue, because a cluster with more nodes than replicas can be rescued
 * only with files that overlap.
 *
 * @param ranked the result of {@linkcode rankSnapshots}
 * @throws {DndError} `invalid-argument`
 */
export function checkRescues(ranked: readonly Snapshot[], options: { partial: boolean }): void {
  const conflicts = findConflicts(ranked);
  const refused =
    conflicts.find(({ older }) => !isRescue(older)) ?? (options.partial ? undefined : conflicts[0]);
  if (refused === undefined) {
    return;
  }

  const { rescue, older } = refused;
  const alternatives = [
    `Leave out ${rescue.source} to get the state of ${older.metadata.time}, or leave out ` +
      `${older.source} to get what ${rescue.metadata.node} had at ${rescue.metadata.time}`,
    "To combine them, restore the file that you left out to a scratch node, and import prefixes from there",
  ];
  if (isRescue(older)) {
    alternatives.push("With --partial, the later file wins where they overlap");
  }
  throw invalidArgument(`Cannot choose: ${describeConflict(refused)}. ${alternatives.join(". ")}`);
}

/** Describes each rescue that would replace partitions of another snapshot. */
export function describeConflicts(ranked: readonly Snapshot[]): string[] {
  return findConflicts(ranked).map(describeConflict);
}

function findConflicts(ranked: readonly Snapshot[]): Conflict[] {
  const ownerOf = (partition: number) =>
    ranked.find(({ metadata }) => metadata.partitions.includes(partition));

  return ranked.flatMap((older) => {
    const owners = new Set(older.metadata.partitions.map(ownerOf));
    return ranked
      .filter((other) => other !== older && isRescue(other) && owners.has(other))
      .map((rescue) => ({ rescue, older }));
  });
}

function describeConflict({ rescue, older }: Conflict): string {
  return (
    `${rescue.source} is later than ${older.source}, but was saved with --consistency one, so it ` +
    `may lack acknowledged writes that ${older.source} has`
  );
}

export function isRescue({ metadata }: Snapshot): boolean {
  return metadata.consistency === "one" || metadata.consistency === "1";
}
