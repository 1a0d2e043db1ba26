import { MemberState } from "@dnd/protocol";
import type { MemberRecord } from "../swim/membership/member_record.ts";
import type { SavedMembership } from "../swim/saved_membership.ts";

/** Application data that a member gossips about itself: a JSON object of at most 512 bytes. */
export interface Metadata {
  readonly [key: string]: unknown;
}

/** A member of the cluster, as this node sees it. */
export interface GossipMember {
  /** 32 lowercase hexadecimal digits. */
  readonly id: string;

  /** A human-readable label. */
  readonly name: string;

  /** The advertised `host:port`. */
  readonly address: string;

  /**
   * - `alive`: the member responds to probes.
   * - `suspect`: it has failed a probe, and still has time to refute the suspicion.
   * - `dead`: it did not refute the suspicion in time. It may yet return.
   * - `stopped`: it shut down gracefully and is expected to return.
   */
  readonly state: "alive" | "suspect" | "stopped" | "dead";

  readonly metadata: Metadata;

  /** Whether the member has no persistent state, and so leaves the cluster when it stops. */
  readonly ephemeral: boolean;

  /** Whether the member is this node. */
  readonly self: boolean;

  /** Whether the member's main thread is blocked while its gossip thread still responds. */
  readonly stalled: boolean;

  /** The smoothed round-trip time. Absent until it has been measured. */
  readonly rttMs?: number;
}

/** A former member. It appears in a `change` event, but not in `members()`. */
export interface DepartedMember extends Omit<GossipMember, "state"> {
  /** `left`: the member removed itself. `forgotten`: another member removed it. */
  readonly state: "left" | "forgotten";
}

/** The state of a current or former member. */
export type MemberStateName = GossipMember["state"] | DepartedMember["state"];

/** A seed, and the outcome of the latest attempt to contact it. */
export interface Seed {
  /** The `host:port` as it was configured. */
  readonly address: string;

  /**
   * - `answered`: a member responded.
   * - `waiting`: a node responded that has no cluster id yet.
   * - `foreign`: a node of another cluster responded, and this node cannot join that cluster.
   * - `self`: the address is this node's own.
   * - `silent`: there has been no response yet, or the latest attempt timed out.
   * - `unresolved`: the DNS lookup failed.
   */
  readonly state: "answered" | "waiting" | "foreign" | "silent" | "unresolved" | "self";

  /** The DNS error, if the state is `unresolved`. */
  readonly reason?: string;
}

const STATE_NAMES = ["alive", "suspect", "dead", "stopped", "left", "forgotten"] as const;

/**
 * Returns the state of every other member in a saved membership, by id. Unlike
 * `GossipNode.members()`, the result includes the members that have left or were forgotten, and it
 * needs no running node.
 */
export function memberStates(savedMembership: SavedMembership): Map<string, MemberStateName> {
  return new Map(savedMembership.members.map(({ update }) => [update.id, stateName(update.state)]));
}

/** Converts the protocol's record of a member to its public form. */
export function toMember(record: MemberRecord, selfId: string): GossipMember | DepartedMember {
  const { update, rttMs } = record;

  return {
    id: update.id,
    name: update.name,
    address: update.address,
    state: stateName(update.state),
    metadata: parseMetadata(update.metadata),
    ephemeral: update.ephemeral,
    self: update.id === selfId,
    stalled: update.stalled,
    ...(rttMs === undefined ? {} : { rttMs }),
  };
}

export function isCurrentMember(member: GossipMember | DepartedMember): member is GossipMember {
  return member.state !== "left" && member.state !== "forgotten";
}

/**
 * The protocol ignores updates with an invalid state, so only an edited saved membership can have
 * one.
 */
function stateName(state: MemberState): MemberStateName {
  return STATE_NAMES.find((name) => MemberState[name] === state) ?? "dead";
}

function parseMetadata(json: string): Metadata {
  try {
    const value: unknown = JSON.parse(json || "{}");
    return typeof value === "object" && value !== null ? (value as Metadata) : {};
  } catch {
    // Another implementation may send invalid JSON. Its node is a valid member nonetheless.
    return {};
  }
}
