// A call that waits in the auto-batcher: what it weighs in its window, whether it is still worth
// sending, and which batch it may join.
import type { ConsistencyLevel } from "@dnd/api";
import type { Call } from "../failover/call.ts";
import type { Routing } from "../failover/node_selector.ts";
import { MIN_REMAINING_SHARE } from "../failover/recent_latency.ts";
import type { KeyCall } from "../key_call.ts";
import type { Backlog } from "./backlog.ts";
import type { Gathering } from "./gathering.ts";
import type { Place } from "./key_order.ts";
import type { SendWindow } from "./send_window.ts";

/** A node treats a batch within these limits as a small request. */
const MAX_BATCH_CALLS = 250;
const MAX_BATCH_BYTES = 128 * 1024;

/**
 * Calls share a batch only if their remaining times differ by less than this factor, because the
 * whole batch gets the timeout of its most urgent call.
 */
const MAX_TIMEOUT_RATIO = 1.5;

// A window is measured in units of weight. A call weighs one unit, and another for this many bytes.
// A full window of 4 MiB crosses a link of 5 Mbit/s within the default timeout.
const BYTES_PER_UNIT = 4 * 1024;
export const REQUEST_WEIGHT = 3;
export const MAX_WINDOW_WEIGHT = 1_000;

/** The calls on one key, in order. */
export type KeyQueue = Set<QueuedCall | Place>;

export interface QueuedCall {
  call: Call<KeyCall>;
  queue: KeyQueue;
  window: Window;
  weight: number;
  routing: Routing | undefined;
  /** Whether the call needs a request of its own. */
  isAlone: boolean;
  /** Whether the call is a write that has waited directly behind reads. */
  hasAwaitedReads: boolean;
  /** Whether it has joined the backlog of its window. */
  hasJoined: boolean;
  /** Undefined until the call is sent. */
  batch: Batch | undefined;
  /** Sends a batch in the asynchronous context of this call, for the sake of a custom `fetch`. */
  lead: (batch: Batch) => void;
}

/** Calls that share a request. */
export interface Batch {
  url: string;
  members: [QueuedCall, ...QueuedCall[]];
  bytes: number;
  /** Whether a node has refused it as a whole, which one invalid or forbidden call can cause. */
  isRefused: boolean;
  /** Resolves when all members have settled. */
  ended?: Promise<void>;
}

/**
 * Limits the requests in flight. Reads and writes have separate windows for each consistency level.
 * A hung replica therefore blocks only the calls that wait for it. Large calls, and others that
 * need a request of their own, have their own windows too.
 */
export interface Window {
  name: string;
  /** Identifies the consistency level. The calls of one group may share a batch. */
  group: string;
  /** The consistency level of its batches. Undefined for the node's default. */
  level: ConsistencyLevel | undefined;
  /** A request counts for the URL to which it was first sent. */
  requests: SendWindow;
  backlog: Backlog;
  /** By URL, and shared by the windows of a group. Absent if its calls cannot share requests. */
  gatherings: Map<string, Gathering> | undefined;
  /**
   * The queues that wait for room, the oldest first, each with the call that did not fit. They are
   * kept by the URL that was full, so that a slow node holds up no call for another.
   */
  blocked: Map<string, Map<KeyQueue, QueuedCall>>;
}

export function weightOf(sizeBytes: number): number {
  return 1 + Math.floor(sizeBytes / BYTES_PER_UNIT);
}

/** Whether a call may leave for a node now. If not, the window reports when it may. */
export function tryPass({ window, call }: QueuedCall, url: string): boolean {
  return window.requests.tryPass(url, window.gatherings?.get(url)?.opensAt(call.limit));
}

export function isWorthSending({ call, hasAwaitedReads }: QueuedCall, now: number): boolean {
  const { limit, isWrite } = call;
  // On an overloaded key, the next write is always close to the limit. With the same limit after
  // the reads before it have run, no write would ever be sent.
  const minShare = hasAwaitedReads ? MIN_REMAINING_SHARE / 2 : MIN_REMAINING_SHARE;
  const isTooLate = isWrite && limit.endsAt - now < limit.timeoutMs * minShare;
  return !limit.isOver && !isTooLate;
}

export function mayJoin(
  { members, bytes }: Batch,
  next: QueuedCall,
  { now, followsWrite }: { now: number; followsWrite: boolean },
): boolean {
  const [{ call, isAlone, window }] = members;
  const [first, other] = [call.limit, next.call.limit];
  const hasRoom = members.length < MAX_BATCH_CALLS && bytes < MAX_BATCH_BYTES;
  // The batches of one key are sent one at a time. If its backlog were split by age, they would
  // shrink as the calls get older, and the key might never catch up.
  const hasSimilarTimeout =
    areSimilar(first.endsAt - now, other.endsAt - now) ||
    (followsWrite && areSimilar(first.timeoutMs, other.timeoutMs));
  return !isAlone && window.group === next.window.group && hasSimilarTimeout && hasRoom;
}

function areSimilar(aMs: number, bMs: number): boolean {
  return Math.max(aMs, bMs) < Math.min(aMs, bMs) * MAX_TIMEOUT_RATIO;
}
