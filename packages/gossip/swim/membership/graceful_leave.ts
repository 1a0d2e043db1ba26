import { MemberState } from "@dnd/protocol";
import type { SwimContext } from "../context.ts";

/** `stopped` members are expected to return; `left` removes the member from the cluster. */
export type ShutdownState = typeof MemberState.stopped | typeof MemberState.left;

/** The number of members that are told directly. They gossip the update to the rest. */
const LEAVE_FANOUT = 8;
const MAX_ATTEMPTS = 5;

/**
 * Announces that this node stops or leaves (SWIM section 3.2), so that it is never suspected. The
 * node will not be there to retransmit the update, so it waits for a few members to acknowledge it.
 */
export class GracefulLeave {
  readonly #context: SwimContext;
  #unacknowledgedAddresses = new Set<string>();
  #attempts = 0;

  constructor(context: SwimContext) {
    this.#context = context;
  }

  /** Starts the announcement, which ends with a `shutdown-complete` event. */
  start(state: ShutdownState, seedAddresses: readonly string[]): void {
    const { environment, identity, table, membership, disseminator } = this.#context;
    if (disseminator.isMuted) {
      environment.notify({ type: "shutdown-complete" });
      return;
    }

    // No cluster knows of a waiting node.
    if (identity.id === undefined) {
      this.#finish();
      return;
    }

    membership.announce({ state });

    // A node that has only just started knows no members, but its seeds may already know it.
    const aliveMembers = table.up.filter(({ update }) => update.state === MemberState.alive);
    const recipients = environment.random.sample(aliveMembers, LEAVE_FANOUT);
    const addresses = recipients.map(({ update }) => update.address);
    this.#unacknowledgedAddresses = new Set(addresses.length > 0 ? addresses : seedAddresses);
    this.attempt();
  }

  /** Sends the update to the addresses that have not acknowledged it, or finishes. */
  attempt(): void {
    const { environment, timing, table, pinger } = this.#context;
    if (this.#unacknowledgedAddresses.size === 0 || this.#attempts === MAX_ATTEMPTS) {
      this.#finish();
      return;
    }

    this.#attempts++;
    for (const address of this.#unacknowledgedAddresses) {
      const recipient = table.up.find(({ update }) => update.address === address);
      pinger.handshake(address, { recipient, onAck: () => this.#recordAck(address) });
    }

    environment.schedule(timing.gossipIntervalMs, { name: "retry-leave" });
  }

  #recordAck(address: string): void {
    this.#unacknowledgedAddresses.delete(address);
    if (this.#unacknowledgedAddresses.size === 0) {
      this.#finish();
    }
  }

  #finish(): void {
    const { environment, disseminator } = this.#context;
    if (disseminator.isMuted) {
      return;
    }

    disseminator.isMuted = true;
    environment.notify({ type: "shutdown-complete" });
  }
}
