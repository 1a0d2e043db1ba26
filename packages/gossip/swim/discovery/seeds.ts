/**
 * Seeds: the addresses through which a node joins a cluster (SWIM section 3.2).
 *
 * A seed with another cluster id refuses the handshake, but states its id. A new node then moves to
 * the other side's cluster (see `ClusterIdentity`) in two cases:
 *
 * - The node follows a seed that it had from the start. It does not if a member of its own cluster
 *   has had that address, because another cluster has then merely reused the address.
 * - The node is itself the seed, and the sender *invites* it. That readmits a seed that has lost
 *   its state, even if other new nodes have found it first.
 */
import { type Invitation, MemberState, type Packet } from "@dnd/protocol";
import type { SwimContext } from "../context.ts";
import type { SeedState } from "../environment.ts";
import type { MemberRecord } from "../membership/member_record.ts";
import type { MembershipSnapshot } from "../snapshot.ts";
import type { ForeignNodes } from "./foreign_nodes.ts";

/** How many of its previous addresses a node keeps. It may move several times before rejoining. */
const MAX_PREVIOUS_ADDRESSES = 3;

/**
 * A node whose data is older than this accepts no invitation. Clients may write to a seed that has
 * lost its disk before its cluster finds it, so very recent data must not prevent its return.
 */
const MAX_INVITED_DATA_AGE_MS = 15_000;

/** A member does not know which node the founder is, so it tries a few in each round. */
const PROPOSAL_FANOUT = 8;

interface Seed {
  readonly address: string;

  /** Whether this node had the seed before it met its first peer. */
  readonly isInitial: boolean;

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

  /** Whether a seed is in another cluster, or may yet lead this node to one. */
  get areUnsettled(): boolean {
    const seeds = [...this.#seeds.values()];
    return this.#context.identity.isFounder || seeds.some(({ state }) => state === "foreign");
  }

  /** Whether any seed is not an alive member. It may start at any moment, in a group of its own. */
  get isAnyMissing(): boolean {
    return [...this.#seeds.values()].some(
      ({ address, state }) => state !== "self" && this.#aliveMemberAt(address) === undefined,
    );
  }

  /** Configured seeds replace those in the snapshot, so that an operator can correct a mistake. */
  restore(configured: readonly string[], snapshot: MembershipSnapshot | undefined): void {
    for (const address of configured.length > 0 ? configured : (snapshot?.seeds ?? [])) {
      this.#add(address).wasMember = snapshot?.memberSeeds?.includes(address) ?? false;
    }

    const currentAddress = this.#context.table.self.update.address;
    this.#previousAddresses = (snapshot?.ownAddresses ?? [])
      .filter((address) => address !== currentAddress)
      .slice(0, MAX_PREVIOUS_ADDRESSES);
    this.#notifyAddressesChanged();
  }

  /** Adds seeds and contacts them. */
  join(addresses: readonly string[]): void {
    for (const address of addresses) {
      this.#contact(this.#add(address), address);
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

  /** Acts on an invitation from another cluster, or on a proposal from a member. */
  handleMoveRequest({ sender, clusterId, invitation, proposedClusterId }: Packet): void {
    const { identity } = this.#context;
    if (clusterId === identity.id) {
      if (proposedClusterId !== "" && identity.isFoundingMember(sender)) {
        this.#moveGroupTo(proposedClusterId);
      }
    } else if (
      clusterId !== "" &&
      invitation !== undefined &&
      this.#acceptsInvitation(invitation)
    ) {
      this.#moveGroupTo(clusterId);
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
      this.#contact(seed, address);
    }
  }

  #add(address: string): Seed {
    const isInitial = this.#context.table.isEmpty;
    const newSeed: Seed = { address, isInitial, wasMember: false, state: "silent" };
    const seed = this.#seeds.get(address) ?? newSeed;
    this.#seeds.set(address, seed);
    return seed;
  }

  #contact(seed: Seed, address: string): void {
    const { environment, identity, pinger } = this.#context;
    const { isInitial, wasMember } = seed;
    const wouldFollowSeed = identity.isFounder && isInitial && !wasMember;
    const runningForMs = Math.round(environment.uptimeMs() - this.#startedAtMs);

    pinger.handshake(address, {
      join: true,
      invitation: wouldFollowSeed ? undefined : { wasMember, runningForMs },
      onAck: (id) => this.#handleAnswer(seed, id),
      onRefusal: (packet, from) => this.#handleRefusal(seed, { packet, from }),
      onTimeout: () => this.#setState(seed, "silent"),
    });
  }

  #handleAnswer(seed: Seed, memberId: string): void {
    const { identity, table } = this.#context;
    this.#setState(seed, memberId === table.self.update.id ? "self" : "answered");

    const member = table.get(memberId);
    if (member !== undefined && !seed.wasMember) {
      seed.wasMember = true;
      this.#notifyAddressesChanged();
      if (seed.isInitial) {
        identity.observeSeed(member);
      }
    }
  }

  #handleRefusal(seed: Seed, { packet, from }: { packet: Packet; from: string }): void {
    const { identity } = this.#context;
    const { sender: id, clusterId } = packet;

    // The seed is not foreign if this node has just followed its redirect, or if the seed still
    // uses a former id of this node and is about to be redirected.
    const isRedirect = clusterId === identity.id || identity.isFormer(clusterId);
    if (seed.isInitial && !identity.hasHadMemberAt(from)) {
      this.#moveGroupTo(clusterId);
    }

    if (clusterId === identity.id) {
      // This node now has the seed's cluster id, so repeat the handshake. Use the address that
      // responded, because a DNS name might resolve to another node next time.
      this.#contact(seed, from);
    } else if (!isRedirect) {
      const { address, wasMember } = seed;
      this.#foreignNodes.recordRefusal({ id, address, clusterId, isSeed: true, wasMember });
      this.#setState(seed, "foreign");
    }
  }

  /** Whether this node should join the cluster of a sender that has it as a seed. */
  #acceptsInvitation({ wasMember, runningForMs }: Invitation): boolean {
    const { environment, identity, table } = this.#context;

    // A node that has not reached its own seeds yet probably belongs in their cluster. It may have
    // received the address of the sender's seed by chance.
    const otherSeeds = [...this.#seeds.values()].filter(({ state }) => state !== "self");
    const isSearching = table.isEmpty && otherSeeds.length + this.#previousAddresses.length > 0;
    if (isSearching) {
      return false;
    }
    if (!wasMember) {
      return identity.isUnattached && this.#establishedAtMs === undefined;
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

  /** The founder moves its group to the cluster. Any other new node proposes the move instead. */
  #moveGroupTo(clusterId: string): void {
    const { environment, identity, table, disseminator } = this.#context;
    if (clusterId === identity.id || identity.isFormer(clusterId)) {
      return;
    }

    if (identity.isFounder) {
      const formerClusterId = identity.id;
      identity.adopt(clusterId);
      for (const { update } of table.up) {
        disseminator.sendBare(update.address, { formerClusterId });
      }
    } else if (identity.isNew) {
      for (const { update } of environment.random.sample(table.up, PROPOSAL_FANOUT)) {
        disseminator.sendBare(update.address, { proposedClusterId: clusterId });
      }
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
