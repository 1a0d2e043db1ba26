// Gives the members the tombstones of the hours before the run. No client can delete a key in the
// past, so they are merged into the stores of the stopped nodes.
import { randomUUID } from "node:crypto";
import { sample, storePath } from "@dnd/harness";
import { VersionedMap } from "@dnd/store";
import { createEntry } from "@dnd/store/replica";
import { DATABASES } from "./data_set.ts";
import type { Deployment } from "./deployment.ts";

const BATCH_SIZE = 1000;
const HOUR_MS = 3_600_000;

/** Every member gets every tombstone. In a larger cluster, it hands off those of others. */
export async function seedTombstones(
  deployment: Deployment,
  { tombstones, tombstoneHours }: { tombstones: number; tombstoneHours: number },
  signal: AbortSignal,
): Promise<void> {
  const { members } = deployment;
  await Promise.all(members.map((node) => node.stop()));

  const now = Date.now();
  const createTombstone = () => {
    const key = `redis/${DATABASES.churn}/${sample(["session", "limit", "lock"])}:${randomUUID()}`;
    return createEntry({ key }, now - Math.random() * tombstoneHours * HOUR_MS);
  };

  const maps = await Promise.all(members.map((node) => VersionedMap.open(storePath(node.dataDir))));
  try {
    for (let left = tombstones; left > 0; left -= BATCH_SIZE) {
      signal.throwIfAborted();
      const batch = Array.from({ length: Math.min(BATCH_SIZE, left) }, createTombstone);
      await Promise.all(maps.map((map) => map.merge(batch)));
    }
  } finally {
    await Promise.all(maps.map((map) => map.close()));
  }
  await deployment.start(signal);
}
