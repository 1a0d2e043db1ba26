// The intents of transactions that this replica has (paxos/transaction.ts). Every read and write
// must look for one, so they are kept in memory. The registers on disk remain the truth: the table
// follows the store's commits, whether an Accept or a repair has caused them.
//
// After a start, a scan of the registers fills the table. Until that has ended, the register of
// each key is read instead, so that the node need not wait for it.
import { performance } from "@dnd/async";
import { type Entry, isInternalKey, type KeyLock, type Intent, ownerOf } from "@dnd/protocol";
import type { VersionedMap } from "@dnd/store";
import { isProposalKey, intentIn, proposalKey } from "../paxos/registers.ts";
import { isPending } from "../paxos/transaction.ts";

export interface HeldIntent {
  intent: Intent;
  ballot: string;
  /** When this process learned of it, by the monotonic clock. */
  since: number;
}

export class IntentTable {
  readonly #reader: VersionedMap["reader"];
  readonly #held = new Map<string, HeldIntent>();
  #isLoaded = false;

  constructor(map: VersionedMap) {
    this.#reader = map.reader;
    map.on("change", (entries) => {
      for (const entry of entries) {
        if (isProposalKey(entry.key)) {
          this.#record(entry);
        }
      }
    });
  }

  get isLoaded(): boolean {
    return this.#isLoaded;
  }

  /** The intents by their keys. */
  get held(): ReadonlyMap<string, HeldIntent> {
    return this.#held;
  }

  /** For how long this replica has had its oldest intent, in milliseconds. 0 if it has none. */
  get oldestAgeMs(): number {
    const [oldest] = this.#held.values();
    return oldest === undefined ? 0 : performance.now() - oldest.since;
  }

  /** Finds the intents from before the start. Some may have been replaced meanwhile. */
  async load(signal?: AbortSignal): Promise<void> {
    for await (const page of this.#reader.scanInternalEntries()) {
      signal?.throwIfAborted();
      page.filter(({ key }) => isProposalKey(key)).forEach((register) => this.#record(register));
    }
    this.#isLoaded = true;
  }

  /** Forgets an intent if its register has gone or changed without a commit, as by a purge. */
  async verify(key: string): Promise<void> {
    const held = this.#held.get(key);
    const register = await this.#reader.read(proposalKey(key), "header");
    if (this.#held.get(key) === held && register?.version !== held?.ballot) {
      this.#held.delete(key);
    }
  }

  /** Whether {@linkcode findPending} could find anything for a key. */
  mayHave(key: string): boolean {
    return this.#isLoaded ? this.#held.size > 0 && this.#held.has(key) : !isInternalKey(key);
  }

  /**
   * Returns the intents of the keys that are pending. Call it after reading or storing their
   * entries.
   *
   * @param onUnreadable receives the keys for which this cannot be told. Default: the call fails.
   */
  async findPending(keys: string[], onUnreadable?: (key: string) => void): Promise<KeyLock[]> {
    const onUnreadableRow = onUnreadable && ((key: string) => onUnreadable(ownerOf(key)));
    const intents = this.#isLoaded
      ? keys.map((key) => this.#held.get(key)?.intent)
      : (await this.#reader.readAll(keys.map(proposalKey), "entry", onUnreadableRow)).map(
          (register) => register && intentIn(register),
        );

    const found = keys.flatMap((key, at) => (intents[at] ? [{ key, lock: intents[at] }] : []));
    const intentKeys = found.map(({ key }) => key);
    const headers = await this.#reader.readAll(intentKeys, "header", onUnreadable);
    return found.filter(({ lock }, at) => isPending(lock, headers[at]?.version));
  }

  #record(register: Entry): void {
    const intent = intentIn(register);
    if (intent === undefined && this.#held.size === 0) {
      return;
    }

    const key = ownerOf(register.key);
    if (register.version > (this.#held.get(key)?.ballot ?? "")) {
      // Delete it first, which keeps the intents in the order of their age.
      this.#held.delete(key);
      if (intent !== undefined) {
        this.#held.set(key, { intent, ballot: register.version, since: performance.now() });
      }
    }
  }
}
