// A snapshot file is an uncompressed tar, so that backup tools can deduplicate its tables:
//
//     snapshot.json    the metadata
//     map/journal-<n>  the recent transactions, if the cluster has had any (journal.ts)
//     map/<name>       the files of a closed store
//     checksums.json   the CRC-32 of each of those files
//
// The checksums come last, so that the node reads each file only once. A node that fails midway
// sends error.json in their place. Both sides hold only a file or two in memory, and LevelDB's
// files do not grow with the store.
import { Readable } from "node:stream";
import { crc32 } from "node:zlib";
import { DndError, hasCode, invalidArgument } from "@dnd/api";
import tar from "tar-stream";
import { parseMetadata, serializeMetadata, type SnapshotMetadata } from "./metadata.ts";

const METADATA_ENTRY = "snapshot.json";
const CHECKSUMS_ENTRY = "checksums.json";
const ERROR_ENTRY = "error.json";
const STORE_PREFIX = "map/";
export const JOURNAL_FILE_PREFIX = "journal-";

/** Above the largest commit of a store. It bounds the memory that a forged header can claim. */
const MAX_ENTRY_BYTES = 512 * 1024 * 1024;

/** A tar consists of blocks. Each entry has one as its header, and two empty ones mark the end. */
const BLOCK_BYTES = 512;

/** Each chunk that the reader takes shows that it is alive. */
const CHUNK_BYTES = 256 * 1024;

/** Constant, so that an unchanged table has the same header in every backup. */
const HEADER_FIELDS = { mode: 0o600, mtime: new Date("2000-01-01T00:00:00Z") };

export const PARTIAL_ADVICE = "or restore what is intact with `dnd snapshot restore --partial`";

export interface ArchiveFile {
  name: string;
  content: Buffer;
}

export interface Archive {
  /** Names the archive in errors. */
  source: string;
  metadata: SnapshotMetadata;
  /** Yields the files, once. They match their checksums only if it ends normally. */
  readFiles: (options?: ReadOptions) => AsyncIterable<ArchiveFile>;
}

interface ReadOptions {
  /** Called in place of the error if a file does not match its checksum. */
  onDamagedFile?: () => void;
}

export function isJournalFile(name: string): boolean {
  return name.startsWith(JOURNAL_FILE_PREFIX);
}

/** Yields the bytes of an archive. If `files` throws, it yields the error's entry and rethrows. */
export async function* writeArchive(
  metadata: SnapshotMetadata,
  files: AsyncIterable<ArchiveFile>,
): AsyncGenerator<Buffer, void> {
  const pack = tar.pack();
  const add = (name: string, content: string | Buffer) =>
    new Promise<void>((resolve, reject) => {
      const bytes = typeof content === "string" ? Buffer.from(content) : content;
      const header = { name, size: bytes.length, ...HEADER_FIELDS };
      const entry = pack.entry(header, (error) => (error ? reject(error) : resolve()));
      Readable.from(copyInChunks(bytes)).pipe(entry).on("error", reject);
    });

  async function addAll(): Promise<void> {
    try {
      const checksums: Record<string, number> = {};
      await add(METADATA_ENTRY, serializeMetadata(metadata));
      for await (const { name, content } of files) {
        checksums[name] = crc32(content);
        await add(STORE_PREFIX + name, content);
      }
      await add(CHECKSUMS_ENTRY, JSON.stringify(checksums));
    } catch (error) {
      if (error instanceof DndError) {
        await add(ERROR_ENTRY, JSON.stringify({ code: error.code, detail: error.message }));
      }
      throw error;
    }
  }

  const adding = addAll();
  // The error is thrown below, unless the reader has gone and no longer needs it.
  const finalize = () => pack.finalize();
  adding.then(finalize, finalize);
  yield* pack as AsyncIterable<Buffer>;
  await adding;
}

/** Makes copies, because the store reuses a file's buffer while chunks may wait for the reader. */
function* copyInChunks(content: Buffer): Generator<Buffer> {
  for (let start = 0; start < content.length; start += CHUNK_BYTES) {
    yield Buffer.from(content.subarray(start, start + CHUNK_BYTES));
  }
}

/**
 * Reads an archive up to its metadata. The names of its files are not checked.
 *
 * @throws {DndError} `invalid-argument` for damage; the error that the archive or `chunks` reports
 */
export async function openArchive(
  chunks: AsyncIterable<Uint8Array>,
  source: string,
): Promise<Archive> {
  const entries = readEntries(chunks, source);
  const { value: first } = await entries.next();
  if (first?.name !== METADATA_ENTRY) {
    throw damageError(source, `it does not begin with ${METADATA_ENTRY}`);
  }

  const metadata = parseEntry(first, source, (text) => parseMetadata(text, source));
  return {
    source,
    metadata,
    readFiles: (options) => readStoreFiles(entries, { source, metadata }, options),
  };
}

async function* readStoreFiles(
  entries: AsyncIterable<ArchiveFile>,
  { source, metadata }: Omit<Archive, "readFiles">,
  { onDamagedFile }: ReadOptions = {},
): AsyncGenerator<ArchiveFile> {
  const checksums = new Map<string, number>();
  let bytes = 0;
  let expected: Map<string, unknown> | undefined;

  for await (const entry of entries) {
    const name = entry.name.slice(STORE_PREFIX.length);
    if (entry.name === ERROR_ENTRY) {
      throw parseEntry(entry, source, (text) => {
        const { code, detail } = JSON.parse(text) as { code: DndError["code"]; detail: string };
        return new DndError(code, `The node has abandoned ${source}: ${detail}`, {
          outcome: "not-applied",
        });
      });
    } else if (entry.name === CHECKSUMS_ENTRY) {
      expected = parseEntry(
        entry,
        source,
        (text) => new Map(Object.entries(JSON.parse(text) as object)),
      );
    } else if (entry.name.startsWith(STORE_PREFIX) && !checksums.has(name)) {
      checksums.set(name, crc32(entry.content));
      bytes += isJournalFile(name) ? 0 : entry.content.length;
      yield { name, content: entry.content };
    } else {
      throw damageError(source, `it has the unexpected entry ${JSON.stringify(entry.name)}`);
    }
  }

  if (expected === undefined) {
    throw damageError(source, `it ends without ${CHECKSUMS_ENTRY}`);
  }
  if (bytes !== metadata.bytes) {
    throw damageError(source, `its files have ${bytes} bytes instead of ${metadata.bytes}`);
  }
  for (const name of [...checksums.keys(), ...expected.keys()]) {
    if (checksums.get(name) === expected.get(name)) {
      continue;
    }
    if (onDamagedFile === undefined) {
      const reason = `the file ${JSON.stringify(name)} does not match its checksum`;
      throw damageError(source, reason, { isSalvageable: true });
    }
    onDamagedFile();
  }
}

async function* readEntries(
  chunks: AsyncIterable<Uint8Array>,
  source: string,
): AsyncGenerator<ArchiveFile, undefined> {
  let receivedBytes = 0;
  let neededBytes = 2 * BLOCK_BYTES;
  let inputError: Error | undefined;

  // End the input normally after an error, so that the entries before it are still parsed. The last
  // one may say why the node has aborted its response.
  async function* input(): AsyncGenerator<Uint8Array> {
    try {
      for await (const chunk of chunks) {
        if (receivedBytes === 0 && chunk[0] === "{".charCodeAt(0)) {
          throw invalidArgument(
            `Cannot read ${source}: it is JSON, not a snapshot. Use \`dnd import\` for an export`,
          );
        }
        receivedBytes += chunk.length;
        yield chunk;
      }
    } catch (error) {
      const message =
        `The download has stopped after ${receivedBytes} bytes. The node has failed, or ` +
        "the output was not read for 30 s. Try again, with a local file";
      const isInterrupted = receivedBytes > 0 && hasCode(error, "unreachable");
      inputError = isInterrupted
        ? new DndError("invalid-response", message, { cause: error })
        : (error as Error);
    }
  }

  const extract = tar.extract();
  const reader = Readable.from(input(), { objectMode: false });
  reader.pipe(extract);
  try {
    for await (const entry of extract) {
      const { name, type, size } = entry.header;
      if (type !== "file" || size > MAX_ENTRY_BYTES) {
        throw new Error(`its entry ${JSON.stringify(name)} is a ${type} of ${size} bytes`);
      }

      const content = Buffer.alloc(size);
      let offset = 0;
      for await (const chunk of entry as AsyncIterable<Uint8Array>) {
        content.set(chunk, offset);
        offset += chunk.length;
      }
      neededBytes += BLOCK_BYTES * (1 + Math.ceil(size / BLOCK_BYTES));
      yield { name, content };
    }
  } catch (error) {
    throw inputError ?? damageError(source, (error as Error).message);
  } finally {
    reader.destroy();
  }

  if (inputError !== undefined || receivedBytes < neededBytes) {
    throw inputError ?? damageError(source, `it ends after ${receivedBytes} bytes`);
  }
}

function parseEntry<T>(
  { name, content }: ArchiveFile,
  source: string,
  parse: (text: string) => T,
): T {
  try {
    return parse(content.toString());
  } catch (error) {
    throw error instanceof DndError ? error : damageError(source, `its ${name} is corrupted`);
  }
}

export function damageError(
  source: string,
  reason: string,
  { isSalvageable = false }: { isSalvageable?: boolean } = {},
): DndError {
  const alternative = isSalvageable ? `, ${PARTIAL_ADVICE}` : "";
  return invalidArgument(
    `Cannot read ${source}: it is truncated, damaged, compressed or not a snapshot (${reason}). Use another backup${alternative}`,
  );
}

/** Turns the error of a damaged archive into the warning of a restore that goes on without it. */
export function describeUnusable({ message }: Error): string {
  return `Left out a file. ${message.replace(/\. Use another backup$/, "")}`;
}
