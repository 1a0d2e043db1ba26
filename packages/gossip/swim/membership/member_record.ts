import type { MemberUpdate } from "@dnd/protocol";

/** Everything that this node knows about one member. */
export interface MemberRecord {
  /** The winning update about the member. */
  update: MemberUpdate;

  /** The cached `checksumOf(update)`. */
  checksum: number;

  /** This node's uptime when the member entered its current state. */
  stateChangedAtMs: number;

  /** The source of the member's last packet, which may differ from its advertised address. */
  sourceAddress?: string;

  /**
   * This node's uptime when it first heard that the member is dead, while it defers that report.
   */
  reportedDeadAtMs?: number | undefined;

  /** The smoothed round-trip time. Absent until the member has answered a probe directly. */
  rttMs?: number;
}
