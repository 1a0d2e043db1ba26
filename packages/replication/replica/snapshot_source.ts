// Serves snapshots of the local store to new replicas (rebalance/file_copy.ts). The store limits
// their number and their lifetime. This file only remembers the file that each reader is at, so
// that an RPC can be repeated.
import { DndError } from "@dnd/api";
import type { MessageInput, Messages } from "@dnd/protocol";
import type { SnapshotStream } from "@dnd/store";
import type { PartitionSet } from "../placement/partition_set.ts";
import { type ReplicaContext, replicaStatus, trackCoverage } from "./replica.ts";

/** Resolves to undefined after the last file. */
type PendingFile = Promise<{ name: string; content: Buffer } | undefined>;

interface Upload {
  readonly stream: SnapshotStream;
  readonly covered: PartitionSet;
  readonly readFile: () => PendingFile;
  /** The next file is read and verified while the current one is being sent. */
  position: { file: number; current: PendingFile; next: PendingFile };
}

export class SnapshotSource {
  readonly #context: ReplicaContext;
  readonly #uploads = new Map<string, Promise<Upload>>();

  constructor(context: ReplicaContext) {
    this.#context = context;
  }

  async open({
    id,
  }: Messages["OpenSnapshotRequest"]): Promise<MessageInput<"OpenSnapshotResponse">> {
    const upload = this.#uploads.get(id) ?? this.#begin(id);
    this.#uploads.set(id, upload);
    const { stream, covered } = await upload;
    return { totalBytes: stream.bytes, status: replicaStatus(this.#context.placement, covered) };
  }

  async read({
    id,
    file,
    offset,
    maxBytes,
  }: Messages["ReadSnapshotRequest"]): Promise<MessageInput<"ReadSnapshotResponse">> {
    const upload = await this.#uploads.get(id);
    if (upload === undefined) {
      throw new DndError(
        "unavailable",
        "The snapshot is gone: it was not read in time, or its node has restarted, is damaged or is low on space",
      );
    }

    if (file === upload.position.file + 1) {
      upload.position = { file, current: upload.position.next, next: upload.readFile() };
    } else if (file !== upload.position.file) {
      const message = `Cannot read file ${file} of a snapshot after file ${upload.position.file}`;
      throw new DndError("invalid-request", message);
    }

    upload.stream.keepAlive();
    const { name, content } = (await upload.position.current) ?? {};
    return {
      name,
      fileBytes: content?.length,
      content: content?.subarray(offset, offset + maxBytes),
    };
  }

  async close({
    id,
  }: Messages["CloseSnapshotRequest"]): Promise<MessageInput<"CloseSnapshotResponse">> {
    const upload = await this.#uploads.get(id);
    await upload?.stream.close();
    return {};
  }

  async #begin(id: string): Promise<Upload> {
    const { map, placement } = this.#context;
    const covered = trackCoverage(placement);
    let stream: SnapshotStream;
    try {
      // Skip the row check. The receiver runs it in any case.
      stream = await map.streamSnapshot({ checksRows: false });
      stream.signal.throwIfAborted();
    } catch (error) {
      this.#uploads.delete(id);
      return refuse(error);
    }
    stream.signal.addEventListener("abort", () => this.#uploads.delete(id));

    const files = stream.files[Symbol.asyncIterator]();
    const readFile = () => {
      const file = files
        .next()
        .then((step) => (step.done === true ? undefined : step.value), refuse);
      // Avoid an unhandled rejection of a prefetched file. The request for the file still fails.
      file.catch(() => undefined);
      return file;
    };
    const position = { file: 0, current: readFile(), next: readFile() };
    return { stream, covered: covered(), readFile, position };
  }
}

/** Rethrows a store error as `unavailable` for the peer. Its message names no key or path. */
function refuse(cause: unknown): never {
  throw cause instanceof DndError ? new DndError("unavailable", cause.message, { cause }) : cause;
}
