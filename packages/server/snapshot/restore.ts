// Turns snapshots into the data directory of the first node of a new cluster.
//
// The node gets its cluster id here. A node without one would follow its old seeds into whatever
// has survived of the old cluster, and bring back the keys that were deleted there since the
// snapshot.
import { randomBytes } from "node:crypto";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { invalidArgument } from "@dnd/api";
import { PARTITION_COUNT } from "@dnd/protocol";
import { saveFirstPlacement } from "@dnd/replication";
import { isSnapshotFile, isValidSnapshotFile, StagedStore } from "@dnd/store";
import { createDirectories, PRIVATE_FILE_MODE, syncDirectory } from "@dnd/store/directory";
import { type DataDirectory, restorePath, storePath } from "../core/data_directory.ts";
import { newNodeState } from "../core/node_state.ts";
import { type Archive, damageError } from "./archive.ts";
import { assignPartitions, type SnapshotMetadata } from "./metadata.ts";

export interface RestoreResult extends Pick<
  SnapshotMetadata,
  "cluster" | "clusterId" | "replicationFactor" | "keys"
> {
  /** The time of the oldest snapshot that was used. */
  time: string;
}

/** Checks every name, block and checksum of an archive. */
export async function verifyArchive({ source, files }: Archive): Promise<void> {
  for await (const { name, content } of files) {
    if (!isValidSnapshotFile(name, content)) {
      throw damageError(
        source,
        `the file ${JSON.stringify(name)} is corrupted, or is no part of a store`,
      );
    }
  }
}

/**
 * Adopts the store of the newest archive, and copies the partitions that it lacks from the others.
 * After an error, the caller must clear the directory.
 *
 * @throws {DndError} `invalid-argument` if an archive is damaged, or they do not cover one cluster
 */
export async function restoreArchives(
  archives: readonly Archive[],
  directory: DataDirectory,
  onCopied: (keyCount: number) => void,
): Promise<RestoreResult> {
  const { shares, missingCount } = assignPartitions(archives);
  const [newest, ...others] = shares;
  if (newest === undefined || missingCount > 0) {
    throw invalidArgument(
      `Cannot restore: the snapshots lack ${missingCount} of ${PARTITION_COUNT} partitions. Add those of the other members`,
    );
  }

  // No node starts on the directory while this folder exists, so it is created first and removed
  // last.
  const scratch = restorePath(directory.path);
  await createDirectories(scratch);

  const store = await stage(newest.snapshot, storePath(directory.path));
  const { cluster, replicationFactor } = newest.snapshot.metadata;
  const clusterId = randomBytes(8).toString("hex");
  let { time } = newest.snapshot.metadata;
  try {
    await store.retain(newest.partitions);
    for (const { snapshot, partitions } of others) {
      if (partitions.size === 0) {
        await verifyArchive(snapshot);
        continue;
      }
      const source = await stage(snapshot, storePath(scratch));
      await store.copyFrom(source, partitions, onCopied).finally(() => source.close());
      await rm(storePath(scratch), { recursive: true });
      time = snapshot.metadata.time;
    }
    store.verify();

    const state = newNodeState(cluster);
    await saveFirstPlacement(store, {
      self: { id: state.id },
      replicationFactor,
      savePlacement: (placement) => directory.writePlacement(placement),
    });
    const counters = { uptimeMs: 0, generation: 0, incarnation: 0 };
    const contacts = { members: [], seeds: [], memberSeeds: [], ownAddresses: [] };
    await directory.writeNodeState({
      ...state,
      storeId: store.witness.position.id,
      membership: { clusterId, ...counters, ...contacts },
    });
  } finally {
    await store.close();
  }

  await rm(scratch, { recursive: true });
  await syncDirectory(directory.path);
  return { cluster, clusterId, replicationFactor, keys: store.size, time };
}

async function stage({ source, files }: Archive, path: string): Promise<StagedStore> {
  await createDirectories(path);
  for await (const { name, content } of files) {
    if (!isSnapshotFile(name)) {
      throw damageError(source, `the file ${JSON.stringify(name)} is no part of a store`);
    }
    await writeFile(join(path, name), content, {
      flag: "wx",
      mode: PRIVATE_FILE_MODE,
      flush: true,
    });
  }
  return StagedStore.open(path);
}
