import { DndError } from "@dnd/api";
import type { ApiRequest } from "./request.ts";
import { copyError, errorOfCall } from "./request_errors.ts";
import type { Transport } from "./transport.ts";

/**
 * Sends a request and yields the response as it arrives. The request's timeout covers the response
 * headers, and `idleTimeoutMs` covers each wait for more of the body. An interrupted body is not
 * retried.
 */
export async function* streamBytes(
  transport: Transport,
  request: ApiRequest,
  idleTimeoutMs: number,
): AsyncGenerator<Uint8Array, void> {
  const { deadline, endpoint, chunks } = await transport.retry(request, async (copy) => {
    return { ...copy, chunks: (await transport.open(request, copy)).chunks() };
  });
  deadline.abortWith(request.signal);
  deadline.abortWith(transport.closing);

  try {
    while (true) {
      deadline.restart(idleTimeoutMs);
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
      : copyError(cause, { url: endpoint.url, isSilent: deadline.hasExpired });
    throw errorOfCall(error, request.action, undefined);
  } finally {
    deadline.abort();
  }
}

/** Like {@linkcode streamBytes}, for a body in UTF-8. */
export async function* streamText(
  transport: Transport,
  request: ApiRequest,
  idleTimeoutMs: number,
): AsyncGenerator<string, void> {
  const decoder = new TextDecoder();
  for await (const chunk of streamBytes(transport, request, idleTimeoutMs)) {
    yield decoder.decode(chunk, { stream: true });
  }
}
