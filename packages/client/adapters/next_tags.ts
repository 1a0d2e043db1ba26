// Revalidating a tag does not search for the entries that carry it. It stores the time of the
// revalidation under a key of the tag, and each read compares that time with the entry's.
//
// A tag has one key for each kind of revalidation, so that marking its entries as stale cannot
// bring back entries that had already expired.
//
// Stored times are those of the cluster. An unstored revalidation has those of this server's clock.
//
// A route handler of Next.js responds without waiting for its revalidations, and only logs their
// failure, so no caller repeats one. Until a revalidation is stored, it is therefore kept in
// memory, where it applies to this server's reads, and is retried.
import { type CallOptions, DndError, hasCode } from "@dnd/api";
import { sleepInBackground } from "@dnd/async";
import type { AdapterClient } from "./adapter_client.ts";
import type { ClockOffset } from "./clock_offset.ts";
import { hashedKey } from "./storage_key.ts";

/** Next.js represents "never expires" as more than a century, so TTLs are capped at a year. */
export const MAX_ENTRY_TTL_MS: number = 365 * 86_400_000;

/** An entry can be stored after a revalidation that applies to it, and must not outlive that. */
const REVALIDATION_TTL_MS = MAX_ENTRY_TTL_MS + 86_400_000;

/**
 * Well below the limit of a batch, so that a healthy cluster answers each request within its
 * timeout, however many tags there are.
 */
const TAGS_PER_REQUEST = 100;

const RETRY_INTERVAL_MS = 250;

/** Bounds the memory that an outage can take. Beyond this, the oldest are not retried. */
const MAX_UNSTORED_REVALIDATIONS = 100_000;

const KINDS = ["stale", "expired"] as const;

/** Whether an entry may be served as it is, served while it is regenerated, or not served. */
export type Freshness = "fresh" | (typeof KINDS)[number];

/** Times are in milliseconds since the Unix epoch. */
interface Revalidation {
  /** Entries created before this time are stale. */
  revalidatedAt: number;
  /** From this time on, those entries must not be served. */
  expiresAt: number;
}

/** The revalidations of Next.js cache tags, shared by all servers of an application. */
export class TagRevalidations {
  readonly #client: AdapterClient;
  readonly #prefix: string;
  readonly #clockOffset: ClockOffset;
  /** The revalidations of this server that the cluster has not acknowledged, by their keys. */
  readonly #unstored = new Map<string, Revalidation>();
  #isRetrying = false;

  constructor(client: AdapterClient, prefix: string, clockOffset: ClockOffset) {
    this.#client = client;
    this.#prefix = prefix;
    this.#clockOffset = clockOffset;
  }

  /**
   * Marks the entries with these tags as stale, and lets them expire after `graceMs`. If that
   * cannot be stored, it rejects, and keeps trying in the background.
   */
  async revalidate(tags: readonly string[], graceMs: number): Promise<void> {
    const kind = graceMs > 0 ? "stale" : "expired";
    const revalidatedAt = now();
    const expiresAt = revalidatedAt + (kind === "stale" ? Math.min(graceMs, MAX_ENTRY_TTL_MS) : 0);
    const revalidation: Revalidation = { revalidatedAt, expiresAt };

    const writes = new Map(tags.map((tag) => [this.#key(kind, tag), revalidation]));
    for (const key of writes.keys()) {
      this.#unstored.set(key, revalidation);
    }

    try {
      await this.#store(writes);
    } catch (error) {
      this.#forgetExcess();
      if (!this.#isRetrying) {
        void this.#retryUntilStored();
      }
      throw error;
    }
  }

  async #store(revalidations: ReadonlyMap<string, Revalidation>): Promise<void> {
    for (const chunk of inChunks([...revalidations])) {
      // Get the time from a fresh response. An older one only bounds it, and could date the
      // revalidation before an entry that another server has just stored.
      await this.#client.entry(this.#key("expired", ""), { r: "one" });
      const offsetMs = this.#clockOffset.ms;

      const writes = chunk.map(async ([key, revalidation]) => {
        // Store the present time. A retry may overwrite another server's later revalidation, and
        // its original time would then bring back the entries from between the two.
        const value: Revalidation = {
          revalidatedAt: now() + offsetMs,
          expiresAt: revalidation.expiresAt + offsetMs,
        };
        await this.#client.put(key, value, { ttlMs: REVALIDATION_TTL_MS });

        if (this.#unstored.get(key) === revalidation) {
          this.#unstored.delete(key);
        }
      });
      await Promise.all(writes);
    }
  }

  async #retryUntilStored(): Promise<void> {
    this.#isRetrying = true;
    while (this.#unstored.size > 0) {
      await sleepInBackground(RETRY_INTERVAL_MS);

      try {
        await this.#store(this.#unstored);
      } catch (error) {
        // Any other error means that the outage continues, which the caller has been told.
        if (hasCode(error, "closed")) {
          this.#unstored.clear();
        }
      }
    }
    this.#isRetrying = false;
  }

  #forgetExcess(): void {
    for (const key of this.#unstored.keys()) {
      if (this.#unstored.size <= MAX_UNSTORED_REVALIDATIONS) {
        return;
      }
      this.#unstored.delete(key);
    }
  }

  /**
   * Checks a stored entry, which has the cluster's time, against the revalidations of its tags. The
   * options apply to each request.
   */
  async freshness(
    { tags, timestamp }: { tags: readonly string[]; timestamp: number },
    options: CallOptions,
  ): Promise<Freshness> {
    let freshness: Freshness = "fresh";
    for await (const revalidation of this.#read(tags, options)) {
      if (revalidation.revalidatedAt <= timestamp) {
        continue;
      }
      // An immediate expiry must hold even if this server's estimate is behind the writer's.
      const clusterNow = now() + this.#clockOffset.ms;
      if (revalidation.expiresAt <= Math.max(clusterNow, revalidation.revalidatedAt)) {
        return "expired";
      }
      freshness = "stale";
    }
    return freshness;
  }

  async *#read(tags: readonly string[], options: CallOptions): AsyncGenerator<Revalidation, void> {
    for (const chunk of inChunks(tags)) {
      const keys = chunk.flatMap((tag) => KINDS.map((kind) => this.#key(kind, tag)));
      // Look in memory first. In the other order, one that is stored meanwhile would be in neither.
      const unstored = keys.flatMap((key) => this.#unstored.get(key) ?? []);
      const offsetMs = this.#clockOffset.ms;
      yield* unstored.map(({ revalidatedAt, expiresAt }) => ({
        revalidatedAt: revalidatedAt + offsetMs,
        expiresAt: expiresAt + offsetMs,
      }));

      const reads = keys.map((key) => ({ op: "get", key }) as const);
      const results = await this.#client.batch<Revalidation>(reads, options);

      for (const { status, item, error } of results) {
        if (error !== undefined && status !== 404) {
          throw new DndError(error.code, error.detail, { status });
        }
        if (item !== undefined) {
          // Of two concurrent writes, the one with the earlier time in its value may have won.
          const revalidatedAt = Math.max(item.value.revalidatedAt, item.modifiedAt);
          yield { ...item.value, revalidatedAt };
        }
      }
    }
  }

  #key(kind: string, tag: string): string {
    return hashedKey(`${this.#prefix}${kind}/`, tag);
  }
}

function* inChunks<Tag>(tags: readonly Tag[]): Generator<Tag[], void> {
  for (let start = 0; start < tags.length; start += TAGS_PER_REQUEST) {
    yield tags.slice(start, start + TAGS_PER_REQUEST);
  }
}

/** The clock that Next.js uses for the timestamps of entries. */
export function now(): number {
  return globalThis.performance.timeOrigin + globalThis.performance.now();
}
