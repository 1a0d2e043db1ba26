// Automatic batching: calls that are made in the same turn of the event loop share a `POST /batch`,
// as with auto-pipelining in Redis clients. A request costs far more than an operation in it.
//
// Each key has a queue, in which a call keeps its place until it settles, so a call waits for the
// earlier writes of its key, and a write also for the earlier reads. A transaction or an explicit
// batch is a request of its own, but has a place in the queue of each of its keys.
//
// The requests in flight are limited in number (gathering.ts) and in weight (send_window.ts), and
// excess calls wait here.
import { DndError, MAX_VALUE_BYTES_HEADER } from "@dnd/api";
import { InFlightMap, performance, setImmediate } from "@dnd/async";
import { allowsMinority, isLevelOne } from "../consistency.ts";
import type { Slot } from "../delivery/plan.ts";
import { Call } from "../failover/call.ts";
import { isTransient } from "../failover/decide.ts";
import type { RecentLatency } from "../failover/recent_latency.ts";
import type { KeyCall } from "../key_call.ts";
import { reportIfDegraded, sendKeyCalls } from "../key_request.ts";
import { TimeLimit } from "../time_limit.ts";
import type { Transport } from "../transport.ts";
import { Backlog } from "./backlog.ts";
import { Gathering } from "./gathering.ts";
import {
  type Access,
  accessByKey,
  combine,
  mayOverlap,
  type OrderedRequest,
  type Place,
} from "./key_order.ts";
import {
  type Batch,
  isWorthSending,
  type KeyQueue,
  MAX_WINDOW_WEIGHT,
  mayJoin,
  type QueuedCall,
  REQUEST_WEIGHT,
  tryPass,
  weightOf,
  type Window,
} from "./queued_call.ts";
import { SendWindow } from "./send_window.ts";

/** A larger call would delay the others while it is uploaded, and gains little from a batch. */
const MAX_CALL_BYTES = 16 * 1024;

/** A larger value would delay the other results of a batch, so its get is repeated alone. */
const MAX_RESULT_BYTES = 64 * 1024;
const BATCH_HEADERS = { [MAX_VALUE_BYTES_HEADER]: String(MAX_RESULT_BYTES) };

/** Is scheduled to cause a flush, if no queue has changed. */
const NO_QUEUE: KeyQueue = new Set();

interface BatcherOptions {
  /** If false, each call is a request of its own, and does not wait for others on its key. */
  autoBatch: boolean;
  isBounded: boolean;
}

/** Sends the calls on single keys, in as few requests as their order and their options allow. */
export class AutoBatcher {
  readonly #transport: Transport;
  readonly #autoBatch: boolean;
  readonly #isBounded: boolean;
  readonly #queues = new InFlightMap<string, KeyQueue>();
  readonly #windows = new Map<string, Window>();
  readonly #gatherings = new Map<string, Map<string, Gathering>>();
  /** The queues that have changed in this turn. */
  #changed = new Set<KeyQueue>();

  constructor(transport: Transport, { autoBatch, isBounded }: BatcherOptions) {
    this.#transport = transport;
    this.#autoBatch = autoBatch;
    this.#isBounded = isBounded;
    // After a failover, blocked calls may fit into the windows for the new node.
    transport.nodes.onChange(() => this.#flushIfBlocked());
  }

  /** Sends a call after the earlier calls on its key. */
  async send<T>(description: KeyCall<T>): Promise<T> {
    const { key, kind, level, sizeBytes, options, isShareable } = description;
    const { nodes, closing } = this.#transport;
    const limit = new TimeLimit(options, closing);
    const queue = this.#queues.get(key) ?? new Set();
    // Only the coordinator of a write at `w=one` is sure to see it, so such calls stay at home.
    const staysAtHome = isLevelOne(level) && !(kind === "update" && nodes.isContended(key));
    const isAlone = !this.#autoBatch || !isShareable || sizeBytes > MAX_CALL_BYTES;
    const queued: QueuedCall = {
      call: new Call(description, limit),
      queue,
      window: this.#windowOf(description, sizeBytes, isAlone),
      weight: weightOf(sizeBytes),
      routing: staysAtHome ? undefined : nodes.routingOf(key),
      isAlone,
      hasAwaitedReads: false,
      hasJoined: false,
      batch: undefined,
      lead: () => {},
    };
    queue.add(queued);
    if (this.#autoBatch) {
      this.#queues.set(key, queue);
    }

    try {
      return await this.#awaitResult<T>(queued);
    } catch (error) {
      const aloneBytes = sizeIfResentAlone(queued, error);
      if (aloneBytes === undefined) {
        throw error;
      }
      queued.call = new Call(description, limit);
      queued.window = this.#windowOf(description, aloneBytes, true);
      queued.weight = weightOf(aloneBytes);
      queued.isAlone = true;
      queued.hasJoined = false;
      queued.batch = undefined;
      return await this.#awaitResult<T>(queued);
    } finally {
      limit.deadline.release();
      reportIfDegraded(this.#transport, queued.call);
      // If the caller of a write has given up, its batch may still run it.
      const { call, batch } = queued;
      if (call.isWrite && limit.isOver && batch?.ended !== undefined) {
        void batch.ended.then(() => this.#dequeue(queued));
      } else {
        this.#dequeue(queued);
      }
    }
  }

  /**
   * Calls `send` after the earlier calls on the request's keys, unless its time is up before. Later
   * calls on those keys wait until `send` has ended.
   */
  async sendInOrder(request: OrderedRequest, send: () => Promise<void>): Promise<void> {
    if (!this.#autoBatch) {
      return send();
    }

    const turns: Promise<void>[] = [];
    const places = Array.from(accessByKey(request), ([key, access]) => {
      const queue = this.#queues.get(key) ?? new Set();
      const place: Place = { access, onTurn: () => {} };
      if (queue.size > 0) {
        turns.push(new Promise((resolve) => (place.onTurn = resolve)));
        this.#schedule(queue);
      }
      this.#queues.set(key, queue.add(place));
      return { key, queue, place };
    });

    try {
      // The request's own calls report the end of its time limit.
      await (turns.length === 0
        ? send()
        : request.limit.deadline.wait(Promise.all(turns)).then(send, () => {}));
    } finally {
      places.forEach(({ key, queue, place }) => this.#leave(key, queue, place));
    }
  }

  #awaitResult<T>(queued: QueuedCall): Promise<T> {
    void new Promise<Batch>((resolve) => (queued.lead = resolve)).then((batch) =>
      this.#send(batch),
    );
    this.#schedule(queued.queue);
    return queued.call.wait<T>();
  }

  #windowOf({ level, kind }: KeyCall, sizeBytes: number, isAlone: boolean): Window {
    // Without a majority, an update would hold up the calls of its batch that need none.
    const group = `${level} ${kind === "update" && allowsMinority(level) ? "updates" : "calls"}`;
    const small = isAlone ? "lone" : "shared";
    const size = sizeBytes > MAX_CALL_BYTES ? "large" : small;
    const name = `${size} ${kind === "read" ? "read" : "write"} ${group}`;
    return this.#windows.getOrInsertComputed(name, () => {
      const maxWeight = this.#isBounded ? MAX_WINDOW_WEIGHT : Infinity;
      const requests = new SendWindow({ maxWeight, onRoom: () => this.#flushIfBlocked() });
      const gatherings =
        this.#isBounded && !isAlone
          ? this.#gatherings.getOrInsertComputed(group, () => new Map())
          : undefined;
      const backlog = new Backlog(this.#transport.nodes.latency);
      return { name, group, level, requests, backlog, gatherings, blocked: new Map() };
    });
  }

  #dequeue(queued: QueuedCall): void {
    const { call, queue, window } = queued;
    this.#leave(call.description.key, queue, queued);
    if (queue.size === 0) {
      window.blocked.forEach((queues) => queues.delete(queue));
    }
  }

  #leave(key: string, queue: KeyQueue, member: QueuedCall | Place): void {
    queue.delete(member);
    if (queue.size === 0) {
      this.#queues.delete(key);
    } else {
      this.#schedule(queue);
    }
  }

  #schedule(queue: KeyQueue): void {
    if (this.#changed.size === 0) {
      setImmediate(() => this.#flush());
    }
    this.#changed.add(queue);
  }

  #flushIfBlocked(): void {
    if (this.#windows.values().some(({ blocked }) => blocked.size > 0)) {
      this.#schedule(NO_QUEUE);
    }
  }

  #flush(): void {
    const changed = this.#changed;
    this.#changed = new Set();
    const batches: Batch[] = [];
    this.#windows.forEach((window) => this.#unblock(window, batches));
    changed.forEach((queue) => this.#take(queue, batches));
    batches.forEach((batch) => batch.members[0].lead(batch));
  }

  /** Takes the queues for which a window has room again, or that would use another node by now. */
  #unblock(window: Window, batches: Batch[]): void {
    const { nodes } = this.#transport;
    for (const [fullUrl, queues] of window.blocked) {
      for (const [queue, queued] of queues) {
        if (nodes.preferredUrl(queued.routing) === fullUrl && !tryPass(queued, fullUrl)) {
          break;
        }
        queues.delete(queue);
        this.#take(queue, batches);
      }
      if (queues.size === 0) {
        window.blocked.delete(fullUrl);
      }
    }
  }

  /**
   * Moves the calls that may be sent now from the queue of a key into batches. To keep the key's
   * order, a call after a write is sent only in that write's batch. A write waits for earlier reads
   * and for writes of another kind, because a repeat could otherwise reorder them.
   */
  #take(queue: KeyQueue, batches: Batch[]): void {
    const now = performance.now();
    let batchOfWrite: Batch | undefined;
    let previousKind: KeyCall["kind"] | undefined;
    /** What the calls so far do with the key. */
    let earlier: Access | undefined;
    let followsPlace = false;

    for (const queued of queue) {
      if ("onTurn" in queued) {
        if (!mayOverlap(earlier, queued.access)) {
          return;
        }
        queued.onTurn();
        earlier = queued.access;
        followsPlace = true;
        continue;
      }

      const { call, window } = queued;
      const { kind, sizeBytes } = call.description;
      const isSent = queued.batch !== undefined;
      if (!isSent && window.backlog.isTooLate(call.limit, queued)) {
        call.failUnsent();
        continue;
      }
      if (!isSent && !isWorthSending(queued, now)) {
        // This call will never be sent. If a write held up the next one until its own timeout, that
        // one would be too late as well, and so on for as long as the key is written.
        continue;
      }
      const access = call.isWrite ? "write" : "read";
      if (followsPlace && !mayOverlap(earlier, access)) {
        return;
      }
      earlier = combine(earlier, access);
      if (call.isWrite && (isSent || (previousKind ?? kind) !== kind)) {
        queued.hasAwaitedReads ||= previousKind === "read";
        return;
      }
      previousKind = kind;
      if (isSent) {
        continue;
      }

      const url = this.#transport.nodes.preferredUrl(queued.routing);
      if (!tryPass(queued, url)) {
        return block(queued, url);
      }

      const followsWrite: boolean = batchOfWrite !== undefined;
      const candidates: Batch[] = batchOfWrite === undefined ? batches : [batchOfWrite];
      const accepts = (each: Batch) =>
        each.url === url && mayJoin(each, queued, { now, followsWrite });
      let batch = queued.isAlone ? undefined : candidates.findLast(accepts);
      if (batch !== undefined) {
        batch.members.push(queued);
      } else if (!followsWrite) {
        batch = { url, members: [queued], bytes: 0, isRefused: false };
        batches.push(batch);
        window.requests.reserve(url, REQUEST_WEIGHT);
      } else {
        return;
      }

      batch.bytes += sizeBytes;
      window.requests.reserve(url, queued.weight);
      queued.batch = batch;
      if (queued.hasJoined) {
        window.backlog.recordSend();
      }
      if (call.isWrite) {
        batchOfWrite = batch;
      }
    }
  }

  #send(batch: Batch): void {
    const { members } = batch;
    const [{ call, window, routing }] = members;
    const isShared = members.length > 1;
    const { r, w } = isShared ? { r: window.level, w: window.level } : call.description.options;
    // A write takes longer than the reads in its batch, so it decides the hedge delay.
    const group = (members.find((member) => member.call.isWrite) ?? members[0]).window.name;
    const onBatchResponse = (error: DndError | undefined) => {
      batch.isRefused = isShared && error !== undefined && !isTransient(error);
    };
    const headers = isShared ? BATCH_HEADERS : undefined;
    const slot = openSlot(batch, this.#transport.nodes.latency);
    const request = { r, w, group, routing, slot, headers, isShared, onBatchResponse };

    batch.ended = new Promise((resolve) => {
      const calls = members.map((member) => member.call);
      sendKeyCalls(this.#transport, calls, request, () => {
        slot.release();
        resolve();
      });
    });
  }
}

/** Lets the queue of a call wait for room in its window. */
function block(queued: QueuedCall, url: string): void {
  const { blocked, backlog } = queued.window;
  if (!queued.hasJoined) {
    queued.hasJoined = true;
    backlog.join({ isEmpty: blocked.size === 0 });
  }
  const waiting = blocked.getOrInsertComputed(url, () => new Map());
  waiting.set(queued.queue, queued);
}

/** Opens the request of a batch in the windows of all its calls. */
function openSlot({ url, members }: Batch, latency: RecentLatency): Slot {
  const weights = new Map([[members[0].window, REQUEST_WEIGHT]]);
  for (const { window, weight } of members) {
    weights.set(window, (weights.get(window) ?? 0) + weight);
  }
  const slots = Array.from(weights, ([{ requests }, weight]) => requests.open(url, weight));
  let end = members[0].window.gatherings
    ?.getOrInsertComputed(url, () => new Gathering(latency))
    .open();
  return {
    release(refusal) {
      end?.({ isRefused: refusal !== undefined });
      end = undefined;
      slots.forEach((slot) => slot.release(refusal));
    },
  };
}

/** If a call has failed only because it shared a batch, returns its size when sent alone. */
function sizeIfResentAlone({ call, batch }: QueuedCall, error: unknown): number | undefined {
  const isShared = batch !== undefined && batch.members.length > 1;
  if (!isShared || !(error instanceof DndError) || call.limit.isOver) {
    return undefined;
  }
  if (batch.isRefused) {
    const hadNoEffect = !call.isWrite || error.outcome === "not-applied";
    return hadNoEffect ? call.description.sizeBytes : undefined;
  }
  return !call.isWrite && error.code === "body-too-large" ? MAX_RESULT_BYTES : undefined;
}
