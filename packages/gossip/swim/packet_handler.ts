import { MemberState, type Packet, type Ping } from "@dnd/protocol";
import type { SwimContext } from "./context.ts";
import { CLUSTER_ID_PATTERN } from "./discovery/cluster_identity.ts";
import type { ForeignNodes } from "./discovery/foreign_nodes.ts";
import type { Seeds } from "./discovery/seeds.ts";
import type { Message } from "./dissemination/disseminator.ts";
import { PushPullSync } from "./dissemination/push_pull_sync.ts";
import { relayIndirectProbe } from "./failure_detector/indirect_probe.ts";
import type { MemberRecord } from "./membership/member_record.ts";
import { isUp, MEMBER_ID_PATTERN } from "./membership/member_update.ts";

/** Checks each incoming packet, applies its updates, replies, and dispatches its requests. */
export class PacketHandler {
  readonly #context: SwimContext;
  readonly #seeds: Seeds;
  readonly #foreignNodes: ForeignNodes;
  readonly #pushPullSync: PushPullSync;

  constructor(context: SwimContext, seeds: Seeds, foreignNodes: ForeignNodes) {
    this.#context = context;
    this.#seeds = seeds;
    this.#foreignNodes = foreignNodes;
    this.#pushPullSync = new PushPullSync(context);
  }

  /** @param from the `host:port` that the packet came from */
  handle(packet: Packet, from: string): void {
    const { cluster, table, membership, disseminator, pinger } = this.#context;
    const hasValidId = packet.clusterId === "" || CLUSTER_ID_PATTERN.test(packet.clusterId);
    if (packet.cluster !== cluster || !hasValidId || disseminator.isMuted) {
      return;
    }

    if (!this.#isAdmitted(packet)) {
      this.#refuse(packet, from);
      return;
    }

    const previousSenderUpdate = table.get(packet.sender)?.update;
    for (const update of packet.updates) {
      membership.apply(update);
    }

    const sender = table.get(packet.sender);
    this.#reply(packet, { sender, from });
    if (packet.ack !== undefined) {
      pinger.handleAck(packet.ack, packet.sender);
    }
    if (packet.nack !== undefined) {
      pinger.handleNack(packet.nack.sequence);
    }

    if (sender !== undefined && isUp(sender.update)) {
      // A node that has accepted an offer lists its first peer before it hears from it.
      const isFirstPeer = table.clusterSize === 2 && sender.sourceAddress === undefined;
      const isNewPeer =
        isFirstPeer || previousSenderUpdate === undefined || !isUp(previousSenderUpdate);
      this.#servePeer(packet, sender, from, isNewPeer);
    }
  }

  /**
   * Whether the packet comes from this node's cluster. Accepting a single update from another
   * cluster would merge the two.
   */
  #isAdmitted({ clusterId, sender, recipient, join, waitingAddress }: Packet): boolean {
    const { identity, table } = this.#context;
    if (identity.id === undefined || waitingAddress !== "") {
      return false;
    }
    if (clusterId !== "") {
      return clusterId === identity.id;
    }

    // Tools and minimal implementations need not know the cluster id.
    return table.get(sender) !== undefined || recipient === table.self.update.id || join;
  }

  /**
   * Handles a packet from outside the cluster. A ping is still acknowledged, which serves
   * diagnostic tools and tells a joining node the cluster id and its first peer.
   */
  #refuse(packet: Packet, from: string): void {
    const { environment, identity, table, disseminator, pinger } = this.#context;
    const { sender, recipient, clusterId, ephemeral, waitingAddress, ping, ack } = packet;
    if (ping !== undefined) {
      const mayJoin = identity.id !== undefined && (packet.join || waitingAddress !== "");
      const updates = mayJoin ? [table.self.update] : [];
      disseminator.sendBare(from, { ack: this.#ackFor(ping), updates });
    }
    if (!MEMBER_ID_PATTERN.test(sender)) {
      return;
    }

    if (ack !== undefined && (clusterId !== "" || waitingAddress !== "")) {
      pinger.handleRefusal(ack.sequence, packet);
    }
    this.#seeds.handleInvitation(packet, from);

    if (identity.id === undefined && waitingAddress !== "") {
      environment.notify({ type: "node-waiting", address: waitingAddress });
    } else if (identity.id !== undefined && packet.join) {
      const wasMember = packet.invitation?.wasMember ?? false;
      const node = { id: sender, address: from, clusterId, ephemeral, isSeed: false, wasMember };
      this.#foreignNodes.recordRefusal(node);
    } else if (recipient !== "" && recipient !== table.self.update.id) {
      environment.notify({ type: "packet-misdirected", from });
    }
  }

  /** Acknowledges a ping, and exchanges state if the two nodes disagree about the sender. */
  #reply(packet: Packet, { sender, from }: { sender?: MemberRecord; from: string }): void {
    const { table, disseminator } = this.#context;
    const { ping } = packet;
    const updates = packet.requestState ? [table.self.update] : [];

    const senderRecord = packet.sender === table.self.update.id ? table.self : sender;
    const knownIncarnation = senderRecord?.update.incarnation ?? 0;

    // An outdated record of the sender is refreshed only in reply to a ping or an ack. Otherwise
    // two nodes that reject each other's updates would exchange requests forever.
    const isPingOrAck = ping !== undefined || packet.ack !== undefined;
    const requestState = isPingOrAck && knownIncarnation < packet.incarnation;

    // The sender's incarnation is lower than the one recorded here, for example after a restart
    // with an earlier clock, so its updates are ignored. Send it the record, so that it can
    // supersede it.
    const isSenderBehind = knownIncarnation > packet.incarnation;
    if (isSenderBehind && ping !== undefined && sender?.update.state === MemberState.alive) {
      updates.push(sender.update);
    }

    if (ping !== undefined || requestState || updates.length > 0) {
      const ack = ping === undefined ? undefined : this.#ackFor(ping);
      const message = { ack, requestState, updates, recipient: packet.sender };
      disseminator.send(from, message, sender);
    }
  }

  #ackFor({ sequence }: Ping): Message["ack"] {
    // `timeMs` is unsigned and zero means absent, so a clock before 1970 is reported as 1.
    return { sequence, timeMs: Math.max(1, this.#context.environment.wallClockMs()) };
  }

  /** Handles the parts of a packet that are honoured only if the sender is a member that is up. */
  #servePeer(packet: Packet, peer: MemberRecord, from: string, isNewPeer: boolean): void {
    peer.sourceAddress = from;

    if (packet.pingRequest !== undefined) {
      relayIndirectProbe(this.#context, { request: packet.pingRequest, proberAddress: from });
    }
    if (packet.syncRequest !== undefined) {
      this.#pushPullSync.handleRequest(packet.syncRequest, peer, from);
    }

    // If the peer is a seed that started late, it no longer counts as silent.
    if (isNewPeer) {
      this.#seeds.contactIfSeed(peer.update.address);
    }

    if (packet.hasMore) {
      this.#pushPullSync.requestMore(peer);
    } else {
      this.#pushPullSync.observeDigest(peer, packet.membershipDigest, isNewPeer);
    }
  }
}
