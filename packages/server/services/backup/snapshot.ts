// Streams a snapshot of this node's store, after bringing that store up to date.
import { type ConsistencyLevel, DndError, invalidArgument } from "@dnd/api";
import { PARTITION_COUNT } from "@dnd/protocol";
import { strictLevel } from "@dnd/replication";
import type { Core } from "../../core/core.ts";
import { type ArchiveFile, writeArchive } from "../../snapshot/archive.ts";
import { toJournalFile } from "../../snapshot/journal.ts";
import { requestFor, requireCluster } from "../execute.ts";

interface SnapshotRequest {
  r?: ConsistencyLevel;
  partial?: boolean;
  /** Ends the waits for the peers. */
  signal: AbortSignal;
  /** The client's address. It is logged, because a snapshot has the data of all tenants. */
  caller: string;
}

/**
 * Yields a snapshot file.
 *
 * @throws {DndError} `invalid-argument` or `not-ready` if this node lacks partitions;
 *   `quorum-unavailable` or `timeout`; the errors of `VersionedMap.streamSnapshot`
 */
export async function* streamSnapshot(
  core: Core,
  { r: level, partial = false, signal, caller }: SnapshotRequest,
): AsyncGenerator<Buffer, void> {
  const { map, replicator, gossip, settings } = core;
  const r = strictLevel(level);
  await requireCluster(core, requestFor({ signal }));

  const startedAt = Math.floor(map.clock.now());
  const sync = replicator.beginBackup();
  requireCoverage(core, sync.checkCoverage(), { partial });
  using ended = await replicator.listEndedRecords();
  await sync.pull(r, signal);

  const time = new Date(map.clock.now()).toISOString();
  const snapshot = await map.streamSnapshot();
  const task = core.tasks.start("snapshot", snapshot.bytes);
  try {
    const partitions = sync.checkCoverage();
    requireCoverage(core, partitions, { partial });
    const hasAllKeys = partitions.length === PARTITION_COUNT;
    const hasOwnPartitions = replicator.status.partitionsBehind === 0;
    const { bytes, keyCount: keys, pauseMs } = snapshot;
    core.logger.info(
      { caller, keys, bytes, pauseMs: Math.round(pauseMs) },
      `took a snapshot for ${caller}`,
    );

    // Send the journal first, because its records may be swept before the store has been sent.
    const journal = replicator.readJournal({ r, startedAt, isPartial: !hasAllKeys, ended, signal });
    const firstPage = await journal.next();
    async function* files(): AsyncGenerator<ArchiveFile> {
      let position = 0;
      for (let page = firstPage; page.done !== true; page = await journal.next()) {
        yield toJournalFile(page.value, position++);
      }
      yield* snapshot.files;
    }

    const metadata = {
      format: firstPage.done === true ? 1 : 2,
      cluster: settings.cluster,
      clusterId: gossip.clusterId ?? "",
      node: core.name,
      time,
      startedAt: new Date(startedAt).toISOString(),
      placesPin: true,
      consistency: String(r),
      replicationFactor: replicator.membership.replicationFactor ?? settings.replicas,
      partitions,
      keys,
      bytes,
    } as const;
    for await (const chunk of writeArchive(metadata, files())) {
      yield chunk;
      snapshot.keepAlive();
      task.advance(Math.min(chunk.length, task.total - task.done));
    }

    core.logger.info({ caller, keys, bytes }, `sent a snapshot to ${caller}`);
    if (hasAllKeys || hasOwnPartitions) {
      core.lastBackupAt.set(hasAllKeys ? "snapshot" : "partial-snapshot", map.clock.now());
    }
  } finally {
    task.end();
    await snapshot.close();
  }
}

function requireCoverage(
  core: Core,
  partitions: number[],
  { partial }: { partial: boolean },
): void {
  if (partitions.length >= (partial ? 1 : PARTITION_COUNT)) {
    return;
  }

  const problem = `Cannot back up the cluster from ${core.name}, which is in sync for ${partitions.length} of ${PARTITION_COUNT} partitions`;
  const members = findCoveringMembers(core);
  if (members === undefined) {
    throw new DndError(
      "not-ready",
      `${problem}, and no reachable members have them all. Restart the others, or give up their keys with \`dnd forget --force\``,
    );
  }
  if (members.length === 1) {
    throw new DndError("not-ready", `${problem}. Use ${members.join()}`);
  }
  throw invalidArgument(
    `${problem}. Save a snapshot with --partial (partial=true) from each of ${members.join(", ")}, or use \`dnd export\``,
  );
}

/** Names a few reachable members that together have every partition, by greedy set cover. */
function findCoveringMembers({ replicator, gossip }: Core): string[] | undefined {
  const replicas = [...replicator.status.reachableReplicas()];
  const names: string[] = [];
  let missing = Array.from({ length: PARTITION_COUNT }, (_, partition) => partition);

  while (missing.length > 0) {
    const [best] = replicas
      .map(([id, inSync]) => ({ id, rest: missing.filter((partition) => !inSync.has(partition)) }))
      .sort((a, b) => a.rest.length - b.rest.length);
    if (best === undefined || best.rest.length === missing.length) {
      return undefined;
    }
    names.push(gossip.members().find(({ id }) => id === best.id)?.name ?? best.id);
    missing = best.rest;
  }
  return names;
}
