/**
 * Piggybacked, infection-style dissemination (SWIM section 4.1).
 *
 * Updates ride on the packets that the failure detector sends anyway. Every node retransmits a new
 * update O(log n) times, so the update reaches all n members in O(log n) ticks.
 *
 * Like memberlist, dnd also sends dedicated gossip packets while updates are pending, which spreads
 * them faster than probes alone would. An idle cluster sends none.
 */
import type { MemberUpdate } from "@dnd/protocol";
import type { ClusterIdentity } from "../discovery/cluster_identity.ts";
import type { Environment, OutgoingPacket } from "../environment.ts";
import type { MemberRecord } from "../membership/member_record.ts";
import type { MemberTable } from "../membership/member_table.ts";
import type { Timing } from "../timing.ts";
import { BroadcastQueue, encodedSize } from "./broadcast_queue.ts";
import { buddyUpdates } from "./buddy_system.ts";

/** The part of `MAX_DATAGRAM_BYTES` left for updates after framing, encryption and other fields. */
export const UPDATE_BUDGET_BYTES = 940;

/** The number of members that receive each gossip tick: `GossipNodes` in memberlist. */
const GOSSIP_FANOUT = 3;

/** Scales the retransmissions of an update: lambda in the paper, `RetransmitMult` in memberlist. */
const RETRANSMIT_MULTIPLIER = 3;

/** The fields of a packet that a component sets. The disseminator adds the others. */
export type Message = Omit<OutgoingPacket, "updates"> & { updates?: readonly MemberUpdate[] };

interface DisseminatorDependencies {
  readonly cluster: string;
  readonly environment: Environment;
  readonly timing: Timing;
  readonly table: MemberTable;
  readonly identity: ClusterIdentity;
}

/** Sends this node's packets and piggybacks pending updates on them. */
export class Disseminator {
  /** Suppresses all packets. Set once this node has shut down or is no longer a member. */
  isMuted = false;

  readonly #deps: DisseminatorDependencies;
  readonly #queue = new BroadcastQueue();
  #isGossipScheduled = false;
  #lastGossipAtMs = -Infinity;

  constructor(deps: DisseminatorDependencies) {
    this.#deps = deps;
  }

  /** Queues an update for dissemination to the whole cluster. */
  broadcast(update: MemberUpdate): void {
    this.#queue.add(update);
    this.#scheduleGossip();
  }

  /** Sends a message to a member's advertised address. */
  sendTo(recipient: MemberRecord, message: Message): void {
    this.send(recipient.update.address, message, recipient);
  }

  /**
   * Sends a message to `host:port`, and fills the rest of the packet with pending updates.
   *
   * @param recipient the member that is expected at the address, if there is one
   */
  send(address: string, message: Message, recipient?: MemberRecord): void {
    if (this.isMuted || address === "") {
      return;
    }

    const { environment, identity, table } = this.#deps;
    if (identity.id === undefined) {
      this.sendBare(address, { ping: message.ping });
      return;
    }

    const header = {
      ...this.#senderFields(),
      recipient: message.recipient ?? recipient?.update.id,
      membershipDigest: table.digest,
    };

    // A required update that does not fit gets a packet of its own.
    const requiredUpdates = [...(message.updates ?? []), ...buddyUpdates(recipient)];
    const updates: MemberUpdate[] = [];
    let remainingBytes = UPDATE_BUDGET_BYTES - variableFieldBytes(message);
    for (const update of requiredUpdates) {
      const sizeBytes = encodedSize(update);
      if (sizeBytes <= remainingBytes) {
        updates.push(update);
        remainingBytes -= sizeBytes;
      } else {
        environment.send(address, { ...header, updates: [update] });
      }
    }

    const piggybacked = this.#queue.take(remainingBytes, {
      transmissionLimit: RETRANSMIT_MULTIPLIER * Math.ceil(Math.log10(table.clusterSize + 1)),
      recipientId: recipient?.update.id,
    });
    environment.send(address, { ...header, ...message, updates: [...updates, ...piggybacked] });
  }

  /** Sends a message without the pending updates, which must not leak to another cluster. */
  sendBare(address: string, message: Pick<Message, "ack" | "ping" | "updates">): void {
    this.#deps.environment.send(address, { ...this.#senderFields(), ...message });
  }

  /** Runs one gossip tick: sends the pending updates to a few random members. */
  gossip(): void {
    const { environment, table } = this.#deps;
    this.#isGossipScheduled = false;
    this.#lastGossipAtMs = environment.uptimeMs();

    for (const member of environment.random.sample(table.up, GOSSIP_FANOUT)) {
      if (!this.#queue.isEmpty) {
        this.sendTo(member, {});
      }
    }

    this.#scheduleGossip();
  }

  #senderFields(): OutgoingPacket {
    const { cluster, table, identity } = this.#deps;
    const { id: sender, incarnation, address, ephemeral } = table.self.update;
    const waitingAddress = identity.id === undefined ? address : undefined;
    return { cluster, clusterId: identity.id, waitingAddress, sender, incarnation, ephemeral };
  }

  #scheduleGossip(): void {
    const { environment, timing, table } = this.#deps;
    const isAlone = table.clusterSize === 1;
    if (this.#isGossipScheduled || this.#queue.isEmpty || isAlone) {
      return;
    }

    const delayMs = this.#lastGossipAtMs + timing.gossipIntervalMs - environment.uptimeMs();
    this.#isGossipScheduled = true;
    environment.schedule(Math.max(0, delayMs), { name: "gossip" });
  }
}

/** Returns the size of the variable-length fields that share the budget with updates. */
function variableFieldBytes({ pingRequest, syncRequest }: Message): number {
  return (pingRequest?.address?.length ?? 0) + (syncRequest?.digests?.length ?? 0);
}
