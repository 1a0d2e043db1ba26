// Turns snapshots into the data directory of the first node of a new cluster.
//
// The node gets its cluster id here. A node without one would follow its old seeds into whatever
// has survived of the old cluster, and bring back the keys that were deleted there since the
// snapshot.
import { randomBytes } from "node:crypto";
import { mkdtemp, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type DndError, hasCode, invalidArgument } from "@dnd/api";
import { type Entry, PARTITION_COUNT, partitionOf } from "@dnd/protocol";
import { saveFirstPlacement } from "@dnd/replication";
import { isSnapshotFile, type SalvageLosses, salvageSnapshot, StagedStore } from "@dnd/store";
import { createDirectories, PRIVATE_FILE_MODE, syncDirectory } from "@dnd/store/directory";
import { type DataDirectory, restorePath, storePath } from "../core/data_directory.ts";
import { newNodeState } from "../core/node_state.ts";
import { type Archive, damageError, describeUnusable, PARTIAL_ADVICE } from "./archive.ts";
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
    SalvageLosses {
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
    await (await stage(archive, scratch)).close();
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
    result = { clusterId, ...assembly.finish(ranked) };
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
  readonly #unusable = new Map<Archive, DndError>();
  readonly #losses: SalvageLosses[] = [];
  #target: { store: StagedStore; path: string } | undefined;

  constructor(scratch: string, options: RestoreOptions) {
    this.#scratch = scratch;
    this.#options = options;
  }

  /** @throws {DndError} the error of the first archive, if none has been usable */
  get target(): { store: StagedStore; path: string } {
    if (this.#target === undefined || this.#used.length === 0) {
      const [error] = this.#unusable.values();
      throw error ?? invalidArgument("Cannot restore: no snapshot has any partition");
    }
    return this.#target;
  }

  /** Takes the partitions that no earlier archive has supplied. */
  async add(archive: Archive): Promise<void> {
    const missing = new Set(missingPartitions(this.#used));
    const partitions = new Set(archive.metadata.partitions.filter((each) => missing.has(each)));
    if (partitions.size === 0) {
      return;
    }

    const path = await mkdtemp(join(this.#scratch, "store-"));
    const source = this.#options.partial
      ? await this.#stageIfIntact(archive, path)
      : await stage(archive, path);
    if (source === "damaged") {
      await this.#salvage(archive, path, partitions);
    } else if (source !== "unusable") {
      await this.#take(source, path, partitions);
    }

    if (!this.#unusable.has(archive)) {
      this.#used.push(archive);
    }
    if (path !== this.#target?.path) {
      await rm(path, { recursive: true });
    }
  }

  /** @param ranked the archives that were added */
  finish(ranked: readonly Archive[]): Omit<RestoreResult, "clusterId"> {
    const { store } = this.target;
    store.verify();
    // Check again, because leaving out an unusable archive can create a conflict.
    const usable = ranked.filter((archive) => !this.#unusable.has(archive));
    checkRescues(usable, this.#options);

    const [newest, oldest] = [this.#used[0], this.#used.at(-1)] as [Archive, Archive];
    const unread = usable.filter((archive) => !this.#used.includes(archive));
    return {
      cluster: newest.metadata.cluster,
      replicationFactor: newest.metadata.replicationFactor,
      keys: store.size,
      time: oldest.metadata.time,
      missingPartitions: missingPartitions(this.#used),
      lostKeys: this.#losses.flatMap(({ lostKeys }) => lostKeys),
      damagedPartitions: this.#losses.flatMap(({ damagedPartitions }) => damagedPartitions),
      warnings: [
        ...[...this.#unusable.values()].map(describeUnusable),
        ...unread.map(({ source }) => `Did not read ${source}: later files have its partitions`),
        ...describeConflicts(usable),
      ],
    };
  }

  async close(): Promise<void> {
    await this.#target?.store.close();
  }

  async #stageIfIntact(
    archive: Archive,
    path: string,
  ): Promise<StagedStore | "damaged" | "unusable"> {
    let isDamaged = false;
    try {
      await extract(archive, path, () => (isDamaged = true));
    } catch (error) {
      if (!hasCode(error, "invalid-argument")) {
        throw error;
      }
      this.#unusable.set(archive, error as DndError);
      return "unusable";
    }

    try {
      return isDamaged ? "damaged" : await StagedStore.open(path);
    } catch (error) {
      if (isFullStore(error) || hasCode(error, "unsupported-format")) {
        throw error;
      }
      return "damaged";
    }
  }

  async #take(source: StagedStore, path: string, partitions: Set<number>): Promise<void> {
    if (this.#target === undefined) {
      this.#target = { store: source, path };
      await source.retain(partitions);
    } else {
      const copied = this.#target.store.copyFrom(source, partitions, this.#options.onCopied);
      await copied.finally(() => source.close());
    }
  }

  async #salvage(archive: Archive, path: string, partitions: Set<number>): Promise<void> {
    const isWanted = (key: string) => partitions.has(partitionOf(key));
    const { store } = (this.#target ??= await this.#createTarget());

    let hasCopied = false;
    const copy = async (page: Entry[]) => {
      const entries = page.filter(({ key }) => isWanted(key));
      hasCopied ||= entries.length > 0;
      await store.overwrite(entries.map((entry) => ({ key: entry.key, entry })));
      this.#options.onCopied(entries.length);
    };

    try {
      const losses = await salvageSnapshot(path, copy);
      this.#losses.push({
        lostKeys: losses.lostKeys.filter(isWanted),
        damagedPartitions: losses.damagedPartitions.filter((each) => partitions.has(each)),
      });
    } catch (error) {
      // Once values have been copied, another archive can no longer supply their partitions.
      if (hasCopied || isFullStore(error)) {
        throw error;
      }
      this.#unusable.set(archive, damageError(archive.source, (error as Error).message));
    }
  }

  async #createTarget(): Promise<{ store: StagedStore; path: string }> {
    const path = storePath(this.#scratch);
    return { store: await StagedStore.create(path), path };
  }
}

/** Extracts an archive, and opens its store if every row is intact. */
async function stage(archive: Archive, path: string): Promise<StagedStore> {
  await extract(archive, path);
  return StagedStore.open(path).catch((error: unknown) => {
    throw hasCode(error, "invalid-argument")
      ? damageError(archive.source, "a row is corrupted or missing", { isSalvageable: true })
      : error;
  });
}

async function extract(archive: Archive, path: string, onDamagedFile?: () => void): Promise<void> {
  await createDirectories(path);
  for await (const { name, content } of archive.readFiles({ onDamagedFile })) {
    if (!isSnapshotFile(name)) {
      throw damageError(archive.source, `the file ${JSON.stringify(name)} is no part of a store`);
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
