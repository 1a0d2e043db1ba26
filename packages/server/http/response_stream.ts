import { pipeline } from "node:stream/promises";
import type { RequestContext } from "./request_context.ts";

/**
 * Streams a 200 response with backpressure, and resolves when it has ended.
 *
 * Assigning a stream to `ctx.body` would commit to the status before the source has produced
 * anything. This function waits for the first chunk, so that an immediate failure still results
 * in a problem document.
 */
export async function streamResponse(
  ctx: RequestContext,
  chunks: AsyncGenerator<string | Buffer, void>,
): Promise<void> {
  const first = await chunks.next();

  ctx.respond = false;
  ctx.status = 200;
  ctx.set(ctx.state.responseHeaders);
  ctx.flushHeaders();

  if (ctx.method === "HEAD") {
    ctx.res.end();
    await chunks.return();
    return;
  }

  async function* allChunks(): AsyncGenerator<string | Buffer, void> {
    if (first.done !== true) {
      yield first.value;
    }
    yield* chunks;
  }

  try {
    await pipeline(allChunks, ctx.res);
  } catch (error) {
    // Disconnecting is the normal way for a client to stop reading a stream.
    const hasDisconnected = (error as NodeJS.ErrnoException).code === "ERR_STREAM_PREMATURE_CLOSE";
    if (!hasDisconnected) {
      throw error;
    }
  }
}
