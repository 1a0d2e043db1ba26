/**
 * Incarnation numbers: which of two updates about the same member wins (SWIM section 4.2).
 *
 * A member increments only its own incarnation, and does so to refute a suspicion. At equal
 * incarnations the more severe state wins. dnd departs from the paper in two ways:
 *
 * - `dead` is not final. A higher incarnation overrides it, so a member can return after a network
 *   partition.
 * - `left` and `forgotten` override every incarnation, and only a higher *generation* overrides
 *   them. A removed member must therefore learn of its removal before it can rejoin.
 *
 * The order is total, so all nodes converge regardless of the order in which updates arrive.
 */
import { MemberState, type MemberUpdate } from "@dnd/protocol";
import type { Environment } from "../environment.ts";
import { hasDeparted, MAX_SUSPECTERS } from "./member_update.ts";

/**
 * A restarted node raises its incarnation by this much. The previous process may have gossiped
 * higher incarnations than its saved membership records, but is unlikely to have got this far
 * ahead.
 */
export const PROCESS_GAP = 1_000_000;

/**
 * The year 2112 in microseconds. A wrong clock or saved membership is capped, so that the
 * incarnation can still be incremented without exceeding the safe integers (2^53).
 */
const MAX_CLOCK_US = 2 ** 52;
const MAX_PREVIOUS_INCARNATION = 1.5 * MAX_CLOCK_US;

/**
 * Returns an incarnation that supersedes those before a restart. The wall clock provides one for a
 * node without a saved membership. If that clock is behind, the node has to refute its old record
 * instead.
 *
 * @param previous the incarnation in the saved membership, or 0
 */
export function firstIncarnation(environment: Environment, previous: number): number {
  const clockUs = Math.min(environment.wallClockMs() * 1_000, MAX_CLOCK_US);
  const afterPrevious = Math.min(previous, MAX_PREVIOUS_INCARNATION) + PROCESS_GAP;

  // The random part distinguishes two processes that start from the same clock or saved membership.
  return Math.max(clockUs, afterPrevious) + environment.random.integerBelow(1_000);
}

/** Whether `update` takes precedence over `other`, an update about the same member. */
export function supersedes(update: MemberUpdate, other: MemberUpdate): boolean {
  if (update.generation !== other.generation) {
    return update.generation > other.generation;
  }
  if (hasDeparted(update) !== hasDeparted(other)) {
    return hasDeparted(update);
  }
  if (update.incarnation !== other.incarnation) {
    return update.incarnation > other.incarnation;
  }

  // MemberState is numbered in order of severity.
  return update.state > other.state;
}

/**
 * Merges two updates about the same member. Suspicions of equal precedence confirm each other, so
 * their suspecters are combined.
 *
 * @returns the `current` object itself if `incoming` adds nothing
 */
export function mergeUpdates(current: MemberUpdate, incoming: MemberUpdate): MemberUpdate {
  if (supersedes(incoming, current)) {
    return incoming;
  }
  if (supersedes(current, incoming) || current.state !== MemberState.suspect) {
    return current;
  }

  const suspecters = new Set([...current.suspectedBy, ...incoming.suspectedBy]);
  const suspectedBy = [...suspecters].slice(0, MAX_SUSPECTERS);
  return suspectedBy.length > current.suspectedBy.length ? { ...current, suspectedBy } : current;
}
