// The gap between a list and a watch. The change feed emits a write as soon as one replica has
// stored it, and drops the reports of the others as duplicates. A list that starts afterwards can
// still miss that write, by reading only the slower replicas. Until no list can, the change is
// *unsettled*, and a watch that continues a list must replay it.
import type { ConsistencyLevel } from "@dnd/api";
import { resultWithin } from "@dnd/async";
import { ChangeType, partitionOf } from "@dnd/protocol";
import { versionTime } from "@dnd/store/replica";
import type { NodeContext } from "../context.ts";
import { majorityOf, needsQuorum } from "../coordinator/exchange/levels.ts";
import { gatherResponses } from "../peers/gather_responses.ts";
import type { Placement } from "../placement/placement.ts";
import type { KeyRecord } from "../replica/replica.ts";
import type { TrackedChange } from "./change_tracker.ts";
import { includesChange, type KeyChange } from "./key_change.ts";

/** How long the replicas get to confirm a change. Without that, it is merely replayed. */
const CONFIRMATION_TIMEOUT_MS = 100;

/** Until this age, a replica without a record of a deleted key may be about to store its put. */
const MAX_WRITE_DELAY_MS = 60_000;

type Context = Pick<NodeContext, "map" | "placement" | "rpc">;

type HeldChange = Pick<TrackedChange, "change" | "holderIds">;

/** Returns those of the changes that a list at a level could miss if it started now. */
export async function findUnsettled(
  context: Context,
  changes: readonly HeldChange[],
  level: ConsistencyLevel,
): Promise<KeyChange[]> {
  const isUnsettled = (held: HeldChange) => !isSettled(context.placement, held, level);
  const candidates = changes.filter(isUnsettled);
  if (candidates.length > 0) {
    // Ask the replicas, because their reports may be on the way.
    const lookups = candidates.map((held) => findHolders(context, held, level));
    await resultWithin(Promise.all(lookups), CONFIRMATION_TIMEOUT_MS);
  }
  return candidates.filter(isUnsettled).map(({ change }) => change);
}

function isSettled(
  placement: Placement,
  { change, holderIds }: HeldChange,
  level: ConsistencyLevel,
): boolean {
  const { routingTable, self, states } = placement;
  const partition = partitionOf(change.key);
  const replicaIds = routingTable.replicasOf(partition);
  const lackingIds = replicaIds.filter((id) => !holderIds.has(id));

  const isAlwaysRead = needsQuorum(level)
    ? replicaIds.length - lackingIds.length >= majorityOf(replicaIds.length)
    : states.isInSync(partition) && holderIds.has(self.id);
  const isLive = (id: string) => id === self.id || placement.findPeer(id)?.isAlive === true;
  return isAlwaysRead || !lackingIds.some(isLive);
}

/** Adds to the holders of a change, until it is settled or all replicas have answered. */
async function findHolders(
  { map, placement, rpc }: Context,
  held: HeldChange,
  level: ConsistencyLevel,
): Promise<void> {
  const { change, holderIds } = held;
  const { type, key, version } = change;
  // An old tombstone may have been purged. Its change would otherwise be replayed forever.
  const mayBePurged =
    type !== ChangeType.put && map.clock.now() - versionTime(version) > MAX_WRITE_DELAY_MS;
  const check = (memberId: string, record: KeyRecord | undefined) => {
    if (record === undefined ? mayBePurged : includesChange(record, change)) {
      holderIds.add(memberId);
    }
  };

  const local = map.reader.read(key, "header").then((record) => check(placement.self.id, record));
  const remote = placement
    .liveReplicas(partitionOf(key))
    .filter(({ id }) => !holderIds.has(id))
    .map(async (peer) => check(peer.id, (await rpc.to(peer).read(key, "header")).record));
  await gatherResponses([local, ...remote], {
    isSufficient: () => isSettled(placement, held, level),
  });
}
