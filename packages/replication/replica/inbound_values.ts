// The values that are on their way to this node.
//
// A replica that has missed writes gets them from all sides at once: from the hints of every
// coordinator, from the repair sessions of its peers, and from its own. On a narrow link, each
// would send the same values side by side. So each first *offers* them, and the first offer of a
// key *claims* it. No guarantee depends on claims: one that is lost or ignored only costs a second
// transfer.
import { performance } from "@dnd/async";
import type { KeyVersion, Messages } from "@dnd/protocol";
import type { VersionedMap } from "@dnd/store";
import { compareVersions } from "@dnd/store/replica";

/** A claim ends after this long unless it is renewed, because its sender may have failed. */
export const CLAIM_MS = 6_000;

/** Bounds the memory that faulty peers can take. Further offers are accepted without a claim. */
const MAX_CLAIMS = 10_000;

export class InboundValues {
  readonly #map: VersionedMap;
  /** When the claim of each key was last renewed. */
  readonly #claims = new Map<string, number>();

  constructor(map: VersionedMap) {
    this.#map = map;
  }

  /** Handles the `Offer` RPC, and the offers that precede this node's own fetches. */
  async offer({
    versions,
    renewedKeys,
  }: Messages["OfferRequest"]): Promise<Messages["OfferResponse"]> {
    const now = performance.now();
    for (const key of renewedKeys.filter((renewed) => this.#claims.has(renewed))) {
      this.#claims.set(key, now);
    }
    this.#dropExpired();

    // Claim the keys before reading their versions. Otherwise a value that arrives during the read
    // could look both missing and unclaimed, and would be requested again.
    const free = versions.filter(({ key }) => !this.#claims.has(key));
    const keys = free.map(({ key }) => key);
    for (const key of keys.slice(0, MAX_CLAIMS - this.#claims.size)) {
      this.#claims.set(key, now);
    }

    // Treat an unreadable key as absent. The attempt to store its value then reports the failure.
    const headers = await this.#map.reader.readAll(keys, "header", () => {});
    const stored = free.filter(
      ({ version }, index) => compareVersions(version, headers[index]?.version ?? "") <= 0,
    );
    this.release(stored.map(({ key }) => key));

    const positionsOf = (subset: KeyVersion[]) => {
      const members = new Set(subset);
      return versions.flatMap((version, position) => (members.has(version) ? position : []));
    };
    const unwanted = new Set(stored);
    const wanted = free.filter((version) => !unwanted.has(version));
    return { stored: positionsOf(stored), wanted: positionsOf(wanted) };
  }

  /** Ends the claims of values that have been stored or refused. */
  release(keys: readonly string[]): void {
    keys.forEach((key) => this.#claims.delete(key));
  }

  #dropExpired(): void {
    const now = performance.now();
    for (const [key, renewedAt] of this.#claims) {
      if (now - renewedAt > CLAIM_MS) {
        this.#claims.delete(key);
      }
    }
  }
}
