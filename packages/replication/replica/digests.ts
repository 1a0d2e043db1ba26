// The digests that anti-entropy compares, in place of Dynamo's Merkle trees (section 4.7).
//
// They have two fixed levels: 1,024 partitions, each with 64 buckets, each with the versions of its
// keys. A digest is the XOR of the hashes of all (key, version) pairs below it. The store therefore
// updates it in constant time on each write, and never has to rebuild a tree when members change.
import { DndError } from "@dnd/api";
import { resultWithin } from "@dnd/async";
import { type Messages, PARTITION_COUNT, type RpcResponse } from "@dnd/protocol";
import type { VersionedMap } from "@dnd/store";
import type { CompleteDigests } from "@dnd/store/replica";
import type { PartitionSet } from "../placement/partition_set.ts";
import { isSweeping } from "./register_expiry.ts";
import { type ReplicaContext, replicaStatus } from "./replica.ts";

/** The digest of a partition or bucket that has neither entries nor tombstones. */
export const EMPTY_DIGEST = 0n;

/** How long to wait for a digest rebuild. Waiting for all of a long one would time RPCs out. */
const REBUILD_WAIT_MS = 1_000;

/** Whether a partition may have entries or tombstones. Without digests, every partition may. */
export function mayHaveData({ digests }: VersionedMap, partition: number): boolean {
  return digests === undefined || digests.partitions[partition] !== EMPTY_DIGEST;
}

/** Counts the values and Paxos registers of a store, which are the rows that a bulk copy scans. */
export function valueRowCount(map: VersionedMap): number {
  return map.recordCount - map.tombstoneCount;
}

/** Gives a rebuild of the digests a moment to finish. They may still be unavailable afterwards. */
export async function waitForDigests(map: VersionedMap): Promise<void> {
  if (map.digests === undefined) {
    await resultWithin(map.digestsReady, REBUILD_WAIT_MS);
  }
}

/** @throws {DndError} `unavailable` while the digests are being rebuilt */
export function requireDigests({ digests }: VersionedMap): CompleteDigests {
  if (digests === undefined) {
    throw new DndError("unavailable", "This node is still rebuilding its digests");
  }
  return digests;
}

export async function handleGetDigests(
  { map, placement, tasks }: ReplicaContext,
  { partitions, table, valuesOnly }: Messages["GetDigestsRequest"],
): Promise<RpcResponse<"GetDigests">> {
  // Merge the caller's table before reading the digests. A bootstrapping caller then misses no
  // write: either the write is in the digests, or its acknowledgement carries the new routing
  // digest, which makes its coordinator learn of the caller and send it the write as well.
  await placement.mergeRoutingTable(table);

  await waitForDigests(map);
  const local = requireDigests(map);
  const digests =
    partitions.length === 0
      ? [local.partitions]
      : partitions.map((partition) => local.bucketsOf(partition, { valuesOnly }));
  const { inSync, registered, purging } = placement.states;
  // Report only the share of the keys that is in in-sync partitions. Partly copied or purged
  // partitions have fewer keys than the average, so the result is too low while there are any.
  const inSyncShare = inSync.size / Math.max(registered.size + purging.length, 1);
  return {
    digests: encodeDigests(digests),
    status: replicaStatus(placement),
    drainingPartitions: placement.states.draining,
    keyCount: Math.round(valueRowCount(map) * inSyncShare),
    tombstoneCount: Math.round(map.tombstoneCount * inSyncShare),
    snapshotBytes: map.snapshotBytes,
    isSweeping: isSweeping(tasks),
    table: table && placement.routingTable.toMessage(),
  };
}

/** Concatenates digests as 8 bytes each. Every platform that LevelDB builds on is little-endian. */
function encodeDigests(digests: readonly BigUint64Array[]): Uint8Array {
  const views = digests.map(
    ({ buffer, byteOffset, byteLength }) => new Uint8Array(buffer, byteOffset, byteLength),
  );
  return Buffer.concat(views);
}

export function decodeDigests(bytes: Uint8Array): BigUint64Array {
  // Copy the bytes. A BigUint64Array must be 8-byte aligned, and a view of a message may not be.
  return new BigUint64Array(new Uint8Array(bytes).buffer);
}

/** The root of the tree for some partitions: the XOR of their digests, encoded like one of them. */
export function combineDigests(digests: BigUint64Array, partitions: PartitionSet): Uint8Array {
  // XOR 32-bit halves, because each XOR of bigints allocates, and this runs for every heartbeat.
  const halves = new Int32Array(digests.buffer, digests.byteOffset, 2 * PARTITION_COUNT);
  let low = 0;
  let high = 0;
  for (let partition = 0; partition < PARTITION_COUNT; partition++) {
    if (partitions.has(partition)) {
      low ^= halves[2 * partition] ?? 0;
      high ^= halves[2 * partition + 1] ?? 0;
    }
  }
  return new Uint8Array(Int32Array.of(low, high).buffer);
}
