import type { SwimContext } from "../context.ts";
import type { Seeds } from "./seeds.ts";

const RECONNECT_INTERVAL_MS = 1_000;

/** A node that has settled in a cluster contacts its seeds only in every tenth tick. */
const TICKS_PER_SEED_CONTACT = 10;

/**
 * About this many members contact a missing seed or a down member per tick, at any cluster size. A
 * node that returns without its disk waits for little more than one tick to be found.
 */
const CONTACTS_PER_TICK = 5;

/**
 * Reconnection: keeps contacting the seeds and the members that are down.
 *
 * SWIM never contacts a dead member again, so the two sides of a long network partition would stay
 * apart. As in Serf, reconnection heals the cluster without an operator. It also lets a node join
 * when its seed starts later than it does.
 */
export class Reconnector {
  readonly #context: SwimContext;
  readonly #seeds: Seeds;
  #tickCount = 0;

  constructor(context: SwimContext, seeds: Seeds) {
    this.#context = context;
    this.#seeds = seeds;
  }

  /** Runs one tick and schedules the next. */
  tick(): void {
    const { environment, table } = this.#context;
    environment.schedule(RECONNECT_INTERVAL_MS, { name: "reconnect" });

    const isSearching = table.up.length === 0 || this.#seeds.isAnyForeign;
    const awaitsSeed =
      this.#seeds.isAnyMissing && environment.random.chance(CONTACTS_PER_TICK / table.clusterSize);
    if (isSearching || awaitsSeed || this.#tickCount % TICKS_PER_SEED_CONTACT === 0) {
      this.#seeds.contactAll();
    }
    this.#tickCount++;

    if (environment.random.chance((CONTACTS_PER_TICK * table.down.length) / table.clusterSize)) {
      this.#contactRandomDownMember();
    }
  }

  #contactRandomDownMember(): void {
    const { environment, table, pinger } = this.#context;
    const [member] = environment.random.sample(table.down, 1);
    if (member === undefined) {
      return;
    }

    pinger.handshakeWith(member);

    // A seed that has lost its disk returns with a new id, and refuses the handshake above, which
    // names its old one. A seed handshake names no recipient, and invites it back into the cluster.
    this.#seeds.contactIfSeed(member.update.address);
  }
}
