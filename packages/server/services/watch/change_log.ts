// The recent changes of the whole cluster, in one ring buffer that all watchers of a node share.
//
// A watcher holds only its position in the log, so a slow watcher costs no memory and delays no
// writer. If the log overwrites events that a watcher has not read, the watcher gets a `reset`
// event and continues from the end of the log. A watcher that is caught up has no position to lose:
// it sleeps until the index points it to the next event that it has selected.
//
// An event id is `<epoch>-<position>`. Every start of a node has a new epoch, because each node
// numbers the changes in the order in which it happens to receive them.
import { randomBytes } from "node:crypto";
import {
  contentTypeOf,
  DndError,
  type Item,
  type ListOptions,
  WATCH_HEARTBEAT_INTERVAL_MS,
} from "@dnd/api";
import { clearInterval, Semaphore, setInterval, sleepInBackground } from "@dnd/async";
import { ChangeType } from "@dnd/protocol";
import {
  type ChangeFeed,
  ClientRequest,
  type KeyChange,
  type RequestCoordinator,
} from "@dnd/replication";
import { versionTime } from "@dnd/store/replica";
import { EventCache } from "./event_cache.ts";
import { RunQueue } from "./run_queue.ts";
import type { KeyEvent, ResetEvent } from "./watch_event.ts";
import { type KeySelector, type Watcher, WatcherIndex } from "./watcher_index.ts";

/** Events are kept for watchers that are slow or reconnect, up to both of these limits. */
const MAX_EVENTS = 10_000;
const MAX_BYTES = 16 * 1024 * 1024;

/** An estimate of an event's size without its key, media type and value. */
const EVENT_OVERHEAD_BYTES = 400;

/** How many watchers a node serves, over HTTP and embedded together. */
export const MAX_WATCHERS = 10_000;

/** The cost of skipping an event, in steps of the run queue. Delivering an event costs one. */
const SKIP_STEPS = 1 / 32;

/** How many watchers read a page of their current keys at once. */
const MAX_CONCURRENT_LISTS = 4;

const OUTAGE_CHECK_INTERVAL_MS = 1_000;

/** Positions that are before the start of any log, so that their watcher is reset. */
const FOREIGN_POSITION = -2;
const LOST_POSITION = -1;

/** Starts every watch, and repeats while it is idle. The watcher can resume from `id`. */
export interface HeartbeatEvent {
  type: "heartbeat";
  id: string;
}

export interface FollowOptions extends KeySelector {
  /** Resumes after this event id or cursor. Defaults to the end of the log. */
  after?: string;
  signal?: AbortSignal;
}

/** Buffers the events of a {@linkcode ChangeFeed} for any number of watchers. */
export class ChangeLog {
  /** The events that are being delivered, with their values. */
  readonly cache: EventCache;
  /** Keeps the watchers from occupying the event loop. */
  readonly runQueue = new RunQueue();
  /** Keeps the watchers that list their keys from crowding out requests, as after a restart. */
  readonly listSlots = new Semaphore(MAX_CONCURRENT_LISTS);

  readonly #feed: ChangeFeed;
  readonly #coordinator: RequestCoordinator;
  readonly #epoch = randomBytes(6).toString("hex");
  readonly #buffer: (KeyEvent | undefined)[] = [];
  readonly #watchers = new WatcherIndex();
  /** The position of the oldest event. */
  #start = 0;
  /** The position at which the next event will be appended. */
  #end = 0;
  /**
   * No new cursor goes back beyond this position, because the value of an earlier event was
   * unavailable. A watcher that lists again after that reset would otherwise get it forever.
   */
  #replayStart = 0;
  #bytes = 0;
  /** Runs while there are watchers. */
  #heartbeatTimer: NodeJS.Timeout | undefined;
  #awaitsEndOfOutage = false;
  #isClosed = false;

  constructor(feed: ChangeFeed, coordinator: RequestCoordinator) {
    this.#coordinator = coordinator;
    this.#feed = feed;
    this.cache = new EventCache(feed, () => (this.#replayStart = this.#end));
    feed.on("change", (changes) => this.#append(changes));
    feed.on("gap", () => this.#resetWatchers());
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get watcherCount(): number {
    return this.#watchers.all.size;
  }

  /**
   * Returns a cursor from which a watcher sees every change that a later list may lack. That is the
   * end of the log, unless it has a change that has yet to reach the replicas of such a list.
   */
  async cursor({ prefix = "", r }: Pick<ListOptions, "prefix" | "r"> = {}): Promise<string> {
    await this.#feed.subscribe();
    const end = this.#end;
    const unsettled = await this.#feed.findUnsettled(prefix, r ?? this.#coordinator.defaultLevel);

    const versions = new Map(unsettled.map(({ key, version }) => [key, version]));
    const start = Math.max(this.#start, this.#replayStart);
    let first = end;
    for (let position = start; versions.size > 0 && position < this.#end; position++) {
      const item = this.#buffer[position % MAX_EVENTS]?.item;
      if (item !== undefined && versions.get(item.key) === item.version) {
        versions.delete(item.key);
        first = Math.min(first, position);
      }
    }

    // The log cannot replay the others, as after a reset. A replica that has yet to store one of
    // them will report it, and the feed must not drop that report as a duplicate.
    for (const key of versions.keys()) {
      this.#feed.repeatOnReport(key);
    }
    return this.#formatId(first);
  }

  /**
   * Resets the watchers once a list is no longer degraded. A degraded one may have lacked writes
   * that the feed has emitted before, and so does not emit again.
   */
  resetAfterOutage(): void {
    if (!this.#awaitsEndOfOutage) {
      this.#awaitsEndOfOutage = true;
      void this.#awaitMajority().then(() => {
        this.#awaitsEndOfOutage = false;
        this.#resetWatchers();
      });
    }
  }

  /**
   * Yields events as they arrive, until the signal aborts or the log is closed.
   *
   * @throws {DndError} `too-many-requests` if the node has {@linkcode MAX_WATCHERS} watchers
   */
  async *follow(
    options: FollowOptions = {},
  ): AsyncGenerator<KeyEvent | ResetEvent | HeartbeatEvent, void> {
    const { key, prefix, after, signal } = options;
    const selector = { key, prefix };
    if (this.watcherCount >= MAX_WATCHERS) {
      const message = `Cannot watch: this node has reached its limit of ${MAX_WATCHERS} watchers`;
      throw new DndError("too-many-requests", message);
    }

    // If the subscription to the change feed has lapsed, `subscribe()` synchronously reports a gap,
    // which resets the log. Take the start position after that reset, but before awaiting the
    // subscription, so that the watcher also gets the events that arrive during the wait.
    const subscribed = this.#feed.subscribe();
    const position = after === undefined ? this.#end : this.#parseId(after);
    const watcher = this.#watchers.add(selector, { position, end: this.#end });
    this.#advance(watcher, position);
    this.#heartbeatTimer ??= setInterval(() => this.#heartbeat(), WATCH_HEARTBEAT_INTERVAL_MS);

    // An abort frees the watcher's slot even if the consumer never resumes this generator.
    const remove = () => this.#remove(selector, watcher);
    signal?.addEventListener("abort", remove);
    try {
      await subscribed;
      if (signal?.aborted !== true) {
        yield { type: "heartbeat", id: after ?? this.#formatId(position) };
        yield* this.#read(watcher, selector);
      }
    } finally {
      signal?.removeEventListener("abort", remove);
      remove();
    }
  }

  /** Ends all watches. */
  close(): void {
    this.#isClosed = true;
    this.#release();
    this.#wakeAll();
  }

  async *#read(
    watcher: Watcher,
    selector: KeySelector,
  ): AsyncGenerator<KeyEvent | ResetEvent | HeartbeatEvent, void> {
    const { caughtUp } = watcher.group;
    let steps = 0;
    let isHeartbeatDue = false;
    // The watcher looks ahead: it yields an event only after it has skipped to its next matching
    // event, or has caught up. Otherwise a consumer that pauses would keep a position among
    // unrelated events, and would be reset needlessly when the log overwrites them.
    let found: KeyEvent | undefined;

    while (!this.#isClosed && this.#watchers.all.has(watcher)) {
      if (steps <= 0) {
        steps = await this.runQueue.nextTurn();
        continue;
      }

      const isCaughtUp = caughtUp.has(watcher);
      const hasNext = !isCaughtUp && watcher.position >= this.#start;
      const next = hasNext ? this.#buffer[watcher.position % MAX_EVENTS] : undefined;

      if (next !== undefined && !isSelected(next.item.key, selector)) {
        steps -= SKIP_STEPS;
        this.#advance(watcher, watcher.position + 1);
      } else if (found !== undefined) {
        steps--;
        isHeartbeatDue = false;
        yield found;
        found = undefined;
      } else if (next !== undefined) {
        found = next;
        this.#advance(watcher, watcher.position + 1);
      } else if (!isCaughtUp) {
        const reason =
          watcher.position === FOREIGN_POSITION
            ? "the event id is from another node, or from before a restart"
            : "some events are no longer available";
        this.#advance(watcher, this.#end);
        yield { type: "reset", id: this.#formatId(this.#end), reason };
      } else if (isHeartbeatDue) {
        isHeartbeatDue = false;
        yield { type: "heartbeat", id: this.#formatId(this.#end) };
      } else {
        await new Promise<void>((resolve) => {
          watcher.wake = resolve;
        });
        watcher.wake = undefined;
        isHeartbeatDue = true;
        steps = 0;
      }
    }
  }

  async #awaitMajority(): Promise<void> {
    const query = { prefix: "", after: "", upTo: "", limit: 1, includeValues: false };
    let hasMajority = false;
    while (!hasMajority && !this.#isClosed) {
      await sleepInBackground(OUTAGE_CHECK_INTERVAL_MS);
      const request = new ClientRequest({ priority: "unpaced" });
      hasMajority = await this.#coordinator.list({ ...query, r: "prefer-quorum" }, request).then(
        () => !request.isDegraded,
        () => false,
      );
    }
  }

  #advance(watcher: Watcher, position: number): void {
    watcher.position = position;
    if (position >= watcher.group.matchesEnd) {
      watcher.group.caughtUp.add(watcher);
    }
  }

  #remove(selector: KeySelector, watcher: Watcher): void {
    this.#watchers.delete(selector, watcher);
    watcher.wake?.();
    if (this.watcherCount === 0 || this.#isClosed) {
      this.#release();
    }
  }

  /** Frees what only watchers need. */
  #release(): void {
    clearInterval(this.#heartbeatTimer);
    this.#heartbeatTimer = undefined;
    this.cache.clear();
  }

  #heartbeat(): void {
    void this.#feed.subscribe();
    this.#wakeAll();
  }

  #wakeAll(): void {
    for (const watcher of this.#watchers.all) {
      watcher.wake?.();
    }
  }

  #append(changes: readonly KeyChange[]): void {
    for (const change of changes) {
      // An id holds the position after its event, which is where a watcher resumes.
      const event = toKeyEvent(change, this.#formatId(this.#end + 1));
      this.#bytes += sizeOf(event);
      while (this.#end - this.#start >= MAX_EVENTS || this.#bytes > MAX_BYTES) {
        this.#dropOldest();
      }

      this.#buffer[this.#end % MAX_EVENTS] = event;
      this.#watchers.notify(change.key, this.#end);
      this.#end++;
    }
  }

  #dropOldest(): void {
    const index = this.#start % MAX_EVENTS;
    const event = this.#buffer[index];
    this.#bytes -= event === undefined ? 0 : sizeOf(event);
    this.#buffer[index] = undefined;
    this.#start++;
  }

  /** Empties the log and skips a position, so that every existing id counts as overwritten. */
  #resetWatchers(): void {
    this.#end++;
    this.#start = this.#end;
    this.#buffer.length = 0;
    this.#bytes = 0;

    for (const watcher of this.#watchers.all) {
      watcher.position = LOST_POSITION;
      watcher.group.matchesEnd = this.#end;
      watcher.group.caughtUp.delete(watcher);
    }
    this.#wakeAll();
  }

  #formatId(position: number): string {
    return `${this.#epoch}-${position}`;
  }

  /** Returns the position of an id, which is foreign if this log did not issue the id. */
  #parseId(id: string): number {
    const [epoch, digits = ""] = id.split("-");
    const position = Number(digits);
    const isValid = epoch === this.#epoch && /^\d{1,15}$/.test(digits) && position <= this.#end;
    return isValid ? position : FOREIGN_POSITION;
  }
}

function isSelected(changedKey: string, { prefix = "", key }: KeySelector): boolean {
  return changedKey.startsWith(prefix) && (key === undefined || key === changedKey);
}

/** Estimates the memory of an event. A character takes up to two bytes. */
function sizeOf({ item, value }: KeyEvent): number {
  const textBytes = 2 * item.key.length + item.contentType.length;
  return EVENT_OVERHEAD_BYTES + textBytes + (value?.length ?? 0);
}

function toKeyEvent(change: KeyChange, id: string): KeyEvent {
  const { key, version, storedVersion, size, expiresAt, value } = change;
  // A report leaves the default media type empty.
  const contentType = contentTypeOf({ contentType: change.contentType || undefined });
  const modifiedAt = Math.floor(versionTime(version));

  const item: Item = { key, version, contentType, size, modifiedAt };
  if (expiresAt !== undefined) {
    item.expiresAt = expiresAt;
  }
  return { type: eventTypeOf(change), id, item, storedVersion, value };
}

function eventTypeOf({ type }: KeyChange): KeyEvent["type"] {
  switch (type) {
    case ChangeType.put:
      return "put";
    case ChangeType.expire:
      return "expire";
    default:
      return "delete";
  }
}
