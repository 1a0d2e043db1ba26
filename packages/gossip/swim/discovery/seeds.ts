/**
 * Seeds: the addresses through which a node joins a cluster (SWIM section 3.2).
 *
 * A seed with another cluster id refuses the handshake, but states its id. The node adopts that id
 * if `ClusterIdentity` allows it, and only then becomes known to the seed's cluster.
 *
 * The reverse happens if the seed is *blank*: it has no members, no other seeds and no data. It
 * then adopts the sender's id, which readmits a cluster's first node after it has lost its disk.
 */
import type { Packet } from "@dnd/protocol";
import type { SwimContext } from "../context.ts";
import type { SeedState } from "../environment.ts";
import type { MembershipSnapshot } from "../snapshot.ts";
import type { ForeignNodes } from "./foreign_nodes.ts";

/** More than one, because a node may restart several times before it reconnects. */
const MAX_PREVIOUS_ADDRESSES = 3;

interface Seed {
  readonly address: string;

  /** Whether this node had the seed before it met its first peer. */
  readonly isInitial: boolean;
  state: SeedState;
}

/** Looks for the cluster at the seeds and at the addresses that this node had before a restart. */
export class Seeds {
  readonly #context: SwimContext;
  readonly #foreignNodes: ForeignNodes;
  readonly #seeds = new Map<string, Seed>();
  #previousAddresses: readonly string[] = [];
  #isEstablished = false;

  constructor(context: SwimContext, foreignNodes: ForeignNodes) {
    this.#context = context;
    this.#foreignNodes = foreignNodes;
  }

  /** The `host:port` of every seed. */
  get addresses(): string[] {
    return [...this.#seeds.keys()];
  }

  /** Whether this node joins any cluster that has it as a seed. */
  get isBlank(): boolean {
    return (
      this.#context.identity.isUnattached &&
      !this.#isEstablished &&
      this.#previousAddresses.length === 0 &&
      [...this.#seeds.values()].every(({ state }) => state === "self")
    );
  }

  /** Whether a seed is in another cluster, or may yet lead this node to one. */
  get areUnsettled(): boolean {
    const seeds = [...this.#seeds.values()];
    return this.#context.identity.isFounder || seeds.some(({ state }) => state === "foreign");
  }

  /** Configured seeds replace those in the snapshot, so that an operator can correct a mistake. */
  restore(configured: readonly string[], snapshot: MembershipSnapshot | undefined): void {
    for (const address of configured.length > 0 ? configured : (snapshot?.seeds ?? [])) {
      this.#add(address);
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

  /** Stops this node from counting as blank, even while it has no members. */
  markEstablished(): void {
    this.#isEstablished = true;
  }

  /** Contacts the seeds, and this node's previous addresses, which members may have taken over. */
  contactAll(): void {
    for (const address of this.#seeds.keys()) {
      this.contactIfSeed(address);
    }

    for (const address of this.#previousAddresses) {
      if (!this.#hasUpMemberAt(address)) {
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

    // The failure detector already watches this seed. Pings from every node would overload it.
    if (this.#hasUpMemberAt(address)) {
      this.#setState(seed, "answered");
    } else {
      this.#contact(seed, address);
    }
  }

  #add(address: string): Seed {
    const isInitial = this.#context.table.isEmpty;
    const seed = this.#seeds.get(address) ?? { address, isInitial, state: "silent" };
    this.#seeds.set(address, seed);
    return seed;
  }

  #contact(seed: Seed, address: string): void {
    const { table, pinger } = this.#context;
    pinger.handshake(address, {
      join: true,
      onAck: (id) => this.#setState(seed, id === table.self.update.id ? "self" : "answered"),
      onRefusal: (packet, from) => this.#handleRefusal(seed, { packet, from }),
      onTimeout: () => this.#setState(seed, "silent"),
    });
  }

  #handleRefusal(seed: Seed, { packet, from }: { packet: Packet; from: string }): void {
    const { identity, table, disseminator } = this.#context;
    const { sender: id, clusterId } = packet;

    // After a redirect, one of the two nodes follows the other.
    const isRedirect = clusterId === identity.id || identity.isFormer(clusterId);
    if (!isRedirect && seed.isInitial && identity.mayJoinSeedAt(from)) {
      const formerClusterId = identity.id;
      identity.adopt(clusterId);
      for (const { update } of table.up) {
        disseminator.sendBare(update.address, { formerClusterId });
      }
    }

    if (clusterId === identity.id) {
      // The seed may be a DNS name, which would resolve to another node next time.
      this.#contact(seed, from);
    } else if (!isRedirect) {
      this.#foreignNodes.recordRefusal({ id, address: seed.address, clusterId, isSeed: true });
      this.#setState(seed, "foreign");
    }
  }

  #setState(seed: Seed, state: SeedState): void {
    seed.state = state;
    this.#context.environment.notify({ type: "seed-status", address: seed.address, state });
  }

  #hasUpMemberAt(address: string): boolean {
    return this.#context.table.up.some(({ update }) => update.address === address);
  }

  #notifyAddressesChanged(): void {
    const { environment, table } = this.#context;
    const ownAddresses = [table.self.update.address, ...this.#previousAddresses];
    environment.notify({ type: "addresses-changed", seeds: this.addresses, ownAddresses });
  }
}
