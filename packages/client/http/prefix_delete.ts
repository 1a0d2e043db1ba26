// A node runs the whole prefix delete, and streams its progress. It stops when the client hangs up.
import {
  BulkWrite,
  checkLevel,
  checkPrefix,
  type DeletePrefixOptions,
  DndError,
  invalidArgument,
  PACED_TIMEOUT_MS,
  splitLines,
  type WireDeleteProgress,
} from "@dnd/api";
import { Backoff } from "@dnd/async";
import { nodeTimeout } from "./consistency.ts";
import { listPage } from "./list.ts";
import { withQuery } from "./paths.ts";
import { type ApiRequest, bulkOptions } from "./request.ts";
import { openStream, readStream, toText } from "./stream.ts";
import type { Transport } from "./transport.ts";

const TRUNCATED_MESSAGE = "Cannot delete by prefix: the response is truncated or malformed";

/** How often progress renews the time for retries, or a fast writer could do that forever. */
const MAX_RENEWALS = 20;

/** Sends `DELETE /kv`, and again if its node has stopped early with no delete in doubt. */
export async function deletePrefix(
  transport: Transport,
  prefix: string,
  options: DeletePrefixOptions = {},
): Promise<number> {
  // An undefined prefix from an untyped caller would otherwise delete every key.
  if (typeof prefix !== "string" || prefix === "") {
    throw invalidArgument("Cannot delete by prefix: the prefix must be a non-empty string");
  }
  checkPrefix(prefix);
  const defaultTimeoutMs = Math.max(transport.defaultTimeoutMs, PACED_TIMEOUT_MS);
  const { w: level = transport.defaultLevel, signal, timeoutMs = defaultTimeoutMs } = options;
  const w = level === undefined || level === "prefer-quorum" ? "quorum" : level;
  checkLevel(w);

  const request = {
    action: "delete by prefix",
    method: "DELETE",
    isWrite: true,
    path: withQuery("/kv", { prefix, w, timeout: nodeTimeout(timeoutMs), progress: true }),
    signal,
    timeoutMs,
    ...bulkOptions(options),
  };
  const bulkWrite = new BulkWrite();
  let backoff: Backoff | undefined;
  let renewalCount = 0;
  let deletedCount = 0;

  try {
    while (true) {
      // The delete cannot be hedged, so let a read leave a node that hangs or is cut off.
      if (transport.urls.length > 1) {
        const limits = { signal, timeoutMs: options.timeoutMs, ...bulkOptions(options) };
        await listPage(transport, { ...limits, prefix, limit: 1, r: w });
      }

      const onProgress = (deleted: number) => options.onProgress?.(deletedCount + deleted);
      const last = await follow(transport, request, { bulkWrite, onProgress });
      deletedCount += last.deleted;
      if (last.error === undefined) {
        return deletedCount;
      }

      const { code, detail, status, outcome } = last.error;
      bulkWrite.record([{ outcome }]);
      // The waits for an overload share one limit, because the node has already waited as long.
      const hasAdvanced = code !== "too-many-requests" && last.deleted > 0;
      if (backoff === undefined || (hasAdvanced && renewalCount < MAX_RENEWALS)) {
        renewalCount++;
        backoff = new Backoff(request.overloadTimeoutMs ?? timeoutMs);
      }
      const delayMs = last.resumable === true ? backoff.nextDelayMs() : undefined;
      if (delayMs === undefined) {
        throw new DndError(code, detail, { status, outcome });
      }
      await transport.sleep(delayMs, signal);
    }
  } catch (error) {
    throw bulkWrite.wrapError(error);
  }
}

/** Sends one request, reports its progress, and returns its last line. */
async function follow(
  transport: Transport,
  request: ApiRequest,
  { bulkWrite, onProgress }: { bulkWrite: BulkWrite; onProgress: (deleted: number) => void },
): Promise<WireDeleteProgress> {
  const stream = await openStream(transport, request);
  const chunks = readStream(transport, request, stream);
  let last: WireDeleteProgress | undefined;

  try {
    // Read to the end even after the last line, or the connection could not be reused.
    for await (const line of splitLines(toText(chunks))) {
      const progress = line.trim() === "" ? undefined : parseProgress(line);
      if (progress?.done === true || progress?.error !== undefined) {
        last = progress;
      } else if (progress !== undefined) {
        onProgress(progress.deleted);
        request.signal?.throwIfAborted();
      }
    }
    // A proxy can turn an interrupted response into one that ends cleanly.
    if (last === undefined) {
      throw new DndError("invalid-response", TRUNCATED_MESSAGE);
    }
  } catch (error) {
    // A node aborts the response after a line with an error.
    if (last === undefined) {
      bulkWrite.record([{ outcome: "unknown" }]);
      throw error;
    }
  }
  return last;
}

function parseProgress(line: string): WireDeleteProgress {
  try {
    const progress = JSON.parse(line) as WireDeleteProgress;
    if (typeof progress.deleted === "number") {
      return progress;
    }
  } catch {
    // It is reported below.
  }
  throw new DndError("invalid-response", TRUNCATED_MESSAGE);
}
