// Keeps the digests equal to what is on disk. They are too large to write with every commit, so
// they live in memory. They are restored from a digest cache after a clean shutdown, and rebuilt by
// a background scan of the index after a crash, a failed write or the loss of an index row.
//
// Digests are either complete or unavailable. Partial ones would make a partition look empty, or
// identical to that of a peer, and its only copy could then be deleted. For the same reason, what a
// caller has concluded from them expires with the *epoch*, which advances at every loss.
//
// Writes continue during a rebuild. The scan reads a snapshot that is taken between two commits,
// and each later commit applies its own difference. Because XOR is commutative, it does not matter
// whether a commit removes an entry before or after the scan adds it.
import { performance, type Task } from "@dnd/async";
import type { EntryHeader } from "@dnd/protocol";
import type { RecordCounts } from "../model/header.ts";
import { Digests } from "./digests.ts";
import type { KeyChange } from "./row_layout.ts";

export interface DigestTrackerOptions {
  /** Scans a snapshot of the index. Calls `onSkip` for a corrupted row, and then repairs it. */
  scanIndex: (onSkip: (key: string) => void) => AsyncGenerator<EntryHeader[]>;
  /** Starts the task that reports a scan's progress, in keys. */
  startTask: () => Task;
  /** Calls a function at the next moment when no commit is running. */
  betweenCommits: (run: () => Promise<void>) => Promise<void>;
  /** Checks every key, and resolves when the inconsistent ones have been repaired. */
  scrubAll: () => Promise<void>;
  /** Checks rebuilt digests, and advances the epoch if their scan has missed rows. */
  verify: (digests: Digests) => Promise<void>;
  /** Receives the exact number of records when the digests become available. */
  onRebuilt: (counts: RecordCounts) => void;
  onError: (error: Error) => void;
}

/** Maintains the digests of a database across writes, restarts and corruption. */
export class DigestTracker {
  readonly #options: DigestTrackerOptions;
  #state: "complete" | "rebuilding" | "waiting" = "waiting";
  /** The digests that commits update, even during a scan. Undefined while they await a new scan. */
  #tracked: Digests | undefined;
  /** The corrupted keys that the running scan has skipped. Their repair needs no second scan. */
  readonly #skippedKeys = new Set<string>();
  /** The number of losses of unknown rows since the last call of `scrubAll`. */
  #unscrubbedLosses = 0;
  #epoch = 0;
  #retryAt = 0;
  #rebuilt = Promise.resolve();
  #error: Error | undefined;

  constructor(options: DigestTrackerOptions) {
    this.#options = options;
  }

  /** The digests, or undefined while they are incomplete. */
  get digests(): Digests | undefined {
    return this.#state === "complete" ? this.#tracked : undefined;
  }

  get isRebuilding(): boolean {
    return this.#state === "rebuilding";
  }

  get epoch(): number {
    return this.#epoch;
  }

  /** Settles when the latest rebuild has succeeded or failed. */
  get ready(): Promise<void> {
    return this.#rebuilt;
  }

  /** The error of the last rebuild, if it failed. */
  get error(): Error | undefined {
    return this.#error;
  }

  /** Whether rows were lost, and the scrub that finds the affected keys has yet to finish. */
  get needsScrub(): boolean {
    return this.#unscrubbedLosses > 0;
  }

  /** Applies the changes of a commit that has become durable. */
  recordChanges(changes: KeyChange[]): void {
    for (const { before, after } of changes) {
      if (before !== undefined) {
        this.#tracked?.remove(before);
      }
      if (after !== undefined) {
        this.#tracked?.add(after);
      }
    }
  }

  restore(digestCache: Uint8Array): void {
    this.#tracked = new Digests();
    this.#tracked.restore(digestCache);
    this.#complete(this.#tracked);
  }

  /** Starts a new epoch with the digests of a snapshot that has replaced the database's files. */
  replace(digestCache: Uint8Array): void {
    this.#epoch++;
    this.restore(digestCache);
  }

  /** Discards the digests, and rebuilds them in the background. */
  clear({ mayHaveLostRows = false }: { mayHaveLostRows?: boolean } = {}): void {
    this.#unscrubbedLosses += Number(mayHaveLostRows);
    this.#tracked = undefined;
    this.#advanceEpoch();
  }

  /**
   * Records that the running commit repairs or drops a key. The digests are unavailable until that
   * commit has ended. They also need a scan if the index row is lost, because its hash is then
   * unknown, and cannot be removed from them.
   */
  recordLoss(key: string, { isIndexRowLost }: { isIndexRowLost: boolean }): void {
    if (isIndexRowLost && !this.#skippedKeys.delete(key)) {
      this.#tracked = undefined;
    }
    this.#advanceEpoch();
  }

  /** Starts another rebuild if the last one failed and its backoff has passed. */
  retry(): void {
    if (this.#state === "waiting" && performance.now() >= this.#retryAt) {
      this.#advanceEpoch();
    }
  }

  #advanceEpoch(): void {
    this.#epoch++;
    if (this.#state !== "rebuilding") {
      this.#state = "rebuilding";
      this.#rebuilt = this.#rebuild();
      this.#rebuilt.catch(this.#options.onError);
    }
  }

  async #rebuild(): Promise<void> {
    const { betweenCommits, scrubAll, verify } = this.#options;
    const startedAt = performance.now();

    try {
      while (this.#state === "rebuilding") {
        const epoch = this.#epoch;

        // After a loss, scrub before scanning. The index may still list values that are gone, and
        // digests that included them would hide the loss from anti-entropy.
        const losses = this.#unscrubbedLosses;
        if (losses > 0) {
          await betweenCommits(scrubAll);
          this.#unscrubbedLosses -= losses;
        }

        // Start the scan between commits. Otherwise both the scan and the running commit could add
        // the same entry, and the two XORs would cancel out.
        await betweenCommits(() => this.#scanIfNeeded());
        const digests = this.#tracked;
        if (epoch === this.#epoch && digests !== undefined) {
          await verify(digests);
          if (epoch === this.#epoch) {
            this.#complete(digests);
          }
        }
      }
    } catch (error) {
      this.#state = "waiting";
      this.#tracked = undefined;
      // Back off for as long as this attempt took. A scan may report an error only at its end, so
      // immediate retries would read a failing disk continuously.
      const failedAt = performance.now();
      this.#retryAt = failedAt + (failedAt - startedAt);
      this.#error = error as Error;
      throw error;
    }
  }

  async #scanIfNeeded(): Promise<void> {
    if (this.#tracked !== undefined) {
      return;
    }

    // Do not await before the loop, whose first step takes the snapshot. A commit in that gap would
    // be counted twice: by `recordChanges` and by the scan.
    const digests = new Digests();
    this.#tracked = digests;
    const task = this.#options.startTask();
    try {
      for await (const headers of this.#options.scanIndex((key) => this.#skippedKeys.add(key))) {
        if (digests !== this.#tracked) {
          return;
        }
        headers.forEach((header) => digests.add(header));
        task.advance(headers.length);
        task.total = Math.max(task.total, task.done);
      }
    } finally {
      task.end();
      this.#skippedKeys.clear();
    }
  }

  #complete(digests: Digests): void {
    this.#state = "complete";
    this.#error = undefined;
    this.#options.onRebuilt({ ...digests.counts });
  }
}
