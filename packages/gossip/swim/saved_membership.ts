import type { MemberRecord } from "./membership/member_record.ts";

/**
 * What a node persists in order to find its cluster after a restart. It is a plain JSON value:
 * store it as it is, and read member states from it with `memberStates()`.
 */
export interface SavedMembership {
  /** Milliseconds that the node has been running, summed over all restarts. */
  readonly uptimeMs: number;

  /** The number of times that the node has rejoined after it left or was forgotten. */
  readonly generation: number;

  /** The node's latest incarnation, which its next process exceeds whatever its clock says. */
  readonly incarnation: number;

  /** The id of the node's cluster. Absent if the node is waiting for one. */
  readonly clusterId?: string;

  /** The other members, including those that have left or were forgotten. */
  readonly members: readonly SavedMember[];

  /** The seeds to use if the node restarts without any. */
  readonly seeds: readonly string[];

  /** The seeds at which a member of the node's cluster has answered. */
  readonly memberSeeds: readonly string[];

  /** The `host:port` addresses that the node itself has had recently, newest first. */
  readonly ownAddresses: readonly string[];
}

/** The part of a member's record that survives a restart of this node. */
export type SavedMember = Readonly<Pick<MemberRecord, "update" | "stateChangedAtMs" | "rttMs">>;
