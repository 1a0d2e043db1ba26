import { randomBytes } from "node:crypto";
import { EventEmitter } from "node:events";
import { MemberState } from "@dnd/protocol";
import { parseHostPort } from "../net/host_port.ts";
import type { ShutdownState } from "../swim/membership/graceful_leave.ts";
import type { MembershipSnapshot } from "../swim/snapshot.ts";
import { ApplicationHooks } from "./application_hooks.ts";
import { type EngineEvent, monotonicMs } from "./engine/engine.ts";
import { EngineThread } from "./engine/engine_thread.ts";
import { type GossipLogger, safeLogger } from "./logger.ts";
import type { DepartedMember, Member, Metadata, Seed } from "./member.ts";
import { MemberCache } from "./member_cache.ts";
import { checkKeys, type GossipOptions, resolveOptions, serializeMetadata } from "./options.ts";

/** The events of a {@linkcode GossipNode}. */
export interface GossipEvents {
  /** Another member has joined, or its state, address, metadata or `stalled` flag has changed. */
  change: [member: Member | DepartedMember];

  /** An older process has this node's id. This node is no longer a member and should be stopped. */
  conflict: [message: string];

  /** A seed was added or has answered for the first time, so `snapshot()` should be saved again. */
  seeds: [];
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
  readonly #seeds = new Map<string, Seed>();
  readonly #engine = new EngineThread((event) => this.#handleEvent(event));

  /** The value of `monotonicMs()` that corresponds to an uptime of zero. */
  readonly #uptimeOriginMs: number;
  #starting: Promise<void> | undefined;
  #stopping: Promise<void> | undefined;
  #address = "";

  constructor(options: GossipOptions = {}) {
    super();
    this.id = options.id ?? randomBytes(16).toString("hex");
    this.#options = options;
    this.#logger = safeLogger(options.logger);
    this.#cache = new MemberCache(this.id);
    this.#hooks = new ApplicationHooks(options, { engine: this.#engine, logger: this.#logger });
    this.#uptimeOriginMs = monotonicMs() - (options.snapshot?.uptimeMs ?? 0);
  }

  /** The advertised `host:port`. Empty until the node has started. */
  get address(): string {
    return this.#address;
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
  members(): Member[] {
    return this.#cache.members();
  }

  /** Returns the seeds and the outcome of the latest attempt to contact each. */
  seeds(): Seed[] {
    return [...this.#seeds.values()];
  }

  /** Returns the state to persist and to pass as the `snapshot` option after a restart. */
  snapshot(): MembershipSnapshot {
    return this.#cache.snapshot(monotonicMs() - this.#uptimeOriginMs);
  }

  /**
   * Adds seeds (`host:port`) and starts contacting them, without waiting for them to answer.
   *
   * @throws {TypeError} if an address is invalid
   */
  async join(seeds: readonly string[]): Promise<void> {
    this.#addSeeds(seeds);
    await this.#engine.call("join", seeds);
  }

  /**
   * Marks this node as a cluster of its own. Otherwise, a node without members or seeds assumes
   * that it may be a seed that has lost its disk, and joins any cluster whose seed had its address.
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
    await this.#engine.call("setMetadata", serializeMetadata(metadata));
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

    this.#addSeeds(settings.seeds);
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
    switch (event.type) {
      case "member-changed": {
        const member = this.#cache.applyChange(event.member);
        if (member !== undefined) {
          this.#emitSafely("change", member);
        }
        return;
      }
      case "member-measured":
        this.#cache.applyMeasurement(event.member);
        return;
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
      case "seed":
        this.#seeds.set(event.seed.address, event.seed);
        return;
      case "addresses-changed":
        this.#cache.setAddresses(event);
        this.#addSeeds(event.seeds.map(({ address }) => address));
        this.#emitSafely("seeds");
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
      case "log":
        this.#logger[event.level](event.fields, event.message);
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

  #findMember(id: string): Member | undefined {
    return this.members().find((member) => member.id === id);
  }

  #addSeeds(addresses: readonly string[]): void {
    for (const address of addresses) {
      parseHostPort(address);
      if (!this.#seeds.has(address)) {
        this.#seeds.set(address, { address, state: "silent" });
      }
    }
  }
}
