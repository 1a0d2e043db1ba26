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
  /** Scans a snapshot of the index. Calls `onSkip` before it has a corrupted row repaired. */
  scanIndex: (onSkip: (key: string) => void) => AsyncGenerator<EntryHeader[]>;
  /** Shows the progress of a scan, in keys. It is not paced, as the node is waiting for it. */
  startTask: () => Task;
  /** Calls a function at the next moment when no commit is running. */
  betweenCommits: (run: () => Promise<void>) => Promise<void>;
  /** Checks every key, and resolves when the inconsistent ones have been repaired. */
  scrubAll: () => Promise<void>;
  /** Receives the exact number of records when the digests become available. */
  onRebuilt: (counts: RecordCounts) => void;
  onError: (error: Error) => void;
}

/** Maintains the digests of a database across writes, restarts and corruption. */
export class DigestTracker {
  readonly #options: DigestTrackerOptions;
  #state: "complete" | "rebuilding" | "waiting" = "waiting";
  /** The digests that commits update. Undefined if they need a scan that has not begun. */
  #tracked: Digests | undefined;
  /** The keys that the running scan has left out. Their repair does not spoil it. */
  readonly #skippedKeys = new Set<string>();
  /** How often the database has lost unknown rows since it was last scrubbed. */
  #unscrubbedLosses = 0;
  #epoch = 0;
  #retryAt = 0;
  #rebuilt = Promise.resolve();
  #error: Error | undefined;

  constructor(options: DigestTrackerOptions) {
    this.#options = options;
  }

  /** Undefined unless they cover every key. */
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

  /** Why the last rebuild has failed, until one succeeds. */
  get error(): Error | undefined {
    return this.#error;
  }

  /** Whether the keys that a damaged file has affected are still being searched for. */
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

  /** Takes the digests of the rows that have replaced all earlier ones. */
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

  /** Starts another rebuild if the last one has failed. */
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
    const { betweenCommits, scrubAll } = this.#options;
    const startedAt = performance.now();

    try {
      while (this.#state === "rebuilding") {
        const epoch = this.#epoch;

        // The index may list values that are lost. Digests that include them would hide the loss
        // from anti-entropy.
        const losses = this.#unscrubbedLosses;
        if (losses > 0) {
          await betweenCommits(scrubAll);
          this.#unscrubbedLosses -= losses;
        }

        // If a batch were in flight, both the scan and its commit could apply it, and XOR would
        // cancel them.
        await betweenCommits(() => this.#scanIfNeeded());
        if (epoch === this.#epoch && this.#tracked !== undefined) {
          this.#complete(this.#tracked);
        }
      }
    } catch (error) {
      this.#state = "waiting";
      this.#tracked = undefined;
      // A scan learns of an error only at its end. Without a pause as long as the scan, a large
      // store would read its failing disk all the time.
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

    // Nothing may be awaited between here and the loop, whose first step takes the snapshot.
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
