// A proposal is a second copy of the values that it proposes, and its register lasts for a quarter
// of an hour (registers.ts). If it kept them, a disk would need room for all the writes of that
// time. So once its entries are on majorities, a proposal *shrinks*: it is replaced by one without
// them, whose ballot is its own twice. Like a resolution (transaction.ts), that sorts directly
// after the original, so it supersedes no later proposal, and needs no votes.
//
// - The proposal of an update becomes a resolution, with the same attempts and receipts.
// - The proposal of a record keeps a decision with only the receipts. An abort has none.
//
// Only a proposal that was chosen shrinks, so a round learns the same outcome from either form. If
// it finds the original on a replica that has missed the shrinking, it commits the entries again,
// which changes nothing. If it finds the shrunken one, nothing is left to commit.
//
// A backup needs the entries of the transactions that end while it runs (backup/journal.ts). It
// therefore places a *pin* before it reads any key: a hidden tombstone, whose version states until
// when records must not shrink. A node reads the pin from a majority after a transaction has
// ended, and shrinks the record only if the pin had run out. The record keeps that time. So:
//
// - If the node has not seen a backup's pin, the transaction had ended before that was placed, and
//   the backup has all its entries.
// - If it has, the record's time is later than the pin's, whatever the clocks were. The backup
//   sees that, and fails. A wrong clock or a late renewal thus never tears a transaction.
import {
  type Decision,
  type Entry,
  type PaxosMessage,
  type Proposal,
  recordKey,
} from "@dnd/protocol";
import { HOUR_MS, nextVersion, versionTime } from "@dnd/store/replica";
import { BALLOT_LIFETIME_MS } from "./registers.ts";
import { encodeDecision, type KeyDecision, outcomeFor } from "./transaction.ts";

/** A smaller proposal stays as it is. Shrinking it would cost a write, and free little. */
export const MIN_SHRINK_BYTES = 2_048;

/** How long a pin lasts unless it is renewed. */
export const PIN_MS = 10_000;

/** How long a backup may take to place its pin. */
export const PIN_MARGIN_MS: number = PIN_MS / 2;

/** A pin is named like a record, with a number in place of the ballot. */
const BALLOT_DIGITS = 19;

/** Replaces proposals in the background. Call it only once their entries are on majorities. */
export interface Shrinker {
  shrinkUpdate(key: string, ballot: string, proposal: Proposal): void;
  shrinkRecord(committed: CommittedRecord, decisionBytes: number): void;
}

/** What remains of a record that shrinks. */
export interface CommittedRecord {
  record: string;
  /** The ballot under which the decision was proposed. */
  ballot: string;
  receipts: KeyDecision[];
}

export function shrunkenUpdate(key: string, ballot: string, original: Proposal): PaxosMessage {
  const { entry, attempts, receipts } = original;
  const proposal = { attempts, receipts, unlockedVersion: entry?.version };
  return { key, ballot: ballot + ballot, proposal };
}

/** @param shrunkAt a time that is later than the pin which was read */
export function shrunkenRecord(
  { record, ballot, receipts }: CommittedRecord,
  shrunkAt: number,
): PaxosMessage {
  const decision = encodeDecision({ keys: receipts, shrunkAt });
  return { ...outcomeFor(record, ballot, decision), ballot: ballot + ballot };
}

/**
 * Returns the time before which a backup must not have begun, if it is to do without the entries of
 * a decision. 0 if that has them.
 */
export function gapLeftBy({ shrunkAt }: Decision): number {
  return shrunkAt === undefined ? 0 : shrunkAt - PIN_MARGIN_MS;
}

/**
 * Returns the key of the pin that applies at a time. Each hour has its own, so that a pin which a
 * wrong clock has dated far ahead does not apply until then.
 */
export function pinKeyAt(time: number): string {
  return recordKey(0, String(Math.floor(time / HOUR_MS)).padStart(BALLOT_DIGITS, "0"));
}

/**
 * Returns the tombstones that place a pin, also for a node whose clock is behind. Of two pins, the
 * longer wins. Their versions are dated back, so that none lies in the future.
 *
 * @param until at most a ballot's lifetime from now
 */
export function pinEntries(now: number, until: number): Entry[] {
  const keys = new Set([now - BALLOT_LIFETIME_MS, until].map(pinKeyAt));
  const version = nextVersion(Math.ceil(until) - BALLOT_LIFETIME_MS);
  return Array.from(keys, (key) => ({ key, version }));
}

/** Whether records must keep their entries, given the version of the pin, if there is one. */
export function isPinned(version: string | undefined, now: number): boolean {
  return version !== undefined && now <= versionTime(version) + BALLOT_LIFETIME_MS;
}
