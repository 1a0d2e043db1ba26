import { EventEmitter } from "node:events";
import { MemberState, type Packet } from "@dnd/protocol";
import type { DepartedMember, GossipMember, Metadata } from "../node/member.ts";
import { MemberCache } from "../node/member_cache.ts";
import { type GossipOptions, serializeMetadata } from "../node/options.ts";
import { initialClusterId } from "../swim/discovery/cluster_identity.ts";
import type {
  ClusterOffer,
  Environment,
  ForeignNode,
  OutgoingPacket,
  SwimEvent,
} from "../swim/environment.ts";
import type { Random } from "../swim/random.ts";
import type { SavedMembership } from "../swim/saved_membership.ts";
import { Swim } from "../swim/swim.ts";

/** The options of a `GossipNode` that apply to a {@linkcode SimulatedNode}. */
export type SimulatedNodeOptions = Pick<
  GossipOptions,
  | "cluster"
  | "clusterId"
  | "ephemeral"
  | "id"
  | "metadata"
  | "name"
  | "profile"
  | "seeds"
  | "savedMembership"
>;

/** The events of a {@linkcode SimulatedNode}. */
export interface SimulatedNodeEvents {
  /** The same as the `change` event of a `GossipNode`. */
  change: [member: GossipMember | DepartedMember];

  /** The same as the `offer` event of a `GossipNode`. */
  offer: [offer: ClusterOffer];

  /** The node has learned that the cluster has removed it, and is about to rejoin. */
  forgotten: [];

  /** An older process at this address has the node's id, so the node is no longer a member. */
  conflict: [address: string];
}

/** What the simulation provides to one node. */
interface SimulatedHost {
  readonly address: string;
  readonly nowMs: () => number;
  readonly schedule: (delayMs: number, callback: () => void) => void;
  readonly random: Random;
  send(to: string, packet: OutgoingPacket): void;
}

/** The work that accumulates while a process is paused. */
type Backlog = Record<"timers" | "packets", (() => void)[]>;

/** The wall-clock time at which every simulation starts. */
const START_DATE_MS = Date.UTC(2026, 5, 1);

/**
 * A node that runs the same protocol code as a `GossipNode`, on a virtual clock and network. Its
 * process can be killed, paused and restarted.
 */
export class SimulatedNode extends EventEmitter<SimulatedNodeEvents> {
  readonly id: string;

  /** The node's `host:port`. Change it with `Simulation.move`. */
  address: string;

  /** The node's wall clock minus the simulation's. It may be changed at any time. */
  clockOffsetMs = 0;

  /** See `GossipNode.foreignNodes`. */
  foreignNodes: readonly ForeignNode[] = [];

  readonly #options: SimulatedNodeOptions;
  readonly #host: SimulatedHost;
  #cache: MemberCache;

  /** The saved membership that the next process starts from. */
  #savedMembership: SavedMembership | undefined;

  /** The simulation time that corresponds to an uptime of zero. */
  #uptimeOriginMs = 0;

  /** Present while the process is running. */
  #swim: Swim | undefined;

  /** Present while the process is paused. */
  #backlog: Backlog | undefined;

  constructor(options: SimulatedNodeOptions, host: SimulatedHost) {
    super();
    this.id = options.id ?? randomId(host.random);
    this.address = host.address;
    this.#options = options;
    this.#host = host;
    this.#cache = new MemberCache(this.id, undefined);
    this.#savedMembership = options.savedMembership;
  }

  /** Whether the process exists, even if it is paused. */
  get isRunning(): boolean {
    return this.#swim !== undefined;
  }

  /** Starts the process from the previous one's saved membership. Does nothing if it is running. */
  start(): void {
    if (this.isRunning) {
      return;
    }

    const options = this.#options;
    this.#cache = new MemberCache(
      this.id,
      initialClusterId({ ...options, savedMembership: this.#savedMembership }),
    );
    this.foreignNodes = [];
    this.#uptimeOriginMs = this.#host.nowMs() - (this.#savedMembership?.uptimeMs ?? 0);
    this.#swim = new Swim(
      {
        id: this.id,
        address: this.address,
        cluster: options.cluster ?? "dnd",
        clusterId: options.clusterId,
        profile: options.profile ?? "lan",
        name: options.name ?? this.address,
        metadata: serializeMetadata(options.metadata ?? {}),
        ephemeral: options.ephemeral ?? false,
        savedMembership: this.#savedMembership,
      },
      this.#createEnvironment(),
    );
    this.#swim.start(options.seeds ?? []);
  }

  /** See `GossipNode.members`. */
  members(): GossipMember[] {
    return this.#cache.members();
  }

  /** See `GossipNode.savedMembership`. */
  savedMembership(): SavedMembership {
    return this.#cache.savedMembership(this.#uptimeMs());
  }

  /** Adds seeds and contacts them. */
  join(seeds: readonly string[]): void {
    this.#swim?.join(seeds);
  }

  /** See `GossipNode.setClusterId`. */
  setClusterId(clusterId: string, member?: ClusterOffer["member"]): void {
    this.#swim?.setClusterId(clusterId, member);
  }

  /** See `GossipNode.markEstablished`. */
  markEstablished(): void {
    this.#swim?.markEstablished();
  }

  /** See `GossipNode.setMetadata`. */
  setMetadata(metadata: Metadata): void {
    this.#swim?.announce({ metadata: serializeMetadata(metadata) });
  }

  /** Removes a member from the cluster, provided that it is dead or stopped. */
  forget(id: string): void {
    this.#swim?.forget(id);
  }

  /** See `GossipNode.stop`. The process ends once enough virtual time has passed. */
  stop(): void {
    this.#swim?.shutDown(this.#options.ephemeral ? MemberState.left : MemberState.stopped);
  }

  /** See `GossipNode.leave`. The process ends once enough virtual time has passed. */
  leave(): void {
    this.#swim?.shutDown(MemberState.left);
  }

  /** Ends the process at once, like SIGKILL. Its saved membership survives. */
  kill(): void {
    if (!this.isRunning) {
      return;
    }

    this.#savedMembership = this.savedMembership();
    this.#swim = undefined;
    this.#backlog = undefined;
  }

  /** Suspends the process, like SIGSTOP. Its timers and incoming packets queue up. */
  pause(): void {
    this.#backlog ??= { timers: [], packets: [] };
  }

  /** Resumes the process. As in Node.js, overdue timers run before queued packets. */
  resume(): void {
    const { timers = [], packets = [] } = this.#backlog ?? {};
    this.#backlog = undefined;

    for (const task of [...timers, ...packets]) {
      task();
    }
  }

  /** @internal Delivers a packet from the simulated network. */
  receive(packet: Packet, from: string): void {
    const deliver = this.#bindToProcess("packets", (swim) => swim.handlePacket(packet, from));
    deliver();
  }

  #uptimeMs(): number {
    return this.#host.nowMs() - this.#uptimeOriginMs;
  }

  #createEnvironment(): Environment {
    const { nowMs, random } = this.#host;

    return {
      uptimeMs: () => this.#uptimeMs(),
      wallClockMs: () => Math.floor(START_DATE_MS + nowMs() + this.clockOffsetMs),
      random,
      send: (to, packet) => this.#host.send(to, packet),
      schedule: (delayMs, timer) => this.#setTimer(delayMs, (swim) => swim.handleTimer(timer)),
      notify: (event) => this.#handleEvent(event),
    };
  }

  #setTimer(delayMs: number, action: (swim: Swim) => void): void {
    this.#host.schedule(delayMs, this.#bindToProcess("timers", action));
  }

  /**
   * Returns a task that runs the action in the current process. The task joins the backlog if that
   * process is paused, and does nothing if it has ended.
   */
  #bindToProcess(queue: keyof Backlog, action: (swim: Swim) => void): () => void {
    const swim = this.#swim;
    const task = (): void => {
      if (swim === undefined || swim !== this.#swim) {
        return;
      }

      if (this.#backlog === undefined) {
        action(swim);
      } else {
        this.#backlog[queue].push(task);
      }
    };

    return task;
  }

  #handleEvent(event: SwimEvent): void {
    const changed = this.#cache.apply(event);
    if (changed !== undefined) {
      this.emit("change", changed);
    }

    switch (event.type) {
      case "cluster-offered":
        this.emit("offer", event.offer);
        return;
      case "foreign-nodes":
        this.foreignNodes = event.nodes;
        return;
      case "member-forgettable":
        this.forget(event.memberId);
        return;
      case "forgotten":
        this.emit("forgotten");
        this.#setTimer(0, (swim) => swim.rejoin());
        return;
      case "id-conflict":
        this.emit("conflict", event.address);
        return;
      case "shutdown-complete":
        this.kill();
        return;
      default:
        // A simulated node has no fallback probe, seed report or log.
        return;
    }
  }
}

function randomId(random: Random): string {
  const digits = Array.from({ length: 32 }, () => random.integerBelow(16).toString(16));
  return digits.join("");
}
