// Fairness between coordinators that retry a compare-and-set (see compare_and_set.ts). None of this
// affects safety.
//
// The coordinator that is closest to the primary replica would win every race, and never notice the
// others. Each attempt therefore states how long its batch has waited. One that fails reserves the
// key, and the primary refuses attempts that have waited less. If the holder does not return, the
// others soon have waited as long, so a reservation never needs to be released.
import { ModifyStatus, type ReadModifyWrite } from "@dnd/protocol";
import type { Decision } from "./operations.ts";

/** The longest that a reservation delays others. */
const MAX_RESERVATION_MS = 1_000;

/** The reserved keys of a primary replica. */
export class Reservations {
  readonly #byKey = new Map<string, { waitedMs: number; expiry: NodeJS.Timeout }>();

  /** Returns the decision on an operation, or a failed precondition if it is another's turn. */
  arbitrate({ key, waitedMs }: ReadModifyWrite, decision: Decision): Decision {
    if (waitedMs === undefined) {
      return decision;
    }

    const reservation = this.#byKey.get(key);
    if (reservation !== undefined && waitedMs < reservation.waitedMs) {
      return { result: { status: ModifyStatus.preconditionFailed }, processedBytes: 0 };
    }

    clearTimeout(reservation?.expiry);
    this.#byKey.delete(key);
    if (decision.result.status === ModifyStatus.preconditionFailed) {
      const durationMs = Math.min(waitedMs, MAX_RESERVATION_MS);
      const expiry = setTimeout(() => this.#byKey.delete(key), durationMs).unref();
      this.#byKey.set(key, { waitedMs: durationMs, expiry });
    }
    return decision;
  }
}
