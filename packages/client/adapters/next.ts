/**
 * A cache handler for the `"use cache"` directive of Next.js. All servers of an application share
 * the cache, and it survives restarts. While the cluster is unavailable, every read is a miss.
 *
 * @module
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { type BytesAsText, bytesToText, DndError, type KeyValue, textToBytes } from "@dnd/api";
import { sleepInBackground } from "@dnd/async";
import { toAdapterClient } from "./adapter_client.ts";
import { checkAdapterOptions, checkDuration } from "./adapter_options.ts";
import { StoreCircuitBreaker } from "./circuit_breaker.ts";
import { ClockOffset } from "./clock_offset.ts";
import { MAX_ENTRY_TTL_MS, now, TagRevalidations } from "./next_tags.ts";
import { hashedKey } from "./storage_key.ts";

const DEFAULT_TIMEOUT_MS = 500;

/** Bounds the memory and the connections that writes to a hung node can hold. */
const MAX_WRITES_DURING_OUTAGE = 100;

/** This `revalidate` value makes Next.js serve an entry and regenerate it in the background. */
const REVALIDATE_NOW = -1;

/** The duration that means "forever" in Next.js. Unlike `Infinity`, JSON can represent it. */
const FOREVER_SECONDS = 0xfffffffe;

/** Options for {@linkcode nextCache}. */
export interface NextCacheOptions {
  /** A client or an embedded node. */
  client: KeyValue;
  /** The prefix of every key that the handler stores. Default: `next/`. */
  prefix?: string | undefined;
  /** How long a page waits for each request to the cluster, in milliseconds. Default: 500. */
  timeoutMs?: number | undefined;
  /** Receives the first error of an outage, and every other failure. Default: logs a warning. */
  onError?: ((error: unknown) => void) | undefined;
}

/**
 * The `CacheEntry` type of Next.js. `timestamp` is in milliseconds since the Unix epoch, and
 * `stale`, `expire` and `revalidate` are durations in seconds.
 */
export interface NextCacheEntry {
  value: ReadableStream<Uint8Array>;
  tags: string[];
  stale: number;
  timestamp: number;
  expire: number;
  revalidate: number;
}

/** The `CacheHandler` interface of Next.js 16, and `CacheHandlerV2` of Next.js 15. */
export interface NextCache {
  get(key: string, softTags: string[]): Promise<NextCacheEntry | undefined>;
  set(key: string, pendingEntry: Promise<NextCacheEntry>): Promise<void>;
  refreshTags(): Promise<void>;
  getExpiration(...tags: string[] | [string[]]): Promise<number>;
  updateTags(tags: string[], durations?: { expire?: number }): Promise<void>;
  /** Next.js 15 calls this instead of `updateTags()`. */
  expireTags(...tags: string[]): Promise<void>;
}

type StoredEntry = Omit<NextCacheEntry, "value"> & BytesAsText;

/**
 * Creates a cache handler for Next.js 16 or 15.5. Only `updateTags()` and `expireTags()` reject,
 * because other servers keep outdated pages until a revalidation is stored. The handler retries it
 * for as long as the process runs.
 *
 * @example
 * ```ts
 * // cache.mjs, whose absolute path is `cacheHandlers.default` in the configuration of Next.js
 * export default nextCache({ client: createClient({ urls: ["http://10.0.0.7:6080"] }) });
 * ```
 */
export function nextCache(options: NextCacheOptions): NextCache {
  checkAdapterOptions("nextCache()", options, { timeoutMs: "a number", onError: "a function" });
  const client = toAdapterClient(options.client);
  const { prefix = "next/", timeoutMs = DEFAULT_TIMEOUT_MS, onError = warn } = options;
  checkDuration("timeoutMs", timeoutMs, "nextCache()");
  const entryKey = (key: string) => hashedKey(`${prefix}entry/`, key);
  const clockOffset = new ClockOffset(client, now);
  const revalidations = new TagRevalidations(client, prefix, clockOffset);
  const breaker = new StoreCircuitBreaker(() => client.entry(entryKey(""), { timeoutMs }));
  const pendingSets = new Map<string, Promise<void>>();
  let activeWrites = 0;

  // Within a prerender, Next.js takes any use of `fetch`, `Date.now()` or `Math.random()` as a sign
  // that the page is dynamic. So the handler runs in the context in which it was loaded.
  const outsideRender = AsyncLocalStorage.snapshot();

  async function get(key: string, softTags: string[]): Promise<NextCacheEntry | undefined> {
    // Next.js requires a read to wait for a write of the same key that is in progress.
    await pendingSets.get(key);
    if (breaker.isOpen) {
      return undefined;
    }

    try {
      return await readEntry(key, softTags);
    } catch (error) {
      report(error);
      breaker.recordFailure(error);
      return undefined;
    }
  }

  async function readEntry(key: string, softTags: string[]): Promise<NextCacheEntry | undefined> {
    const stored = (await client.entry<StoredEntry>(entryKey(key), { timeoutMs }))?.value;
    if (stored === undefined) {
      return undefined;
    }

    const { encoding, value, ...metadata } = stored;
    const tags = [...metadata.tags, ...softTags];
    const freshness = await revalidations.freshness({ ...metadata, tags }, { timeoutMs });
    if (freshness === "expired") {
      return undefined;
    }

    return {
      ...metadata,
      timestamp: metadata.timestamp - clockOffset.ms,
      revalidate: freshness === "stale" ? REVALIDATE_NOW : metadata.revalidate,
      value: new Blob([textToBytes({ encoding, value })]).stream(),
    };
  }

  async function set(key: string, pendingEntry: Promise<NextCacheEntry>): Promise<void> {
    // Next.js reports a failed render itself, and a partial result must not be cached.
    const stored = await pendingEntry.then(toStoredEntry).catch(() => undefined);
    if (stored === undefined || stored.expire <= 0) {
      return;
    }
    if (breaker.isOpen && activeWrites >= MAX_WRITES_DURING_OUTAGE) {
      return;
    }

    // The page stops waiting after the timeout, but the write is not cancelled. A busy process,
    // such as a build, can exceed the timeout although the cluster is healthy, and should still
    // fill the cache.
    const write = writeEntry(key, stored);
    if (!breaker.isOpen) {
      await Promise.race([write, sleepInBackground(timeoutMs)]);
    }
  }

  async function writeEntry(key: string, stored: StoredEntry): Promise<void> {
    const ttlMs = Math.min(Math.ceil(stored.expire * 1000), MAX_ENTRY_TTL_MS);

    activeWrites++;
    try {
      const timestamp = stored.timestamp + (await clockOffset.measure(entryKey("")));
      await client.put(entryKey(key), { ...stored, timestamp }, { ttlMs });
    } catch (error) {
      report(error);
      // The previous entry would be served as stale until it expires, and never be replaced.
      if (error instanceof DndError && error.status === 413) {
        await client.delete(entryKey(key)).catch(report);
      }
    } finally {
      activeWrites--;
    }
  }

  function report(error: unknown): void {
    if (!breaker.isOpen) {
      onError(error);
    }
  }

  return {
    get: (key, softTags = []) => outsideRender(get, key, softTags),

    async set(key, pendingEntry) {
      const pendingSet = outsideRender(set, key, pendingEntry);
      pendingSets.set(key, pendingSet);
      await pendingSet;

      if (pendingSets.get(key) === pendingSet) {
        pendingSets.delete(key);
      }
    },

    updateTags(tags, durations) {
      // Without durations, tagged entries expire at once. With them, they become stale first.
      const graceSeconds = durations === undefined ? 0 : (durations.expire ?? Infinity);
      return outsideRender(() => revalidations.revalidate(tags, graceSeconds * 1000));
    },

    expireTags: (...tags) => outsideRender(() => revalidations.revalidate(tags, 0)),

    // Every `get()` reads the tags from the cluster, so there is no local state to refresh.
    refreshTags: async () => undefined,

    // Infinity tells Next.js to pass the soft tags to `get()` instead of checking them itself.
    getExpiration: async () => Infinity,
  };
}

async function toStoredEntry({ value, ...metadata }: NextCacheEntry): Promise<StoredEntry> {
  const bytes = new Uint8Array(await new Response(value).arrayBuffer());

  for (const duration of ["stale", "revalidate", "expire"] as const) {
    if (metadata[duration] === Infinity) {
      metadata[duration] = FOREVER_SECONDS;
    }
  }
  return { ...metadata, ...bytesToText(bytes) };
}

function warn(error: unknown): void {
  console.warn(`The dnd cache handler failed: ${String(error)}`);
}
