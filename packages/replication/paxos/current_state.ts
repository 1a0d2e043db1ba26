// Which state of a key a proposer must build on, given the votes for its Prepare. In basic Paxos
// that is the proposal with the highest ballot. Here it competes with the newest entry, because
// unconditional writes bypass consensus, and registers and tombstones are eventually removed.
import type { Attempt, Entry, Intent, Vote } from "@dnd/protocol";
import {
  applyExpiry,
  assertInvariant,
  compareVersions,
  isDueForGc,
  isMarkedDegraded,
  supersedes,
  versionTime,
} from "@dnd/store/replica";
import { isCovered } from "./registers.ts";

export interface CurrentState {
  /**
   * - `absent`: there is neither an entry nor a proposal.
   * - `written`: the newest entry is not the result of the highest proposal, and overrules it.
   * - `committed`: the newest entry is the result of the highest proposal.
   * - `unfinished`: the highest proposal may have been decided, and has not been committed.
   * - `orphaned`: it is unfinished, but the entry that it derives from, and whatever has replaced
   *   that, has expired and been purged since. Finishing it would bring an overwritten value back.
   */
  kind: "absent" | "written" | "committed" | "unfinished" | "orphaned";
  /** The state to build on. */
  entry: Entry | undefined;
  /** Whether that state derives from a stored entry, and not from an absent key. */
  hasStoredBase: boolean;
  /** The attempts whose changes are included in the proposal with the highest ballot. */
  attempts: Attempt[];
  /** The encoded receipts of that proposal. They count even if the newest entry overrules it. */
  receipts: Uint8Array | undefined;
  /** The newest entry, if some of the voters lack it. */
  partialWrite: Entry | undefined;
  /** The intent of a transaction, if that is the highest proposal. */
  intent: Intent | undefined;
  /** Whether any vote has an intent, even one that a higher proposal has replaced elsewhere. */
  hasIntent: boolean;
  /** The ballot of the highest proposal, if that is a resolution whose version no vote has. */
  missedResolution: string | undefined;
}

/** In milliseconds since the Unix epoch. */
export interface Times {
  confirmedTime: number;
  /** Ballots from before this time have expired. */
  expiryHorizon: number;
  /** Tombstones from before this time may be purged. Default: no horizon. */
  purgeHorizon?: number;
}

/** @param votes at least one */
export function findCurrentState(
  votes: readonly Pick<Vote, "entry" | "accepted" | "acceptedBallot">[],
  { confirmedTime, expiryHorizon, purgeHorizon }: Times,
): CurrentState {
  assertInvariant(votes.length > 0, "a quorum has at least one vote");
  const newest = votes.reduce<Entry | undefined>(
    (best, { entry }) => (entry !== undefined && supersedes(entry, best) ? entry : best),
    undefined,
  );
  const isPartial = newest !== undefined && votes.some(({ entry }) => supersedes(newest, entry));
  const { accepted, acceptedBallot } = votes.reduce((a, b) =>
    b.acceptedBallot > a.acceptedBallot ? b : a,
  );
  const { entry: proposed, attempts = [], receipts, hasStoredBase = false } = accepted ?? {};
  const partialWrite = isPartial ? newest : undefined;
  const isBehind = compareVersions(accepted?.unlockedVersion ?? "", newest?.version ?? "") > 0;
  const found = {
    entry: newest,
    attempts,
    receipts,
    partialWrite,
    intent: accepted?.lock,
    hasIntent: votes.some((vote) => vote.accepted?.lock !== undefined),
    missedResolution: isBehind ? acceptedBallot : undefined,
  };

  // Treat a tombstone that is due for purging as already purged. A replica that was down may still
  // have it, although the other replicas have purged it, and possibly later writes too.
  const isPurged =
    newest === undefined ||
    isDueForGc(applyExpiry(newest, confirmedTime), confirmedTime, purgeHorizon);
  const hasExpired = versionTime(acceptedBallot) < expiryHorizon;
  const hasLostBase = hasStoredBase && isPurged && hasExpired;

  const isOpen = (entry: Entry) =>
    !isCovered(entry, newest) || (!hasExpired && overrulesDegradedWrite(entry, newest));

  if (proposed !== undefined && isOpen(proposed)) {
    return hasLostBase
      ? { ...found, kind: "orphaned", hasStoredBase: false }
      : { ...found, kind: "unfinished", hasStoredBase, entry: proposed };
  }
  if (newest === undefined) {
    return { ...found, kind: "absent", hasStoredBase: false };
  }
  return proposed?.version === newest.version
    ? { ...found, kind: "committed", hasStoredBase: hasStoredBase && !hasLostBase }
    : { ...found, kind: "written", hasStoredBase: true };
}

/**
 * Whether a proposal must be finished although a degraded write covers it. Its proposer may be
 * about to report it, and so may a repeat that finds its receipt. A round that built on the
 * degraded write would then erase an acknowledged update. Once the ballot has expired, nobody can
 * report the proposal any more, and finishing it would only undo the write, which may be a delete.
 */
function overrulesDegradedWrite(proposed: Entry, newest: Entry | undefined): boolean {
  return newest !== undefined && isMarkedDegraded(newest.version) && supersedes(proposed, newest);
}

/** Whether the highest proposal must be committed or overruled before the key can go on. */
export function hasOpenProposal({ kind }: CurrentState): boolean {
  return kind === "unfinished" || kind === "orphaned";
}
