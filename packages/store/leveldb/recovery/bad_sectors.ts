// Tells a table with bad sectors from a disk that fails as a whole. The former is damage like any
// other, which costs a few blocks. The latter may pass, so it must not make the store drop data.
import { open } from "node:fs/promises";
import { sleep } from "@dnd/async";
import type { BufferRing } from "../../buffer_ring.ts";
import { readIfExists } from "../../directory/durable_files.ts";

const PAGE_BYTES = 4096;

/** A disk can take seconds to give up on each. */
const MAX_BAD_PAGES = 16;

const SECOND_CHANCE_DELAY_MS = 1_000;

/**
 * Like `readIfExists`, but has zeros in place of unreadable pages, which then fail their checksums.
 *
 * @throws if more than a few pages are unreadable, or for any other error than `EIO`
 */
export function readTable(file: string, ring?: BufferRing): Promise<Buffer | undefined> {
  return readIfExists(file, ring).catch(async (error: Error) => {
    const content = isIoError(error) ? await readPages(file).catch(() => {}) : undefined;
    if (content === undefined) {
      throw error;
    }
    return content;
  });
}

async function readPages(file: string): Promise<Buffer | undefined> {
  await using handle = await open(file);
  const content = Buffer.alloc((await handle.stat()).size);
  const badOffsets: number[] = [];
  const tryRead = (offset: number) =>
    handle.read(content, offset, Math.min(PAGE_BYTES, content.length - offset), offset).then(
      () => true,
      (error: Error) => (isIoError(error) ? false : Promise.reject(error)),
    );

  for (let offset = 0; offset < content.length; offset += PAGE_BYTES) {
    if (!(await tryRead(offset))) {
      badOffsets.push(offset);
    }
    if (badOffsets.length > MAX_BAD_PAGES || 2 * badOffsets.length * PAGE_BYTES > content.length) {
      return undefined;
    }
  }

  // Give each page a second chance, in case the whole disk was away for a moment.
  await sleep(badOffsets.length > 0 ? SECOND_CHANCE_DELAY_MS : 0);
  for (const offset of badOffsets) {
    await tryRead(offset);
  }
  return content;
}

function isIoError(error: unknown): boolean {
  return (error as NodeJS.ErrnoException | undefined)?.code === "EIO";
}
