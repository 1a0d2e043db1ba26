// The health of an open database, as a state machine. A failure is only recorded when it happens.
// The next group commit carries out the recovery, when no write can be in flight.
//
//             corruption-found               salvaged           corruption-found
//     healthy ----------------> needs-repair --------> repaired ----------------> unrecoverable
//        ^                                                |
//        +-------------------- scrubbed ------------------+
//
// A database that is beyond repair stays in use, because it may be the last replica of the keys
// that are still readable. Only the replication layer knows whether it is, and requests a reset.
import { assertInvariant } from "./invariant.ts";

export type HealthState =
  | "healthy"
  /** A file is damaged. A repair salvages what it can, so rows may be lost. */
  | "needs-repair"
  /** Rows may be missing, and no scrub has confirmed yet that the repair has worked. */
  | "repaired"
  /** A row is missing without known damage. A misplaced row may be hiding any number of others. */
  | "inconsistent"
  /** The corruption has survived a repair. */
  | "unrecoverable"
  /** The files are to be set aside, so that the database starts empty. */
  | "needs-reset";

export interface Health {
  readonly state: HealthState;
  /**
   * Set by a failed write, in any state. LevelDB would accept further writes and then lose them in
   * a crash, because its log now ends in a torn record.
   */
  readonly needsReopen: boolean;
}

type StateEvent =
  | "corruption-found"
  | "row-vanished"
  /** Scans of the index still miss rows after a scrub has repaired every key that it could. */
  | "rows-hidden"
  /** The database was opened without some of its data. */
  | "salvaged"
  /** A scrub that began after the last loss has checked every file and every row. */
  | "scrubbed"
  | "reset-requested"
  | "set-aside";

export type HealthEvent = StateEvent | "write-failed" | "reopened";

export const HEALTHY: Health = { state: "healthy", needsReopen: false };

/** The next state after each event. Others are ignored: reads and scrubs overlap the recovery. */
const TRANSITIONS: Record<HealthState, Partial<Record<StateEvent, HealthState>>> = {
  healthy: {
    "corruption-found": "needs-repair",
    "row-vanished": "inconsistent",
    "rows-hidden": "inconsistent",
    salvaged: "repaired",
    "reset-requested": "needs-reset",
  },
  "needs-repair": { salvaged: "repaired", "reset-requested": "needs-reset" },
  repaired: {
    scrubbed: "healthy",
    "corruption-found": "unrecoverable",
    "rows-hidden": "unrecoverable",
    "reset-requested": "needs-reset",
  },
  inconsistent: {
    "corruption-found": "needs-repair",
    salvaged: "repaired",
    "reset-requested": "needs-reset",
  },
  unrecoverable: { "reset-requested": "needs-reset" },
  // Leave this state before the open, or its retry would replace the files that were set aside.
  "needs-reset": { "set-aside": "needs-repair" },
};

export function nextHealth({ state, needsReopen }: Health, event: HealthEvent): Health {
  if (event === "write-failed" || event === "reopened") {
    return { state, needsReopen: event === "write-failed" };
  }

  assertInvariant(event !== "set-aside" || state === "needs-reset", "only a reset discards files");
  return { state: TRANSITIONS[state][event] ?? state, needsReopen };
}

/** Whether `Database.recoverIfNeeded` must run before the next write. */
export function needsRecovery({ state, needsReopen }: Health): boolean {
  return needsReopen || state === "needs-repair" || state === "needs-reset";
}

/** Whether reads may fail, and lists may omit keys, until the database is reset. */
export function isUnrecoverable({ state }: Health): boolean {
  return state === "inconsistent" || state === "unrecoverable";
}

/** Whether the counts and the index may still include rows that a repair has dropped. */
export function mayHaveLostRows({ state }: Health): boolean {
  return state === "repaired" || state === "unrecoverable";
}

/** Whether the files have no known fault, so that they may be compacted or copied. */
export function hasSoundFiles(health: Health): boolean {
  return !needsRecovery(health) && !isUnrecoverable(health);
}
