import { randomBytes } from "node:crypto";
import { EventEmitter } from "node:events";
import { monotonicMs } from "@dnd/async";
import { MemberState } from "@dnd/protocol";
import { parseHostPort } from "../net/host_port.ts";
import { initialClusterId } from "../swim/discovery/cluster_identity.ts";
import type { ClusterOffer, ForeignNode } from "../swim/environment.ts";
import type { ShutdownState } from "../swim/membership/graceful_leave.ts";
import type { SavedMembership } from "../swim/saved_membership.ts";
import { ApplicationHooks } from "./application_hooks.ts";
import type { EngineEvent } from "./engine/engine.ts";
import { EngineThread } from "./engine/engine_thread.ts";
import { type GossipLogger, safeLogger } from "./logger.ts";
import type { DepartedMember, GossipMember, Metadata, Seed } from "./member.ts";
import { MemberCache } from "./member_cache.ts";
import {
  checkClusterId,
  checkKeys,
  type GossipOptions,
  resolveOptions,
  serializeMetadata,
} from "./options.ts";

/** The events of a {@linkcode GossipNode}. */
export interface GossipEvents {
  /** Another member has joined, or its state, address, metadata or `stalled` flag has changed. */
  change: [member: GossipMember | DepartedMember];

  /** An older process has this node's id. This node is no longer a member and should be stopped. */
  conflict: [message: string];

  /** The seeds or the cluster id have changed, so `savedMembership()` should be saved again. */
  saveNeeded: [];

  /** A node has been added to {@linkcode GossipNode.foreignNodes}. */
  foreign: [node: ForeignNode];

  /**
   * This node has never had a peer, and has found a cluster in which it appears to belong. The
   * event repeats until the application accepts with {@linkcode GossipNode.setClusterId}.
   */
  offer: [offer: ClusterOffer];

  /** This node has no cluster id, and has heard from a `host:port` that has none either. */
  waiting: [address: string];
}

/**
 * A member of a gossip cluster. The protocol runs on a worker thread, so the node keeps answering
 * probes while the main thread is busy.
 *
 * @example
 * ```ts
 * import { once } from "node:events";
 * import { GossipNode } from "@dnd/gossip";
 *
 * const first = new GossipNode({ name: "first" });
 * await first.start();
 *
 * const second = new GossipNode({ name: "second", seeds: [first.address] });
 * await Promise.all([once(second, "change"), second.start()]);
 * console.log(second.members().map(({ name }) => name)); // [ "second", "first" ]
 *
 * await second.stop();
 * await first.stop();
 * ```
 */
export class GossipNode extends EventEmitter<GossipEvents> {
  /** This node's member id: 32 lowercase hexadecimal digits. */
  readonly id: string;

  readonly #options: GossipOptions;
  readonly #logger: GossipLogger;
  readonly #cache: MemberCache;
  readonly #hooks: ApplicationHooks;
  #seeds = new Map<string, Seed>();
  readonly #engine = new EngineThread((event) => this.#handleEvent(event));

  /** The value of `monotonicMs()` that corresponds to an uptime of zero. */
  readonly #uptimeOriginMs: number;
  #starting: Promise<void> | undefined;
  #stopping: Promise<void> | undefined;
  #address = "";
  #foreignNodes: readonly ForeignNode[] = [];

  constructor(options: GossipOptions = {}) {
    super();
    this.id = options.id ?? randomBytes(16).toString("hex");
    this.#options = options;
    this.#logger = safeLogger(options.logger);
    this.#cache = new MemberCache(this.id, initialClusterId(options));
    this.#hooks = new ApplicationHooks(options, this.#engine, this.#logger);
    this.#uptimeOriginMs = monotonicMs() - (options.savedMembership?.uptimeMs ?? 0);
  }

  /** The advertised `host:port`. Empty until the node has started. */
  get address(): string {
    return this.#address;
  }

  /** The id of this node's cluster. Undefined while the node is waiting for one. */
  get clusterId(): string | undefined {
    return this.#cache.clusterId;
  }

  /**
   * Binds the UDP port and starts contacting the seeds, without waiting for them to answer.
   *
   * @throws {TypeError} if an option is invalid, or if a non-loopback address has no `keys`
   * @throws {Error} with the system's `code`, such as `EADDRINUSE`, if the port cannot be bound
   */
  start(): Promise<void> {
    this.#starting ??= this.#start();
    return this.#starting;
  }

  /** Returns the members, including this node and those that are dead or stopped. */
  members(): GossipMember[] {
    return this.#cache.members();
  }

  /** Whether a persistent member has left or was forgotten. The latest 4,096 are remembered. */
  hasDeparted(id: string): boolean {
    return this.#cache.hasDeparted(id);
  }

  /** Returns the nodes of other clusters with which a join, in either direction, keeps failing. */
  foreignNodes(): ForeignNode[] {
    return [...this.#foreignNodes];
  }

  /** Returns the seeds and the outcome of the latest attempt to contact each. */
  seeds(): Seed[] {
    return [...this.#seeds.values()];
  }

  /** Returns the state to persist and to pass as the `savedMembership` option after a restart. */
  savedMembership(): SavedMembership {
    return this.#cache.savedMembership(monotonicMs() - this.#uptimeOriginMs);
  }

  /**
   * Adds seeds (`host:port`), and waits up to three seconds for their response. The node keeps
   * contacting those that are silent.
   *
   * @throws {TypeError} if an address is invalid
   * @throws {Error} with the `code` `foreign-cluster` if a seed is in a cluster that this node
   * cannot join. That seed is not kept.
   */
  async join(seeds: readonly string[]): Promise<void> {
    for (const address of seeds) {
      parseHostPort(address);
    }

    const foreignSeeds = await this.#engine.call("join", seeds);
    if (foreignSeeds.length > 0) {
      const message = `Cannot join through ${foreignSeeds.join(" or ")}: it is in another cluster`;
      throw Object.assign(new Error(message), { code: "foreign-cluster" });
    }
  }

  /**
   * Enters a cluster: a new one, or that of an `offer` event, with its member. Save both first,
   * because the node announces itself at once.
   *
   * @throws {TypeError} unless the id has 16 lowercase hexadecimal digits
   * @throws {Error} if this node has had a peer, whose cluster it would merge with the other
   */
  async setClusterId(clusterId: string, member?: ClusterOffer["member"]): Promise<void> {
    checkClusterId(clusterId);
    await this.#engine.call("setClusterId", clusterId, member);
  }

  /**
   * Records that the application has stored data. A new node without seeds or data may be a member
   * that has lost its disk, so it gets an `offer` from any cluster that knows its address. After
   * this call, it gets one only as a seed, and for 15 more seconds, so that its data is not merged
   * into an unrelated cluster.
   */
  async markEstablished(): Promise<void> {
    await this.#engine.call("markEstablished");
  }

  /**
   * Replaces this node's metadata and gossips the change.
   *
   * @throws {TypeError} if the metadata exceeds 512 bytes as JSON
   */
  async setMetadata(metadata: Metadata): Promise<void> {
    await this.#engine.call("announce", { metadata: serializeMetadata(metadata) });
  }

  /**
   * Replaces the encryption keys, for key rotation. The first key encrypts, and any key decrypts.
   *
   * @throws {TypeError} if a key is not 32 bytes, or if this would turn encryption on or off
   */
  async setKeys(keys: readonly Uint8Array[]): Promise<void> {
    checkKeys(keys);
    const isEncrypted = (this.#options.keys ?? []).length > 0;
    const willBeEncrypted = keys.length > 0;
    if (isEncrypted !== willBeEncrypted) {
      throw new TypeError("Cannot turn encryption on or off while the node is running: restart it");
    }

    await this.#engine.call("setKeys", keys);
  }

  /**
   * Removes a dead or stopped member from the cluster. If it returns, it learns of its removal and
   * rejoins; see the `onForgotten` option.
   *
   * @throws {Error} if there is no such member, or if it is alive or suspect
   */
  async forget(id: string): Promise<void> {
    const member = this.#findMember(id);
    if (member === undefined) {
      throw new Error(`Cannot forget ${id}: there is no such member`);
    }
    if (member.self) {
      throw new Error("Cannot forget this node itself: call leave() instead");
    }
    if (member.state !== "dead" && member.state !== "stopped") {
      throw new Error(`Cannot forget ${member.name}: it is ${member.state}, not dead or stopped`);
    }

    await this.#engine.call("forget", id);
  }

  /** Leaves the cluster permanently and shuts down. */
  leave(): Promise<void> {
    this.#stopping ??= this.#shutDown(MemberState.left);
    return this.#stopping;
  }

  /** Shuts down but remains a member, in the state `stopped`. An ephemeral node leaves instead. */
  stop(): Promise<void> {
    const state = this.#options.ephemeral ? MemberState.left : MemberState.stopped;
    this.#stopping ??= this.#shutDown(state);
    return this.#stopping;
  }

  async #start(): Promise<void> {
    const settings = resolveOptions(this.#options);
    if (this.#stopping !== undefined) {
      throw new Error("Cannot start a node that was stopped: create a new GossipNode");
    }

    this.#setSeeds(settings.seeds);
    this.#engine.spawn({ ...settings, id: this.id, uptimeOriginMs: this.#uptimeOriginMs });
    try {
      this.#address = await this.#engine.call("start");
    } catch (error) {
      await this.#engine.terminate();
      throw error;
    }
  }

  async #shutDown(state: ShutdownState): Promise<void> {
    this.#hooks.close();
    try {
      await this.#starting;
      await this.#engine.call("shutDown", state);
    } catch {
      // The node never started, or its failure has been reported by start() or in the log.
    }

    await this.#engine.terminate();
  }

  #handleEvent(event: EngineEvent): void {
    if (event.type === "log") {
      this.#logger[event.level](event.fields, event.message);
      return;
    }
    if (event.type === "seed") {
      // A late response may come from a seed that has been removed.
      if (this.#seeds.has(event.seed.address)) {
        this.#seeds.set(event.seed.address, event.seed);
      }
      return;
    }

    const changed = this.#cache.apply(event);
    if (changed !== undefined) {
      this.#emitSafely("change", changed);
    }

    switch (event.type) {
      case "member-suspected": {
        const member = this.#findMember(event.memberId);
        if (member !== undefined) {
          void this.#hooks.probeSuspect(member);
        }
        return;
      }
      case "member-forgettable": {
        const member = this.#findMember(event.memberId);
        if (member !== undefined) {
          void this.#hooks.forgetIfAllowed(member);
        }
        return;
      }
      case "addresses-changed":
        this.#setSeeds(event.seeds);
        this.#emitSafely("saveNeeded");
        return;
      case "cluster-changed":
        this.#emitSafely("saveNeeded");
        return;
      case "cluster-offered":
        this.#emitSafely("offer", event.offer);
        return;
      case "node-waiting":
        this.#emitSafely("waiting", event.address);
        return;
      case "foreign-nodes":
        this.#setForeignNodes(event.nodes);
        return;
      case "forgotten":
        void this.#hooks.rejoin();
        return;
      case "id-conflict":
        this.#emitSafely(
          "conflict",
          `Cannot run with the id ${this.id}: the node at ${event.address} has the same id. ` +
            "If this node's data directory is a copy, start it with an empty one",
        );
        return;
      default:
        // The other events concern only the cache.
        return;
    }
  }

  /** Emits an event. An exception from a listener is reported, and does not stop gossip. */
  #emitSafely<Name extends keyof GossipEvents>(name: Name, ...args: GossipEvents[Name]): void {
    try {
      (this as EventEmitter).emit(name, ...args);
    } catch (error) {
      this.#logger.error({ error }, `a "${name}" listener threw an exception`);
      if (this.#options.logger === undefined) {
        process.emitWarning(error as Error);
      }
    }
  }

  #findMember(id: string): GossipMember | undefined {
    return this.members().find((member) => member.id === id);
  }

  #setSeeds(addresses: readonly string[]): void {
    const seedAt = (address: string): Seed =>
      this.#seeds.get(address) ?? { address, state: "silent" };
    this.#seeds = new Map(addresses.map((address) => [address, seedAt(address)]));
  }

  #setForeignNodes(nodes: readonly ForeignNode[]): void {
    const knownAddresses = new Set(this.#foreignNodes.map(({ address }) => address));
    this.#foreignNodes = nodes;
    for (const node of nodes.filter(({ address }) => !knownAddresses.has(address))) {
      this.#emitSafely("foreign", node);
    }
  }
}
