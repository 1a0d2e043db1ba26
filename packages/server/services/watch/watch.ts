import { checkPrefix, invalidArgument, WATCH_HEARTBEAT_INTERVAL_MS } from "@dnd/api";
import type { WatchOptions } from "@dnd/api";
import { resultWithin } from "@dnd/async";
import { compareVersions, withoutBallot } from "@dnd/store/replica";
import type { ChangeLog, HeartbeatEvent } from "./change_log.ts";
import type { WatchEvent } from "./watch_event.ts";
import type { EventHolder, SharedEvent } from "./event_cache.ts";

/**
 * Limits on `versionsAhead`, in which a watcher remembers the keys that it has delivered at a newer
 * version than their event named. A watcher is reset if it exceeds the first limit, or its share of
 * the second, which covers all watchers.
 */
const MAX_KEYS_AHEAD = 10_000;
const MAX_TOTAL_KEYS_AHEAD = 1_000_000;

export type WatcherOptions = WatchOptions & EventHolder;

/** An event for one watcher. */
export interface WatcherEvent {
  event: WatchEvent | HeartbeatEvent;
  /** Set if other watchers receive the same event, so that they can share its encoding. */
  shared?: SharedEvent;
}

/**
 * Yields the events of one watcher, for both the HTTP API and the embedded API.
 *
 * With `values`, every put carries the value of the version that it names. A large value is fetched
 * from a replica, which may have a newer version by then. That version is delivered instead, since
 * skipping the event would starve the watchers of a key that is overwritten continuously.
 *
 * @throws {DndError} `too-many-requests` if the node has reached its limit of watchers
 */
export async function* watchEvents(
  changes: ChangeLog,
  options: WatcherOptions,
): AsyncGenerator<WatcherEvent, void> {
  checkPrefix(options.prefix);
  checkPrefix(options.key, "key");
  if (options.key === "") {
    throw invalidArgument('Cannot watch the key "": to watch all keys, leave out the option key');
  }
  if (options.key?.startsWith(options.prefix ?? "") === false) {
    const [key, prefix] = [options.key, options.prefix].map((text) => JSON.stringify(text));
    throw invalidArgument(
      `Cannot watch the key ${key} within the prefix ${prefix}: pass only the whole key`,
    );
  }
  // Embedded watchers may share one options object, but each needs its own identity.
  const holder: EventHolder = { ...options };
  /** For each key, the newer, whole version that was delivered before its own event arrived. */
  const versionsAhead = new Map<string, string>();
  let lastId = "";

  for await (const event of changes.follow(options)) {
    const previousId = lastId;
    lastId = event.id;
    if (event.type === "reset") {
      versionsAhead.clear();
    }
    if (event.type === "reset" || event.type === "heartbeat") {
      yield { event };
      continue;
    }

    // Skip events that an earlier delivery has superseded or already covered.
    const { type, id, item, storedVersion } = event;
    const delivered = versionsAhead.get(item.key) ?? "";
    const isDelivered = item.version === withoutBallot(delivered);
    if (!isDelivered && compareVersions(delivered, storedVersion) > 0) {
      continue;
    }
    versionsAhead.delete(item.key);
    if (type === "put" && isDelivered) {
      continue;
    }

    const shared = changes.cache.hold(event, holder);
    try {
      if (options.values === true && type === "put" && event.value === undefined) {
        // A fetch over a narrow link can take so long that the watcher would give up on this node.
        while (shared.fetching !== undefined) {
          await resultWithin(shared.fetching, WATCH_HEARTBEAT_INTERVAL_MS);
          if (shared.fetching !== undefined) {
            yield { event: { type: "heartbeat", id: previousId } };
          }
        }
        // Many watchers may have waited for this fetch. Each waits for a new turn, so that they do
        // not all send the large value in one iteration of the event loop.
        await changes.runQueue.nextTurn();
        if (changes.isClosed || options.signal?.aborted === true) {
          return;
        }
      }

      const { delivery } = shared;
      if (delivery === undefined) {
        // The key was deleted or has expired, which a later event reports.
        continue;
      }

      if (delivery.type === "reset") {
        versionsAhead.clear();
      } else if (delivery.item.version !== item.version) {
        versionsAhead.set(item.key, delivery.storedVersion);
      }

      const maxKeysAhead = Math.min(MAX_KEYS_AHEAD, MAX_TOTAL_KEYS_AHEAD / changes.watcherCount);
      if (versionsAhead.size > maxKeysAhead) {
        versionsAhead.clear();
        yield { event: { type: "reset", id, reason: "the watcher is too far behind" } };
      } else {
        yield { event: delivery, shared };
      }
    } finally {
      shared.holders.delete(holder);
    }
  }
}
