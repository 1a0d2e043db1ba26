// Reads request bodies. Values are stored byte for byte, so the routes need the raw body rather
// than the output of a body parser.
import { isUtf8 } from "node:buffer";
import type { DndError } from "@dnd/client";
import { isFormType, isJsonType, scanJson } from "@dnd/protocol/value";
import type { z } from "zod";
import { apiError } from "../services/errors.ts";
import { parseJson, validate } from "../services/validation.ts";
import { charge, type RequestContext } from "./request_context.ts";

/** Limits the total time for a body that is buffered rather than streamed. */
const BODY_TIMEOUT_MS = 30_000;

/** Each chunk is charged this much extra, because a client can make the chunks one byte long. */
const CHUNK_OVERHEAD_BYTES = 256;

/** A few bytes of JSON, such as `{},`, can take twenty times as much memory once parsed. */
const MAX_JSON_NODES = 500_000;
const JSON_NODE_BYTES = 64;

/** Smaller bodies are parsed without counting their nodes first. */
const MIN_SCANNED_BYTES = 64 * 1024;

/** Large enough for an export line that carries the largest possible value in base64. */
const MAX_LINE_BYTES = 24 * 1024 * 1024;
const PARTS_PER_MERGE = 1_024;

/** The size limit of a body, and the error code for exceeding it. */
export interface BodyLimit {
  maxBytes: number;
  errorCode: "body-too-large" | "value-too-large";
}

/**
 * Returns the media type of the request body. A missing type and a form type both count as JSON,
 * so that `curl -d '{}'` works without a `Content-Type` header.
 */
export function bodyContentType(ctx: RequestContext): string {
  const contentType = ctx.get("content-type").trim();
  return contentType === "" || isFormType(contentType) ? "application/json" : contentType;
}

/** Reads a JSON body and validates it. An empty body is validated as `undefined`. */
export async function readJson<T>(
  ctx: RequestContext,
  { schema, maxBytes }: { schema: z.ZodType<T>; maxBytes: number },
): Promise<T> {
  const contentType = bodyContentType(ctx);
  if (!isJsonType(contentType)) {
    const message = `Unsupported Content-Type ${contentType}: expected application/json`;
    throw apiError("unsupported-media-type", message);
  }

  const body = await readBody(ctx, { maxBytes, errorCode: "body-too-large" });
  if (!isUtf8(body)) {
    throw apiError("invalid-json", "Invalid JSON: the request body is not valid UTF-8");
  }

  const text = body.toString();
  if (body.length > MIN_SCANNED_BYTES) {
    charge(ctx, text.length + countJsonNodes(text) * JSON_NODE_BYTES);
  }

  ctx.state.bodyText = text;
  return validate(schema, text === "" ? undefined : parseJson(text));
}

/**
 * Counts the objects, arrays and properties of a JSON text.
 *
 * @throws {DndError} `body-too-large` if there are too many
 */
function countJsonNodes(text: string): number {
  let count = 0;
  scanJson(text, (start) => {
    const token = text[start];
    if ((token === "{" || token === "[" || token === ":") && ++count > MAX_JSON_NODES) {
      const message =
        `The request body has more than ${MAX_JSON_NODES} objects, arrays and properties: ` +
        "split the batch, or send the values as text with the encoding utf8";
      throw apiError("body-too-large", message);
    }
  });
  return count;
}

/** Reads the whole request body into memory, and charges it to the byte budget as it arrives. */
export async function readBody(ctx: RequestContext, limit: BodyLimit): Promise<Buffer> {
  rejectContentEncoding(ctx);

  const bufferedBody = bodyFromUpstreamParser(ctx);
  const declaredBytes = bufferedBody?.length ?? ctx.request.length ?? 0;
  if (declaredBytes > limit.maxBytes) {
    throw tooLargeError(declaredBytes, limit);
  }

  return bufferedBody ?? receiveBody(ctx, limit);
}

/**
 * Yields the lines of a request body of any size as they arrive. A line that is too long or is not
 * valid UTF-8 yields `undefined`, so that the caller can report it and continue.
 */
export async function* readLines(ctx: RequestContext): AsyncGenerator<string | undefined, void> {
  rejectContentEncoding(ctx);

  const bufferedBody = bodyFromUpstreamParser(ctx);
  const chunks: AsyncIterable<Buffer> | Buffer[] =
    bufferedBody === undefined ? ctx.req.iterator({ destroyOnReturn: false }) : [bufferedBody];

  const { lease } = ctx.state;
  const line = new LineBuffer();
  lease.startWaiting();
  for await (const chunk of chunks) {
    lease.stopWaiting();
    let start = 0;
    for (let end = chunk.indexOf("\n"); end !== -1; end = chunk.indexOf("\n", start)) {
      line.append(chunk.subarray(start, end));
      yield line.flush();
      start = end + 1;
    }
    line.append(chunk.subarray(start));
    lease.startWaiting();
  }
  lease.stopWaiting();
  yield line.flush();
}

/** Collects a line that may span chunks, without buffering more than `MAX_LINE_BYTES`. */
class LineBuffer {
  #parts: Buffer[] = [];
  /** How many of the leading parts are the result of a merge. */
  #mergedCount = 0;
  #byteCount = 0;

  append(part: Buffer): void {
    this.#byteCount += part.length;
    if (this.#byteCount > MAX_LINE_BYTES) {
      this.#parts = [];
      return;
    }

    this.#parts.push(part);
    // Tiny parts would cost far more than their contents.
    if (this.#parts.length - this.#mergedCount === PARTS_PER_MERGE) {
      this.#parts.push(Buffer.concat(this.#parts.splice(this.#mergedCount)));
      this.#mergedCount++;
    }
  }

  /** Empties the buffer. Returns the line, or `undefined` if it is too long or not UTF-8. */
  flush(): string | undefined {
    const bytes = Buffer.concat(this.#parts);
    const isReadable = this.#byteCount <= MAX_LINE_BYTES && isUtf8(bytes);
    this.#parts = [];
    this.#mergedCount = 0;
    this.#byteCount = 0;
    return isReadable ? bytes.toString() : undefined;
  }
}

function rejectContentEncoding(ctx: RequestContext): void {
  const encoding = ctx.get("content-encoding");
  if (encoding !== "" && encoding !== "identity") {
    const message = `Unsupported Content-Encoding ${encoding}: send the body uncompressed`;
    throw apiError("unsupported-media-type", message);
  }
}

/**
 * Returns the body if the API is mounted behind a body parser that has already consumed it. By
 * convention, parsers keep the original as `rawBody` on Koa's request or on Node's.
 *
 * @throws {DndError} `internal` if the parser has discarded or altered the original
 */
function bodyFromUpstreamParser({ req, request }: RequestContext): Buffer | undefined {
  const remedy = "mount dnd's routes before the body parser";
  const { rawBody } = ("rawBody" in request ? request : req) as { rawBody?: string | Buffer };

  if (rawBody === undefined) {
    if (req.readableDidRead) {
      const message = `A body parser consumed the request without keeping rawBody; ${remedy}`;
      throw apiError("internal", message);
    }
    return undefined;
  }

  const body = Buffer.from(rawBody);
  if (request.length !== undefined && request.length !== body.length) {
    throw apiError("internal", `A body parser altered the request body; ${remedy}`);
  }
  return body;
}

/** The raw-body package is not used here, because it cannot be told to give up halfway. */
function receiveBody({ req: request, state }: RequestContext, limit: BodyLimit): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let receivedBytes = 0;

    const timer = setTimeout(() => {
      fail(apiError("timeout", `Timed out after ${BODY_TIMEOUT_MS} ms reading the request body`));
    }, BODY_TIMEOUT_MS);
    state.lease.startWaiting({ onReclaim: failForLackOfMemory });
    request.on("data", onData).on("end", onEnd).on("close", onClose);

    function onData(chunk: Buffer): void {
      receivedBytes += chunk.length;
      if (receivedBytes > limit.maxBytes) {
        fail(tooLargeError(receivedBytes, limit));
        return;
      }

      chunks.push(chunk);
      if (!state.lease.tryResize(state.lease.bytes + chunk.length + CHUNK_OVERHEAD_BYTES)) {
        failForLackOfMemory();
      }
    }

    function onEnd(): void {
      cleanUp();
      resolve(Buffer.concat(chunks));
    }

    function onClose(): void {
      fail(apiError("invalid-argument", "The connection closed before the request body ended"));
    }

    function failForLackOfMemory(): void {
      // The lease may have been reclaimed during the attempt to enlarge it.
      if (chunks.length > 0) {
        fail(state.outOfMemory());
      }
    }

    function fail(error: DndError): void {
      chunks.length = 0;
      cleanUp();
      state.lease.forceResize(0);
      reject(error);
    }

    function cleanUp(): void {
      clearTimeout(timer);
      state.lease.stopWaiting();
      request.off("data", onData).off("end", onEnd).off("close", onClose);
    }
  });
}

function tooLargeError(bytes: number, { maxBytes, errorCode }: BodyLimit): DndError {
  return apiError(errorCode, `Request body of ${bytes} bytes exceeds the limit of ${maxBytes}`);
}
