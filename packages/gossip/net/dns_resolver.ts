import { ADDRCONFIG } from "node:dns";
import { lookup } from "node:dns/promises";
import { isIPv6 } from "node:net";

/** Short, because a name's addresses change whenever a container restarts. */
const CACHE_TTL_MS = 10_000;
const MAX_CACHED_NAMES = 1_000;

/**
 * Each packet to an unresolved name waits for the lookup. Remote senders can supply such names, so
 * without a limit, a slow name server would let the waiting packets fill the memory.
 */
const MAX_WAITING_CALLS = 1_000;

/** As in `dns.lookup`, 0 means both IPv4 and IPv6. */
type Family = 0 | 4 | 6;

/** The part of `dns.lookup` that the resolver uses. */
export type Lookup = (
  name: string,
  options: { all: true; family: Family; hints: number },
) => Promise<{ address: string }[]>;

interface CacheEntry {
  readonly requestedAtMs: number;
  readonly lookup: Promise<string[]>;

  /** The result of `lookup`, once it has resolved. */
  addresses?: string[];
}

/** Resolves DNS names, with a short-lived cache. */
export class DnsResolver {
  readonly #family: Family;
  readonly #lookup: Lookup;
  readonly #cache = new Map<string, CacheEntry>();
  readonly #errors = new Map<string, string>();
  #lookupQueue: Promise<unknown> = Promise.resolve();
  #waitingCalls = 0;

  /** @param family the addresses that the socket can reach */
  constructor(family: Family, lookupName: Lookup = lookup) {
    this.#family = family;
    this.#lookup = lookupName;
  }

  /**
   * Returns one of a name's addresses, chosen at random.
   *
   * @throws {Error} if the name does not resolve, or too many calls are waiting for lookups
   */
  async resolve(name: string): Promise<string> {
    const isResolved = this.#freshEntry(name)?.addresses !== undefined;
    if (!isResolved && this.#waitingCalls >= MAX_WAITING_CALLS) {
      throw new Error(`Cannot resolve ${name}: too many lookups are waiting`);
    }
    const entry = this.#freshEntry(name) ?? this.#addEntry(name);

    this.#waitingCalls++;
    try {
      const addresses = await entry.lookup;
      entry.addresses = addresses;
      this.#errors.delete(name);
      return addresses[Math.floor(Math.random() * addresses.length)] ?? "";
    } catch (error) {
      this.#cache.delete(name);
      this.#recordError(name, error);
      throw error;
    } finally {
      this.#waitingCalls--;
    }
  }

  /** Whether a name last resolved to several addresses of one family, and so to several hosts. */
  hasSeveralHosts(name: string): boolean {
    const addresses = [...new Set(this.#cache.get(name)?.addresses)];
    const ipv6Count = addresses.filter((address) => isIPv6(address)).length;
    const ipv4Count = addresses.length - ipv6Count;
    return ipv4Count > 1 || ipv6Count > 1;
  }

  /** Returns the error message of a name's last lookup, or `undefined` if it has not failed. */
  lastError(name: string): string | undefined {
    return this.#errors.get(name);
  }

  #freshEntry(name: string): CacheEntry | undefined {
    const cached = this.#cache.get(name);
    const isFresh =
      cached !== undefined && performance.now() - cached.requestedAtMs <= CACHE_TTL_MS;
    return isFresh ? cached : undefined;
  }

  #addEntry(name: string): CacheEntry {
    if (this.#cache.size >= MAX_CACHED_NAMES) {
      this.#cache.clear();
    }
    const entry = { requestedAtMs: performance.now(), lookup: this.#enqueueLookup(name) };
    this.#cache.set(name, entry);
    return entry;
  }

  /**
   * Lookups run one at a time. Each occupies a thread of libuv's small pool, so an unresponsive
   * name server could otherwise block all file I/O.
   */
  async #enqueueLookup(name: string): Promise<string[]> {
    // A dual-stack socket cannot reach a family in which the machine has no address.
    const hints = this.#family === 0 ? ADDRCONFIG : 0;
    const result = this.#lookupQueue.then(() =>
      this.#lookup(name, { all: true, family: this.#family, hints }),
    );
    // The caller receives the error through `result`; the queue only needs to move on.
    this.#lookupQueue = result.catch(() => undefined);

    const records = await result;
    return records.map(({ address }) => address);
  }

  #recordError(name: string, error: unknown): void {
    if (this.#errors.size >= MAX_CACHED_NAMES) {
      this.#errors.clear();
    }
    this.#errors.set(name, error instanceof Error ? error.message : String(error));
  }
}
