// The state of one key while a round evaluates its commands (evaluate.ts).
import type { FoundKey, StoredValue } from "@dnd/api";
import type { Entry, Messages } from "@dnd/protocol";
import {
  allowsShortTombstone,
  assertInvariant,
  ballotOf,
  type Clock,
  type ClockReading,
  compareVersions,
  derivedVersion,
  isLive,
  RESOLUTION_MS,
  stateForUpdate,
  versionTime,
  withBallot,
  withoutBallot,
} from "@dnd/store/replica";
import { absentVersion } from "../coordinator/absent_key.ts";
import type { Receipts, Send } from "../paxos/receipts.ts";
import { type ChangeOutcome, currentValueOf, runChange, type UpdateRequest } from "./change.ts";
import { JsonDraft } from "./merge_patch.ts";

/** What a command has returned, and the state of the key directly after it. */
export interface CommandResult {
  /**
   * - `applied`: it has changed the key.
   * - `unchanged`: it has not, for example because its precondition has failed.
   * - `recorded`: it has not, and has left a receipt, so that no other send of it will.
   * - `repeated`: it has found its receipt, and has the response of an earlier send.
   * - `refused`: it was not evaluated, because an earlier send may have been, or it is overdue.
   */
  status: "applied" | "unchanged" | "recorded" | "repeated" | "refused";
  outcome: ChangeOutcome;
  /** After a patch that returns no document, the value may be a `JsonDraft` placeholder. */
  entry: Entry;
}

export class KeyState {
  /** Undefined if idempotency keys are ignored. */
  readonly receipts: Receipts | undefined;
  /** The receipts that this round has added. */
  readonly addedReceipts: Messages["Receipt"][] = [];
  readonly clock: Clock;
  readonly #initial: Entry | undefined;
  #entry: Entry;
  /** The same state without the ballot of this round, unless it has been changed. */
  #replaced: Entry | undefined;
  /** What the next change sees: that state, or its tombstone if it has expired. */
  #visible: Entry | undefined;
  #draft = new JsonDraft();
  #now = 0;
  #processedBytes = 0;

  constructor(
    key: string,
    current: Entry | undefined,
    { ballot, clock, receipts }: { ballot: string; clock: Clock; receipts?: Receipts },
  ) {
    this.receipts = receipts;
    this.clock = clock;
    this.#initial = current;
    this.#replaced = current;
    this.#entry = underBallot(current ?? { key, version: absentVersion(clock) }, ballot);
    assertInvariant(
      compareVersions(this.#entry.version, current?.version ?? "") >= 0,
      "a ballot never lowers a version",
    );
  }

  /** Its version contains the ballot. After a patch, its value may be a placeholder. */
  get entry(): Entry {
    return this.#entry;
  }

  get isChanged(): boolean {
    return this.#replaced !== this.#initial;
  }

  /** The key as the next change will find it. Call `readClock` and `finish` first. */
  get found(): FoundKey {
    const isFinished = this.#entry.value === undefined || this.#draft.isEmpty;
    assertInvariant(isFinished, "a function is shown no placeholder of a value");
    const version = withoutBallot(this.#replaced?.version ?? "");
    return { current: currentValueOf(this.#visible), version };
  }

  /** The time that the next change will be given. */
  get now(): number {
    return this.#now;
  }

  get hasParsedDocument(): boolean {
    return !this.#draft.isEmpty;
  }

  /** Returns the size of the values and receipts that were produced since the last call. */
  takeProcessedBytes(): number {
    const bytes = this.#processedBytes;
    this.#processedBytes = 0;
    return bytes;
  }

  addReceipt({ idempotencyKey, isFirst }: Send, response: Uint8Array): void {
    const receipt = { idempotencyKey, isFirst, response };
    this.receipts?.add(receipt, response);
    this.addedReceipts.push(receipt);
    this.#processedBytes += response.length;
  }

  /** Applies an update, as of now. */
  update(request: UpdateRequest): CommandResult {
    KeyState.readClock([this]);
    return this.apply(request);
  }

  /**
   * Judges whether the values have expired, and fixes the time from which TTLs count. That holds
   * for all changes until the next call. The keys share one moment, or a transaction could see a
   * record outlive the index key that was written with it.
   */
  static readClock(states: readonly KeyState[]): void {
    const time = (states[0] as KeyState).clock.read();
    // If two clocks disagree, start a TTL at the later time. The value, which may be a lock, then
    // lasts for its whole TTL by either clock.
    let now = Math.floor(time.latest);
    for (const state of states) {
      state.#visible = stateForUpdate(state.#replaced, time);
      now = notBeforeExpiry(Math.max(now, state.#now), state.#visible, time);
    }
    states.forEach((state) => (state.#now = now));
  }

  /** Applies a change. If clients can see that, the result gets a version of its own. */
  apply(request: UpdateRequest): CommandResult {
    const state = this.#visible;
    // An overdue update is harmless if it changes nothing. A patch cannot be tried to find that
    // out, because it edits the draft.
    const refusal = request.guard?.refusalOf(this.#entry);
    if (refusal !== undefined && request.returnsDocument === true) {
      return this.refuse(refusal);
    }

    const { outcome, next, confirmsExpiry } = runChange(request, state, this.#now, this.#draft);
    this.#processedBytes += next?.value === state?.value ? 0 : (next?.value.length ?? 0);
    if (next === undefined) {
      return { status: "unchanged", outcome, entry: this.#entry };
    }
    if (refusal !== undefined) {
      return this.refuse(refusal);
    }

    const entry = confirmsExpiry ? this.#finalTombstone() : this.#successor(request, next);
    this.#entry = this.#replaced = this.#visible = entry;
    return { status: "applied", outcome, entry };
  }

  #successor(request: UpdateRequest, next: StoredValue | null): Entry {
    const version = derivedVersion(this.clock.earliest(), this.#entry.version);
    request.guard?.recordVersion(version);
    const shortTombstone =
      request.mayLeaveShortTombstone === true &&
      allowsShortTombstone(next?.expiresAt, this.#replaced);
    return { key: request.key, version, ...next, shortTombstone };
  }

  /**
   * Returns the tombstone that replaces an expired value. Like the expiry, it keeps the version
   * that clients see, or Redis's WATCH would take it for a change. The ballot alone makes it
   * supersede earlier proposals. Its grace period begins now, because that version may be old.
   */
  #finalTombstone(): Entry {
    const { key, version } = this.#entry;
    return { key, version, receivedAt: this.#now };
  }

  refuse(reason: Error): CommandResult {
    return { status: "refused", outcome: { status: "rejected", reason }, entry: this.#entry };
  }

  /** Returns a function that undoes the changes from now on. */
  checkpoint(): () => void {
    const entry = this.finish();
    const replaced = this.#replaced;
    return () => {
      this.#entry = entry;
      this.#replaced = replaced;
      this.#draft = new JsonDraft();
    };
  }

  /** Returns the entry with the bytes of its value. */
  finish(): Entry {
    const { value } = this.#entry;
    if (value !== undefined && !this.#draft.isEmpty) {
      const isChanged = this.isChanged;
      this.#entry = { ...this.#entry, value: this.#draft.finish(value) };
      this.#replaced = isChanged ? this.#entry : this.#replaced;
      this.#visible = this.#visible?.value === value ? this.#replaced : this.#visible;
      this.#draft = new JsonDraft();
    }
    return this.#entry;
  }
}

/**
 * Returns `now`, or the expiry time of an expired value if that is later. A new lease could
 * otherwise begin before the previous one ends: the value may have expired since `now` was read, or
 * on replicas whose clocks are slightly ahead. An expiry time further in the future points to a
 * wrong clock, and is ignored, because it would lengthen the next TTL by that clock's error.
 */
function notBeforeExpiry(now: number, state: Entry | undefined, time: ClockReading): number {
  if (state?.expiresAt === undefined || state.value !== undefined || state.expiresAt <= now) {
    return now;
  }
  return state.expiresAt <= time.latest + RESOLUTION_MS ? state.expiresAt : now;
}

/**
 * Returns a state with the ballot in its version, ready to be proposed.
 *
 * A tombstone must outlast the proposals that it supersedes. The grace period of a deleted or
 * expired state therefore restarts at the ballot's time, and a short tombstone from an
 * unconditional write gets the full grace period. A short tombstone from an update stays short, or
 * every conflict between two rate limiters would leave a long-lived tombstone.
 */
function underBallot(state: Entry, ballot: string): Entry {
  const ballotTime = Math.floor(versionTime(ballot));
  const receivedAt = isLive(state, ballotTime) ? undefined : ballotTime;
  return {
    ...state,
    version: withBallot(state.version, ballot),
    shortTombstone: state.shortTombstone === true && ballotOf(state.version) !== "",
    receivedAt,
  };
}
