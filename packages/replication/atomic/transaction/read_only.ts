// A transaction that only reads places no intents. It reads all keys twice. If no version has
// changed, then all of those values were there together, at a moment between the two reads (Afek et
// al., "Atomic Snapshots of Shared Memory", 1993). Versions never return, and a delete leaves a
// tombstone, so a key cannot have changed and changed back.
import { withoutBallot } from "@dnd/store/replica";
import type { Found } from "../../coordinator/lookup.ts";
import type { StrictReplicas } from "../../coordinator/strict_replicas.ts";
import type { KeyRecord, ReadDetail } from "../../replica/replica.ts";
import type { UpdatePermit } from "../update.ts";
import { mapInChunks } from "./in_chunks.ts";

/** After this many, the keys are too busy, and the transaction places intents. */
const MAX_ATTEMPTS = 3;

/**
 * Returns the records of keys as of one moment, or undefined if they keep changing.
 *
 * @param checkSizes receives the headers before any value is read, and returns the size of the
 *   values that will be. It may throw.
 */
export async function readTogether(
  replicas: StrictReplicas,
  permit: Pick<UpdatePermit, "runLoad">,
  keys: readonly string[],
  detail: ReadDetail,
  checkSizes: (headers: readonly Found[]) => number,
): Promise<(KeyRecord | undefined)[] | undefined> {
  const readAll = (form: ReadDetail) =>
    mapInChunks(keys, (chunk) => chunk.map((key) => replicas.read(key, form)));
  let earlier = keys.length === 1 ? undefined : await readAll("header");

  // All attempts share one wait for memory, because each keeps the values of the one before.
  return permit.runLoad(checkSizes(earlier ?? []), async () => {
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      const later = await readAll(detail);
      if (earlier?.every((found, at) => versionOf(found) === versionOf(later[at])) ?? true) {
        return later.map(({ record }) => record);
      }
      earlier = later;
      checkSizes(earlier);
    }
    return undefined;
  });
}

/** A round may commit the same state again under another ballot. */
function versionOf(found: Found | undefined): string {
  return withoutBallot(found?.record?.version ?? "");
}
