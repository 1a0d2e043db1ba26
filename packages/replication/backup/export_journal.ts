// An export lists the keys page by page, so it can have one key from before a transaction and
// another from after it. It therefore ends with *corrections*: newer states of the keys that
// transactions have written meanwhile. The journal (journal.ts) leads to them in three steps:
//
//  1. Before the list, note the versions that the journal has. Reading it settles its transactions,
//     so the list has those versions or later ones.
//  2. After the list, read the journal again. A key with a newer version is *changed*. The list
//     shows no transaction that has written any other key, because a transaction is decided before
//     a key shows it. A long export repeats this step, because a journal has a limited span.
//  3. Read the changed keys again. That may show still later transactions in part, which
//     roll_forward.ts completes from the journal, as it does for a snapshot.
//
// The three steps read the same journal, unless the export is long. Beginning one costs a pin and a
// scan of all records, however few keys the export has.
//
// The entries of step 2 cannot serve as the corrections. The list may have a later write or delete
// of their keys, and to know that, the export would have to remember every key that it has listed.
import type { Decision, Entry, JournalPage } from "@dnd/protocol";
import {
  assertInvariant,
  ballotOf,
  compareVersions,
  isLive,
  versionTime,
} from "@dnd/store/replica";
import type { NodeContext } from "../context.ts";
import { StrictReplicas } from "../coordinator/strict_replicas.ts";
import { entriesOf } from "../paxos/transaction.ts";
import { toClientEntry, toEntry } from "../replica/replica.ts";
import { beginJournal, type EndedRecords, JOURNAL_SPAN_MS, readPages } from "./journal.ts";
import { rollForward } from "./roll_forward.ts";

const FOLLOW_INTERVAL_MS = JOURNAL_SPAN_MS / 5;

/** How many keys are read concurrently, which bounds the memory for their values. */
const KEYS_PER_READ_GROUP = 64;

export interface ExportJournalOptions {
  /** Only the keys with this prefix are corrected. */
  prefix: string;
  signal: AbortSignal;
}

/** The start of a journal. Each reading has the transactions from then until that reading. */
interface Start {
  startedAt: number;
  ended: EndedRecords;
}

/** Finds the corrections of one export. Its methods throw as `readPages` does. */
export class ExportJournal {
  readonly #context: NodeContext;
  readonly #options: ExportJournalOptions;
  /** For each key that transactions have written, the newest version that is accounted for. */
  readonly #versions = new Map<string, string>();
  readonly #changedKeys = new Set<string>();
  #start: Start | undefined;

  constructor(context: NodeContext, options: ExportJournalOptions) {
    this.#context = context;
    this.#options = options;
  }

  /** Call it before the first page of the list, and then between its pages. */
  async follow(): Promise<void> {
    const earlier = this.#start;
    if (earlier === undefined) {
      this.#start = await this.#begin();
      await this.#noteChanges(this.#start);
      this.#changedKeys.clear();
    } else if (this.#context.map.clock.now() - earlier.startedAt > FOLLOW_INTERVAL_MS) {
      // Begin the next journal first, or a transaction could end between the two.
      this.#start = await this.#begin();
      await this.#noteChanges(earlier).finally(() => earlier.ended[Symbol.dispose]());
    }
  }

  /**
   * Yields the corrections, after the last page of the list. Each replaces all earlier states of
   * its key. One without a value says that the key is absent.
   */
  async *corrections(): AsyncGenerator<Entry, void> {
    const start = this.#start;
    assertInvariant(start !== undefined, "an export follows the journal before it lists");
    await this.#noteChanges(start);
    if (this.#changedKeys.size === 0) {
      return;
    }

    yield* this.#readChangedKeys();

    // A replica that has missed the end of a transaction lists it for longer than the others do, so
    // a late reading can be the first to have an old one. The list has its entries or later ones.
    const oldest = start.startedAt - JOURNAL_SPAN_MS / 2;
    const isRecent = ({ version }: Entry) => versionTime(ballotOf(version)) >= oldest;
    const missing: Entry[] = [];
    await rollForward(
      {
        versionsOf: async (keys) => keys.map((key) => this.#versions.get(key)),
        write: async (entries) => entries.filter(isRecent).forEach((entry) => missing.push(entry)),
      },
      () => this.#read(start),
    );
    yield* missing.map((entry) => this.#toCorrection(entry));
  }

  [Symbol.dispose](): void {
    this.#start?.ended[Symbol.dispose]();
  }

  async #begin(): Promise<Start> {
    const startedAt = Math.floor(this.#context.map.clock.now());
    return { startedAt, ended: await beginJournal(this.#context) };
  }

  /** Yields a journal without the keys that lack the prefix. */
  async *#read(start: Start): AsyncGenerator<JournalPage, void> {
    const { prefix, signal } = this.#options;
    const options = { ...start, r: "quorum", isPartial: false, signal } as const;
    const narrow = ({ keys }: Decision) => ({
      keys: keys.filter(({ key }) => key.startsWith(prefix)),
    });

    for await (const page of readPages(this.#context, options)) {
      yield { ...page, decisions: page.decisions.map(narrow) };
    }
  }

  async #noteChanges(start: Start): Promise<void> {
    for await (const { decisions } of this.#read(start)) {
      for (const { key, version } of decisions.flatMap(entriesOf)) {
        if (compareVersions(version, this.#versions.get(key) ?? "") > 0) {
          this.#versions.set(key, version);
          this.#changedKeys.add(key);
        }
      }
    }
  }

  /** Unlike a list, a lookup has the version of a tombstone, which may be that of a transaction. */
  async *#readChangedKeys(): AsyncGenerator<Entry, void> {
    const { signal } = this.#options;
    const unread = [...this.#changedKeys];

    while (unread.length > 0) {
      const keys = unread.splice(-KEYS_PER_READ_GROUP);
      const replicas = new StrictReplicas(this.#context, { level: "quorum", signal });
      const found = await Promise.all(keys.map((key) => replicas.lookUp(key, "value")));

      for (const [position, key] of keys.entries()) {
        const record = found[position]?.record;
        // A key has no record once its tombstone has been purged.
        const entry = record ? toEntry(record) : { key, version: this.#versions.get(key) ?? "" };
        this.#versions.set(key, entry.version);
        yield this.#toCorrection(entry);
      }
    }
  }

  #toCorrection(entry: Entry): Entry {
    const { key, version } = entry;
    return toClientEntry(isLive(entry, this.#context.map.clock.now()) ? entry : { key, version });
  }
}
