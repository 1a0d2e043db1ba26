import { DndError } from "@dnd/api";
import type { Send } from "./delivery/send.ts";
import type { ApiRequest } from "./request.ts";
import { sendError, errorOfCall } from "./request_errors.ts";
import type { Transport } from "./transport.ts";

/** A response whose body has yet to be read. */
export interface OpenStream extends Pick<Send, "deadline" | "endpoint"> {
  chunks: AsyncIterator<Uint8Array>;
}

/**
 * Sends a request and yields the response as it arrives. The request's timeout covers the response
 * headers, and then each wait for more of the body. An interrupted body is not retried.
 */
export async function* streamBytes(
  transport: Transport,
  request: ApiRequest,
): AsyncGenerator<Uint8Array, void> {
  yield* readStream(transport, request, await openStream(transport, request));
}

/** The first half of {@linkcode streamBytes}. */
export function openStream(transport: Transport, request: ApiRequest): Promise<OpenStream> {
  return transport.retry(request, async (send) => {
    return { ...send, chunks: (await transport.open(request, send)).chunks() };
  });
}

/** The second half of {@linkcode streamBytes}. It closes the stream in the end. */
export async function* readStream(
  transport: Transport,
  request: ApiRequest,
  { deadline, endpoint, chunks }: OpenStream,
  idleTimeoutMs: () => number = () => request.timeoutMs ?? transport.defaultTimeoutMs,
): AsyncGenerator<Uint8Array, void> {
  deadline.abortWith(request.signal);
  deadline.abortWith(transport.closing);

  try {
    while (true) {
      deadline.restart(idleTimeoutMs());
      const chunk = await deadline.wait(chunks.next());
      // The time that the consumer spends on a chunk must not count against the node.
      deadline.restart(undefined);

      if (chunk.done === true) {
        return;
      }
      yield chunk.value;
    }
  } catch (cause) {
    request.signal?.throwIfAborted();
    const error = transport.closing.aborted
      ? new DndError("closed", "the client is closed", { status: 0 })
      : sendError(cause, { url: endpoint.url, isSilent: deadline.hasExpired });
    throw errorOfCall(error, request.action, undefined);
  } finally {
    deadline.abort();
  }
}

export async function* toText(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<string, void> {
  const decoder = new TextDecoder();
  for await (const chunk of chunks) {
    yield decoder.decode(chunk, { stream: true });
  }
}
