// The second step of a write: turns the operations on a key into entries that supersede what the
// first step has found.
//
// A client that wants to repeat a write fixes its version with a timestamp. Every send then
// creates the same entry. One that finds a newer unconditional write is refused, and never gets a
// greater version: another send may have been applied before that write, which this one would
// undo. A degraded write is also refused if it finds a later update, to which it would lose.
import { DndError } from "@dnd/api";
import type { Entry } from "@dnd/protocol";
import {
  type Clock,
  compareVersions,
  createEntry,
  firstStamp,
  type NewEntryOptions,
  restartGraceIfLate,
} from "@dnd/store/replica";
import { isWithinWindow } from "../paxos/receipts.ts";
import type { KeyRecord } from "../replica/replica.ts";
import { firstVersion } from "./absent_key.ts";
import type { Run, WriteOperation } from "./operation.ts";
import type { Found } from "./lookup.ts";
import { outdatedError, outOfWindowError } from "./tags.ts";

type UnconditionalWrite = WriteOperation & { op: "put" | "delete" };

export type WriteRun = Run<UnconditionalWrite>;

/** What a write needs of the gate's permit (gate/permit.ts). */
export interface WritePermit {
  readonly clock: Clock;
  /** When the write has left the gate, in milliseconds since the Unix epoch. */
  readonly issuedAt: number;
  /** The start of the store's last repair pass, a time that is known to have passed. */
  readonly repairedAt: number;
  /** Which send of the request this is, from 1, if the client counts them. */
  readonly attempt: number | undefined;
  /** Whether the sockets must be read before {@linkcode confirm}, to see if the client has left. */
  mayMissHangUp(run: WriteRun, found: Found): boolean;
  /** @throws {DndError} with the outcome `not-applied`, if it is too late to replace the record */
  confirm(run: WriteRun, found: Found): void;
  /** Receives each version that this node chooses. */
  recordVersion(version: string): void;
}

/** A `repeat` has found the entry of an earlier send, which the client has not announced. */
export type NextEntries =
  { kind: "new" | "repeat"; entries: Entry[] } | { kind: "superseded"; error: DndError };

/** @throws {DndError} `outdated` if a timestamp is not recent */
export function entriesAfter(found: Found, run: WriteRun, permit: WritePermit): NextEntries {
  const { isDegraded } = found;
  const entries: Entry[] = [];
  for (const operation of run) {
    checkTimestamp(permit.clock, operation);
    const replaces = entries.at(-1) ?? found.record;
    const entry = entryFor(operation, permit.issuedAt, { replaces, isDegraded });
    if (operation.timestamp === undefined) {
      if (found.isFromQuorum && replaces === undefined) {
        entry.version = firstVersion(permit.clock, permit.issuedAt);
      }
      permit.recordVersion(entry.version);
    }
    entries.push(found.isFromQuorum ? entry : withSafeGrace(entry, found, permit));
  }

  return found.record === undefined || run[0].timestamp === undefined
    ? { kind: "new", entries }
    : compareTimestamps(entries, found.record, permit.attempt);
}

/** @throws {DndError} `outdated` unless this node can tell that the timestamp is recent */
function checkTimestamp(clock: Clock, { key, timestamp }: UnconditionalWrite): void {
  if (timestamp === undefined) {
    return;
  }
  if (clock.isInDoubt) {
    const remedy = "Use another node, or send the write once without a timestamp";
    throw outdatedError(key, `this node cannot confirm its time. ${remedy}`);
  }
  const leadMs = timestamp / 1000 - clock.now();
  if (!isWithinWindow(leadMs)) {
    throw outOfWindowError(key, "timestamp", leadMs);
  }
}

function entryFor(
  operation: UnconditionalWrite,
  requestedAt: number,
  lookup: Pick<NewEntryOptions, "replaces" | "isDegraded">,
): Entry {
  const { key, timestamp } = operation;
  // Store a value that has already expired as a delete. The grace period of its tombstone would
  // otherwise start at the expiry time, and could end before the other replicas have received it.
  if (operation.op === "delete" || (operation.absoluteExpiry ?? Infinity) <= requestedAt) {
    return createEntry({ key }, requestedAt, { ...lookup, timestamp });
  }
  const { ttlMs, absoluteExpiry: expiresAt } = operation;
  return createEntry(operation, requestedAt, { ttlMs, expiresAt, timestamp, ...lookup });
}

/** Keeps the tombstone of an entry that may reach few replicas from being purged too early. */
function withSafeGrace(entry: Entry, { isDegraded }: Found, permit: WritePermit): Entry {
  if (isDegraded && entry.shortTombstone === true) {
    // The replicas that were not reached may have an older value, which would outlast it.
    entry.shortTombstone = false;
  }
  // If no peer agrees with this node's clock, restart a backdated tombstone's grace period. A slow
  // clock could otherwise date a delete before the purge horizon, and this node would purge it
  // before any peer has it.
  return permit.clock.isUnsupported ? restartGraceIfLate(entry, permit.repairedAt) : entry;
}

/** Judges a run with timestamps by its last entry, which overwrites the others anyway. */
function compareTimestamps(
  entries: Entry[],
  stored: KeyRecord,
  attempt: number | undefined,
): NextEntries {
  const { key, version } = entries.at(-1) as Entry;
  const isRepeat = firstStamp(stored.version) === firstStamp(version);

  // A repeat goes on, because the earlier send may have reached too few replicas. A first
  // attempt has no earlier one, so the same version may be another client's, and updated since.
  if (isRepeat ? attempt === 1 : compareVersions(stored.version, version) > 0) {
    const message =
      `Cannot write ${JSON.stringify(key)}: it has a newer version than the timestamp. If the ` +
      "write was sent before, it may have been applied then. Otherwise send it without one";
    return { kind: "superseded", error: new DndError("superseded", message) };
  }
  return { kind: isRepeat && attempt === undefined ? "repeat" : "new", entries };
}
