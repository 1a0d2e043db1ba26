// `transact()`, for the HTTP client and the embedded node: optimistic concurrency control (Kung and
// Robinson, 1981). The caller's function reads without locks, and its writes are only collected.
// One transaction then checks the version of each key that was read, and applies the writes.
//
// Until that check, the function may have seen values that never existed together. So a function
// that throws, or writes nothing, is checked as well, before its caller learns what it has done.
//
// A range has no version to check, so a key that the caller names, its *guard*, stands for it. A
// list alone can show part of a transaction. But a read of a guard that such a transaction has
// already changed waits for its end, and a read of the older guard fails the check.
import {
  atIndex,
  DndError,
  type EntriesOptions,
  hasCode,
  invalidArgument,
  type Item,
  type KeyValue,
  rethrowUnapplied,
  type Transaction,
  type TransactionOperation,
  type TransactionOptions,
  type TransactOptions,
} from "@dnd/api";
import {
  type Attempt,
  type AttemptResult,
  mustTakeTurn,
  readLevelOf,
  retryOnConflict,
} from "./retry.ts";
import type { RawItem } from "./own_writes.ts";
import { Workspace } from "./workspace.ts";

type Store = Pick<KeyValue, "entry" | "transaction"> & {
  entries<T>(options: EntriesOptions): AsyncIterable<Item<T>>;
};

/** What keys had at one moment. */
type Snapshot = ReadonlyMap<string, RawItem | undefined>;

/** Calls a function, and commits its writes, until no key that it has read has changed. */
export function runTransact<R>(
  store: Store,
  fn: (tx: Transaction) => R | Promise<R>,
  options: TransactOptions & { timeoutMs: number },
): Promise<R> {
  const { w, timeoutMs, signal, onConflict } = options;
  const r = readLevelOf({ w });
  // A function that only reads would rarely find several busy keys unchanged. Its next attempt
  // therefore gets the same keys from one transaction, which leaves nothing to check.
  let snapshotKeys: string[] = [];

  async function attemptOnce(attempt: Attempt): Promise<AttemptResult<R>> {
    const { callOptions, awaitCaller } = attempt;
    const snapshot = await readSnapshot(store, snapshotKeys, attempt);
    const workspace = new Workspace({
      read: async (key) =>
        snapshot.has(key)
          ? snapshot.get(key)
          : store
              .entry<Uint8Array>(key, { r, raw: true, ...callOptions() })
              .catch(rethrowUnapplied),
      async *list(range) {
        try {
          for await (const item of store.entries<Uint8Array>({
            ...range,
            r,
            raw: true,
            ...callOptions(),
          })) {
            // This ends a long list once the time is up, as the timeout of `entries` is for a page.
            callOptions();
            yield item;
          }
        } catch (error) {
          rethrowUnapplied(error);
        }
      },
    });

    const outcome = await awaitCaller(() => workspace.run(fn)).finally(() => workspace.close());
    if (outcome.status === "fulfilled" && workspace.abandonedKey !== undefined) {
      throw invalidArgument(
        "Cannot run the transaction: its function has returned while it was still using " +
          `${JSON.stringify(workspace.abandonedKey)}, so an await is missing. Nothing was ` +
          "written. Replace forEach(async ...) by for...of, or by await Promise.all()",
      );
    }
    const hasWrites = outcome.status === "fulfilled" && workspace.writes.length > 0;
    const writes = hasWrites ? [...workspace.writes, ...workspace.guardWrites()] : [];
    const keys = [...workspace.versions.keys()];
    snapshotKeys = hasWrites ? [] : keys;

    const wereReadTogether = keys.length <= 1 || keys.every((key) => snapshot.has(key));
    if (hasWrites || workspace.hasListed || !wereReadTogether) {
      const writtenKeys = new Set(writes.map(({ key }) => key));
      const findBusyKey = () =>
        keys.find((key) => writtenKeys.has(key) && mustTakeTurn(store, key));
      // A first attempt learns its keys only now. It must not overtake those that wait for a turn.
      const key =
        (attempt.hasTurn ? undefined : findBusyKey()) ??
        (await commit(store, workspace.versions, writes, { w, ...callOptions() }));
      if (key !== undefined) {
        return { kind: "conflict", key, turnKey: writtenKeys.has(key) ? key : findBusyKey() };
      }
    }

    if (outcome.status === "rejected") {
      throw outcome.reason;
    }
    return { kind: "done", value: outcome.value };
  }

  const action = "run the transaction";
  return retryOnConflict({ store, action, timeoutMs, signal, onConflict }, attemptOnce);
}

/** Returns no key if their values are too large for one response. */
async function readSnapshot(
  store: Store,
  keys: readonly string[],
  { callOptions }: Attempt,
): Promise<Snapshot> {
  if (keys.length === 0) {
    return new Map();
  }

  try {
    const reads = keys.map((key) => ({ op: "get", key }) as const);
    const results = await store.transaction<Uint8Array>(reads, { raw: true, ...callOptions() });
    return new Map(keys.map((key, index) => [key, results[index]?.item]));
  } catch (error) {
    if (hasCode(error, "body-too-large")) {
      return new Map();
    }
    throw error;
  }
}

/** Applies the writes if the keys have these versions. Otherwise returns a key that has changed. */
async function commit(
  store: Store,
  versions: ReadonlyMap<string, Item["version"] | null>,
  writes: readonly TransactionOperation[],
  options: TransactionOptions,
): Promise<string | undefined> {
  // The checks come first, so a write fails only if the reads that led to it were consistent.
  const checks = Array.from(versions, ([key, ifMatch]) => ({ op: "check", key, ifMatch }) as const);
  try {
    await store.transaction([...checks, ...writes], options);
    return undefined;
  } catch (error) {
    // If the writes may have been applied, the function must not be called again.
    if (
      !(error instanceof DndError) ||
      error.index === undefined ||
      error.outcome !== "not-applied"
    ) {
      throw error;
    }
    const check = checks[error.index];
    if (check === undefined) {
      throw atIndex(error, error.index - checks.length, error.key);
    }
    if (error.code === "precondition-failed") {
      return check.key;
    }
    throw new DndError(error.code, error.message, { ...error, index: undefined });
  }
}
