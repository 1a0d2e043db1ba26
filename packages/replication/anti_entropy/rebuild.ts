// What a node does with a store that is corrupted beyond repair: it pushes what it can still read,
// and starts again with an empty one. The push cannot be an anti-entropy session, because such a
// store may have no digests, and a session ends at the first row that it cannot read.
import { BUCKETS_PER_PARTITION, type KeyVersion, partitionOf } from "@dnd/protocol";
import type { VersionedMap } from "@dnd/store";
import { compareVersions } from "@dnd/store/replica";
import type { NodeContext } from "../context.ts";
import { transferValues } from "../hints/value_transfer.ts";
import type { Peer } from "../peer.ts";
import { fetchReliablePartitions } from "../peers/peer_status.ts";
import { ALL_PARTITIONS } from "../placement/partition_set.ts";
import { readBatch } from "../replica/read.ts";
import { mayHaveOutlivedTombstone } from "../replica/suspect_values.ts";
import { isDiskError } from "../replica/write.ts";
import { MAX_MESSAGE_ENTRIES } from "../rpc/transport.ts";

/**
 * Empties a store that is corrupted beyond repair, so that the node bootstraps all its partitions
 * again. Does nothing unless the peers have every partition: corrupted data is better than none.
 *
 * @throws {DndError} if a peer does not take an entry that it lacks. The store is then kept.
 */
export async function rebuildFromReplicas(
  context: NodeContext,
  { signal }: { signal?: AbortSignal } = {},
): Promise<void> {
  const { map, placement } = context;
  if (!(await peersHaveAllPartitions(context))) {
    return;
  }

  // Push all readable entries that the peers lack. This node may be the only one with writes that
  // it accepted during a network partition.
  const push = (versions: KeyVersion[]) =>
    Promise.all(placement.livePeers.map((peer) => pushNewer(context, peer, versions, signal)));
  const batch: KeyVersion[] = [];
  for await (const found of readableVersions(map)) {
    batch.push(...[found].flat().map(({ key, version }) => ({ key, version })));
    while (batch.length >= MAX_MESSAGE_ENTRIES) {
      await push(batch.splice(0, MAX_MESSAGE_ENTRIES));
    }
  }
  await push(batch);

  placement.transition("markOutOfSync", ALL_PARTITIONS);
  await placement.save();

  // Check again: another corrupted node may have relied on this one and emptied its own store.
  if (await peersHaveAllPartitions(context)) {
    await map.reset();
  }
}

async function peersHaveAllPartitions(context: NodeContext): Promise<boolean> {
  const inSyncSets = await Promise.all(
    context.placement.livePeers.map((peer) => fetchReliablePartitions(context, peer)),
  );
  return ALL_PARTITIONS.every((partition) => inSyncSets.some((inSync) => inSync.has(partition)));
}

/** Yields the readable pages of the index and then, if those were not all of it, each value. */
async function* readableVersions(map: VersionedMap): AsyncGenerator<KeyVersion[] | KeyVersion> {
  let isIndexComplete = true;
  for (const partition of ALL_PARTITIONS) {
    const from = partition * BUCKETS_PER_PARTITION;
    const to = from + BUCKETS_PER_PARTITION;
    if (yield* untilUnreadable(map.reader.scanHeaderPages(from, to))) {
      continue;
    }

    // Scan the partition again, bucket by bucket. A scan ends at an unreadable block, but a new
    // scan can start after that block.
    isIndexComplete = false;
    for (let bucket = from; bucket < to; bucket++) {
      yield* untilUnreadable(map.reader.scanHeaderPages(bucket, bucket + 1));
    }
  }

  if (!isIndexComplete) {
    yield* untilUnreadable(map.entries({ snapshot: false }));
  }
}

/** Yields a scan's items up to the first disk error. Returns whether it has reached the end. */
async function* untilUnreadable<T>(scan: AsyncGenerator<T>): AsyncGenerator<T, boolean> {
  try {
    yield* scan;
    return true;
  } catch (error) {
    ignoreUnreadable(error);
    return false;
  }
}

/** Sends a peer those of the entries that it replicates and lacks. */
async function pushNewer(
  { map, placement, rpc }: NodeContext,
  peer: Peer,
  versions: KeyVersion[],
  signal: AbortSignal | undefined,
): Promise<void> {
  const registered = placement.routingTable.partitionsOf(peer.id);
  const shared = versions.filter(({ key }) => registered.has(partitionOf(key)));
  if (shared.length === 0) {
    return;
  }

  const headerKeys = shared.map(({ key }) => key);
  const { headers } = await rpc.to(peer).call("Read", { headerKeys }, { signal });
  const peerVersions = new Map(headers.map(({ key, version }) => [key, version]));

  // Read the entries one by one, because one unreadable value would fail a whole batch.
  const newer: KeyVersion[] = [];
  for (const { key, version } of shared) {
    const isNewer = compareVersions(version, peerVersions.get(key) ?? "") > 0;
    const entry = isNewer ? await map.reader.read(key, "entry").catch(ignoreUnreadable) : undefined;
    // Skip values whose tombstone may have been purged. The corruption may have revealed deleted
    // values in any partition, even one that is not marked as damaged.
    if (entry !== undefined && !mayHaveOutlivedTombstone({ map, placement }, entry)) {
      newer.push({ key, version, size: entry.value?.length });
    }
  }

  const send = async (keys: string[]) => {
    while (keys.length > 0) {
      const { entries, remainingKeys } = await readBatch({ map, placement }, keys);
      await rpc.to(peer).call("Repair", { update: { entries } }, { signal });
      keys = remainingKeys;
    }
  };
  await transferValues(newer, { send });
}

/** Ignores disk errors. An unreadable entry is already lost, and must not prevent the rebuild. */
function ignoreUnreadable(error: unknown): undefined {
  if (!isDiskError(error)) {
    throw error;
  }
}
