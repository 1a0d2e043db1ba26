import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { ClassicLevel } from "classic-level";
import type { Database } from "../../database.ts";
import { readDigestCache } from "../../directory/digest_cache.ts";
import { listByNumber, renewLogChecksums } from "../format/manifest.ts";
import { scanSnapshot } from "../scan.ts";
import { salvageTables } from "./file_check.ts";

export interface DamagedSnapshot extends Pick<Database, "scanSnapshot">, AsyncDisposable {
  /** The digests that were saved with the snapshot, before it was damaged. */
  readonly digestCache: Uint8Array;
}

/** Opens a snapshot whatever its damage. Trust a row only after checking it against the digests. */
export async function openDamagedSnapshot(directory: string): Promise<DamagedSnapshot> {
  const digestCache = await readDigestCache(directory);
  if (digestCache === undefined) {
    throw new Error("the digests that would identify its current values are lost");
  }

  await salvageTables(directory);
  for (const name of await listByNumber(directory, ".log")) {
    const log = await readFile(join(directory, name));
    renewLogChecksums(log);
    await writeFile(join(directory, name), log);
  }
  // Rebuild the manifest, which may be damaged, or list a table that was beyond salvage.
  await ClassicLevel.repair(directory);

  const level = new ClassicLevel(directory);
  await level.open();
  return {
    digestCache,
    scanSnapshot: (range, options) => scanSnapshot(level, range, options),
    [Symbol.asyncDispose]: () => level.close(),
  };
}
