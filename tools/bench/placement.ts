import { randomUUID } from "node:crypto";
import { PARTITION_COUNT } from "@dnd/protocol";
import { preferenceList } from "@dnd/replication";
import { median } from "./measure.ts";

const CLUSTER_COUNT = 50;
const MEMBER_COUNT = 10;
const REPLICATION_FACTOR = 3;

/** Measures how evenly rendezvous hashing assigns partitions, over many random clusters. */
export function measurePlacementBalance(): void {
  const imbalances = Array.from({ length: CLUSTER_COUNT }, imbalanceOfRandomCluster);
  console.log(
    `placement: the most loaded of ${MEMBER_COUNT} members is assigned ` +
      `${median(imbalances).toFixed(2)}x its fair share`,
  );
}

/** Returns the largest number of partitions assigned to a member, relative to the mean. */
function imbalanceOfRandomCluster(): number {
  const members = Array.from({ length: MEMBER_COUNT }, () => ({ id: randomUUID() }));
  const partitionCounts = new Map<string, number>();

  for (let partition = 0; partition < PARTITION_COUNT; partition++) {
    const replicas = preferenceList(partition, { members, replicationFactor: REPLICATION_FACTOR });
    for (const { id } of replicas) {
      partitionCounts.set(id, (partitionCounts.get(id) ?? 0) + 1);
    }
  }

  const fairShare = (PARTITION_COUNT * REPLICATION_FACTOR) / MEMBER_COUNT;
  return Math.max(...partitionCounts.values()) / fairShare;
}
