// Decides which peers are too silent to have partitions in the slot map. Any node serves any key,
// so a wrong move costs little, and this need not wait for gossip or for the timeout of an RPC.
//
// Time is counted in polls, and not read from a clock. A pause of this node is then a single poll,
// and a busy event loop stretches every limit, so that neither passes for the silence of a peer.

export const POLL_INTERVAL_MS = 100;

/** How long a nearby, idle peer may leave a ping unanswered. It allows for one retransmission. */
const MAX_SILENCE_MS = 400;

/** A demoted peer is allowed no retransmission, or a lucky streak would end its probation. */
const RETRANSMISSION_MS = 200;

/** Peers that fall silent together reach their limits at different polls, but all pass this one. */
const DOUBT_MS = 200;

/** Peers fall silent in turn if this node loses packets, so a silence is remembered this long. */
const SILENCE_MEMORY_MS = 3_000;

/** How long a peer must keep responding to regain its partitions. Each relapse doubles it. */
const PROBATION_MS = { first: 3_000, max: 60_000 };

/** A peer that has kept its partitions for this long starts again with the first probation. */
const RELAPSE_WINDOW_MS = 120_000;

/** What a poll has found out about a live peer. */
export interface Observation {
  /** Whether the peer has yet to answer a ping of an earlier poll. */
  hasUnansweredPing: boolean;
  /**
   * The additional silence that its fastest recent response explains, because it is distant or
   * busy.
   */
  allowanceMs: number;
}

export interface Standing {
  /** Whether the peer has lost its partitions. */
  isDemoted: boolean;
  /** The length of its current silence. */
  silentMs: number;
  /** The part of that silence which does not count, because it or most other peers were away. */
  excusedMs: number;
  /** The longest silence that is tolerated. */
  limitMs: number;
  /** The time since a silence has last reached that limit. */
  lapsedAgoMs: number;
  /** The time since it has last exceeded that limit, or has regained its partitions. */
  stableMs: number;
  /** The length of its latest probation, or 0 if it has had none recently. */
  probationMs: number;
}

const UNKNOWN: Standing = {
  isDemoted: false,
  silentMs: 0,
  excusedMs: 0,
  limitMs: MAX_SILENCE_MS,
  lapsedAgoMs: Infinity,
  stableMs: 0,
  probationMs: 0,
};

/**
 * Returns the standings after a poll, by peer id.
 *
 * @param observations has no value for a peer that is down. Such a peer keeps its standing, so that
 *   one that comes and goes still has to serve its probation.
 */
export function judgePeers(
  previous: ReadonlyMap<string, Standing>,
  observations: ReadonlyMap<string, Observation | undefined>,
): Map<string, Standing> {
  const standings = new Map<string, Standing>();
  const live = new Map<string, Standing>();
  for (const [id, observation] of observations) {
    const standing = previous.get(id) ?? UNKNOWN;
    if (observation === undefined) {
      const silentMs = standing.silentMs + POLL_INTERVAL_MS;
      standings.set(id, { ...standing, silentMs, excusedMs: silentMs });
    } else {
      live.set(id, advance(standing, observation));
    }
  }

  // If most peers seem silent, the fault is probably this node's own. Demoting them would draw
  // their clients to it.
  const suspects = [...live.values()].filter((peer) => peer.isDemoted || peer.silentMs >= DOUBT_MS);
  const isIsolated = suspects.length > live.size / 2;
  for (const [id, standing] of live) {
    standings.set(id, decide(standing, { isIsolated }));
  }
  return standings;
}

/** Whether most of these peers are or have just been silent, so that this node may be at fault. */
export function areMostSilent(peers: readonly Standing[]): boolean {
  const silent = peers.filter(
    ({ silentMs, limitMs, lapsedAgoMs }) =>
      exceeds(silentMs, limitMs) || lapsedAgoMs < SILENCE_MEMORY_MS,
  );
  return silent.length > peers.length / 2;
}

function advance(standing: Standing, { hasUnansweredPing, allowanceMs }: Observation): Standing {
  const silentMs = hasUnansweredPing ? standing.silentMs + POLL_INTERVAL_MS : 0;
  const excusedMs = hasUnansweredPing ? standing.excusedMs : 0;
  // Keep the limit of a demoted peer. Its pauses raise its latency, and would excuse the next ones.
  const limitMs = standing.isDemoted ? standing.limitMs : MAX_SILENCE_MS + allowanceMs;
  const toleratedMs = standing.isDemoted ? limitMs - RETRANSMISSION_MS : limitMs;
  const stableMs = exceeds(silentMs, toleratedMs) ? 0 : standing.stableMs + POLL_INTERVAL_MS;
  const hasLapsed = exceeds(silentMs, limitMs) && !exceeds(standing.silentMs, limitMs);
  const lapsedAgoMs = hasLapsed ? 0 : standing.lapsedAgoMs + POLL_INTERVAL_MS;
  const isForgiven = standing.stableMs >= RELAPSE_WINDOW_MS;
  const probationMs = isForgiven ? 0 : standing.probationMs;
  return { ...standing, silentMs, excusedMs, limitMs, lapsedAgoMs, stableMs, probationMs };
}

function decide(standing: Standing, { isIsolated }: { isIsolated: boolean }): Standing {
  const { isDemoted, silentMs, excusedMs, limitMs, stableMs, probationMs } = standing;
  if (isDemoted) {
    const hasRecovered = stableMs >= probationMs && silentMs === 0;
    return hasRecovered ? { ...standing, isDemoted: false, stableMs: 0 } : standing;
  }
  if (isIsolated) {
    // Excuse the silence, or the first peer to respond again would have the others demoted at once.
    return { ...standing, excusedMs: Math.max(0, silentMs - POLL_INTERVAL_MS) };
  }
  if (exceeds(silentMs - excusedMs, limitMs)) {
    const { first, max } = PROBATION_MS;
    const nextMs = Math.min(Math.max(first, 2 * probationMs), max);
    return { ...standing, isDemoted: true, probationMs: nextMs };
  }
  return standing;
}

/** Rounds to whole polls, so that the allowance of a nearby peer does not cost a further one. */
function exceeds(silentMs: number, limitMs: number): boolean {
  return silentMs + POLL_INTERVAL_MS / 2 > limitMs;
}
