// Automatic batching: calls that are made in the same turn of the event loop share a `POST /batch`,
// as with auto-pipelining in Redis clients. A request costs far more than an operation in it.
//
// Batching happens below retries. Every call runs the transport's retry loop with its own signal
// and deadline, and only its *attempts* share requests. Each key has a queue, in which a call keeps
// its place until it settles, so a call waits for the earlier writes of its key, and a write also
// for the earlier reads.
//
// The requests in flight are limited by a window, and excess calls wait in the client. A call that
// times out while it waits here is known not to have been applied, whereas one that times out in
// the queues of a node has an unknown outcome.
import {
  type ConsistencyLevel,
  DEADLINE_GRACE_MS,
  DndError,
  MAX_VALUE_BYTES_HEADER,
  type WireOperation,
  type WireResult,
} from "@dnd/api";
import { Deadline, InFlightMap, performance, setImmediate } from "@dnd/async";
import { batchRequest } from "./batch.ts";
import { decodeResults } from "./decode.ts";
import type { RequestAttempt } from "./failover/attempt.ts";
import type { HttpResponse } from "./http_client.ts";
import { type KeyCall, sendAlone } from "./key_call.ts";
import { errorFor, resultError } from "./request_errors.ts";
import type { Transport } from "./transport.ts";

/** A larger call would delay the others while it is uploaded, and gains little from a batch. */
const MAX_CALL_BYTES = 16 * 1024;

/** A larger value would delay the other results of a batch, so its get is repeated alone. */
const MAX_RESULT_BYTES = 64 * 1024;
const BATCH_HEADERS = { [MAX_VALUE_BYTES_HEADER]: String(MAX_RESULT_BYTES) };

/** A node treats a batch within these limits as a small request. */
const MAX_BATCH_CALLS = 250;
const MAX_BATCH_BYTES = 128 * 1024;

// A window is measured in units of weight. A call weighs one unit, and another for this many bytes.
// A full window of 4 MiB crosses a link of 5 Mbit/s within the default timeout.
const BYTES_PER_UNIT = 4 * 1024;
const REQUEST_WEIGHT = 3;
const MAX_WINDOW_WEIGHT = 1_000;

/** For each operation of an explicit batch, so that four batches of 1,000 fill a window. */
const OPERATION_WEIGHT = 1 / 4;

/**
 * A write that has waited for its turn is sent only if this share of its timeout is left. With
 * less, it would probably time out in flight, with the outcome `unknown` instead of `not-applied`.
 */
const MIN_REMAINING_SHARE = 0.2;

/**
 * Calls share a batch only if their remaining times differ by less than this factor, because the
 * whole batch gets the timeout of its most urgent call.
 */
const MAX_TIMEOUT_RATIO = 1.2;

/** After a timeout, a node gives a stalled operation its grace, and then needs time to respond. */
const NODE_GRACE_MS = DEADLINE_GRACE_MS + 50;

/** A write with less time left skips the pause before a return, which could make it time out. */
const MIN_PAUSABLE_MS = 500;

interface BatcherOptions {
  /** If false, each call is a request of its own, and does not wait for others on its key. */
  autoBatch: boolean;
  isBounded: boolean;
}

/** The calls on one key, in order. */
type KeyQueue = Set<QueuedCall>;

/**
 * Limits the requests in flight. Reads and writes have separate windows for each consistency level.
 * A hung replica therefore blocks only the calls that wait for it, and reads can still detect a
 * hung node and fail over while writes are stuck on it. Large calls have their own windows too.
 */
interface Window {
  /** Identifies the consistency level. The calls of one group may share a batch. */
  group: string;
  /** The consistency level of its batches. Undefined for the node's default. */
  level: ConsistencyLevel | undefined;
  /** The weight of the requests in flight, by URL. After a failover, the old ones do not count. */
  weights: Map<string, number>;
  /**
   * The queues that wait for room, the oldest first, each with the attempt that did not fit. They
   * are kept by the URL that was full, so that a slow node holds up no call for another.
   */
  blocked: Map<string, Map<KeyQueue, PendingAttempt>>;
}

interface QueuedCall {
  call: KeyCall<unknown>;
  queue: KeyQueue;
  window: Window;
  weight: number;
  /** Whether the call needs a request of its own. */
  isAlone: boolean;
  isSettled: boolean;
  /** Whether the call is a write that has waited directly behind reads. */
  hasAwaitedReads: boolean;
  /** Whether the call is a write that a batch may still run, even if its caller has given up. */
  mayStillRun: boolean;
  /** The current attempt, if it has not been sent yet. */
  unsent?: PendingAttempt | undefined;
  /** Tells the batch that carries the call, if any, that its result is no longer awaited. */
  leaveBatch?: (() => void) | undefined;
}

/** An attempt keeps the window and the weight that it was sent with, even if its call changes. */
interface PendingAttempt extends Pick<QueuedCall, "window" | "weight"> {
  queued: QueuedCall;
  attempt: RequestAttempt;
  resolve: (result: unknown) => void;
  reject: (error: unknown) => void;
}

/** Attempts that share a request. */
interface Batch {
  /** The preferred node of these calls, unless that has just failed them. */
  url: string;
  members: [PendingAttempt, ...PendingAttempt[]];
  bytes: number;
}

/** Sends the calls on single keys, in as few requests as their order and their options allow. */
export class AutoBatcher {
  readonly #transport: Transport;
  readonly #autoBatch: boolean;
  readonly #maxWindowWeight: number;
  readonly #queues = new InFlightMap<string, KeyQueue>();
  readonly #windows = new Map<string, Window>();
  /** The queues that have changed in this turn. */
  #changed = new Set<KeyQueue>();

  constructor(transport: Transport, { autoBatch, isBounded }: BatcherOptions) {
    this.#transport = transport;
    this.#autoBatch = autoBatch;
    this.#maxWindowWeight = isBounded ? MAX_WINDOW_WEIGHT : Infinity;
    // After a failover, blocked calls may fit into the windows for the new node. No queue has
    // changed, so an empty one is scheduled to trigger a flush.
    transport.nodes.onChange(() => this.#schedule(new Set()));
  }

  /** Sends a call after the earlier calls on its key, and retries it like any other request. */
  async send<T>(call: KeyCall<T>): Promise<T> {
    const { key, request, toOperation, sizeBytes } = call;
    const queue = this.#queues.get(key) ?? new Set();
    const queued: QueuedCall = {
      call,
      queue,
      window: this.#windowOf(call, sizeBytes),
      weight: weightOf(call, sizeBytes),
      isAlone: !this.#autoBatch || toOperation === undefined || sizeBytes > MAX_CALL_BYTES,
      isSettled: false,
      hasAwaitedReads: false,
      mayStillRun: false,
    };
    queue.add(queued);
    if (this.#autoBatch) {
      this.#queues.set(key, queue);
    }

    try {
      return await this.#transport.retry(request, async (attempt) => {
        const { window, weight } = queued;
        const result = await new Promise((resolve, reject) =>
          this.#enqueue({ queued, window, weight, attempt, resolve, reject }),
        );
        if (!(result instanceof OwnRequest)) {
          return result as T;
        }
        // The request starts here, so that a custom `fetch` sees the context of its caller.
        const response = sendAlone(this.#transport, call, attempt);
        return attempt.deadline.wait(response).finally(result.end);
      });
    } finally {
      queued.leaveBatch?.();
      queued.isSettled = true;
      this.#dequeueIfDone(queued);
    }
  }

  #windowOf({ level, request }: KeyCall<unknown>, sizeBytes: number): Window {
    const { isUpdate = false } = request;
    // An explicit `one` is the default for a read or an unconditional write, so it is dropped to
    // let those calls share batches. An update keeps it, because the level decides how long the
    // tombstone of a counter stays.
    const sentLevel = level === "one" && !isUpdate ? undefined : level;
    const group = sentLevel === undefined ? `default ${isUpdate}` : `level ${sentLevel}`;
    const isLarge = sizeBytes > MAX_CALL_BYTES;
    const name = `${isLarge ? "large" : "small"} ${request.isWrite ? "write" : "read"} ${group}`;
    const window = this.#windows.get(name) ?? {
      group,
      level: sentLevel,
      weights: new Map(),
      blocked: new Map(),
    };
    this.#windows.set(name, window);
    return window;
  }

  #isFull({ weights }: Window, url: string): boolean {
    return (weights.get(url) ?? 0) >= this.#maxWindowWeight;
  }

  #enqueue(pending: PendingAttempt): void {
    pending.queued.leaveBatch?.();
    pending.attempt.markUnsent();
    pending.queued.unsent = pending;
    this.#schedule(pending.queued.queue);
  }

  #dequeueIfDone(queued: QueuedCall): void {
    const { call, queue, window } = queued;
    if (!queued.isSettled || queued.mayStillRun || !queue.delete(queued)) {
      return;
    }
    if (queue.size === 0) {
      this.#queues.delete(call.key);
      window.blocked.forEach((queues) => queues.delete(queue));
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

  #flush(): void {
    const changed = this.#changed;
    this.#changed = new Set();
    // The calls of a closed client are about to fail, and must not be sent after all.
    if (this.#transport.isClosed) {
      return;
    }

    const batches: Batch[] = [];
    this.#windows.forEach((window) => this.#unblock(window, batches));
    changed.forEach((queue) => this.#take(queue, batches));

    for (const batch of batches) {
      const { url, members } = batch;
      const [{ queued, resolve }] = members;
      const { window, queue } = queued;
      const end = () => {
        addWeight(window, url, -REQUEST_WEIGHT);
        members.forEach(({ window, weight }) => addWeight(window, url, -weight));
        if (members.some(({ window }) => window.blocked.size > 0)) {
          this.#schedule(queue);
        }
      };
      if (members.length === 1) {
        resolve(new OwnRequest(end));
      } else {
        void this.#sendBatch(batch, window.level).then(end);
      }
    }
  }

  /** Takes the queues for which a window has room again, or that would use another node by now. */
  #unblock(window: Window, batches: Batch[]): void {
    const { nodes } = this.#transport;
    for (const [fullUrl, queues] of window.blocked) {
      for (const [queue, { attempt, queued }] of queues) {
        const url = nodes.nextUrl(attempt.failedUrls, queued.call.request.partition);
        if (url === fullUrl && this.#isFull(window, url)) {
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
   * Moves the attempts that may be sent now from the queue of a key into batches. To keep the key's
   * order, a call after a write is sent only in that write's batch. A write waits until the reads
   * before it have settled, because a read that is retried must not see the later write.
   */
  #take(queue: KeyQueue, batches: Batch[]): void {
    const now = performance.now();
    const { nodes } = this.#transport;
    let batchOfWrite: Batch | undefined;
    let followsRead = false;

    for (const queued of queue) {
      const { call, window, unsent } = queued;
      const { isWrite, partition } = call.request;
      const isReady = unsent !== undefined && isWorthSending(unsent, now);
      if (isWrite && unsent !== undefined && !isReady) {
        // This write will never be sent. If it held up the next one until its own timeout, that one
        // would be too late as well, and so on for as long as the key is written.
        continue;
      }
      if (isWrite && (followsRead || !isReady)) {
        queued.hasAwaitedReads ||= followsRead;
        return;
      }
      followsRead = !isWrite;
      if (!isReady) {
        continue;
      }
      const { attempt } = unsent;
      const url = nodes.nextUrl(attempt.failedUrls, partition);
      if (this.#isFull(window, url)) {
        const queues = window.blocked.get(url) ?? new Map<KeyQueue, PendingAttempt>();
        window.blocked.set(url, queues.set(queue, unsent));
        return;
      }
      if (isWrite && nodes.writePause !== undefined && attempt.endsAt - now > MIN_PAUSABLE_MS) {
        void nodes.writePause.then(() => this.#schedule(queue));
        return;
      }

      const followsWrite: boolean = batchOfWrite !== undefined;
      const candidates: Batch[] = batchOfWrite === undefined ? batches : [batchOfWrite];
      const accepts = (each: Batch) =>
        each.url === url && mayJoin(each, unsent, { now, followsWrite });
      let batch = queued.isAlone ? undefined : candidates.findLast(accepts);
      if (batch !== undefined) {
        batch.members.push(unsent);
      } else if (!followsWrite) {
        batch = { url, members: [unsent], bytes: 0 };
        batches.push(batch);
        addWeight(window, url, REQUEST_WEIGHT);
      } else {
        return;
      }

      batch.bytes += call.sizeBytes;
      addWeight(window, url, unsent.weight);
      queued.unsent = undefined;
      if (isWrite) {
        batchOfWrite = batch;
      }
    }
  }

  /** Sends one attempt of each member. It never rejects, since the members get the errors. */
  async #sendBatch({ url, members }: Batch, level: ConsistencyLevel | undefined): Promise<void> {
    const transport = this.#transport;
    const deadline = new Deadline({ signal: transport.closing });

    // The request is aborted once every call has given up.
    let awaitedCount = members.length;
    for (const { queued, attempt } of members) {
      attempt.markSent(url);
      queued.mayStillRun = queued.call.request.isWrite;
      queued.leaveBatch = () => {
        queued.leaveBatch = undefined;
        if (--awaitedCount === 0) {
          deadline.abort(attempt.deadline.signal.reason);
        }
      };
    }

    try {
      // Give the node a shorter timeout than the calls have, so that it reports a result for each
      // operation in time. Otherwise one hung key would leave the outcome of every write unknown.
      const attempts = members.map(({ attempt }) => attempt);
      const remainingMs = Math.min(...attempts.map(({ endsAt }) => endsAt)) - performance.now();
      const timeoutMs = Math.max(remainingMs - NODE_GRACE_MS, remainingMs * 0.75, 1);
      const operations = members.map(({ queued }) => queued.call.toOperation?.() as WireOperation);
      const request = batchRequest(
        operations,
        { r: level, w: level, headers: BATCH_HEADERS },
        timeoutMs,
      );

      const response = await deadline.wait(
        transport.open(request, members[0].attempt, deadline.signal),
      );
      attempts.forEach((attempt) => (attempt.hasResponse = true));
      const body = await deadline.wait(response.bytes());
      // The response is complete, so keep `leaveBatch` from aborting the request, which would close
      // a connection that can be reused.
      awaitedCount = Infinity;
      const results = decodeResults({ headers: response.headers, body });
      if (results.length !== members.length) {
        throw new DndError("invalid-response", "Invalid response: the batch lacks some results");
      }
      members.forEach((member, index) =>
        this.#deliver(member, results[index] as WireResult, response),
      );
    } catch (error) {
      // After an abort, each member fails by its own deadline, which has the precise reason.
      if (!deadline.signal.aborted) {
        members.forEach((member) => this.#fail(member, error));
      }
    } finally {
      deadline.release();
      for (const { queued } of members) {
        queued.mayStillRun = false;
        this.#dequeueIfDone(queued);
      }
    }
  }

  #deliver(member: PendingAttempt, result: WireResult, { headers }: HttpResponse): void {
    try {
      if (result.code === undefined) {
        member.resolve(member.queued.call.decodeResult(result));
      } else if (result.code === "body-too-large") {
        // The value that was read did not fit into the response.
        this.#resendAlone(member, MAX_RESULT_BYTES);
      } else {
        member.reject(resultError(result, headers));
      }
    } catch (error) {
      member.reject(error);
    }
  }

  /**
   * Handles the failure of a whole batch for one of its calls. A single invalid or forbidden call
   * can get the batch refused, so after a refusal each call is sent again as a request of its own.
   */
  #fail(member: PendingAttempt, cause: unknown): void {
    if (!(cause instanceof DndError)) {
      member.reject(cause);
      return;
    }

    const { request } = member.queued.call;
    const error = errorFor(request, cause);
    const isRefused = error.status < 500 && error.status !== 429;
    const hadNoEffect = !request.isWrite || error.outcome === "not-applied";
    // A proxy that refuses the size of a body has not forwarded all of it, so no call has run.
    const isTooLargeForProxy = error.code === "invalid-response" && error.status === 413;
    if (isTooLargeForProxy || (isRefused && hadNoEffect)) {
      this.#resendAlone(member);
    } else {
      member.reject(error);
    }
  }

  #resendAlone(member: PendingAttempt, sizeBytes = member.queued.call.sizeBytes): void {
    // A read may have given up this attempt and begun another in the meantime.
    if (!member.attempt.deadline.signal.aborted) {
      const { queued } = member;
      queued.isAlone = true;
      queued.window = this.#windowOf(queued.call, sizeBytes);
      queued.weight = weightOf(queued.call, sizeBytes);
      this.#enqueue({ ...member, window: queued.window, weight: queued.weight });
    }
  }
}

/** Lets an attempt send its own request. It must call `end` afterwards. */
class OwnRequest {
  readonly end: () => void;

  constructor(end: () => void) {
    this.end = end;
  }
}

function weightOf({ operationCount = 0 }: KeyCall<unknown>, sizeBytes: number): number {
  return 1 + Math.floor(sizeBytes / BYTES_PER_UNIT + operationCount * OPERATION_WEIGHT);
}

function addWeight({ weights }: Window, url: string, weight: number): void {
  weights.set(url, (weights.get(url) ?? 0) + weight);
}

function isWorthSending(pending: PendingAttempt, now: number): boolean {
  const { queued, attempt } = pending;
  const { signal, isWrite } = queued.call.request;
  // On an overloaded key, the next write is always close to the limit. With the same limit after
  // the reads before it have run, no write would ever be sent.
  const minShare = queued.hasAwaitedReads ? MIN_REMAINING_SHARE / 2 : MIN_REMAINING_SHARE;
  const isTooLate = isWrite && attempt.endsAt - now < attempt.timeoutMs * minShare;
  return signal?.aborted !== true && !attempt.deadline.hasExpired && !isTooLate;
}

function mayJoin(
  { members, bytes }: Batch,
  next: PendingAttempt,
  { now, followsWrite }: { now: number; followsWrite: boolean },
): boolean {
  const [first] = members;
  const hasRoom = members.length < MAX_BATCH_CALLS && bytes < MAX_BATCH_BYTES;
  // The batches of one key are sent one at a time. If its backlog were split by age, they would
  // shrink as the calls get older, and the key might never catch up.
  const hasSimilarTimeout =
    areSimilar(first.attempt.endsAt - now, next.attempt.endsAt - now) ||
    (followsWrite && areSimilar(first.attempt.timeoutMs, next.attempt.timeoutMs));
  const { isAlone, window } = first.queued;
  return !isAlone && window.group === next.queued.window.group && hasSimilarTimeout && hasRoom;
}

function areSimilar(aMs: number, bMs: number): boolean {
  return Math.max(aMs, bMs) < Math.min(aMs, bMs) * MAX_TIMEOUT_RATIO;
}
