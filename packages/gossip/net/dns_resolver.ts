import { ADDRCONFIG } from "node:dns";
import { isIPv6 } from "node:net";
import { performance, Semaphore } from "@dnd/async";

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

/** Resolves a name to all its addresses. The options are those of `dns.lookup`. */
export type Lookup = (
  name: string,
  options: { family: Family; hints: number },
) => Promise<{ address: string }[]>;

/** What the last lookup of a name returned, and when. */
type Outcome = { endedAtMs: number } & ({ addresses: string[] } | { error: string });

/** Resolves DNS names, with a short-lived cache. Only the first packet to a name waits. */
export class DnsResolver {
  readonly #family: Family;
  readonly #lookup: Lookup;
  readonly #outcomes = new Map<string, Outcome>();
  readonly #pendingLookups = new Map<string, Promise<void>>();
  readonly #lookupMutex = new Semaphore(1);
  #waitingCalls = 0;

  /** @param family the addresses that the socket can reach */
  constructor(family: Family, lookup: Lookup) {
    this.#family = family;
    this.#lookup = lookup;
  }

  /**
   * Returns one of a name's addresses, chosen at random. Expired addresses are used while they are
   * refreshed, or a slow name server would make probes time out.
   *
   * @throws {Error} if the name does not resolve, or too many calls are waiting for lookups
   */
  async resolve(name: string): Promise<string> {
    const outcome = this.#outcomes.get(name);
    if (outcome === undefined || "error" in outcome) {
      await this.#waitForLookup(name);
    } else if (performance.now() - outcome.endedAtMs > CACHE_TTL_MS) {
      void this.#refresh(name);
    }

    const addresses = this.#addressesOf(name);
    const address = addresses[Math.floor(Math.random() * addresses.length)];
    if (address === undefined) {
      throw new Error(`Cannot resolve ${name}: ${this.lastError(name) ?? "it has no address"}`);
    }
    return address;
  }

  /** Whether a name last resolved to several addresses of one family, and so to several hosts. */
  hasSeveralHosts(name: string): boolean {
    const addresses = [...new Set(this.#addressesOf(name))];
    const ipv6Count = addresses.filter((address) => isIPv6(address)).length;
    const ipv4Count = addresses.length - ipv6Count;
    return ipv4Count > 1 || ipv6Count > 1;
  }

  /** Returns the error message of a name's last lookup, or `undefined` if it has not failed. */
  lastError(name: string): string | undefined {
    const outcome = this.#outcomes.get(name);
    return outcome && "error" in outcome ? outcome.error : undefined;
  }

  #addressesOf(name: string): string[] {
    const outcome = this.#outcomes.get(name);
    return outcome && "addresses" in outcome ? outcome.addresses : [];
  }

  async #waitForLookup(name: string): Promise<void> {
    if (this.#waitingCalls >= MAX_WAITING_CALLS) {
      throw new Error(`Cannot resolve ${name}: too many lookups are waiting`);
    }

    this.#waitingCalls++;
    await this.#refresh(name);
    this.#waitingCalls--;
  }

  /**
   * Looks a name up, and never rejects. Lookups run one at a time, because each occupies a thread
   * of a small pool that the application's own lookups need too.
   */
  #refresh(name: string): Promise<void> {
    const refresh = async () => {
      const outcome = await this.#lookUp(name);
      if (this.#outcomes.size >= MAX_CACHED_NAMES) {
        this.#outcomes.clear();
      }
      this.#outcomes.set(name, outcome);
      this.#pendingLookups.delete(name);
    };
    return this.#pendingLookups.getOrInsertComputed(name, () => this.#lookupMutex.run(refresh));
  }

  async #lookUp(name: string): Promise<Outcome> {
    // A dual-stack socket cannot reach a family in which the machine has no address.
    const hints = this.#family === 0 ? ADDRCONFIG : 0;
    try {
      const records = await this.#lookup(name, { family: this.#family, hints });
      return { addresses: records.map(({ address }) => address), endedAtMs: performance.now() };
    } catch (error) {
      return { error: (error as Error).message, endedAtMs: performance.now() };
    }
  }
}
