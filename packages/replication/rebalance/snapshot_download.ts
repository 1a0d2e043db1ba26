// Fetches the files of a peer's snapshot, one chunk at a time.
//
// Clients' requests share the link, and wait behind a chunk. No fixed size suits both a narrow link
// and a distant one, so the size adapts to the delay that a chunk adds to the shortest round trip,
// as the window of LEDBAT does (RFC 6817).
import { randomUUID } from "node:crypto";
import { performance, sleep } from "@dnd/async";
import type { RpcRequest, RpcResponse } from "@dnd/protocol";
import { BufferRing } from "@dnd/store/replica";
import { RPC_TIMEOUT_MS } from "../link/link.ts";
import { inSyncPartitionsOf, type RemoteReplica } from "../peers/remote_replica.ts";
import type { PartitionSet } from "../placement/partition_set.ts";
import { isOverload, isRpcError } from "../rpc/transport.ts";

const MIN_CHUNK_BYTES = 16 * 1024;
const MAX_CHUNK_BYTES = 2 * 1024 * 1024;
const TARGET_DELAY_MS = 100;

/** Bounds the memory for a file, which is verified whole. Real store files are far smaller. */
const MAX_FILE_BYTES = 256 * 1024 * 1024;

/** A long RPC timeout, because the source sends nothing while it links or verifies files. */
const SOURCE_TIMEOUT_MS = 4 * RPC_TIMEOUT_MS;

/** How long a failed read is retried, so that a brief outage does not end a large download. */
const RETRY_PERIOD_MS = 5_000;
const RETRY_DELAY_MS = 500;

/** The timeout of `CloseSnapshot`. It is short, because a shutdown waits for that call. */
const CLOSE_TIMEOUT_MS = 1_000;

/** @param delayMs how much longer than the shortest round trip the last chunk has taken */
export function nextChunkBytes(chunkBytes: number, delayMs: number): number {
  const factor = Math.min(TARGET_DELAY_MS / delayMs, 2);
  return Math.min(Math.max(Math.floor(chunkBytes * factor), MIN_CHUNK_BYTES), MAX_CHUNK_BYTES);
}

export class SnapshotDownload {
  readonly #id = randomUUID();
  readonly #source: RemoteReplica;
  readonly #callOptions: { signal: AbortSignal; timeoutMs: number };
  #remainingBytes = 0;
  #chunkBytes = MIN_CHUNK_BYTES;
  #roundTripMs = Infinity;

  constructor(source: RemoteReplica, signal: AbortSignal) {
    this.#source = source;
    this.#callOptions = { signal, timeoutMs: SOURCE_TIMEOUT_MS };
  }

  async open(): Promise<{ bytes: number; covered: PartitionSet }> {
    const response = await this.#source.call("OpenSnapshot", { id: this.#id }, this.#callOptions);
    this.#remainingBytes = response.totalBytes;
    return { bytes: response.totalBytes, covered: inSyncPartitionsOf(response) };
  }

  /**
   * Yields the files, whose names and contents the caller must verify. A content is overwritten
   * when the file after next is requested.
   *
   * @param onChunk receives the size of each chunk. It may throw to give up.
   */
  async *files(
    onChunk: (bytes: number) => void,
  ): AsyncGenerator<{ name: string; content: Buffer }> {
    const ring = new BufferRing(2);
    for (let file = 0; ; file++) {
      const { name, fileBytes, content: firstChunk } = await this.#fetchChunk(file, 0);
      if (name === undefined) {
        break;
      }
      if (fileBytes > Math.min(this.#remainingBytes, MAX_FILE_BYTES)) {
        throw new Error(`File ${file} of the snapshot is too large, with ${fileBytes} bytes`);
      }

      const content = ring.next(fileBytes);
      for (let offset = 0; offset < fileBytes;) {
        const chunk = offset === 0 ? firstChunk : (await this.#fetchChunk(file, offset)).content;
        if (chunk.length === 0 || offset + chunk.length > fileBytes) {
          throw new Error(
            `File ${file} of the snapshot does not have the stated ${fileBytes} bytes`,
          );
        }
        content.set(chunk, offset);
        offset += chunk.length;
        onChunk(chunk.length);
      }
      this.#remainingBytes -= fileBytes;
      yield { name, content };
    }

    if (this.#remainingBytes > 0) {
      throw new Error(`The snapshot has ended ${this.#remainingBytes} bytes too early`);
    }
  }

  /** Asks the source to delete the snapshot. Ignores failures, as an unread one expires anyway. */
  async close(): Promise<void> {
    await this.#source
      .call("CloseSnapshot", { id: this.#id }, { timeoutMs: CLOSE_TIMEOUT_MS })
      .catch(() => undefined);
  }

  async #fetchChunk(file: number, offset: number): Promise<RpcResponse<"ReadSnapshot">> {
    // Keep a file's first chunk small, and do not adapt the size to it. Its delay may include the
    // source's verification of the file, so only the later chunks measure the link.
    const maxBytes = offset === 0 ? MIN_CHUNK_BYTES : this.#chunkBytes;
    const startedAt = performance.now();
    const response = await this.#readWithRetries({ id: this.#id, file, offset, maxBytes });

    const durationMs = performance.now() - startedAt;
    this.#roundTripMs = Math.min(this.#roundTripMs, durationMs);
    const delayMs = durationMs - this.#roundTripMs;
    const { length } = response.content;
    if (offset > 0 && (length === maxBytes || delayMs > TARGET_DELAY_MS)) {
      this.#chunkBytes = nextChunkBytes(length, delayMs);
    }
    return response;
  }

  async #readWithRetries(
    request: RpcRequest<"ReadSnapshot">,
  ): Promise<RpcResponse<"ReadSnapshot">> {
    let deadline: number | undefined;
    while (true) {
      try {
        return await this.#source.call("ReadSnapshot", request, this.#callOptions);
      } catch (error) {
        deadline ??= performance.now() + RETRY_PERIOD_MS;
        const isRefusal = isRpcError(error) && !isOverload(error);
        if (isRefusal || this.#callOptions.signal.aborted || performance.now() > deadline) {
          throw error;
        }
        await sleep(RETRY_DELAY_MS, this.#callOptions.signal);
      }
    }
  }
}
