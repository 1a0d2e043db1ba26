// Removes redundant values from a vote before it is sent, and restores them by their versions. A
// promise often has its key's value twice, in the entry and in the proposal that has produced it,
// and a proposer that is a replica usually has that value already.
import type { Entry, Vote } from "@dnd/protocol";

/** Omits the entry's value if the proposer has it, and the proposal's if it is the same. */
export function omitKnownValues(vote: Vote, knownVersion: string | undefined): Vote {
  const { entry, accepted } = vote;
  if (entry?.value === undefined) {
    return vote;
  }

  const sent = { ...vote };
  if (accepted?.entry?.value !== undefined && accepted.entry.version === entry.version) {
    sent.accepted = { ...accepted, entry: { ...accepted.entry, value: undefined } };
    sent.omitsAcceptedValue = true;
  }
  if (entry.version === knownVersion) {
    sent.entry = { ...entry, value: undefined };
    sent.omitsEntryValue = true;
  }
  return sent;
}

/** Reverses {@linkcode omitKnownValues} in place. */
export function restoreKnownValues(vote: Vote, known: Entry | undefined): void {
  if (vote.omitsEntryValue === true) {
    copyValue(known, vote.entry);
  }
  if (vote.omitsAcceptedValue === true) {
    copyValue(vote.entry, vote.accepted?.entry);
  }
}

/** Restores an omitted value, or throws: an entry without one would look like a tombstone. */
function copyValue(source: Entry | undefined, target: Entry | undefined): void {
  if (source?.value === undefined || source.version !== target?.version) {
    throw new Error("The vote omits a value that the proposer does not have");
  }
  target.value = source.value;
}
