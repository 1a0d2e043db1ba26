// Repairs a single key whose value row and index row disagree. A replica cannot restore a lost
// value by itself, so the goal is to stop claiming it: the key is purged, the digests then differ
// from those of the other replicas, and anti-entropy fetches the value again.
//
// The repair runs as a mutation in the write queue. A reader that saw one row before a commit and
// the other row after it raises a false alarm, and only inside the queue can that be ruled out.
import type { Entry, EntryHeader } from "@dnd/protocol";
import type { Database } from "../../database.ts";
import { hasValue, tombstoneOf } from "../../model/header.ts";
import { compareVersions } from "../../model/version.ts";
import type { GroupCommit } from "../group_commit.ts";
import { decodeIndexRow, decodeRows, decodeValueRow, indexRow, valueRow } from "../row_layout.ts";
import type { Decision } from "../write_group.ts";

export interface KeyRepairContext {
  database: Database;
  writer: GroupCommit;
  /** Whether a row of the key was seen under a corrupted name, where no lookup can find it. */
  hasMisnamedRow?: boolean;
}

/** Checks the rows of a key, and makes them consistent if they are not. */
export async function repairKey(key: string, context: KeyRepairContext): Promise<void> {
  const { database, writer, hasMisnamedRow = false } = context;

  function decide(current: EntryHeader | undefined): Decision {
    const indexContent = database.getSync(indexRow(key));
    const valueContent = database.getSync(valueRow(key));
    const indexed = decodeIndexRow(indexContent, key);
    const stored = decodeValueRow(valueContent, key);

    // Skip a key that an earlier mutation in this group has changed: that replaces both rows.
    const isBeingOverwritten = current?.version !== indexed?.version;
    // A key without rows counts as intact, because an earlier repair may have purged it. The
    // exception is a key whose row a scan has found under a corrupted name.
    const records = decodeRows(key, valueContent, indexContent);
    const isIntact = records !== undefined && (records.header !== undefined || !hasMisnamedRow);
    if (isBeingOverwritten || isIntact) {
      return { action: "skip" };
    }

    // An index row that is older than the value also counts as lost: LevelDB has dropped the
    // current row and exposed its predecessor.
    const isIndexRowLost =
      indexed === undefined || compareVersions(stored?.version ?? "", indexed.version) > 0;
    writer.reportCorruption(key, { isIndexRowLost });

    // If a row is missing, mark the whole database as inconsistent. The row may still exist under a
    // corrupted name, which breaks LevelDB's sort order and can hide any number of other rows.
    const isIndexRowMissing = valueContent !== undefined && indexContent === undefined;
    const isValueRowMissing = valueContent === undefined && hasValue(current);
    if (isIndexRowMissing || isValueRowMissing) {
      database.recovery.record("row-vanished");
    }

    return chooseSurvivor(current, stored);
  }

  await writer.apply({ key, bypassesCache: true, decide });
}

/**
 * Keeps the newer of two rows that disagree, provided that it is complete. The older one cannot be
 * trusted: when LevelDB loses a row, the row that it had overwritten becomes visible again.
 */
function chooseSurvivor(indexed: EntryHeader | undefined, stored: Entry | undefined): Decision {
  if (
    stored !== undefined &&
    (indexed === undefined || compareVersions(stored.version, indexed.version) > 0)
  ) {
    return { action: "restore", entry: stored };
  }
  if (indexed !== undefined && !hasValue(indexed)) {
    return { action: "restore", entry: tombstoneOf(indexed) };
  }
  return { action: "purge" };
}
