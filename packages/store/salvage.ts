// Reads what is left of a damaged snapshot.
//
// Damaged blocks are first dropped, so that LevelDB can open the files. That can uncover
// overwritten and deleted values, which the snapshot's digests then tell from current ones. In a
// bucket whose values do not add up to its digest, a value counts only if the index confirms its
// version, and the digests confirm the index.
import { Pacer } from "@dnd/async";
import { BUCKET_COUNT, bucketOf, BUCKETS_PER_PARTITION, type Entry } from "@dnd/protocol";
import { openDamagedSnapshot } from "./leveldb/open_database.ts";
import { isCounted } from "./model/header.ts";
import { RowCheck, type RowDamage, type RowSource } from "./storage/integrity/row_check.ts";
import { decodeRow, indexRange, valueRange } from "./storage/row_layout.ts";

const WHOLE_SCAN = { isReadToEnd: true };

const NO_DAMAGE: RowDamage = {
  corruptedRows: [],
  indexBuckets: new Set(),
  valueBuckets: new Set(),
};

/** What {@linkcode salvageSnapshot} has had to leave out. */
export interface SalvageLosses {
  /** The keys whose value is lost. */
  lostKeys: string[];
  /** The partitions that may have lost further keys, whose names are lost too. */
  damagedPartitions: number[];
}

/**
 * Passes on the clients' values that are known to be current, in pages.
 *
 * @param directory the files of a snapshot. They are modified, and must be deleted afterwards.
 * @throws {Error} if its digests are lost, or LevelDB cannot read it
 */
export async function salvageSnapshot(
  directory: string,
  onEntries: (entries: Entry[]) => Promise<void>,
): Promise<SalvageLosses> {
  await using snapshot = await openDamagedSnapshot(directory);
  const rowCheck = new RowCheck(snapshot, snapshot.digestCache, new Pacer());
  const { indexBuckets, valueBuckets } = (await rowCheck.finish()) ?? NO_DAMAGE;
  const missingVersions = await readVersions(snapshot, valueBuckets);

  const isCurrent = ({ key, version }: Entry) =>
    !valueBuckets.has(bucketOf(key)) ||
    (missingVersions.get(key) === version && !indexBuckets.has(bucketOf(key)));

  for await (const rows of snapshot.scanSnapshot(valueRange({}), WHOLE_SCAN)) {
    const entries = rows
      .map(decodeRow)
      .flatMap(({ kind, record }) => (kind === "value" && isCurrent(record) ? [record] : []));
    entries.forEach(({ key }) => missingVersions.delete(key));
    await onEntries(entries);
  }

  const partitions = [...valueBuckets]
    .filter((bucket) => indexBuckets.has(bucket))
    .map((bucket) => Math.floor(bucket / BUCKETS_PER_PARTITION));
  return { lostKeys: [...missingVersions.keys()], damagedPartitions: [...new Set(partitions)] };
}

/** Returns the version of each client's value that the index lists in some buckets. */
async function readVersions(source: RowSource, buckets: Set<number>): Promise<Map<string, string>> {
  const versions = new Map<string, string>();
  for await (const rows of source.scanSnapshot(indexRange(0, BUCKET_COUNT), WHOLE_SCAN)) {
    for (const { kind, record } of rows.map(decodeRow)) {
      if (kind === "index" && isCounted(record) && buckets.has(bucketOf(record.key))) {
        versions.set(record.key, record.version);
      }
    }
  }
  return versions;
}
