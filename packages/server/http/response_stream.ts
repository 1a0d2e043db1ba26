import type { ServerResponse } from "node:http";
import type { RequestContext } from "./request_context.ts";

/**
 * Streams a 200 response with backpressure, and resolves when it has ended or the client has
 * disconnected, which is the normal way to stop reading a stream.
 *
 * Assigning a stream to `ctx.body` would commit to the status before the source has produced
 * anything. This function waits for the first chunk, so that an immediate failure still results
 * in a problem document.
 */
export async function streamResponse(
  ctx: RequestContext,
  chunks: AsyncGenerator<string | Buffer, void>,
): Promise<void> {
  const { res } = ctx;
  const { lease, responseHeaders } = ctx.state;

  try {
    let next = await chunks.next();

    ctx.respond = false;
    ctx.status = 200;
    ctx.set(responseHeaders);
    ctx.flushHeaders();

    while (next.done !== true && ctx.method !== "HEAD" && !res.destroyed) {
      const chunk = typeof next.value === "string" ? Buffer.from(next.value) : next.value;
      if (!res.write(chunk)) {
        lease.startWaiting({ chunk });
        await awaitDrain(res);
        lease.stopWaiting();
      }
      next = await chunks.next();
    }
    res.end();
  } finally {
    await chunks.return();
  }
}

function awaitDrain(response: ServerResponse): Promise<void> {
  return new Promise((resolve) => {
    const finish = () => {
      response.off("drain", finish).off("close", finish);
      resolve();
    };
    response.on("drain", finish).on("close", finish);
  });
}
