// What anti-entropy remembers about a peer between repair sessions, and how each heartbeat and
// session changes it. planner.ts decides from this state. It is forgotten when the peer goes down.
import { hasCode } from "@dnd/api";
import { RPC_TIMEOUT_MS } from "../link/link.ts";
import type { PartitionOutcome } from "./session.ts";
import { isRefusedAfter } from "./sync.ts";

/** Caps the growing timeout of a session's RPCs, because a cycle waits for all its sessions. */
const MAX_RPC_TIMEOUT_MS = 4 * RPC_TIMEOUT_MS;

/** How long a partition is left alone after a repair found nothing to transfer. */
export const FRUITLESS_REPAIR_BACKOFF_MS = 60_000;

/**
 * A session with nothing to repair is *idle*. It delays the next routine one by this multiple of
 * its duration, and each further idle session doubles the delay. The heartbeats of a joining or
 * busy peer always differ. A session in every cycle would waste the CPU, and fill a narrow link.
 */
const IDLE_SESSION_SPACING = 10;
const MAX_IDLE_SESSION_SPACING_MS = 10_000;

/** The doubling starts over if no routine session was needed for this long. */
const QUIET_MS = 60_000;

/**
 * - `silent`: the peer has not responded yet, or has missed the last heartbeat
 * - `responding`: the last heartbeat or session has reached the peer
 * - `failing`: a session has failed. This lasts until one succeeds or the replicas are identical.
 */
type Contact = { kind: "silent" | "responding" } | { kind: "failing"; error: Error };

/**
 * - `never-synced`: the replicas have not been synced since the peer came up
 * - `may-differ`: they have been synced, but the peer needs another routine session
 * - `settled`: the last heartbeat or routine session has left nothing that is due for repair
 */
export type Agreement = "never-synced" | "may-differ" | "settled";

/** What earlier sessions with the peer have found in one partition. */
export interface RepairHistory {
  /**
   * The time from which a mismatch is repaired. If undefined, the next mismatch only sets this
   * time, because writes in flight make digests differ for a moment.
   */
  readonly dueAt?: number | undefined;
  /** Since when repairs have covered only the values, because of sweeps. */
  readonly yieldingSince?: number | undefined;
  /** Whether the peer's full disk has refused the last repair. */
  readonly wasRefused?: boolean;
  /** Whether the last repair has left out an unreadable key. */
  readonly wasUnreadable?: boolean;
}

export interface PeerState {
  contact: Contact;
  agreement: Agreement;
  /** When the last session began. */
  lastStartedAt: number;
  /** When the next routine session may begin. */
  routineDueAt: number;
  /** The delay that the last routine session has imposed on the next. 0 unless it was idle. */
  spacingMs: number;
  /** The timeout for the RPCs of the next session. */
  timeoutMs: number;
  /** By partition. Has no entry for a partition with nothing to remember. */
  readonly histories: Map<number, RepairHistory>;
}

export function newPeerState(): PeerState {
  return {
    contact: { kind: "silent" },
    agreement: "never-synced",
    lastStartedAt: 0,
    routineDueAt: 0,
    spacingMs: 0,
    timeoutMs: RPC_TIMEOUT_MS,
    histories: new Map(),
  };
}

export function historyOf({ histories }: PeerState, partition: number): RepairHistory {
  return histories.get(partition) ?? {};
}

export function isDue({ dueAt }: RepairHistory, now: number): boolean {
  return dueAt !== undefined && dueAt <= now;
}

/** A heartbeat that finds identical replicas counts as a successful session. */
export function recordHeartbeat(
  state: PeerState,
  finding: "identical" | "different" | "no-response",
  now: number,
): void {
  if (finding === "identical") {
    state.contact = { kind: "responding" };
    state.agreement = "settled";
    for (const [partition, history] of state.histories) {
      const wasRefused = history.wasRefused === true;
      setHistory(state, partition, { dueAt: dueAtAfterMatch(history, now), wasRefused });
    }
    return;
  }

  if (state.contact.kind !== "failing") {
    state.contact = { kind: finding === "different" ? "responding" : "silent" };
  }
  if (finding === "different" && state.agreement === "settled") {
    state.agreement = "may-differ";
  }
}

export function recordFailure(state: PeerState, error: Error): void {
  // Allow the next session more time. A peer with a slow disk sends nothing while it works, so it
  // would miss the same timeout again.
  if (hasCode(error, "timeout")) {
    state.timeoutMs = Math.min(2 * state.timeoutMs, MAX_RPC_TIMEOUT_MS);
  }
  state.contact = { kind: "failing", error };
}

/** Records the outcomes of the session that began at `lastStartedAt`. */
export function recordSuccess(
  state: PeerState,
  outcomes: readonly PartitionOutcome[],
  session: { isRoutine: boolean; hasBacklog: boolean; durationMs: number },
): void {
  const startedAt = state.lastStartedAt;
  state.contact = { kind: "responding" };
  outcomes.forEach((outcome, partition) => {
    setHistory(state, partition, nextHistory(historyOf(state, partition), outcome, startedAt));
  });

  // Mark the peer as settled only after a routine session. No other compares all shared partitions.
  if (session.isRoutine) {
    const hasDueRepairs = outcomes.some(
      ({ status }, partition) =>
        status === "deferred" && isDue(historyOf(state, partition), startedAt),
    );
    state.agreement = hasDueRepairs ? "may-differ" : "settled";

    const isIdle = !session.hasBacklog && !outcomes.some(({ hasMovedEntries }) => hasMovedEntries);
    state.spacingMs = isIdle ? spacingAfterIdleSession(state, session.durationMs) : 0;
    state.routineDueAt = startedAt + state.spacingMs;
  } else if (state.agreement === "never-synced") {
    state.agreement = "may-differ";
  }
}

function spacingAfterIdleSession(state: PeerState, durationMs: number): number {
  const wasQuiet = state.lastStartedAt - state.routineDueAt >= QUIET_MS;
  const doubledMs = wasQuiet ? 0 : 2 * state.spacingMs;
  const spacingMs = Math.max(IDLE_SESSION_SPACING * durationMs, doubledMs);
  return Math.min(spacingMs, MAX_IDLE_SESSION_SPACING_MS);
}

/** Returns the history of a partition after a session that began at `now`. */
export function nextHistory(
  history: RepairHistory,
  outcome: PartitionOutcome,
  now: number,
): RepairHistory {
  const { status, valuesOnly } = outcome;
  let { yieldingSince, wasUnreadable = false } = history;

  if (valuesOnly) {
    yieldingSince ??= now;
  } else if (status !== "deferred" && status !== "skipped") {
    yieldingSince = undefined;
  }

  if (status === "unreadable") {
    wasUnreadable = true;
  } else if (status !== "deferred" && !valuesOnly) {
    wasUnreadable = false;
  }

  const wasRefused = isRefusedAfter(outcome, history.wasRefused === true);
  return { dueAt: nextDueAt(history, outcome, now), yieldingSince, wasRefused, wasUnreadable };
}

function nextDueAt(
  history: RepairHistory,
  { status, valuesOnly, isPeerInSync, hasMovedEntries }: PartitionOutcome,
  now: number,
): number | undefined {
  if (status === "deferred") {
    // When a sweep ends, drop the backoff from the last repair of values. It would delay the full
    // repair, and with it the repair pass.
    const hasSweepEnded = !valuesOnly && history.yieldingSince !== undefined;
    return hasSweepEnded ? now : (history.dueAt ?? now);
  }
  if (status === "skipped" || !isPeerInSync) {
    return history.dueAt;
  }
  if (status === "identical") {
    return dueAtAfterMatch(history, now);
  }
  return hasMovedEntries ? now : now + FRUITLESS_REPAIR_BACKOFF_MS;
}

function dueAtAfterMatch(history: RepairHistory, now: number): number | undefined {
  // Under a steady load, digests match now and then by chance. Keep the backoff, or each match
  // would allow another scan.
  return isDue(history, now) ? undefined : history.dueAt;
}

function setHistory({ histories }: PeerState, partition: number, history: RepairHistory): void {
  const { dueAt, yieldingSince, wasRefused = false, wasUnreadable = false } = history;
  if (dueAt === undefined && yieldingSince === undefined && !wasRefused && !wasUnreadable) {
    histories.delete(partition);
  } else {
    histories.set(partition, history);
  }
}
