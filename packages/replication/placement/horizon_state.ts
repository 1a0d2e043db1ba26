// What the members agree on about purging tombstones (see horizon/purge_horizon.ts). It is part of
// the routing table, so it is saved, and a node that lacks it finds out from the next response of
// any peer, before it uses that response.
import type { Messages } from "@dnd/protocol";
import { HOUR_MS } from "@dnd/store/replica";

/** A member that was removed automatically, and may still return with its data. */
export type HorizonHold = Messages["HorizonHold"];

/** Beyond this, the oldest holds are dropped, and their members are quarantined if they return. */
const MAX_HOLDS = 256;

/** How far the horizon trails each `repairedAt`, to allow for writes in flight and clock skew. */
export const HORIZON_MARGIN_MS: number = HOUR_MS;

/** The lowest `repairedAt` of a store that is not outdated. A horizon of 0 stands for none. */
export function requiredRepairedAt(horizon: number): number {
  return horizon === 0 ? 0 : horizon + HORIZON_MARGIN_MS;
}

/**
 * The purge horizon and its holds, as a state-based CRDT: the later horizon of the higher
 * generation wins, and so does the later hold of each member.
 */
export class HorizonState {
  #generation = 0;
  #time = 0;
  #holds: readonly HorizonHold[] = [];

  /** In milliseconds since the Unix epoch, or 0 before the first horizon. */
  get time(): number {
    return this.#time;
  }

  /** How often a horizon has been withdrawn, because most clocks were ahead when it was set. */
  get generation(): number {
    return this.#generation;
  }

  /**
   * The holds, latest first. A released hold is kept until the horizon passes it, or a merge with a
   * peer's unreleased replica would bring it back.
   */
  get holds(): readonly HorizonHold[] {
    return this.#holds;
  }

  /** This state as lines of text, which are hashed into the routing table's digest. */
  get digestLines(): string[] {
    const lines = this.#holds.map((hold) => `${hold.memberId} ${hold.sinceMs} ${hold.isReleased}`);
    const isInitial = this.#generation === 0 && this.#time === 0;
    return isInitial ? lines : [`${this.#generation} ${this.#time}`, ...lines];
  }

  /** Returns whether this state has changed. */
  merge({ generation = 0, timeMs = 0, holds = [] }: Partial<Messages["PurgeHorizon"]>): boolean {
    const before = this.digestLines.join();
    if (generation > this.#generation || (generation === this.#generation && timeMs > this.#time)) {
      this.#generation = generation;
      this.#time = timeMs;
    }

    const latest = new Map<string, HorizonHold>();
    for (const hold of [...this.#holds, ...holds].sort(latestFirst)) {
      if (!latest.has(hold.memberId) && hold.sinceMs >= this.#time) {
        latest.set(hold.memberId, hold);
      }
    }
    this.#holds = [...latest.values()].slice(0, MAX_HOLDS);
    return this.digestLines.join() !== before;
  }

  toMessage(): Messages["PurgeHorizon"] {
    return { generation: this.#generation, timeMs: this.#time, holds: [...this.#holds] };
  }
}

function latestFirst(a: HorizonHold, b: HorizonHold): number {
  return (
    b.sinceMs - a.sinceMs ||
    Number(b.isReleased) - Number(a.isReleased) ||
    (a.memberId < b.memberId ? -1 : 1)
  );
}
