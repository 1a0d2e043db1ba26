// `GET /watch`: the change feed as server-sent events. The format is specified at
// https://html.spec.whatwg.org/multipage/server-sent-events.html.
import type { WatchOptions } from "@dnd/client";
import { writeEtag } from "@dnd/client/internal";
import { z } from "zod";
import type { WatchEvent } from "../../services/change_log.ts";
import { toWireItem } from "../../services/item.ts";
import { watchEvents } from "../../services/watch.ts";
import type { ApiContext } from "../api_context.ts";
import { streamResponse } from "../response_stream.ts";
import { defineRoute, type Route } from "../route.ts";
import { booleanParam, prefixParam } from "../schemas.ts";

/** How long an `EventSource` should wait before it reconnects. */
const RECONNECT_DELAY_MS = 1000;

/** Heartbeats let both sides detect a dead connection while no keys change. */
const HEARTBEAT_INTERVAL_MS = 15_000;
const HEARTBEAT = ":\n\n";

/** A client that reads nothing for this long is disconnected. It can resume with its last id. */
const STALL_TIMEOUT_MS = 60_000;

const watchQuerySchema = z.strictObject({
  prefix: prefixParam,
  key: z.string().min(1).optional().describe("Watch only this key"),
  values: booleanParam.default(false).describe("Include the value in `put` events. Default: false"),
  after: z
    .string()
    .min(1)
    .optional()
    .describe("Resume after this event id or `Dnd-Watch-Cursor`. Default: start from now"),
});

const watchHeadersSchema = z.object({
  "last-event-id": z
    .string()
    .optional()
    .describe("Overrides `after`. An EventSource sends it when it reconnects"),
});

export function watchRoute(api: ApiContext): Route {
  return defineRoute({
    method: "get",
    path: "/watch",
    summary: "Watch for changes",
    description:
      "Streams `put`, `delete` and `expire` events. The data of a `put` is an item as in " +
      "`GET /kv`; the other two carry `key` and `etag`. A `reset` event, which carries a " +
      "`reason`, means that changes may have been missed: the client should list the keys again.",
    role: "read",
    workload: "exempt",
    query: watchQuerySchema,
    headers: watchHeadersSchema,
    responses: {
      200: { description: "A stream of server-sent events", contentType: "text/event-stream" },
    },
    async handle(ctx, { query, headers }) {
      const { res } = ctx;
      const disconnected = new AbortController();
      res.on("close", () => disconnected.abort());
      res.setTimeout(STALL_TIMEOUT_MS, () => res.destroy());

      const heartbeatTimer = setInterval(() => {
        if (res.headersSent && !res.writableNeedDrain) {
          res.write(HEARTBEAT);
        }
      }, HEARTBEAT_INTERVAL_MS);

      const after = headers["last-event-id"] ?? query.after;
      ctx.set({ "Content-Type": "text/event-stream", "Cache-Control": "no-store" });
      try {
        await streamResponse(
          ctx,
          eventStream(api, { ...query, after, signal: disconnected.signal }),
        );
      } finally {
        clearInterval(heartbeatTimer);
      }
    },
  });
}

async function* eventStream(api: ApiContext, options: WatchOptions): AsyncGenerator<string, void> {
  const cursor = options.after ?? (await api.changes.cursor());

  // A new watcher gets an id right away, so that it can resume even if no event has arrived yet.
  const idLine = options.after === undefined ? `id: ${cursor}\n` : "";
  yield `: dnd\nretry: ${RECONNECT_DELAY_MS}\n${idLine}\n`;

  for await (const event of watchEvents(api, { ...options, after: cursor })) {
    yield `event: ${event.type}\nid: ${event.id}\ndata: ${JSON.stringify(toEventData(event))}\n\n`;
  }
}

function toEventData(event: WatchEvent): object {
  switch (event.type) {
    case "put":
      return toWireItem(event.item, event.value);
    case "delete":
    case "expire":
      return { key: event.item.key, etag: writeEtag(event.item.version) };
    case "reset":
      return { reason: event.reason };
  }
}
