import type { SwimContext } from "../context.ts";
import type { MemberRecord } from "./member_record.ts";

const HOUR_MS = 3_600_000;

/** How long a member may be down before it is forgotten. */
const REAP_AFTER_MS = 6 * 24 * HOUR_MS;
const REAP_EPHEMERAL_AFTER_MS = HOUR_MS;

/** How many ephemeral members that are down a node keeps while it has no majority. */
const MAX_DOWN_EPHEMERAL_MEMBERS = 256;

/**
 * Proposes to forget the members that have been down for too long (Serf calls this reaping), and
 * those that this node appears to replace. The application decides, since it may depend on them.
 */
export function reapMembers({ environment, table }: SwimContext): void {
  // The minority side of a network partition must not remove the majority.
  const isInMajority = table.clusterSize > table.down.length;
  const candidates = isInMajority ? table.down : excessEphemeralMembers(table.down);

  for (const member of candidates) {
    const downForMs = environment.uptimeMs() - member.stateChangedAtMs;
    const limitMs = member.update.ephemeral ? REAP_EPHEMERAL_AFTER_MS : REAP_AFTER_MS;

    if (downForMs > limitMs || isPredecessorOf(member, table.self)) {
      environment.notify({ type: "member-forgettable", memberId: member.update.id });
    }
  }
}

/**
 * Returns the ephemeral members that exceed the limit, choosing those that have been down longest.
 *
 * A crashed ephemeral member never returns, so a cluster in which half of the members have crashed
 * looks like a minority from then on. Every later crash would add a member, until the table is full
 * and refuses new ones. The latest deaths are kept, because they may be due to a network partition.
 */
function excessEphemeralMembers(down: readonly MemberRecord[]): MemberRecord[] {
  return down
    .filter(({ update }) => update.ephemeral)
    .sort((a, b) => a.stateChangedAtMs - b.stateChangedAtMs)
    .slice(0, -MAX_DOWN_EPHEMERAL_MEMBERS);
}

/**
 * A node that has lost its disk returns with its old name and a new id. A member that has ever
 * answered this node's probe ran at the same time as this node, so it cannot be its predecessor.
 */
function isPredecessorOf(member: MemberRecord, self: MemberRecord): boolean {
  const { name } = member.update;
  const hasAnsweredProbe = member.rttMs !== undefined;
  return name !== "" && name === self.update.name && !hasAnsweredProbe;
}
