import {
  type Change,
  checkPrefix,
  DndError,
  keepLargeIntegers,
  readEtag,
  type Synced,
  WATCH_PULSE,
  type InitialWatchOptions,
  type WireItem,
} from "@dnd/api";
import { performance } from "@dnd/async";
import { decodeItem, foreignResponseError } from "../decode.ts";
import { isTransient } from "../failover/decide.ts";
import { listPage } from "../list.ts";
import { withQuery } from "../paths.ts";
import type { ApiRequest } from "../request.ts";
import type { ServerSentEvent } from "./sse.ts";
import type { Transport } from "../transport.ts";
import { IDLE_TIMEOUT_MS, WatchStream } from "./watch_stream.ts";

/** Applies until the node sets another delay with the `retry` field. */
const DEFAULT_RECONNECT_DELAY_MS = 1000;

/**
 * Streams changes from `GET /watch`, reconnecting when the connection breaks, or its node fails.
 *
 * A reconnection resumes after the last event id. Ids are local to a node, so after a failover the
 * new node starts with a `reset`. Events are not buffered: a slow consumer applies backpressure to
 * the connection.
 */
export async function* watchChanges<T>(
  transport: Transport,
  options: InitialWatchOptions,
): AsyncGenerator<Change<T> | Synced, void> {
  const { signal } = options;
  checkPrefix(options.prefix);
  const isStopped = (): boolean => transport.closing.aborted || signal?.aborted === true;
  // As in the HTML Standard, the last event id is empty until the server sets one.
  let lastEventId = options.after ?? "";
  let reconnectDelayMs = DEFAULT_RECONNECT_DELAY_MS;
  let hasConnected = false;
  let patience = 1;
  // Whether the last `synced` was withheld because it was degraded. The next one never is.
  let hasSoughtMajority = false;

  while (!isStopped()) {
    const request = watchRequest(transport, options, lastEventId);
    // Without an id to resume from, the node cannot know that this client missed changes.
    let needsReset = hasConnected && lastEventId === "";

    const stream = new WatchStream(transport, patience);
    const connectedAt = performance.now();
    try {
      for await (const event of stream.events(request)) {
        hasConnected = true;
        const change = decodeChange<T>(event, event.id ?? lastEventId, options);
        if (change?.type === "synced") {
          const mayDoBetter: boolean = change.degraded === true && !hasSoughtMajority;
          hasSoughtMajority = mayDoBetter && (await moveToMajority(transport, options));
          if (hasSoughtMajority) {
            // Keep the id from before `synced`, so that the next node resets, and lists again.
            stream.ending = "failover";
            break;
          }
        }
        lastEventId = event.id ?? lastEventId;
        reconnectDelayMs = event.retryMs ?? reconnectDelayMs;

        if (needsReset) {
          needsReset = false;
          yield { type: "reset", id: lastEventId, reason: "the connection was interrupted" };
        }

        if (change?.type === "synced" && change.degraded === true) {
          transport.reportDegraded({ op: "watch" });
        }
        if (change !== undefined) {
          yield change;
        }
      }
      if (!hasConnected) {
        throw foreignResponseError("the body is not an event stream");
      }
    } catch (error) {
      if (isStopped()) {
        return;
      }
      // A watch that never connected is probably misconfigured, so it fails instead of retrying.
      if (!hasConnected || !(error instanceof DndError) || !isTransient(error)) {
        throw error;
      }
    }

    // Wait longer if one connection after another times out. On a congested link, a large event
    // would otherwise never arrive.
    const isRepeated =
      stream.ending === "timeout" && performance.now() - connectedAt < IDLE_TIMEOUT_MS;
    patience = isRepeated ? 2 * patience : 1;
    // The jitter keeps the watchers of a restarted node from all reconnecting at once.
    if (stream.ending === undefined) {
      await transport.sleep(reconnectDelayMs * (1 + Math.random() / 2), signal);
    }
  }
}

/**
 * Sends a small list, which like any read goes on to a node with a majority, and moves the client
 * there. Returns whether it has found one.
 */
function moveToMajority(
  transport: Transport,
  { key, prefix, signal }: InitialWatchOptions,
): Promise<boolean> {
  return listPage(transport, { prefix: key ?? prefix, limit: 1, r: "prefer-quorum", signal }).then(
    ({ degraded }) => degraded !== true,
    // Ignoring the error is safe: the watch goes on, and its keys are marked as degraded.
    () => false,
  );
}

function watchRequest(
  transport: Transport,
  options: InitialWatchOptions,
  lastEventId: string,
): ApiRequest {
  const { prefix, key, values, raw, initial, signal } = options;
  const r = initial === true ? transport.defaultLevel : undefined;
  const path = withQuery("/watch", { prefix, key, values, raw, initial, r });
  const headers: Record<string, string> = { accept: WATCH_PULSE.accept };
  if (lastEventId !== "") {
    headers["last-event-id"] = lastEventId;
  }

  return { action: "watch", method: "GET", isWrite: false, path, headers, signal };
}

/** Returns undefined for a heartbeat, and for event types that a later release may add. */
function decodeChange<T>(
  { type, data }: ServerSentEvent,
  id: string,
  options: InitialWatchOptions,
): Change<T> | Synced | undefined {
  if (data === undefined) {
    return undefined;
  }

  switch (type) {
    case "put":
      return { type, id, ...decodeItem<T>(keepLargeIntegers(data) as WireItem, options) };
    case "delete":
    case "expire": {
      const { key, etag } = JSON.parse(data) as WireItem;
      return { type, id, key, version: readEtag(etag) };
    }
    case "reset": {
      const { reason } = JSON.parse(data) as { reason: string };
      return { type, id, reason };
    }
    case "synced":
      return { type, id, ...(JSON.parse(data) as Pick<Synced, "degraded">) };
    default:
      return undefined;
  }
}
