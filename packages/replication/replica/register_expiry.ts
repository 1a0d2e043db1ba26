// Which registers this replica may remove, by its clock and its store (see paxos/registers.ts).
import type { TaskList } from "@dnd/async";
import { type Entry, isInternalKey, ownerOf } from "@dnd/protocol";
import type { VersionedMap } from "@dnd/store";
import { versionTime } from "@dnd/store/replica";
import { expiryHorizonAt, isCovered, proposalIn } from "../paxos/registers.ts";

/** The time before which ballots have expired. */
export function expiryHorizon({ clock }: VersionedMap): number {
  return expiryHorizonAt(clock.confirmed());
}

/** Whether this replica is removing registers or tombstones, which makes its digests differ. */
export function isSweeping(tasks: TaskList): boolean {
  return tasks.running.some(({ kind }) => kind === "sweep" || kind === "expiry");
}

export function hasExpired(map: VersionedMap, ballot: string): boolean {
  return versionTime(ballot) < expiryHorizon(map);
}

/** Whether a register has expired, and has no intent and no proposal that still needs a commit. */
export async function isObsolete(map: VersionedMap, register: Entry): Promise<boolean> {
  if (!hasExpired(map, register.version)) {
    return false;
  }

  const { entry: proposed, lock: intent } = proposalIn(register);
  if (proposed === undefined) {
    return intent === undefined;
  }
  const committed = await map.reader.read(ownerOf(register.key), "header");
  return isCovered(proposed, committed);
}

/** Filters out obsolete registers, or anti-entropy would bring back those that were removed. */
export async function withoutObsoleteRegisters(
  map: VersionedMap,
  entries: readonly Entry[],
): Promise<Entry[]> {
  const isKept = async (entry: Entry) =>
    !isInternalKey(entry.key) || !(await isObsolete(map, entry));
  const kept = await Promise.all(entries.map(isKept));
  return entries.filter((_, position) => kept[position]);
}
