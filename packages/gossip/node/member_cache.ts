import { isDeepStrictEqual } from "node:util";
import type { SwimEvent } from "../swim/environment.ts";
import type { MemberRecord } from "../swim/membership/member_record.ts";
import type { SavedMembership, SavedMember } from "../swim/saved_membership.ts";
import { type DepartedMember, type GossipMember, isCurrentMember, toMember } from "./member.ts";

type SavedAddresses = Pick<SavedMembership, "seeds" | "memberSeeds" | "ownAddresses">;

/**
 * A copy of the member table, kept up to date from the protocol's events. The table itself lives on
 * the worker thread; this copy lets the main thread read and save the members synchronously.
 */
export class MemberCache {
  /** Undefined while the node is waiting for one. */
  clusterId: string | undefined;

  readonly #selfId: string;
  readonly #records = new Map<string, MemberRecord>();

  /** The members that have left or were forgotten, except ephemeral ones, which never return. */
  readonly #tombstones = new Map<string, MemberRecord>();
  #addresses: SavedAddresses = { seeds: [], memberSeeds: [], ownAddresses: [] };

  /** @param clusterId the cluster that the node is in when it starts, if any */
  constructor(selfId: string, clusterId: string | undefined) {
    this.#selfId = selfId;
    this.clusterId = clusterId;
  }

  /** Whether there is a tombstone for this persistent member. */
  hasDeparted(id: string): boolean {
    return this.#tombstones.has(id);
  }

  /** Returns the current members, including this node. */
  members(): GossipMember[] {
    return [...this.#records.values()]
      .map((record) => toMember(record, this.#selfId))
      .filter(isCurrentMember);
  }

  /** Applies an event of the protocol. Returns the member for a `change` event, if one is due. */
  apply(event: SwimEvent): GossipMember | DepartedMember | undefined {
    if (event.type === "member-changed") {
      return this.#applyChange(event.member);
    }

    if (event.type === "member-measured" && this.#records.has(event.member.update.id)) {
      this.#records.set(event.member.update.id, { ...event.member });
    } else if (event.type === "member-evicted") {
      this.#tombstones.delete(event.memberId);
    } else if (event.type === "cluster-changed") {
      this.clusterId = event.clusterId;
    } else if (event.type === "addresses-changed") {
      const { seeds, memberSeeds, ownAddresses } = event;
      this.#addresses = { seeds, memberSeeds, ownAddresses };
    }
    return undefined;
  }

  /**
   * Stores a changed record.
   *
   * @returns the member for a `change` event, or `undefined` if the record is this node's own or
   * nothing public has changed
   */
  #applyChange(record: MemberRecord): GossipMember | DepartedMember | undefined {
    const member = toMember(record, this.#selfId);
    const previous = this.#records.get(member.id) ?? this.#tombstones.get(member.id);

    this.#tombstones.delete(member.id);
    if (isCurrentMember(member) || member.self) {
      this.#records.set(member.id, { ...record });
    } else {
      this.#records.delete(member.id);
      if (!member.ephemeral) {
        this.#tombstones.set(member.id, { ...record });
      }
    }

    const isUnchanged =
      previous !== undefined && isDeepStrictEqual(toMember(previous, this.#selfId), member);
    return member.self || isUnchanged ? undefined : member;
  }

  savedMembership(uptimeMs: number): SavedMembership {
    const others = [...this.#records.values()].filter(({ update }) => update.id !== this.#selfId);
    const self = this.#records.get(this.#selfId)?.update;

    return {
      uptimeMs,
      generation: self?.generation ?? 0,
      incarnation: self?.incarnation ?? 0,
      ...(this.clusterId === undefined ? {} : { clusterId: this.clusterId }),
      members: [...others, ...this.#tombstones.values()].map(toSavedMember),
      ...this.#addresses,
    };
  }
}

function toSavedMember({ update, stateChangedAtMs, rttMs }: MemberRecord): SavedMember {
  return rttMs === undefined ? { update, stateChangedAtMs } : { update, stateChangedAtMs, rttMs };
}
