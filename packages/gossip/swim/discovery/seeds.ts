/**
 * Seeds: the addresses through which a node joins a cluster (SWIM section 3.2).
 *
 * A seed with another cluster id refuses the handshake, but states its id. A node that has never
 * had a peer *offers* the other side's cluster to its application in three cases:
 *
 * - The node follows the seed, because it is waiting for an id or was told to join that seed.
 * - The node is itself the seed, and the sender *invites* it. That readmits a seed that has lost
 *   its state.
 * - The node has no id, seeds or data, and the sender expects a member at its address. That
 *   readmits a member that has lost its saved seeds with its state.
 */
import { type Invitation, MemberState, type Packet } from "@dnd/protocol";
import type { SwimContext } from "../context.ts";
import type { SeedState } from "../environment.ts";
import type { MemberRecord } from "../membership/member_record.ts";
import { isValidUpdate } from "../membership/member_update.ts";
import type { SavedMembership } from "../saved_membership.ts";
import type { ForeignNodes } from "./foreign_nodes.ts";

/** How many of its previous addresses a node keeps. It may move several times before rejoining. */
const MAX_PREVIOUS_ADDRESSES = 3;

/**
 * A node whose data is older than this accepts no invitation. Clients may write to a seed that has
 * lost its disk before its cluster finds it, so very recent data must not prevent its return.
 */
const MAX_INVITED_DATA_AGE_MS = 15_000;

interface Seed {
  readonly address: string;

  /** Whether the seed was passed to `join`. */
  isRequested: boolean;

  /** Whether a member of this node's cluster has ever answered at the address. */
  wasMember: boolean;
  state: SeedState;
}

/** Looks for the cluster at the seeds and at the addresses that this node had before a restart. */
export class Seeds {
  readonly #context: SwimContext;
  readonly #foreignNodes: ForeignNodes;
  readonly #seeds = new Map<string, Seed>();
  #previousAddresses: readonly string[] = [];
  readonly #startedAtMs: number;
  #establishedAtMs: number | undefined;

  constructor(context: SwimContext, foreignNodes: ForeignNodes) {
    this.#context = context;
    this.#foreignNodes = foreignNodes;
    this.#startedAtMs = context.environment.uptimeMs();
  }

  /** The `host:port` of every seed. */
  get addresses(): string[] {
    return [...this.#seeds.keys()];
  }

  /** Whether a seed is in another cluster. */
  get isAnyForeign(): boolean {
    return this.#seeds.values().some(({ state }) => state === "foreign");
  }

  /** Whether any seed is not an alive member. It may start at any time, and need an invitation. */
  get isAnyMissing(): boolean {
    return this.#seeds
      .values()
      .some(({ address, state }) => state !== "self" && this.#aliveMemberAt(address) === undefined);
  }

  /**
   * Configured seeds replace those in the saved membership, so that an operator can correct a
   * mistake.
   */
  restore(configured: readonly string[], savedMembership: SavedMembership | undefined): void {
    for (const address of configured.length > 0 ? configured : (savedMembership?.seeds ?? [])) {
      this.#add(address).wasMember = savedMembership?.memberSeeds.includes(address) ?? false;
    }

    const currentAddress = this.#context.table.self.update.address;
    this.#previousAddresses = (savedMembership?.ownAddresses ?? [])
      .filter((address) => address !== currentAddress)
      .slice(0, MAX_PREVIOUS_ADDRESSES);
    this.#notifyAddressesChanged();
  }

  /** Adds seeds and contacts them. */
  join(addresses: readonly string[]): void {
    for (const address of addresses) {
      const seed = this.#add(address);
      seed.isRequested = true;
      this.#contact(seed);
    }

    this.#notifyAddressesChanged();
  }

  /** Removes those of the seeds that are in another cluster, and returns their addresses. */
  removeForeign(addresses: readonly string[]): string[] {
    const foreign = addresses.filter((address) => this.#seeds.get(address)?.state === "foreign");
    for (const address of foreign) {
      this.#seeds.delete(address);
    }

    this.#notifyAddressesChanged();
    return foreign;
  }

  /** Records that this node has had data for `ageMs`. */
  markEstablished(ageMs: number): void {
    this.#establishedAtMs ??= this.#context.environment.uptimeMs() - ageMs;
  }

  /** Offers the cluster of a refused packet, if the packet shows that this node belongs there. */
  handleInvitation(packet: Packet, from: string): void {
    const { identity, table, pinger } = this.#context;
    const { clusterId, invitation, recipient } = packet;

    // A node that has lost its saved membership, but not its member id, is still addressed by that
    // id.
    const isKnownToSender = identity.id === undefined && recipient === table.self.update.id;
    const isInvited = invitation !== undefined && this.#acceptsInvitation(invitation);
    // An address may be reused, so it is too little evidence to bring data into a cluster.
    const isBlank =
      identity.id === undefined && this.#seeds.size === 0 && this.#establishedAtMs === undefined;
    const mayReplaceMember = isBlank && recipient !== "";
    if (clusterId !== "" && (isKnownToSender || isInvited)) {
      this.#offer(packet);
    } else if (clusterId !== "" && mayReplaceMember && packet.ping !== undefined) {
      // Ask the sender as if it were a seed, because a probe lacks the update that an offer needs.
      pinger.handshake(from, { join: true, onRefusal: (answer) => this.#offer(answer) });
    }
  }

  /** Contacts the seeds, and this node's previous addresses, which members may have taken over. */
  contactAll(): void {
    for (const address of this.#seeds.keys()) {
      this.contactIfSeed(address);
    }

    for (const address of this.#previousAddresses) {
      if (this.#aliveMemberAt(address) === undefined) {
        this.#context.pinger.handshake(address);
      }
    }
  }

  /** Sends a handshake to the address, provided that it is a seed. */
  contactIfSeed(address: string): void {
    const seed = this.#seeds.get(address);
    if (seed === undefined) {
      return;
    }

    // Do not ping a seed that is an alive member. The failure detector already watches it, and
    // pings from every node would overload it.
    const member = this.#aliveMemberAt(address);
    if (member !== undefined) {
      this.#handleAnswer(seed, member.update.id);
    } else {
      this.#contact(seed);
    }
  }

  #add(address: string): Seed {
    const newSeed: Seed = { address, isRequested: false, wasMember: false, state: "silent" };
    return this.#seeds.getOrInsert(address, newSeed);
  }

  #contact(seed: Seed): void {
    const { environment, pinger } = this.#context;
    const { address, wasMember } = seed;
    const runningForMs = Math.round(environment.uptimeMs() - this.#startedAtMs);

    pinger.handshake(address, {
      join: true,
      invitation: this.#follows(seed) ? undefined : { wasMember, runningForMs },
      onAck: (id) => this.#handleAnswer(seed, id),
      onRefusal: (packet) => this.#handleRefusal(seed, packet),
      onTimeout: () => this.#setState(seed, "silent"),
    });
  }

  #handleAnswer(seed: Seed, memberId: string): void {
    const { table } = this.#context;
    this.#setState(seed, memberId === table.self.update.id ? "self" : "answered");

    const member = table.get(memberId);
    if (member !== undefined && !seed.wasMember) {
      seed.wasMember = true;
      this.#notifyAddressesChanged();
    }
  }

  #handleRefusal(seed: Seed, packet: Packet): void {
    const { identity, table } = this.#context;
    const { sender: id, clusterId, ephemeral } = packet;
    if (clusterId === "") {
      this.#setState(seed, id === table.self.update.id ? "self" : "waiting");
      return;
    }

    if (identity.id === undefined) {
      this.#setState(seed, "answered");
    } else {
      const { address, wasMember } = seed;
      this.#foreignNodes.recordRefusal({
        id,
        address,
        clusterId,
        ephemeral,
        isSeed: true,
        wasMember,
      });
      this.#setState(seed, "foreign");
    }
    if (this.#follows(seed)) {
      this.#offer(packet);
    }
  }

  #follows({ isRequested }: Seed): boolean {
    const { identity, table } = this.#context;
    return identity.id === undefined || (isRequested && table.isEmpty);
  }

  /** Whether this node should join the cluster of a sender that has it as a seed. */
  #acceptsInvitation({ wasMember, runningForMs }: Invitation): boolean {
    const { environment, identity, table } = this.#context;

    // A waiting node may belong in the cluster of a seed that is silent, while the sender has a
    // wrong seed, or one whose address this node has received by chance. Neither is the case if the
    // sender has had a member at an address that this node lists as a seed too.
    if (identity.id === undefined) {
      const states = [...this.#seeds.values()].map(({ state }) => state);
      const hasNoOtherCluster = states.every((state) => state === "waiting" || state === "self");
      return hasNoOtherCluster || (wasMember && states.includes("self"));
    }

    const isNewAndSeedless =
      table.isEmpty && this.#seeds.size + this.#previousAddresses.length === 0;
    if (!isNewAndSeedless) {
      return false;
    }
    if (!wasMember) {
      return this.#establishedAtMs === undefined;
    }

    // The sender's cluster used to have a member at this address, which this node may be replacing.
    // But if this node had data before the sender started, it may be a separate cluster that was
    // set up while the sender's was down. That check is skipped for an ephemeral node, which is
    // expected to return without its state.
    const nowMs = environment.uptimeMs();
    const dataAgeMs = nowMs - (this.#establishedAtMs ?? nowMs);
    const mayBeReplacement = dataAgeMs <= runningForMs || table.self.update.ephemeral;
    return mayBeReplacement && dataAgeMs < MAX_INVITED_DATA_AGE_MS;
  }

  #offer({ sender, clusterId, updates }: Packet): void {
    const { environment } = this.#context;
    const update = updates.find(({ id }) => id === sender);
    if (update?.state === MemberState.alive && isValidUpdate(update)) {
      const member = { update, stateChangedAtMs: environment.uptimeMs() };
      environment.notify({ type: "cluster-offered", offer: { clusterId, member } });
    }
  }

  #setState(seed: Seed, state: SeedState): void {
    seed.state = state;
    this.#context.environment.notify({ type: "seed-status", address: seed.address, state });
  }

  #aliveMemberAt(address: string): MemberRecord | undefined {
    return this.#context.table.up.find(
      ({ update }) => update.address === address && update.state === MemberState.alive,
    );
  }

  #notifyAddressesChanged(): void {
    const { environment, table } = this.#context;
    const ownAddresses = [table.self.update.address, ...this.#previousAddresses];
    const seeds = this.addresses;
    const memberSeeds = seeds.filter((address) => this.#seeds.get(address)?.wasMember);
    environment.notify({ type: "addresses-changed", seeds, memberSeeds, ownAddresses });
  }
}
