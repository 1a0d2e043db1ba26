/**
 * Refutation (SWIM section 4.2): how a node reacts to gossip about itself.
 *
 * A node that hears that it is suspect or dead broadcasts that it is alive, with a higher
 * incarnation. Two kinds of update cannot be refuted:
 *
 * - The node has left or was forgotten. It has to rejoin with a new generation.
 * - Another process uses the same id, typically from a copied data directory. The two would refute
 *   each other forever, so the younger process gives up.
 */
import { MemberState, type MemberUpdate } from "@dnd/protocol";
import { supersedes } from "./incarnation.ts";
import { hasDeparted } from "./member_update.ts";

/**
 * After a restart, one refutation supersedes all the updates of the previous process. If an older
 * process supersedes this one's updates this many times, it is still running with the same id.
 */
const ID_CONFLICT_THRESHOLD = 4;

export type Reaction = "ignore" | "refute" | "accept-removal" | "yield-id";

/** Decides how this node reacts to an update about itself. */
export class RefutationPolicy {
  #rival: { startedAtUs: number; wins: number } | undefined;

  /** @param own this node's current state */
  reactTo(update: MemberUpdate, own: MemberUpdate): Reaction {
    const isShuttingDown = own.state !== MemberState.alive;
    if (isShuttingDown || update.generation < own.generation) {
      return "ignore";
    }
    if (hasDeparted(update)) {
      return "accept-removal";
    }
    if (!supersedes(update, own)) {
      return "ignore";
    }

    const { startedAtUs } = update;
    if (startedAtUs < own.startedAtUs) {
      const wins = this.#rival?.startedAtUs === startedAtUs ? this.#rival.wins + 1 : 1;
      this.#rival = { startedAtUs, wins };
      if (wins === ID_CONFLICT_THRESHOLD) {
        return "yield-id";
      }
    }

    return "refute";
  }
}
