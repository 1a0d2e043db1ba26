import { channel } from "node:diagnostics_channel";

/**
 * Receives the `Error` of every violated invariant. Replication tolerates most errors, as failures
 * of one replica, so without this channel a test would not notice them.
 */
export const INVARIANT_CHANNEL = "dnd:invariant";

/** Stops an operation that could lose data because of a defect. No input may trigger this. */
export function assertInvariant(condition: boolean, invariant: string): asserts condition {
  if (!condition) {
    const error = new Error(`Invariant violated: ${invariant}`);
    channel(INVARIANT_CHANNEL).publish(error);
    throw error;
  }
}
