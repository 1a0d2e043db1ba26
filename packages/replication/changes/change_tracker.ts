// Turns the replicas' reports into the changes that watchers get.
//
// Reports come once from each replica, in any order, and hours late if a replica has hung or is
// being repaired. A report is delivered at once only if it is known to be the newest of its key:
//
// - it follows the last change that the tracker remembers for that key, or
// - it was written after everything that the tracker has forgotten, or
// - a majority of the replicas have reported it, and so had nothing newer.
//
// Any other report is a *hint*. The tracker reads that key at quorum, and delivers the newer of the
// two. The watchers may have had that change already, but they never go back.
//
// A change that only a minority has can still be lost, or be out of every reader's reach. So a
// delivered change is *unconfirmed* until a majority has reported it, or a quorum read has found
// it. If quorum reads keep finding an older state, the watchers must go back, which takes a reset.
//
//           read, or majority                read, or majority              oldest
//     hint ------------------> unconfirmed ------------------> confirmed --------> forgotten
import { performance, Semaphore, sleepInBackground } from "@dnd/async";
import { ChangeType, type Entry, partitionOf } from "@dnd/protocol";
import { assertInvariant, type Clock, versionTime } from "@dnd/store/replica";
import { follows, isSameChange, type KeyChange, toKeyChange, toReport } from "./key_change.ts";

const MAX_CONFIRMED = 10_000;

/** Beyond these limits, one reset costs less than the reads and the memory. */
const MAX_UNCONFIRMED = 20_000;
const MAX_HINTS = 5_000;

const MAX_CONCURRENT_READS = 8;
const CHECK_INTERVAL_MS = 100;

/** How long a change awaits the other replicas' reports before its key is read, or read again. */
const READ_DELAY_MS = 1_000;

/** How long a change that quorum reads miss may take to reach a majority after all. */
const MAX_MISSING_MS = 10_000;

/** A write that begins after a watch may be dated this much earlier, as by its client's clock. */
const TIMESTAMP_LAG_MS = 1_000;

/** A reset waits while hints pour in, so that the repair after a long outage causes only one. */
const FLOOD = { intervalMs: 1_000, minHints: 100, maxIntervals: 30 };

export interface TrackedChange {
  change: KeyChange;
  readonly partition: number;
  /** The members that are known to have stored it, or a newer version. */
  holderIds: Set<string>;
  /** When its key is to be read, by `performance.now()`. Infinity during a read. */
  readAt: number;
  /** When a quorum read first missed it, by `performance.now()`. */
  missingSince?: number | undefined;
  /** When it was confirmed, in milliseconds since the Unix epoch. */
  confirmedAt?: number;
  isRepeatDue?: boolean;
}

export interface TrackerDependencies {
  clock: Pick<Clock, "now">;
  /** Whether anything still watches. */
  isWanted(): boolean;
  /** Whether the in-sync replicas among some members are a majority of a partition's replicas. */
  isMajority(partition: number, memberIds: ReadonlySet<string>): boolean;
  /** Whether enough replicas respond that a quorum read is worth trying. */
  isReadable(partition: number): boolean;
  /** Reads a key's entry or tombstone at `quorum`, with its whole version. */
  readQuorum(key: string): Promise<Entry | undefined>;
  onChanges(changes: KeyChange[]): void;
  onReset(): void;
}

export class ChangeTracker {
  readonly #dependencies: TrackerDependencies;
  readonly #readSlots = new Semaphore(MAX_CONCURRENT_READS);
  // A key is in at most one of these maps. The oldest confirmed change comes first.
  readonly #hints = new Map<string, TrackedChange>();
  readonly #unconfirmed = new Map<string, TrackedChange>();
  readonly #confirmed = new Map<string, TrackedChange>();
  /** Watchers may know versions up to this time that are in none of the maps. */
  #forgottenUntil = 0;
  /** Set while a reset is due. It counts the hints that the reset makes unnecessary. */
  #dueReset: { hintCount: number } | undefined;
  /** The changes for the next call of `onChanges`. */
  readonly #output: KeyChange[] = [];
  #isChecking = false;

  constructor(dependencies: TrackerDependencies) {
    this.#dependencies = dependencies;
  }

  /** The last delivered change of each key that is remembered. */
  get delivered(): TrackedChange[] {
    return [...this.#confirmed.values(), ...this.#unconfirmed.values()];
  }

  /** @param reporterId the member that has stored the changes, if it is known */
  add(changes: readonly KeyChange[], reporterId?: string): void {
    for (const change of changes) {
      this.#add(change, reporterId);
    }
    this.#flush();
  }

  /** Delivers the last change of a key a second time if another replica reports it. */
  repeatOnReport(key: string): void {
    const last = this.#lastDelivered(key);
    if (last !== undefined) {
      last.isRepeatDue = true;
    }
  }

  /** Resets the watchers soon. Until then, hints are dropped: the watchers' lists replace them. */
  scheduleReset(): void {
    this.#hints.clear();
    if (this.#dueReset === undefined) {
      this.#dueReset = { hintCount: 0 };
      void this.#resetAfterFlood(this.#dueReset);
    }
  }

  /** Forgets everything, for watchers that start from the present. */
  clear(): void {
    for (const changes of [this.#hints, this.#unconfirmed, this.#confirmed]) {
      changes.clear();
    }
    this.#dueReset = undefined;
    this.#forgottenUntil = this.#dependencies.clock.now() - TIMESTAMP_LAG_MS;
  }

  #lastDelivered(key: string): TrackedChange | undefined {
    return this.#unconfirmed.get(key) ?? this.#confirmed.get(key);
  }

  #add(change: KeyChange, reporterId: string | undefined): void {
    const { key } = change;
    const last = this.#lastDelivered(key);
    let tracked = last ?? this.#hints.get(key);

    if (tracked === undefined || follows(change, tracked.change)) {
      const partition = tracked?.partition ?? partitionOf(key);
      tracked = { change, partition, holderIds: new Set(), readAt: 0 };
      if (last !== undefined || versionTime(change.version) > this.#forgottenUntil) {
        this.#deliver(tracked);
      } else if (this.#dueReset === undefined) {
        this.#hints.set(key, tracked);
      } else {
        this.#dueReset.hintCount++;
        return;
      }
    } else if (tracked.isRepeatDue === true && isSameChange(change, tracked.change)) {
      tracked.isRepeatDue = false;
      this.#output.push(tracked.change);
    }

    if (reporterId !== undefined) {
      this.#countReport(tracked, change, reporterId);
    }
  }

  /** Confirms a change that a majority has reported, and withdraws that if it no longer holds. */
  #countReport(tracked: TrackedChange, report: KeyChange, reporterId: string): void {
    const { change, partition, holderIds } = tracked;
    const isHolder = isSameChange(report, change);
    if (isHolder) {
      holderIds.add(reporterId);
    } else {
      holderIds.delete(reporterId);
    }

    if (this.#dependencies.isMajority(partition, holderIds)) {
      if (this.#hints.has(change.key)) {
        this.#deliver(tracked);
      }
      this.#confirm(tracked);
    } else if (!isHolder && this.#confirmed.has(change.key)) {
      // The order of versions is not transitive, so the replicas may be converging on this report.
      this.#awaitConfirmation(tracked);
    }
  }

  #deliver(tracked: TrackedChange): void {
    this.#output.push(tracked.change);
    this.#hints.delete(tracked.change.key);
    this.#awaitConfirmation(tracked);
  }

  #awaitConfirmation(tracked: TrackedChange): void {
    assertInvariant(!this.#hints.has(tracked.change.key), "a delivered key has no hint");
    tracked.readAt = performance.now() + READ_DELAY_MS;
    tracked.missingSince = undefined;
    this.#confirmed.delete(tracked.change.key);
    this.#unconfirmed.set(tracked.change.key, tracked);
  }

  #confirm(tracked: TrackedChange): void {
    if (this.#unconfirmed.delete(tracked.change.key)) {
      tracked.confirmedAt = this.#dependencies.clock.now();
      this.#confirmed.set(tracked.change.key, tracked);
    }
  }

  /** Passes the delivered changes on, and applies the limits. */
  #flush(): void {
    for (const [key, { change, confirmedAt = 0 }] of this.#confirmed) {
      if (this.#confirmed.size <= MAX_CONFIRMED) {
        break;
      }
      // A write can be older than its arrival, and still supersede the updates that have missed it.
      const knownAt = Math.max(versionTime(change.version), confirmedAt);
      this.#forgottenUntil = Math.max(this.#forgottenUntil, knownAt);
      this.#confirmed.delete(key);
    }

    if (this.#output.length > 0) {
      this.#dependencies.onChanges(this.#output.splice(0));
    }
    if (this.#unconfirmed.size > MAX_UNCONFIRMED) {
      this.#reset();
    } else if (this.#hints.size > MAX_HINTS) {
      this.scheduleReset();
    }
    if (!this.#isChecking && this.#hasOpenChanges) {
      void this.#checkPeriodically();
    }
  }

  get #hasOpenChanges(): boolean {
    return this.#hints.size > 0 || this.#unconfirmed.size > 0;
  }

  async #checkPeriodically(): Promise<void> {
    this.#isChecking = true;
    while (this.#hasOpenChanges) {
      await sleepInBackground(CHECK_INTERVAL_MS);
      if (!this.#dependencies.isWanted()) {
        this.clear();
      }

      const now = performance.now();
      for (const tracked of [...this.#hints.values(), ...this.#unconfirmed.values()]) {
        if (tracked.readAt > now) {
          continue;
        }
        if (this.#dependencies.isReadable(tracked.partition)) {
          tracked.readAt = Infinity;
          void this.#readSlots.run(() => this.#read(tracked));
        } else {
          tracked.readAt = now + READ_DELAY_MS;
        }
      }
    }
    this.#isChecking = false;
  }

  async #read(tracked: TrackedChange): Promise<void> {
    const { key } = tracked.change;
    // Once the key has moved on, the result could be older than a change that is forgotten again.
    const isOpen = () => (this.#hints.get(key) ?? this.#unconfirmed.get(key)) === tracked;
    if (!isOpen()) {
      return;
    }

    // Ignoring the error is safe, because the key is read again.
    const [result] = await Promise.allSettled([this.#dependencies.readQuorum(key)]);
    tracked.readAt = performance.now() + READ_DELAY_MS;
    if (result.status === "fulfilled" && isOpen()) {
      this.#settle(tracked, result.value && toKeyChange(toReport(result.value)));
      this.#flush();
    }
  }

  /** Compares a hint or an unconfirmed change with what a quorum read has found. */
  #settle(tracked: TrackedChange, found: KeyChange | undefined): void {
    const { change, partition } = tracked;
    if (found !== undefined && follows(found, change)) {
      const newer = { change: found, partition, holderIds: new Set<string>(), readAt: 0 };
      this.#deliver(newer);
      this.#confirm(newer);
      return;
    }

    if (this.#hints.has(change.key)) {
      this.#deliver(tracked);
    }
    const now = this.#dependencies.clock.now();
    const hasValue = found?.type === ChangeType.put && (found.expiresAt ?? Infinity) > now;
    const isFound = change.type === ChangeType.put ? found?.version === change.version : !hasValue;
    if (isFound) {
      this.#confirm(tracked);
      return;
    }

    tracked.missingSince ??= performance.now();
    if (performance.now() - tracked.missingSince >= MAX_MISSING_MS) {
      this.scheduleReset();
    }
  }

  async #resetAfterFlood(dueReset: { hintCount: number }): Promise<void> {
    for (let count = 0; count < FLOOD.maxIntervals; count++) {
      dueReset.hintCount = 0;
      await sleepInBackground(FLOOD.intervalMs);
      if (dueReset.hintCount < FLOOD.minHints) {
        break;
      }
    }
    if (this.#dueReset === dueReset) {
      this.#reset();
    }
  }

  #reset(): void {
    this.clear();
    this.#dependencies.onReset();
  }
}
