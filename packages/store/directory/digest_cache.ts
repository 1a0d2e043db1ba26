// A clean shutdown saves the digests in a cache, so that the next open need not scan the
// index. Digests that include keys which the database has lost would hide the loss from
// anti-entropy. A digest cache is therefore used only once, and only at the position it describes.
import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { prependChecksum, verifyChecksum } from "../checksum.ts";
import type { StorePosition } from "../model/position.ts";
import { readIfExists } from "./durable_files.ts";

export const DIGEST_CACHE_FILE = "checkpoint";

/** The version of the file's layout. A file of another version is ignored, which costs a scan. */
const LAYOUT_VERSION = 3;

/** Saves a digest cache beside a closed database. Never rejects. */
export async function saveDigestCache(
  directory: string,
  position: StorePosition,
  content: Uint8Array,
): Promise<void> {
  try {
    const payload = Buffer.concat([headerOf(position), content]);
    await writeFile(join(directory, DIGEST_CACHE_FILE), prependChecksum(payload));
  } catch {
    // Ignore a failed write, as on a full disk. A missing or torn digest cache only costs a scan.
  }
}

/** Deletes the digest cache of a database that has just been opened, and returns it if valid. */
export async function consumeDigestCache(
  directory: string,
  position: StorePosition,
): Promise<Uint8Array | undefined> {
  const file = join(directory, DIGEST_CACHE_FILE);

  try {
    const payload = verifyChecksum(await readFile(file));
    await rm(file);

    const header = headerOf(position);
    const isCurrent = payload?.subarray(0, header.length).equals(header) === true;
    return isCurrent ? payload.subarray(header.length) : undefined;
  } catch {
    // There is no digest cache after a crash. The caller scans the index instead.
    return undefined;
  }
}

/** Reads a digest cache without checking its position, which a damaged snapshot may have lost. */
export async function readDigestCache(directory: string): Promise<Uint8Array | undefined> {
  const content = await readIfExists(join(directory, DIGEST_CACHE_FILE));
  const payload = content && verifyChecksum(content);
  const headerBytes = (payload?.indexOf("\n") ?? 0) + 1;
  const hasLayout = payload?.toString("latin1", 0, headerBytes).endsWith(` ${LAYOUT_VERSION}\n`);
  return hasLayout === true ? payload?.subarray(headerBytes) : undefined;
}

function headerOf({ id, commit }: StorePosition): Buffer {
  return Buffer.from(`${id} ${commit} ${LAYOUT_VERSION}\n`);
}
