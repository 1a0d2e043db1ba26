// Keeps the digests equal to what is on disk. They are too large to write with every commit, so
// they live in memory. They are restored from a checkpoint after a clean shutdown, and rebuilt by a
// background scan of the index after a crash, a failed write or corruption.
//
// Writes continue during a rebuild. The scan reads a snapshot taken at the moment the digests were
// cleared, and each later commit applies its own difference. Because XOR is commutative, it does
// not matter whether a commit removes an entry before or after the scan adds it.
import type { EntryHeader } from "@dnd/protocol";
import { Digests } from "./digests.ts";
import type { KeyChange } from "./row_layout.ts";

type IndexScan = AsyncGenerator<EntryHeader[]>;

export interface DigestTrackerOptions {
  /** Scans a snapshot of the whole index. Corrupted rows are skipped and repaired. */
  scanIndex: () => IndexScan;
  /** Whether corruption was found when the database was last opened. */
  mayHaveLostRows: () => boolean;
  /** Checks every key, and resolves when the inconsistent ones have been repaired. */
  scrubAll: () => Promise<void>;
  isClosing: () => boolean;
  /** Receives the exact number of keys with a value when a rebuild completes. */
  onRebuilt: (valueCount: number) => void;
}

/** Maintains the digests of a database across writes, restarts and corruption. */
export class DigestTracker {
  readonly digests: Digests = new Digests();
  readonly #options: DigestTrackerOptions;
  #ready = Promise.resolve();
  /** The scan of the running rebuild. A newer rebuild supersedes an older one by replacing it. */
  #activeScan: IndexScan | undefined;
  #isComplete = false;

  constructor(options: DigestTrackerOptions) {
    this.#options = options;
  }

  /** Resolves when the latest rebuild has ended. Never rejects. */
  get ready(): Promise<void> {
    return this.#ready;
  }

  /** Applies the changes of a commit that has become durable. */
  recordChanges(changes: KeyChange[]): void {
    for (const { before, after } of changes) {
      if (before !== undefined) {
        this.digests.remove(before);
      }
      if (after !== undefined) {
        this.digests.add(after);
      }
    }
  }

  restoreCheckpoint(checkpoint: Uint8Array): void {
    this.digests.restore(checkpoint);
    this.#isComplete = true;
  }

  /** Returns the state to save at shutdown, or undefined if the digests do not cover every key. */
  createCheckpoint(): Uint8Array | undefined {
    return this.#isComplete ? this.digests.serialize() : undefined;
  }

  /**
   * Starts a rebuild in the background, superseding any that is running. No batch may be in flight.
   * Both the scan and the commit could otherwise apply its changes, and XOR would cancel them.
   */
  rebuild(): void {
    this.#ready = this.#rebuild();
  }

  /**
   * Handles a lost row, whose hash is unknown and so cannot be removed from the digests. A running
   * rebuild is left to finish, because its scan skips corrupted rows.
   */
  invalidate(): void {
    if (this.#activeScan === undefined) {
      this.rebuild();
    }
  }

  async #rebuild(): Promise<void> {
    const { scanIndex, mayHaveLostRows, scrubAll, isClosing, onRebuilt } = this.#options;

    // Nothing may be awaited between here and the loop, whose first step takes the snapshot.
    const scan = scanIndex();
    this.#activeScan = scan;
    this.#isComplete = false;
    this.digests.clear();

    const needsScrub = mayHaveLostRows();

    try {
      for await (const headers of scan) {
        if (scan !== this.#activeScan) {
          break;
        }
        for (const header of headers) {
          this.digests.add(header);
        }
      }

      // The index may list values that are lost. Digests that include them would hide the loss
      // from anti-entropy.
      if (needsScrub && scan === this.#activeScan) {
        await scrubAll();
      }

      // A closing store rejects the repairs of the corrupted rows that the scan has skipped. Leave
      // the digests incomplete, so that they are not checkpointed and the next open scans again.
      if (scan === this.#activeScan && !isClosing()) {
        this.#isComplete = true;
        onRebuilt(this.digests.valueCount);
      }
    } catch {
      // The store was closed or a read failed. The digests stay marked as incomplete, so they are
      // not checkpointed, and reopening the database starts another rebuild.
    }

    if (scan === this.#activeScan) {
      this.#activeScan = undefined;
    } else {
      // The successor has cleared the digests, so the callers of this rebuild must wait for it.
      await this.#ready;
    }
  }
}
