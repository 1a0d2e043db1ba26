import { type EntryHeader, isInternalKey } from "@dnd/protocol";
import {
  assertInvariant,
  compareVersions,
  firstStamp,
  hasValue,
  isDueForGc,
  markDegraded,
  versionTime,
} from "@dnd/store/replica";
import { MINUTE_MS } from "../virtual_time.ts";
import type { SimulatedNode } from "./node.ts";

/** No replica removes a register that is younger than this. */
const MIN_OBSOLETE_AGE_MS = 10 * MINUTE_MS;

/** Ends the simulation if a node deletes the last copy of a record that still matters. */
export function assertSafeToPurge(
  node: SimulatedNode,
  header: EntryHeader,
  members: readonly SimulatedNode[],
): void {
  const { key, version } = header;
  const running = members.filter(({ isUp }) => isUp);
  const now = Math.max(...running.map(({ map }) => map.clock.confirmed()));
  const horizon = Math.max(...running.map(({ replicator }) => replicator.status.purgeHorizon ?? 0));
  const isObsolete = isInternalKey(key)
    ? versionTime(version) < now - MIN_OBSOLETE_AGE_MS
    : !hasValue(header) && isDueForGc(header, now, horizon);

  const otherDisks = members.filter((member) => member !== node).map(({ disk }) => disk);
  // A coordinator may have demoted the copies of this write, which keeps its value.
  const demoted = version === firstStamp(version) ? markDegraded(version) : version;
  const hasOtherCopy = otherDisks.some((disk) => {
    const least = disk.hasEverStored(key, demoted) ? demoted : version;
    return compareVersions(disk.versionOf(key) ?? "", least) >= 0;
  });
  const hasCopyRotted = otherDisks.some((disk) => disk.rottedKeys.has(key));
  // A tombstone that has reached this node late has a longer grace than the others' copies had.
  const isPurgedElsewhere =
    !hasValue(header) &&
    isDueForGc({ ...header, receivedAt: undefined }, now, horizon) &&
    otherDisks.some((disk) => disk.hasEverStored(key, version)) &&
    !otherDisks.some((disk) => disk.has(key));

  assertInvariant(
    isObsolete || hasOtherCopy || hasCopyRotted || isPurgedElsewhere,
    `another node has "${key}" at ${version} when ${node.id} purges it`,
  );
}
