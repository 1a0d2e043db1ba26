// `GET /watch`: the change feed as server-sent events. The format is specified at
// https://html.spec.whatwg.org/multipage/server-sent-events.html.
import { MAX_KEY_BYTES, WATCH_PULSE, writeEtag } from "@dnd/api";
import { z } from "zod";
import { stringifyWithValue } from "../../../services/embedded_json.ts";
import { requireCluster } from "../../../services/execute.ts";
import { toWireItem } from "../../../services/item.ts";
import {
  checkListLevel,
  type InitialOptions,
  UNSYNCED_ID,
  watchFromPresent,
} from "../../../services/watch/initial.ts";
import type { WatchEvent } from "../../../services/watch/watch_event.ts";
import type { ApiContext } from "../../api_context.ts";
import { isFromEventSource, RECONNECT_DELAY_MS } from "../../event_source.ts";
import { defineRoute, type Route } from "../../route.ts";
import { booleanParam, consistencyLevel, prefixParam, rawParam } from "../../schemas.ts";
import { CutOffMonitor, splitAttempt, withAttempt } from "./watch_cut_off.ts";
import { WatchPulse } from "./watch_pulse.ts";

const watchQuerySchema = z.strictObject({
  prefix: prefixParam,
  key: z
    .string()
    .min(1)
    .meta({ maxLength: MAX_KEY_BYTES })
    .optional()
    .describe("Watch only this key"),
  values: booleanParam.default(false).describe("Include the value in `put` events. Default: false"),
  raw: rawParam,
  initial: booleanParam
    .default(false)
    .describe(
      "Start with a `put` for each current key, and then `synced`. After a `reset`, all of that " +
        "comes again. Default: false",
    ),
  r: consistencyLevel
    .optional()
    .describe(
      "With `initial`, the read consistency level of the keys, at least prefer-quorum. The request " +
        "fails if it cannot be met at the start, and later waits for it. Default: the node's",
    ),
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

interface StreamState {
  /** Further fields for the first block. */
  readonly firstFields: string;
  /**
   * Whether the first id must come with an event. Some libraries, such as `eventsource` 4, ignore
   * an id without data, and would resume from the present after an early disconnection.
   */
  readonly needsFirstEvent: boolean;
  lastId?: string;
  /** Set once the stream is being ended because this node is cut off. */
  leaveAttempt?: number;
}

export function watchRoute(api: ApiContext): Route {
  const monitor = new CutOffMonitor(api.core);
  const pulse = new WatchPulse(monitor);

  return defineRoute({
    operationId: "watchChanges",
    method: "get",
    path: "/watch",
    summary: "Watch for changes",
    description:
      "Streams `put`, `delete` and `expire` events. The data of a `put` is an item as in " +
      "`GET /kv`; the other two carry `key` and `etag`. A `reset` event, which carries a " +
      "`reason`, means that changes may have been missed: without `initial`, the client should " +
      "list the keys again. The data of `synced` has `degraded: true` if the keys came from less " +
      "than a majority; a `reset` then follows once that is back. " +
      "A node that lacks a majority sends the event `cut-off`. It then ends the stream if the " +
      "request accepts `text/event-stream`, so that the client can reconnect to another node. " +
      "Such a request also gets its first id in an event `heartbeat`. " +
      "A client that reads too slowly is disconnected, and can resume after its last event. " +
      "A node that is not ready, or has too many watchers, ends the stream of an EventSource at " +
      "once, so that it reconnects.",
    op: "watch",
    role: "read",
    scope: { keysOf: ({ key, prefix }) => key ?? prefix },
    query: watchQuerySchema,
    headers: watchHeadersSchema,
    responses: {
      200: { description: "A stream of server-sent events", contentType: "text/event-stream" },
    },
    async handle(ctx, { query, headers, request }) {
      await requireCluster(api.core);
      if (query.initial && query.r !== undefined) {
        await checkListLevel(api.core, api.changes, { ...query, request });
      }

      const ended = new AbortController();
      ctx.res.on("close", () => ended.abort());
      if (ctx.socket.destroyed) {
        ended.abort();
      }

      const hasPulse = ctx.get("accept") === WATCH_PULSE.accept && !ctx.socket.destroyed;
      if (hasPulse) {
        pulse.add(ctx.res);
      }

      const { id: after, attempt } = splitAttempt(headers["last-event-id"] ?? query.after);
      const isEventSource = isFromEventSource(ctx.req);
      const stream: StreamState = {
        firstFields: hasPulse ? pulse.fields : "",
        needsFirstEvent: isEventSource && after === undefined && !query.initial,
      };
      const leave = (nextAttempt: number) => {
        // A watcher that left during its list would have to start that again, and might never end.
        if (stream.lastId === undefined || stream.lastId === UNSYNCED_ID) {
          return;
        }
        if (hasPulse || isEventSource) {
          stream.leaveAttempt = nextAttempt;
          ended.abort();
        } else if (!ctx.res.writableEnded) {
          // A client such as curl would not reconnect.
          ctx.res.write(formatSignal("cut-off"));
        }
      };
      if (!ended.signal.aborted) {
        ended.signal.addEventListener("abort", monitor.add(attempt, leave));
      }

      ctx.set("Content-Type", "text/event-stream");
      return eventStream(api, stream, {
        ...query,
        after,
        signal: ended.signal,
        onTooSlow: () => ctx.res.destroy(),
      });
    },
  });
}

async function* eventStream(
  { core, changes }: ApiContext,
  stream: StreamState,
  options: InitialOptions & { raw: boolean; initial: boolean },
): AsyncGenerator<string | Buffer, void> {
  let comment = `: dnd\nretry: ${RECONNECT_DELAY_MS}\n${stream.firstFields}`;

  for await (const { event, shared } of watchFromPresent(core, changes, options)) {
    if (event.type === "heartbeat") {
      // A heartbeat lets both sides detect a dead connection. Its id lets a watcher resume even if
      // it has received no event yet, or if its last event has long left the change log.
      if (stream.lastId === undefined && stream.needsFirstEvent) {
        yield comment + formatSignal("heartbeat", event.id);
      } else {
        yield event.id === stream.lastId ? `${comment}\n` : `${comment}id: ${event.id}\n\n`;
      }
      comment = ":\n";
    } else if (shared === undefined || options.raw) {
      yield formatEvent(event, options.raw);
    } else {
      yield changes.cache.encodeOnce(shared, () => formatEvent(event));
    }
    stream.lastId = event.id;
  }

  if (stream.leaveAttempt !== undefined && stream.lastId !== undefined) {
    yield formatSignal("cut-off", withAttempt(stream.lastId, stream.leaveAttempt));
  }
}

/** Formats an event about the stream itself. An `EventSource` ignores it without a listener. */
function formatSignal(type: "heartbeat" | "cut-off", id?: string): string {
  return `event: ${type}\n${id === undefined ? "" : `id: ${id}\n`}data: {}\n\n`;
}

function formatEvent(event: WatchEvent, raw = false): string {
  const data = stringifyWithValue(toEventData(event, raw));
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
    case "synced":
      return { degraded: event.degraded };
  }
}
