// The consensus state of a key on one replica: two registers, which are internal keys of the store.
//
//     promise    the highest ballot of any Prepare
//     proposal   the proposal with the highest ballot of any Accept
//
// A register's version is its ballot, so last-write-wins keeps the highest one. Like a client's
// entry, a register is durable and moves with its partition, and a replica that loses one is out of
// sync. These parts treat registers specially:
//
// - The store keeps their values in a separate range of rows, and hides them from clients.
// - Snapshots are installed without them, so repair sessions copy them (rebalance/bulk_copy.ts).
// - A sweep removes them without tombstones (atomic/register_sweeper.ts), and a replica drops the
//   obsolete ones that repairs bring back (replica/register_expiry.ts).
// - The purge horizon waits for that sweep (horizon/repair_pass.ts).
// - The quarantine dates a proposal by the entry inside it (`originTime`).
//
// An idle key has no registers. Acceptors refuse ballots that are older than a *lifetime*, so a
// promise that is twice as old protects nothing. A proposal of that age may still be the only
// record of a decision, and is removed only once the replica's entry covers it. An intent is never
// removed, but only replaced (transaction.ts).
import { decode, encodeUnchecked, type Entry, internalKey, isInternalKey } from "@dnd/protocol";
import type { EntryHeader, KeyVersion, Intent, PaxosMessage, Proposal } from "@dnd/protocol";
import { ballotOf, baseTime } from "@dnd/store/replica";

/**
 * How long acceptors vote on a ballot, which is far longer than any request takes. Safety assumes
 * that confirmed clocks agree to within half of this time.
 */
export const BALLOT_LIFETIME_MS = 300_000;

const EMPTY = new Uint8Array();

/**
 * The content type of a register with an intent, which is thus found without decoding all others.
 * It has the form of a media type, or the header that a peer returns would not show it.
 */
const INTENT_TYPE = "dnd/lock";

const PROPOSAL_PREFIX = proposalKey("");

export function promiseKey(key: string): string {
  return internalKey("p", key);
}

export function proposalKey(key: string): string {
  return internalKey("a", key);
}

export function isProposalKey(key: string): boolean {
  return key.startsWith(PROPOSAL_PREFIX);
}

/** Returns the key of the register in which a Prepare or an Accept is stored. */
export function registerKey({ key, proposal }: PaxosMessage): string {
  return proposal === undefined ? promiseKey(key) : proposalKey(key);
}

/** Returns the entry that records a Prepare or an Accept in its register. */
export function toRegister(message: PaxosMessage): Entry {
  const { ballot, proposal } = message;
  const value = proposal === undefined ? EMPTY : encodeUnchecked("Proposal", proposal);
  const contentType = proposal?.lock === undefined ? undefined : INTENT_TYPE;
  return { key: registerKey(message), version: ballot, value, contentType };
}

export function proposalIn({ value = EMPTY }: Entry): Proposal {
  return decode("Proposal", value);
}

export function isIntent({ contentType }: Entry | EntryHeader): boolean {
  return contentType === INTENT_TYPE;
}

export function intentIn(register: Entry): Intent | undefined {
  return isIntent(register) ? proposalIn(register).lock : undefined;
}

/**
 * Returns the time of the original write from which a record derives. A delete after that time
 * supersedes the record, even if a quorum that missed the delete has updated the record since. For
 * a proposal register, the entries inside count too, because the next round would commit them.
 */
export function originTime(record: Entry | EntryHeader): number {
  let inside: (Entry | undefined)[] = [];
  try {
    if (isInternalKey(record.key) && "value" in record) {
      const { entry, decision } = proposalIn(record);
      const decided = decision === undefined ? [] : decode("Decision", decision).keys;
      inside = [entry, ...decided.map((each) => each.entry)];
    }
  } catch {
    // Date a malformed proposal by its register's version alone. That is safe, because no round can
    // commit it, whereas an error here would keep a quarantine from finishing.
  }
  return Math.min(...[record, ...inside].map((each) => baseTime((each ?? record).version)));
}

/**
 * The time before which ballots have expired. It advances in steps, so that the replicas remove
 * registers together, and their digests stay equal.
 */
export function expiryHorizonAt(confirmedTime: number): number {
  return (Math.floor(confirmedTime / BALLOT_LIFETIME_MS) - 2) * BALLOT_LIFETIME_MS;
}

/**
 * Whether a committed entry includes or has overruled a proposed state. Comparing versions is not
 * enough: competing proposals for an absent key each invent their own first stamp, so the one that
 * lost may have the greater version. The entry's higher ballot then shows that it has won.
 *
 * This compares strings, unlike `compareVersions`, so a degraded write covers a later proposal too.
 * Otherwise the sweep would finish an abandoned proposal, and could restore a deleted value.
 */
export function isCovered(proposed: KeyVersion, committed: KeyVersion | undefined): boolean {
  const version = committed?.version ?? "";
  return version >= proposed.version || ballotOf(version) > ballotOf(proposed.version);
}
