// An `EventSource` stops for good at any status but 200 (HTML Standard, section 9.2.3), such as the
// 503 of a node that is starting, or the 429 at its limit of watchers. It gets an empty stream
// instead, after which it reconnects.
import type { IncomingMessage, ServerResponse } from "node:http";
import { WATCH_PULSE } from "@dnd/api";

/** How long an `EventSource` should wait before it reconnects. */
export const RECONNECT_DELAY_MS = 1000;

/** Longer after a 429, or the watchers beyond the limit would add to the load every second. */
const OVERLOAD_DELAY_MS = 10_000;

/** Whether a request may be from an `EventSource`. A client that asks for pulses is none. */
export function isFromEventSource({ method, url = "", headers }: IncomingMessage): boolean {
  const { accept = "" } = headers;
  const isWatch = method === "GET" && /\/watch(\?|$)/.test(url);
  return isWatch && accept.includes("text/event-stream") && accept !== WATCH_PULSE.accept;
}

/**
 * Ends a response with a stream that has no event, and so leaves the last event id as it is. It
 * does not name the node, so that a client with several URLs goes on to the next one.
 */
export function askToReconnect(response: ServerResponse, { isOverloaded = false } = {}): void {
  response.removeHeader("Dnd-Node");
  response.writeHead(200, {
    "Content-Type": "text/event-stream",
    "Cache-Control": "no-store",
    Connection: "close",
  });
  response.end(
    isOverloaded
      ? `: The node is overloaded\nretry: ${OVERLOAD_DELAY_MS}\n`
      : `: The node is not ready\nretry: ${RECONNECT_DELAY_MS}\n`,
  );
}
