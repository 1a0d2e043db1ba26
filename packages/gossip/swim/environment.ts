import type { MessageInput } from "@dnd/protocol";
import type { MemberRecord } from "./membership/member_record.ts";
import type { Random } from "./random.ts";
import type { SavedMember } from "./saved_membership.ts";

/**
 * The protocol's only access to the outside world. The code in `swim/` opens no socket, sets no
 * timer and reads no clock itself, so it runs unchanged on a real network and in the simulation.
 */
export interface Environment {
  /**
   * Milliseconds that this node has been running, summed over all restarts. Downtime is excluded,
   * so that no timeout expires while this node is off.
   */
  uptimeMs(): number;

  /** Whole milliseconds since the Unix epoch. Sent to other members, never used for timeouts. */
  wallClockMs(): number;

  readonly random: Random;

  /** Sends a packet to `host:port`. Delivery is not guaranteed. */
  send(address: string, packet: OutgoingPacket): void;

  /** Passes the timer to `Swim.handleTimer` after the delay. */
  schedule(delayMs: number, timer: Timer): void;

  /** Reports an event to the application. */
  notify(event: SwimEvent): void;
}

/** A packet to send. Fields that have their default value may be omitted. */
export type OutgoingPacket = MessageInput<"Packet">;

/** A scheduled task. Timers cannot be cancelled, so their handlers ignore obsolete ones. */
export type Timer = TimerTask & {
  /** The uptime at which the timer should fire. `Swim` sets it to detect process pauses. */
  readonly dueAtMs?: number;
};

type TimerTask =
  | { readonly name: "protocol-period" }
  | { readonly name: "ack-timeout"; readonly sequence: number }
  | { readonly name: "confirm-suspicion"; readonly memberId: string }
  | { readonly name: "check-suspicion"; readonly memberId: string; readonly incarnation: number }
  | { readonly name: "gossip" }
  | { readonly name: "reconnect" }
  | { readonly name: "retry-leave" };

/** The outcome of contacting a seed. `Seed.state` documents the values. */
export type SeedState = "answered" | "silent" | "self" | "waiting" | "foreign";

/** A cluster in which this node appears to belong. */
export interface ClusterOffer {
  readonly clusterId: string;

  /**
   * The member that this node has heard from, as it belongs in a saved membership with that cluster
   * id.
   */
  readonly member: SavedMember;
}

/** A node of another cluster that is a seed of this node, or has this node as a seed. */
export interface ForeignNode {
  /** Its member id. */
  readonly id: string;

  /** The seed's `host:port` as it was configured, or else the source of the node's packets. */
  readonly address: string;

  /** The id of its cluster. */
  readonly clusterId: string;

  /** Whether it has no persistent state. */
  readonly ephemeral: boolean;

  /** Whether it is a seed of this node. */
  readonly isSeed: boolean;

  /** Whether the node that has the seed has seen a member of its own cluster at that address. */
  readonly wasMember: boolean;
}

/** An event that the protocol reports to the application. */
export type SwimEvent =
  /** A member, possibly this node, is new or has changed. */
  | { readonly type: "member-changed"; readonly member: MemberRecord }
  /** The tombstone of a departed member has been dropped to make room for a newer one. */
  | { readonly type: "member-evicted"; readonly memberId: string }
  /** A member's round-trip time has been measured. */
  | { readonly type: "member-measured"; readonly member: MemberRecord }
  /** A member failed this node's probe. The application may overrule it with `clearSuspicion`. */
  | { readonly type: "member-suspected"; readonly memberId: string }
  /** A member has been down for too long, or has this node's name. Repeated until forgotten. */
  | { readonly type: "member-forgettable"; readonly memberId: string }
  /** A ping to a seed was answered, was refused or timed out. */
  | { readonly type: "seed-status"; readonly address: string; readonly state: SeedState }
  /** The application has set the cluster id. */
  | { readonly type: "cluster-changed"; readonly clusterId: string }
  /** This node could join a cluster. Repeated until it has. */
  | { readonly type: "cluster-offered"; readonly offer: ClusterOffer }
  /** This node is waiting for a cluster id, and so is a node that has contacted it. */
  | { readonly type: "node-waiting"; readonly address: string }
  /** The list of the nodes with which a join keeps failing has changed. */
  | { readonly type: "foreign-nodes"; readonly nodes: readonly ForeignNode[] }
  /** The addresses that belong in a `SavedMembership` have changed. */
  | {
      readonly type: "addresses-changed";
      readonly seeds: readonly string[];
      readonly memberSeeds: readonly string[];
      readonly ownAddresses: readonly string[];
    }
  /** A packet meant for a previous user of this node's address was ignored. */
  | { readonly type: "packet-misdirected"; readonly from: string }
  /** The cluster has removed this node, which sends nothing until `rejoin` is called. */
  | { readonly type: "forgotten" }
  /** An older process at this address has the same id. This node sends nothing from now on. */
  | { readonly type: "id-conflict"; readonly address: string }
  /** This node has finished announcing that it stops or leaves. No further events follow. */
  | { readonly type: "shutdown-complete" };
