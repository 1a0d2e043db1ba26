// `GET /watch`: the change feed as server-sent events. The format is specified at
// https://html.spec.whatwg.org/multipage/server-sent-events.html.
import { writeEtag } from "@dnd/api";
import { z } from "zod";
import type { ChangeLog } from "../../services/watch/change_log.ts";
import type { WatchEvent } from "../../services/watch/watch_event.ts";
import { requireCluster } from "../../services/execute.ts";
import { toWireItem } from "../../services/item.ts";
import { watchEvents, type WatcherOptions } from "../../services/watch/watch.ts";
import type { ApiContext } from "../api_context.ts";
import { defineRoute, type Route } from "../route.ts";
import { booleanParam, prefixParam, rawParam } from "../schemas.ts";

/** How long an `EventSource` should wait before it reconnects. */
const RECONNECT_DELAY_MS = 1000;

const watchQuerySchema = z.strictObject({
  prefix: prefixParam,
  key: z.string().min(1).optional().describe("Watch only this key"),
  values: booleanParam.default(false).describe("Include the value in `put` events. Default: false"),
  raw: rawParam,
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
    operationId: "watchChanges",
    method: "get",
    path: "/watch",
    summary: "Watch for changes",
    description:
      "Streams `put`, `delete` and `expire` events. The data of a `put` is an item as in " +
      "`GET /kv`; the other two carry `key` and `etag`. A `reset` event, which carries a " +
      "`reason`, means that changes may have been missed: the client should list the keys again. " +
      "A client that reads too slowly is disconnected, and can resume after its last event.",
    op: "watch",
    role: "read",
    scope: { keysOf: ({ key, prefix }) => key ?? prefix },
    query: watchQuerySchema,
    headers: watchHeadersSchema,
    responses: {
      200: { description: "A stream of server-sent events", contentType: "text/event-stream" },
    },
    async handle(ctx, { query, headers }) {
      await requireCluster(api.core);

      const disconnected = new AbortController();
      ctx.res.on("close", () => disconnected.abort());
      if (ctx.socket.destroyed) {
        disconnected.abort();
      }

      ctx.set("Content-Type", "text/event-stream");
      return eventStream(api.changes, {
        ...query,
        after: headers["last-event-id"] ?? query.after,
        signal: disconnected.signal,
        onTooSlow: () => ctx.res.destroy(),
      });
    },
  });
}

async function* eventStream(
  changes: ChangeLog,
  options: WatcherOptions & { raw: boolean },
): AsyncGenerator<string | Buffer, void> {
  let comment = `: dnd\nretry: ${RECONNECT_DELAY_MS}\n`;
  let lastId = options.after;

  for await (const { event, shared } of watchEvents(changes, options)) {
    if (event.type === "heartbeat") {
      // A heartbeat lets both sides detect a dead connection. Its id lets a watcher resume even if
      // it has received no event yet, or if its last event has long left the change log.
      yield event.id === lastId ? `${comment}\n` : `${comment}id: ${event.id}\n\n`;
      comment = ":\n";
    } else if (shared === undefined || options.raw) {
      yield formatEvent(event, options.raw);
    } else {
      yield changes.cache.encodeOnce(shared, () => Buffer.from(formatEvent(event)));
    }
    lastId = event.id;
  }
}

function formatEvent(event: WatchEvent, raw = false): string {
  const data = JSON.stringify(toEventData(event, raw));
  return `event: ${event.type}\nid: ${event.id}\ndata: ${data}\n\n`;
}

function toEventData(event: WatchEvent, raw: boolean): object {
  switch (event.type) {
    case "put":
      return toWireItem(event.item, event.value, { raw });
    case "delete":
    case "expire":
      return { key: event.item.key, etag: writeEtag(event.item.version) };
    case "reset":
      return { reason: event.reason };
  }
}
