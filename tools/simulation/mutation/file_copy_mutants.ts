import type { Mutant } from "./mutant.ts";

const FILE_COPY = "replication/rebalance/file_copy.ts";
const TRANSFER = "replication/rebalance/snapshot_transfer.ts";
const DOWNLOAD = "replication/rebalance/snapshot_download.ts";
const SOURCE = "replication/replica/snapshot_source.ts";
const INCOMING = "store/incoming_snapshot.ts";

/** Bugs in filling a node with the files of a replica. */
export const FILE_COPY_MUTANTS: Record<string, Mutant> = {
  // When to use files
  "files: a small store is sent as files": {
    file: FILE_COPY,
    original: "source.bytes > MIN_SOURCE_BYTES",
    replacement: "source.bytes > 0",
    caughtBy: "files-unused-small-source",
  },
  "files: a node that wants few partitions fetches all": {
    file: TRANSFER,
    original: "MIN_WANTED_FRACTION = 2 / 3",
    replacement: "MIN_WANTED_FRACTION = 0",
    caughtBy: "files-unused-few-partitions",
  },
  "files: a node with many records fetches files": {
    file: FILE_COPY,
    original: "local.recordCount < MAX_OWN_FRACTION * source.recordCount",
    replacement: "true",
    caughtBy: "files-unused-own-records",
  },
  "files: a download leaves no room to spare": {
    file: FILE_COPY,
    original: "local.availableBytes > SPACE_FACTOR * source.bytes",
    replacement: "true",
    caughtBy: "files-unused-little-room",
  },
  "files: a peer without snapshots is asked for one": {
    file: FILE_COPY,
    original: "response.snapshotBytes ?? 0",
    replacement: "response.snapshotBytes ?? 1e9",
    caughtBy: "files-unused-unable-source",
  },
  "files: a store without snapshots tries to receive one": {
    file: FILE_COPY,
    original: "map.snapshotBytes !== undefined &&",
    replacement: "",
    caughtBy: "files-unused-unable-receiver",
  },
  "files: every cycle asks the peers for their sizes": {
    file: FILE_COPY,
    original: "this.#smallPeerIds.add(peer.id);",
    replacement: "",
    caughtBy: "files-sizes-asked-once",
  },
  "files: an outdated node wastes its attempt": {
    file: FILE_COPY,
    original: "&& !quarantine.isOutdated",
    replacement: "",
    caughtBy: "install-after-missed-horizon",
  },
  "files: a failed copy is repeated": {
    file: FILE_COPY,
    original: 'this.#state = { name: "spent" };',
    replacement: "this.#reset();",
    caughtBy: "files-fail-once",
  },
  "files: a single node sends keys to its first peers": {
    file: FILE_COPY,
    original: "placement.livePeers.map(ask)",
    replacement: "placement.livePeers.length > 2 ? placement.livePeers.map(ask) : []",
    caughtBy: "files-for-first-peers",
  },
  "files: the sessions do not wait": {
    file: "replication/rebalance/bulk_copy.ts",
    original: "if (this.files.isRunning)",
    replacement: "if (false)",
    caughtBy: "files-before-sessions",
  },
  "files: a copy pass follows": {
    file: TRANSFER,
    original: "onInstalled(prepared);",
    replacement: "",
    caughtBy: "files-before-sessions",
  },
  "files: partitions that are gained during a download come by keys": {
    file: TRANSFER,
    original: "throw new OutgrownError();",
    replacement: "",
    caughtBy: "files-after-gaining-partitions",
  },
  "files: a node that learns of its predecessor late copies keys": {
    file: FILE_COPY,
    original: "|| error instanceof ReassignedError",
    replacement: "",
    caughtBy: "files-after-late-predecessor",
  },
  "files: the partitions of a predecessor that has just been forgotten do not count": {
    file: FILE_COPY,
    original: "placement.isAssigned(partition)",
    replacement: "false",
    caughtBy: "files-after-forgotten-predecessor",
  },
  "files: the sessions of a partition that has just been assigned do not wait": {
    file: "replication/rebalance/bulk_copy.ts",
    original: "this.#context.placement.isAssigned(partition)",
    replacement: "isWanted(this.#context, partition)",
    caughtBy: "files-after-late-assignment",
  },

  // The download
  "files: a repeated request takes a second snapshot": {
    file: SOURCE,
    original: "this.#uploads.get(id) ?? this.#begin(id)",
    replacement: "this.#begin(id)",
    caughtBy: "files-repeated-rpcs",
  },
  "files: a repeated request skips a file": {
    file: SOURCE,
    original: "file === upload.position.file + 1",
    replacement: "file > 0 && offset === 0",
    caughtBy: "files-repeated-rpcs",
  },
  "files: reading does not keep a snapshot alive": {
    file: SOURCE,
    original: "upload.stream.keepAlive();",
    replacement: "",
    caughtBy: "files-for-over-a-minute",
  },
  "files: an abandoned snapshot stays": {
    file: "store/storage/snapshots.ts",
    original: "performance.now() - lease.activeAt > MAX_SILENCE_MS",
    replacement: "false",
    caughtBy: "files-receiver-crashes",
  },
  "files: the staged files outlast a failure": {
    file: TRANSFER,
    original: "await snapshot.close();",
    replacement: "",
    caughtBy: "files-source-crashes",
  },
  "files: a download goes on when the disk is full": {
    file: INCOMING,
    original: "(await this.#live.database.snapshots?.hasRoom()) !== true",
    replacement: "false",
    caughtBy: "files-fill-disk",
  },
  "files: chunks grow whatever delay they cause": {
    file: DOWNLOAD,
    original: "Math.min(TARGET_DELAY_MS / delayMs, 2)",
    replacement: "2",
    caughtBy: "files-over-narrow-link",
  },

  // What is installed
  "files: a snapshot with a damaged row is installed": {
    file: "store/staged_store.ts",
    original: 'throw damagedError("a row is corrupted or missing");',
    replacement: "",
    caughtBy: "files-compacted-rot",
  },
  "files: a snapshot with a damaged row is saved": {
    file: "store/storage/snapshots.ts",
    original: "await this.#verifyRows(capture, onProgress);",
    replacement: "",
    caughtBy: "backup-compacted-rot",
  },
  "files: a damaged row that a snapshot finds is not repaired": {
    file: "store/storage/snapshots.ts",
    original: "corruptedRows.map(({ name, record }) => reader.repairRow(name, record))",
    replacement: "[]",
    caughtBy: "backup-compacted-rot",
  },
  "files: other nodes' partitions are installed": {
    file: "store/staged_store.ts",
    original: "!partitions.has(partition) &&",
    replacement: "false &&",
    caughtBy: "install-own-partitions",
  },
  "files: the source's registers are installed": {
    file: "store/staged_store.ts",
    original: "await removeAll(reader.scanInternalEntries());",
    replacement: "",
    caughtBy: "install-own-partitions",
  },
  "files: a partition that the snapshot does not cover is installed": {
    file: TRANSFER,
    original: "covered.has(partition)",
    replacement: "true",
    caughtBy: "install-covered-partitions",
  },
  "files: the receiver's records are lost": {
    file: INCOMING,
    original: "await this.#runSlice(() => this.#copyRecords(staged, keys));",
    replacement: "",
    caughtBy: "install-keeps-records-store",
  },
  "files: the receiver's tombstones are lost": {
    file: INCOMING,
    original: "headers.map(",
    replacement: "headers.filter(({ size }) => size !== undefined).map(",
    caughtBy: "install-keeps-records-store",
  },
  "files: the receiver's registers are lost": {
    file: INCOMING,
    original: "await staged.overwrite(records);",
    replacement:
      'await staged.overwrite(records.filter(({ key }) => !valueRow(key).startsWith("h/")));',
    caughtBy: "install-keeps-records-store",
  },
  "files: changes during the preparation are lost": {
    file: INCOMING,
    original: "this.#live.onWritten = (changes) => this.#recordChanges(changes);",
    replacement: "",
    caughtBy: "install-keeps-records-prepared",
  },
  "files: the last round is skipped": {
    file: INCOMING,
    original: "await this.#copyChanges(staged); const digests",
    replacement: "const digests",
    caughtBy: "install-keeps-records-last-round",
  },
  "files: a purge is undone": {
    file: INCOMING,
    original: "await staged.overwrite(records);",
    replacement: "await staged.overwrite(records.filter(({ entry }) => entry !== undefined));",
    caughtBy: "install-keeps-purges",
  },

  // When to give up
  "files: a partition that was released for a moment is installed": {
    file: TRANSFER,
    original: "this.#hasKeptState(partition) &&",
    replacement: "",
    caughtBy: "install-after-brief-release",
  },
  "files: a snapshot is installed for few partitions": {
    file: TRANSFER,
    original: "!wantsMost(this.#partitions.length, this.#source)",
    replacement: "false",
    caughtBy: "install-after-losing-most",
  },
  "files: a reassignment at the last moment is ignored": {
    file: TRANSFER,
    original: "if (this.#hasDroppedAny(partitions)) { throw",
    replacement: "if (false) { throw",
    caughtBy: "install-after-losing-some",
  },
  "files: a new epoch is ignored": {
    file: INCOMING,
    original: "|| digestTracker.epoch !== this.#epoch",
    replacement: "",
    caughtBy: "install-after-damage",
  },
  "files: a running quarantine is ignored": {
    file: TRANSFER,
    original: "quarantine.isOutdated || quarantine.isRejoining",
    replacement: "quarantine.isRejoining",
    caughtBy: "install-during-quarantine",
  },
  "files: a finished quarantine is ignored": {
    file: TRANSFER,
    original: "|| map.repairedAt !== start.repairedAt",
    replacement: "",
    caughtBy: "install-after-quarantine",
  },
  "files: a rejoin is ignored": {
    file: TRANSFER,
    original: "|| quarantine.isRejoining",
    replacement: "",
    caughtBy: "install-during-rejoin",
  },
  "files: only the monotonic clock measures the age": {
    file: TRANSFER,
    original: "map.clock.now() - start.time",
    replacement: "0",
    caughtBy: "install-after-wall-day",
  },
  "files: only the wall clock measures the age": {
    file: TRANSFER,
    original: "performance.now() - start.at",
    replacement: "0",
    caughtBy: "install-after-monotonic-day",
  },
  "files: a snapshot from before the horizon is installed": {
    file: TRANSFER,
    original: 'quarantine.checkSource("OpenSnapshot", snapshot.repairedAt);',
    replacement: "",
    caughtBy: "install-outdated-snapshot",
  },

  // The swap
  "files: a swap overlaps a maintenance cycle": {
    file: "replication/maintenance.ts",
    original: "this.#cycleMutex.run(run)",
    replacement: "run()",
    caughtBy: "install-between-cycles",
  },
  "files: the store takes the source's id": {
    file: "store/leveldb/recovery/witness.ts",
    original: '{ type: "put", name: ID_ROW, content: Buffer.from(id) },',
    replacement: "",
    caughtBy: "install-keeps-identity",
  },
  "files: the commit number stands still": {
    file: "store/staged_store.ts",
    original: "database.adoptIdentity(position)",
    replacement: "database.adoptIdentity({ ...position, commit: position.commit - 1 })",
    caughtBy: "install-keeps-identity",
  },
  "files: the store loses its repairedAt": {
    file: "store/staged_store.ts",
    original: "await writer.saveRepairedAt(repairedAt);",
    replacement: "",
    caughtBy: "install-keeps-identity",
  },
  "files: the old epoch and digests stay": {
    file: "store/storage/storage_engine.ts",
    original: "this.digestTracker.replace(change.digestCache);",
    replacement: "",
    caughtBy: "install-keeps-identity",
  },
  "files: reads do not wait for a swap": {
    file: "store/leveldb/level_database.ts",
    original: "this.#reopening = reopened.then(resume, resume);",
    replacement: "",
    caughtBy: "install-delays-requests",
  },
};
