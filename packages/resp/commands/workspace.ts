// The keys of an operation while its commands run. Changes are collected here, so that a script or
// a transaction that fails can be discarded as a whole.
import type { StoredValue } from "../host.ts";
import { contentOf, Draft } from "./types.ts";

/** What the commands have made of a key. `next` is null after a delete. */
export interface KeyChange {
  next: StoredValue | null;
  /** Whether a command has written the key. WATCH must notice that even if it is gone again. */
  leavesTombstone: boolean;
}

/** The keys before the commands. */
export interface Origin {
  get(key: string): StoredValue | undefined;
  /** Only for plans that need the `version`. A deleted key has one too. */
  versionOf?(key: string): string | undefined;
}

export const NO_CHANGES: ReadonlyMap<string, KeyChange> = new Map();

export class Workspace {
  /** The time of all commands, in Unix milliseconds. */
  readonly now: number;
  /** The memory that the changes have taken. */
  addedBytes = 0;
  /** How often a key has been set. */
  setCount = 0;
  readonly #origin: Origin;
  #changes: Map<string, KeyChange> | undefined;

  constructor(origin: Origin, now: number) {
    this.#origin = origin;
    this.now = now;
  }

  get changes(): ReadonlyMap<string, KeyChange> {
    return this.#changes ?? NO_CHANGES;
  }

  get(key: string): StoredValue | undefined {
    const change = this.#changes?.get(key);
    return change === undefined ? this.#origin.get(key) : (change.next ?? undefined);
  }

  versionOf(key: string): string | undefined {
    return this.#origin.versionOf?.(key);
  }

  /** @param isWritten true for a write whose value has expired at once */
  set(key: string, next: StoredValue | null, isWritten: boolean = next !== null): void {
    this.setCount++;
    this.addedBytes += next === null ? 0 : addedBytes(this.get(key), next);
    const leavesTombstone = isWritten || this.#changes?.get(key)?.leavesTombstone === true;
    (this.#changes ??= new Map()).set(key, { next, leavesTombstone });
  }

  /** Takes over the changes of a workspace that has this one as its origin. */
  merge({ changes }: Workspace): void {
    changes.forEach(({ next, leavesTombstone }, key) => this.set(key, next, leavesTombstone));
  }
}

/** A draft has been charged already, so only its growth counts. */
function addedBytes(current: StoredValue | undefined, next: StoredValue): number {
  const [before, after] = [contentOf(current), contentOf(next)];
  const isCharged = current instanceof Draft || after === before;
  return Math.max(0, after.length - (isCharged ? before.length : 0));
}
