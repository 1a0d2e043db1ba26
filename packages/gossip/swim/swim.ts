/**
 * SWIM with the Lifeguard extensions, as a state machine without I/O. Packets and timers go in;
 * packets, timers and events come out through an `Environment`.
 *
 * - `failure_detector/` probes one member per protocol period, directly and then indirectly. A
 *   member that does not respond becomes suspect, and dead after the suspicion timeout.
 * - `membership/` holds the member list. Incarnation numbers order the updates to it, and let a
 *   member refute a suspicion.
 * - `dissemination/` piggybacks updates on outgoing packets. Push-pull sync repairs what gossip has
 *   missed.
 * - `discovery/` joins through seeds, keeps clusters apart by their ids, and reconnects to members
 *   that are down.
 *
 * A member is identified by its id and never by its address, because addresses change and get
 * reused.
 *
 * Section numbers in this package refer to these papers:
 *
 * - Das, Gupta, Motivala: "SWIM: Scalable Weakly-consistent Infection-style Process Group
 *   Membership Protocol", DSN 2002.
 * - Dadgar, Phillips, Currey: "Lifeguard: Local Health Awareness for More Accurate Failure
 *   Detection", arXiv:1707.00788.
 */
import { MemberState, type MemberUpdate, type Packet } from "@dnd/protocol";
import { createContext, type SwimContext } from "./context.ts";
import { initialClusterId } from "./discovery/cluster_identity.ts";
import { ForeignNodes } from "./discovery/foreign_nodes.ts";
import { Reconnector } from "./discovery/reconnector.ts";
import { Seeds } from "./discovery/seeds.ts";
import type { Environment, Timer } from "./environment.ts";
import { FailureDetector } from "./failure_detector/failure_detector.ts";
import { Suspicions } from "./failure_detector/suspicion.ts";
import { GracefulLeave, type ShutdownState } from "./membership/graceful_leave.ts";
import { firstIncarnation } from "./membership/incarnation.ts";
import type { MemberRecord } from "./membership/member_record.ts";
import { isDown } from "./membership/member_update.ts";
import { reapMembers } from "./membership/reaper.ts";
import { PacketHandler } from "./packet_handler.ts";
import type { SavedMembership, SavedMember } from "./saved_membership.ts";
import { type Profile, TIMINGS } from "./timing.ts";

/** A node's identity and settings. `GossipOptions` documents the fields. */
export interface SwimOptions {
  readonly cluster: string;
  readonly profile: Profile;
  readonly id: string;
  readonly name: string;
  readonly ephemeral: boolean;
  readonly clusterId?: string | null;
  readonly savedMembership?: SavedMembership;

  /** The advertised `host:port`. */
  readonly address: string;

  /** JSON text, or an empty string for no metadata. */
  readonly metadata: string;
}

/** The number of known members that a node contacts when it starts or rejoins. */
const STARTUP_FANOUT = 5;

/** A timer that is late by less than this is ordinary scheduling jitter and not a process pause. */
const MIN_PAUSE_MS = 200;

/** One node's instance of the protocol. */
export class Swim {
  readonly #context: SwimContext;
  readonly #savedMembership: SavedMembership | undefined;
  readonly #suspicions: Suspicions;
  readonly #failureDetector: FailureDetector;
  readonly #foreignNodes: ForeignNodes;
  readonly #seeds: Seeds;
  readonly #reconnector: Reconnector;
  readonly #gracefulLeave: GracefulLeave;
  readonly #packetHandler: PacketHandler;

  constructor(options: SwimOptions, environment: Environment) {
    const { cluster, profile, savedMembership } = options;
    const context = createContext(initialUpdate(options, environment), {
      cluster,
      identity: { id: initialClusterId(options) },
      environment: withDueTimes(environment),
      timing: TIMINGS[profile],
    });

    this.#context = context;
    this.#savedMembership = savedMembership;
    this.#suspicions = new Suspicions(context);
    this.#failureDetector = new FailureDetector(context, this.#suspicions);
    this.#foreignNodes = new ForeignNodes(context);
    this.#seeds = new Seeds(context, this.#foreignNodes);
    this.#reconnector = new Reconnector(context, this.#seeds);
    this.#gracefulLeave = new GracefulLeave(context);
    this.#packetHandler = new PacketHandler(context, this.#seeds, this.#foreignNodes);
  }

  /** The other members, whether up or down, without those that have departed. */
  get members(): readonly MemberRecord[] {
    const { up, down } = this.#context.table;
    return [...up, ...down];
  }

  /** Restores the saved membership, starts the periodic tasks, and contacts the cluster. */
  start(seeds: readonly string[]): void {
    const { environment, table, membership } = this.#context;
    environment.notify({ type: "member-changed", member: table.self });

    for (const member of this.#savedMembership?.members ?? []) {
      membership.restore(member);
    }
    this.#seeds.restore(seeds, this.#savedMembership);

    this.#failureDetector.startProtocolPeriod();
    this.#reconnectAndReap();
    this.#handshakeWithSome(this.members);
  }

  /** Adds seeds and contacts them. */
  join(seeds: readonly string[]): void {
    this.#seeds.join(seeds);
  }

  /** Enters a cluster, and announces this node to the seeds. See `GossipNode.setClusterId`. */
  setClusterId(clusterId: string, member?: SavedMember): void {
    const { environment, identity, table, membership } = this.#context;
    if (!table.isEmpty) {
      throw new Error(`Cannot move to cluster ${clusterId}: this node has already had peers`);
    }

    identity.id = clusterId;
    environment.notify({ type: "cluster-changed", clusterId });
    if (member !== undefined) {
      membership.restore(member);
    }
    this.#handshakeWithSome(table.up);
    this.#seeds.contactAll();
  }

  /** Removes those of the seeds that are in another cluster, and returns their addresses. */
  removeForeignSeeds(seeds: readonly string[]): string[] {
    return this.#seeds.removeForeign(seeds);
  }

  /** Records that this node has had data for `ageMs`. See `GossipNode.markEstablished`. */
  markEstablished(ageMs = 0): void {
    this.#seeds.markEstablished(ageMs);
  }

  /** Gossips a change to this node's own state. */
  announce(changes: { metadata?: string; stalled?: boolean }): void {
    this.#context.membership.announce(changes);
  }

  /** Removes a member from the cluster, provided that it is dead or stopped. */
  forget(memberId: string): void {
    const { table, membership } = this.#context;
    const member = table.get(memberId);
    if (member !== undefined && isDown(member.update)) {
      membership.forget(member);
    }
  }

  /** Cancels this node's suspicion timeout for a member that the application has reached. */
  clearSuspicion(memberId: string): void {
    this.#suspicions.clear(memberId);
  }

  /** Rejoins with the next generation after a `forgotten` event. */
  rejoin(): void {
    const { table, membership, disseminator } = this.#context;
    disseminator.isMuted = false;
    membership.announce({ generation: table.self.update.generation + 1 });
    this.#handshakeWithSome(table.up);
  }

  /** Tells the cluster that this node stops or leaves. Ends with a `shutdown-complete` event. */
  shutDown(state: ShutdownState): void {
    this.#gracefulLeave.start(state, this.#seeds.addresses);
  }

  /** Handles a packet that arrived from the address `from` (`host:port`). */
  handlePacket(packet: Packet, from: string): void {
    this.#packetHandler.handle(packet, from);
  }

  /** Handles a timer that was passed to `Environment.schedule`. */
  handleTimer(timer: Timer): void {
    if (this.#indicatesPause(timer)) {
      this.#failureDetector.resetAfterPause();
    }

    switch (timer.name) {
      case "protocol-period":
        return this.#failureDetector.startProtocolPeriod();
      case "ack-timeout":
        return this.#context.pinger.handleTimeout(timer.sequence);
      case "confirm-suspicion":
        return this.#failureDetector.confirmSuspicion(timer.memberId);
      case "check-suspicion":
        return this.#suspicions.check(timer);
      case "gossip":
        return this.#context.disseminator.gossip();
      case "reconnect":
        return this.#reconnectAndReap();
      case "retry-leave":
        return this.#gracefulLeave.attempt();
    }
  }

  /** Whether a timer fired so late that the whole process must have been suspended. */
  #indicatesPause({ dueAtMs }: Timer): boolean {
    const { environment, timing } = this.#context;
    const toleranceMs = Math.max(MIN_PAUSE_MS, timing.probeIntervalMs / 2);
    return dueAtMs !== undefined && environment.uptimeMs() - dueAtMs > toleranceMs;
  }

  #reconnectAndReap(): void {
    this.#reconnector.tick();
    this.#foreignNodes.report();
    reapMembers(this.#context);
  }

  #handshakeWithSome(members: readonly MemberRecord[]): void {
    const { environment, pinger } = this.#context;
    for (const member of environment.random.sample(members, STARTUP_FANOUT)) {
      pinger.handshakeWith(member);
    }
  }
}

function initialUpdate(options: SwimOptions, environment: Environment): MemberUpdate {
  const startedAtUs = firstIncarnation(environment, options.savedMembership?.incarnation ?? 0);

  return {
    id: options.id,
    name: options.name,
    address: options.address,
    metadata: options.metadata,
    ephemeral: options.ephemeral,
    generation: options.savedMembership?.generation ?? 0,
    incarnation: startedAtUs,
    startedAtUs,
    state: MemberState.alive,
    stalled: false,
    suspectedBy: [],
  };
}

/** Wraps an environment so that every timer records when it is due. */
function withDueTimes(environment: Environment): Environment {
  return {
    ...environment,
    schedule(delayMs, timer) {
      environment.schedule(delayMs, { ...timer, dueAtMs: environment.uptimeMs() + delayMs });
    },
  };
}
