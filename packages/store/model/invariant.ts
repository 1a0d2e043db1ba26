import { channel } from "node:diagnostics_channel";

/**
 * Receives the `Error` of every violated invariant. Replication tolerates most errors, as failures
 * of one replica, so without this channel a test would not notice them.
 */
export const INVARIANT_CHANNEL = "dnd:invariant";

/** Throws if a bug has broken an invariant, before data is lost. Not for validating input. */
export function assertInvariant(condition: boolean, invariant: string): asserts condition {
  if (!condition) {
    const error = new Error(`Invariant violated: ${invariant}`);
    channel(INVARIANT_CHANNEL).publish(error);
    throw error;
  }
}
