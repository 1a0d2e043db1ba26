// Turns snapshots into the data directory of the first node of a new cluster.
//
// The node gets its cluster id here. A node without one would follow its old seeds into whatever
// has survived of the old cluster, and bring back the keys that were deleted there since the
// snapshot.
import { randomBytes } from "node:crypto";
import { rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { DndError, invalidArgument } from "@dnd/api";
import { PARTITION_COUNT } from "@dnd/protocol";
import { saveFirstPlacement } from "@dnd/replication";
import { type CopyResult, isSnapshotFile, salvageSnapshotFile, StagedStore } from "@dnd/store";
import { createDirectories, PRIVATE_FILE_MODE, syncDirectory } from "@dnd/store/directory";
import { type DataDirectory, restorePath, storePath } from "../core/data_directory.ts";
import { newNodeState } from "../core/node_state.ts";
import { type Archive, damageError, PARTIAL_ADVICE } from "./archive.ts";
import { isFullStore } from "./full_disk.ts";
import type { SnapshotMetadata } from "./metadata.ts";
import { checkRescues, describeConflicts, missingPartitions, rankSnapshots } from "./selection.ts";

export interface RestoreOptions {
  /** Whether to restore what is intact, instead of refusing missing partitions and damage. */
  partial: boolean;
  onCopied: (keyCount: number) => void;
}

export interface RestoreResult
  extends
    Pick<SnapshotMetadata, "cluster" | "clusterId" | "replicationFactor" | "keys">,
    CopyResult {
  /** The time of the oldest snapshot that was used. */
  time: string;
  missingPartitions: number[];
  /** Names the files that were not used, or that may have replaced better data. */
  warnings: string[];
}

/**
 * Checks every name, block, row and checksum of an archive. The rows can be read only from a store,
 * so it extracts the archive into `scratch`, and then removes that directory.
 */
export async function verifyArchive(archive: Archive, scratch: string): Promise<void> {
  try {
    await (await stage(archive, scratch, { partial: false })).close();
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}

/**
 * Restores each partition from the newest archive that covers it. After an error, the caller must
 * clear the directory.
 *
 * @throws {DndError} `invalid-argument` if the archives are from several clusters, or conflict;
 *   without `partial`, also if one is damaged, or they lack partitions
 */
export async function restoreArchives(
  archives: readonly Archive[],
  directory: DataDirectory,
  options: RestoreOptions,
): Promise<RestoreResult> {
  const ranked = rankSnapshots(archives);
  checkRescues(ranked, options);
  const missingCount = missingPartitions(ranked).length;
  if (missingCount > 0 && !options.partial) {
    throw invalidArgument(
      `Cannot restore: the snapshots lack ${missingCount} of ${PARTITION_COUNT} partitions. Add those of the other members, ${PARTIAL_ADVICE}`,
    );
  }

  // No node starts on the directory while this folder exists, so it is created first and removed
  // last.
  const scratch = restorePath(directory.path);
  await createDirectories(scratch);

  const assembly = new Assembly(scratch, options);
  const clusterId = randomBytes(8).toString("hex");
  let result: RestoreResult;
  try {
    for (const archive of ranked) {
      await assembly.add(archive);
    }
    result = { clusterId, ...assembly.finish() };
    await foundCluster(assembly.target.store, directory, result);
  } finally {
    await assembly.close();
  }

  await rename(assembly.target.path, storePath(directory.path));
  await syncDirectory(directory.path);
  await rm(scratch, { recursive: true });
  await syncDirectory(directory.path);
  return result;
}

/** Combines archives into one store. It adopts the files of the first, if they are undamaged. */
class Assembly {
  readonly #scratch: string;
  readonly #options: RestoreOptions;
  readonly #used: Archive[] = [];
  readonly #unusableErrors: DndError[] = [];
  readonly #warnings: string[] = [];
  readonly #losses: CopyResult[] = [];
  /** The archives that were not found to be unusable, for the check of their conflicts. */
  readonly #candidates: Archive[] = [];
  #target: { store: StagedStore; path: string } | undefined;

  constructor(scratch: string, options: RestoreOptions) {
    this.#scratch = scratch;
    this.#options = options;
  }

  /** @throws {DndError} the error of the first archive, if none has been usable */
  get target(): { store: StagedStore; path: string } {
    if (this.#target === undefined) {
      throw this.#unusableErrors[0] ?? invalidArgument("The snapshots cover no partition");
    }
    return this.#target;
  }

  /** Takes the partitions that no earlier archive has supplied. */
  async add(archive: Archive): Promise<void> {
    const missing = new Set(missingPartitions(this.#used));
    const partitions = new Set(archive.metadata.partitions.filter((each) => missing.has(each)));
    if (partitions.size === 0) {
      this.#candidates.push(archive);
      this.#warnings.push(`Did not read ${archive.source}: later files have all its partitions`);
      return;
    }

    const path = join(this.#scratch, String(this.#used.length));
    const source = await this.#stageIfUsable(archive, path);
    if (source === undefined) {
      await rm(path, { recursive: true, force: true });
      return;
    }
    this.#used.push(archive);
    this.#candidates.push(archive);

    if (this.#target === undefined && !source.hasDamagedRows) {
      this.#target = { store: source, path };
      await source.retain(partitions);
      return;
    }

    try {
      const { store } = (this.#target ??= await this.#createTarget());
      this.#losses.push(await store.copyFrom(source, partitions, this.#options.onCopied));
    } finally {
      await source.close();
    }
    await rm(path, { recursive: true });
  }

  finish(): Omit<RestoreResult, "clusterId"> {
    const { store } = this.target;
    store.verify();
    // Check again, because leaving out an unusable archive can create a conflict.
    checkRescues(this.#candidates, this.#options);

    const [newest, oldest] = [this.#used[0], this.#used.at(-1)] as [Archive, Archive];
    return {
      cluster: newest.metadata.cluster,
      replicationFactor: newest.metadata.replicationFactor,
      keys: store.size,
      time: oldest.metadata.time,
      missingPartitions: missingPartitions(this.#used),
      lostKeys: this.#losses.flatMap(({ lostKeys }) => lostKeys),
      damagedPartitions: this.#losses.flatMap(({ damagedPartitions }) => damagedPartitions),
      warnings: [...this.#warnings, ...describeConflicts(this.#candidates)],
    };
  }

  async close(): Promise<void> {
    await this.#target?.store.close();
  }

  async #stageIfUsable(archive: Archive, path: string): Promise<StagedStore | undefined> {
    try {
      return await stage(archive, path, this.#options);
    } catch (error) {
      if (!this.#options.partial || !(error instanceof DndError) || isFullStore(error)) {
        throw error;
      }
      this.#unusableErrors.push(error);
      this.#warnings.push(`Left out ${archive.source}. ${error.message}`);
      return undefined;
    }
  }

  async #createTarget(): Promise<{ store: StagedStore; path: string }> {
    const path = storePath(this.#scratch);
    return { store: await StagedStore.create(path), path };
  }
}

/** Extracts an archive and opens its store. With `partial`, the store may have damaged rows. */
async function stage(
  archive: Archive,
  path: string,
  { partial }: { partial: boolean },
): Promise<StagedStore> {
  await extract(archive, path, { salvages: partial });
  const store = await StagedStore.open(path);
  if (store.hasDamagedRows && !partial) {
    await store.close();
    throw damageError(archive.source, "a row is corrupted or missing", { isSalvageable: true });
  }
  return store;
}

async function extract(
  { source, readFiles }: Archive,
  path: string,
  { salvages }: { salvages: boolean },
): Promise<void> {
  await createDirectories(path);
  for await (const { name, content } of readFiles({ acceptsDamagedTables: salvages })) {
    if (!isSnapshotFile(name)) {
      throw damageError(source, `the file ${JSON.stringify(name)} is no part of a store`);
    }
    if (salvages) {
      salvageSnapshotFile(name, content);
    }
    await writeFile(join(path, name), content, {
      flag: "wx",
      mode: PRIVATE_FILE_MODE,
      flush: true,
    });
  }
}

/** Writes the files that make a node with this store the only member of a cluster. */
async function foundCluster(
  store: StagedStore,
  directory: DataDirectory,
  { cluster, clusterId, replicationFactor }: RestoreResult,
): Promise<void> {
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
}
