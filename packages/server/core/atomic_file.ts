import { open, rename } from "node:fs/promises";
import { dirname } from "node:path";
import { batched } from "@dnd/async";
import { PRIVATE_FILE_MODE, syncDirectory } from "@dnd/store/directory";

type Content = string | Uint8Array;

/**
 * Returns a function that durably replaces the content of a file. After a crash, the file has
 * either its old content or its new content, never a mixture.
 *
 * The function may be called concurrently. One write runs at a time, and the calls that arrive in
 * the meantime share a single write of the newest content, which supersedes the others.
 */
export function createAtomicWriter(path: string): (content: Content) => Promise<void> {
  return batched<Content, void>(async (queued) => {
    const newest = queued.at(-1);
    if (newest !== undefined) {
      await replaceFile(path, newest);
    }
    // `batched` expects one result per call.
    return queued.map(() => undefined);
  });
}

async function replaceFile(path: string, content: Content): Promise<void> {
  const temporaryPath = `${path}.new`;
  const file = await open(temporaryPath, "w", PRIVATE_FILE_MODE);
  try {
    await file.writeFile(content);
    await file.sync();
  } finally {
    await file.close();
  }

  await rename(temporaryPath, path);
  await syncDirectory(dirname(path));
}
