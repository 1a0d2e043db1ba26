import type { Mutant } from "./mutant.ts";

const CACHE = "store/storage/cache/record_cache.ts";
const SCANNER = "store/storage/index_scanner.ts";

/** Bugs by which the cache would change an answer. */
export const CACHE_MUTANTS: Record<string, Mutant> = {
  // A miss in a complete partition
  "cache: a partition stays complete after an eviction": {
    file: "store/storage/cache/item_map.ts",
    original: "this.#onHeaderLost(this.#partitionAt(address));",
    replacement: "",
    caughtBy: "cache-overflow",
  },
  "cache: a partition stays complete after a commit has left a header out": {
    file: CACHE,
    original: "} else { this.#markIncomplete(partitionOf(key)); }",
    replacement: "}",
    caughtBy: "cache-overflow",
  },
  "cache: a key is served while it is being written": {
    file: CACHE,
    original: "this.#pending.has(key) ? undefined : this.#lookUp(key, form)",
    replacement: "this.#lookUp(key, form)",
    caughtBy: "cache-during-write",
  },

  // A scan that is older than a commit
  "cache: a scan adds the row of a key that has changed": {
    file: CACHE,
    original: "!scan.changedKeys.has(header.key)",
    replacement: "true",
    caughtBy: "cache-purge-after-scan",
  },
  "cache: a scan ignores the commit that is running when it begins": {
    file: CACHE,
    original: "new Set(this.#pending.keys())",
    replacement: "new Set()",
    caughtBy: "cache-purge-before-scan",
  },
  "cache: a failed scan makes its partition complete": {
    file: "store/storage/cache/cache_loader.ts",
    original: "cache.endScan({ isComplete });",
    replacement: "cache.endScan({ isComplete: true });",
    caughtBy: "cache-failed-scan",
  },

  // A scan from which damage hides rows
  "cache: a scan is not compared with the digests": {
    file: SCANNER,
    original: "return await this.#verify(scanned, epoch);",
    replacement: "return true;",
    caughtBy: "cache-hidden-row",
  },
  "cache: a scan takes a commit for damage": {
    file: SCANNER,
    original: "changes.forEach((change) => scanned.recordChange(change));",
    replacement: "",
    caughtBy: "cache-purge-after-scan",
  },

  // A value and its header
  "cache: a value joins the header of another version": {
    file: CACHE,
    original: "header?.version === version && hasValue(header)",
    replacement: "hasValue(header)",
    caughtBy: "cache-outdated-value-row",
  },
  "cache: a value that disagrees with its header gets no repair": {
    file: "store/storage/record_reader.ts",
    original: "agreesWithIndex = fillCache(found);",
    replacement: "agreesWithIndex = fillCache(found) || true;",
    caughtBy: "cache-outdated-value-row",
  },
  "cache: a header comes from a value row": {
    file: CACHE,
    original: "{ header: headerOf(entry), isIndexed: false }",
    replacement: "{ header: headerOf(entry), isIndexed: true }",
    caughtBy: "cache-header-from-index",
  },
};
