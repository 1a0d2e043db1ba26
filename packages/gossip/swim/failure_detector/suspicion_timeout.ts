import type { Timing } from "../timing.ts";

/** Lifeguard's K: the number of independent confirmations that minimises the timeout. */
const MAX_CONFIRMATIONS = 3;

/** How many nodes, on average, contact a member when another node reports it suspect or dead. */
export const EXPECTED_VERIFIERS = 6;

/** Lifeguard's beta: the ratio of the maximum timeout to the minimum. */
const MAX_TIMEOUT_FACTOR = 6;

/** The timeout, as a multiple of the minimum, if no other member is alive to confirm it. */
const UNCONFIRMABLE_TIMEOUT_FACTOR = 2;

interface SuspicionEvidence {
  /** The number of members that are up, including this node. */
  readonly clusterSize: number;

  /** The number of suspecters other than the first. */
  readonly confirmations: number;

  /** The number of members that could confirm the suspicion. */
  readonly possibleConfirmations: number;
}

/**
 * Returns how long a member stays suspect before it is declared dead (Lifeguard section IV.B,
 * "local health aware suspicion"). The timeout starts at its maximum, because a lone suspecter may
 * itself be the faulty node, and falls logarithmically with each confirmation.
 *
 * memberlist starts at the minimum in a cluster too small to provide K confirmations. dnd instead
 * lowers K to the number of members that could confirm, which is one in a cluster of three.
 */
export function suspicionTimeoutMs(
  timing: Timing,
  { clusterSize, confirmations, possibleConfirmations }: SuspicionEvidence,
): number {
  const minMs = minSuspicionTimeoutMs(timing, clusterSize);
  const expectedConfirmations = Math.min(MAX_CONFIRMATIONS, possibleConfirmations);
  if (expectedConfirmations <= 0) {
    return UNCONFIRMABLE_TIMEOUT_FACTOR * minMs;
  }

  const maxMs = maxSuspicionTimeoutMs(timing, clusterSize);
  const progress = Math.log(1 + confirmations) / Math.log(1 + expectedConfirmations);
  return Math.max(minMs, maxMs - (maxMs - minMs) * progress);
}

/** Returns the timeout of a fully confirmed suspicion. It grows as the dissemination time does. */
export function minSuspicionTimeoutMs(timing: Timing, clusterSize: number): number {
  const sizeFactor = Math.max(1, Math.log10(clusterSize));
  return timing.suspicionMultiplier * timing.probeIntervalMs * sizeFactor;
}

/** Returns the timeout of a suspicion that no other member has confirmed. */
export function maxSuspicionTimeoutMs(timing: Timing, clusterSize: number): number {
  return MAX_TIMEOUT_FACTOR * minSuspicionTimeoutMs(timing, clusterSize);
}
