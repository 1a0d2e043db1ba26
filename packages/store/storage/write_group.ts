// The in-memory half of a group commit: deciding what a sequence of mutations changes. No I/O
// happens here, so no other write can come between a mutation's decision and its effect.
import type { Entry, EntryHeader } from "@dnd/protocol";
import type { Clock } from "../model/clock.ts";
import { isRestatement } from "../model/entry.ts";
import { headerOf, isCounted } from "../model/header.ts";
import { applyExpiry, isDueForGc, mayBeUnexpired } from "../model/tombstone.ts";
import { diskFullError } from "../store_error.ts";
import type { KeyChange } from "./row_layout.ts";

/** What a mutation does with its key. */
export type Decision =
  | { action: "put"; entry: Entry }
  /** Rewrites the rows of an entry that is already stored, which even a full disk must allow. */
  | { action: "restore"; entry: Entry }
  /** Removes the key without leaving a tombstone. */
  | { action: "purge" }
  | { action: "skip" };

/**
 * An atomic change of one key, which is decided only when its turn in the write queue comes.
 *
 * `decide` receives the key's header, including the effect of earlier mutations in the group. An
 * expired value is passed as it is stored. Throwing rejects this mutation only.
 */
export interface Mutation {
  key: string;
  /** The size of the value to be written, if known. It limits the memory used by a group. */
  valueBytes?: number;
  /** Whether `decide` must see what is on disk, even if the key is cached. */
  bypassesCache?: boolean;
  /** Whether a caller relies on the key's absence, which its value row must then confirm. */
  isConditional?: boolean;
  decide: (current: EntryHeader | undefined) => Decision;
}

export interface WriteGroupOptions {
  /** The headers on disk for the keys of the group. */
  headers: ReadonlyMap<string, EntryHeader>;
  /**
   * Whether users' values must be rejected. Tombstones are still accepted, so that users can free
   * space. So are internal keys, because a conditional delete stores its consensus state in them.
   */
  isDiskFull: boolean;
  clock: Clock;
  /** The time up to which expired values and old tombstones may be discarded. */
  confirmedTime: number;
  /** See `VersionedMap.purgeHorizon`. Default: none. */
  purgeHorizon?: number;
}

/** Accumulates the effects of the mutations that are committed together. */
export class WriteGroup {
  /** The entries and tombstones that were accepted, in order, except mere restatements. */
  readonly accepted: Entry[] = [];
  readonly #options: WriteGroupOptions;
  readonly #changes = new Map<string, KeyChange>();

  constructor(options: WriteGroupOptions) {
    this.#options = options;
  }

  /** The net change of each key. A key that is written repeatedly reaches the disk only once. */
  get changes(): KeyChange[] {
    return [...this.#changes.values()];
  }

  /**
   * Decides a mutation and records its effect.
   *
   * @returns the entry that was accepted, if any
   * @throws {DndError} `storage-full`; also whatever `decide` throws
   */
  apply(mutation: Mutation): Entry | undefined {
    const { key } = mutation;
    const current = this.#currentHeader(key);
    const decision = mutation.decide(current);

    switch (decision.action) {
      case "put":
        return this.#put(decision.entry, current);
      case "restore":
        this.#recordChange(key, decision.entry);
        return undefined;
      case "purge":
        this.#recordChange(key, undefined);
        return undefined;
      case "skip":
        return undefined;
    }
  }

  #currentHeader(key: string): EntryHeader | undefined {
    const change = this.#changes.get(key);
    return change === undefined
      ? this.#options.headers.get(key)
      : change.after && headerOf(change.after);
  }

  #put(proposed: Entry, current: EntryHeader | undefined): Entry | undefined {
    const { key } = proposed;
    const { isDiskFull, clock, confirmedTime, purgeHorizon } = this.#options;

    // A failed update can restate a value that the garbage collector is keeping. Keep it here too.
    const isInDoubt = !isDiskFull && current !== undefined && mayBeUnexpired(current, clock);
    if (isInDoubt && isRestatement(proposed, current)) {
      this.#recordChange(key, proposed);
      return proposed;
    }

    const entry = applyExpiry(proposed, confirmedTime);
    if (isDiskFull && isCounted(entry)) {
      throw diskFullError();
    }

    // A tombstone that arrives after its grace period removes the key, but is not stored. Otherwise
    // anti-entropy would keep sending it back to the replicas that have purged it. The tombstone of
    // the stored value itself, which has the same version, is left to the garbage collector.
    const isObsoleteTombstone =
      entry.version !== current?.version && isDueForGc(entry, confirmedTime, purgeHorizon);
    if (isObsoleteTombstone && current === undefined) {
      return undefined;
    }

    this.#recordChange(key, isObsoleteTombstone ? undefined : entry);
    if (!isRestatement(entry, current)) {
      this.accepted.push(entry);
    }
    return entry;
  }

  #recordChange(key: string, after: Entry | undefined): void {
    this.#changes.set(key, { key, before: this.#options.headers.get(key), after });
  }
}
