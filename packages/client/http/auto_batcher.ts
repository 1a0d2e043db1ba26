// Automatic batching: calls that are made in the same turn of the event loop share a `POST /batch`,
// as with auto-pipelining in Redis clients. A request costs far more than an operation in it.
//
// Batching happens below retries. Every call runs the transport's retry loop with its own signal
// and deadline, and only its *attempts* share requests. The node streams each result as soon as it
// is ready, so a call never waits for the rest of its batch. Whatever a batch cannot do exactly as
// the call's own request would, such as returning a large value, falls back to that request.
//
// Each key has a queue, in which a call keeps its place until it settles, even between attempts.
// Adjacent calls may share a batch, because the node runs them in order and stops at one that has
// to be retried. Adjacent reads never wait for each other.
import { type ConsistencyLevel, DndError, isJsonType, type StreamedResult } from "@dnd/api";
import { Deadline } from "@dnd/async";
import { consistencyQuery } from "./consistency.ts";
import { decodeResults, foreignResponseError } from "./decode.ts";
import type { HttpResponse } from "./http_client.ts";
import { type KeyCall, sendAlone } from "./key_call.ts";
import { withQuery } from "./paths.ts";
import { errorFor, resultError } from "./request_errors.ts";
import type { Attempt, Transport } from "./transport.ts";

const MAX_BATCH_CALLS = 250;

/** The approximate limit on the keys and values of a batch. A node queues larger bodies apart. */
const MAX_BATCH_BYTES = 128 * 1024;

/** A larger call would delay the others while it is uploaded, and gains little from a batch. */
const MAX_CALL_BYTES = 16 * 1024;

/** A proxy answers with these statuses instead of forwarding a request. */
const PROXY_REFUSALS = new Set([403, 404, 405, 413]);

/** Browsers have no `setImmediate`, and their timers are too slow. */
const atEndOfTurn: (callback: () => void) => void =
  (globalThis as { process?: Partial<NodeJS.Process> }).process?.getBuiltinModule?.("node:timers")
    ?.setImmediate ?? ((callback) => queueMicrotask(callback));

/** A call that later calls on its key have to wait for. */
interface QueuedCall {
  call: KeyCall<unknown>;
  timeoutMs: number;
  /** Whether the call needs a request of its own. */
  isAlone: boolean;
  isSettled: boolean;
  /** Whether the call is a write that a batch may still run, even if its caller has given up. */
  mayStillRun: boolean;
  /** The current attempt, if it has not been sent yet. */
  unsent?: PendingAttempt | undefined;
  /** Tells the batch that carries the call, if any, that its result is no longer awaited. */
  leaveBatch?: (() => void) | undefined;
}

interface PendingAttempt {
  queued: QueuedCall;
  attempt: Attempt;
  resolve: (result: unknown) => void;
  reject: (error: unknown) => void;
}

/** The default is not the same as `one`, which lets an update go on without a majority. */
type BatchLevel = ConsistencyLevel | "default";

/** Attempts that share a request, which has one timeout and one level each for reads and writes. */
interface Batch {
  members: PendingAttempt[];
  bytes: number;
  r?: BatchLevel;
  w?: BatchLevel;
}

/** Sends the calls on single keys, in as few requests as their order and their options allow. */
export class AutoBatcher {
  readonly #transport: Transport;
  readonly #queues = new Map<string, Set<QueuedCall>>();
  /** The keys whose queues have changed in this turn. */
  #dueKeys = new Set<string>();

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Sends a call after the earlier calls on its key, and retries it like any other request. */
  async send<T>(call: KeyCall<T>): Promise<T> {
    const { key, request, toOperation, sizeBytes } = call;
    const queued: QueuedCall = {
      call,
      timeoutMs: request.timeoutMs ?? this.#transport.defaultTimeoutMs,
      isAlone: toOperation === undefined || sizeBytes > MAX_CALL_BYTES,
      isSettled: false,
      mayStillRun: false,
    };
    const queue = this.#queues.get(key) ?? new Set();
    this.#queues.set(key, queue.add(queued));

    try {
      const result = await this.#transport.retry<unknown>(call.request, (attempt) => {
        return new Promise((resolve, reject) =>
          this.#enqueue({ queued, attempt, resolve, reject }),
        );
      });
      return result as T;
    } finally {
      queued.leaveBatch?.();
      queued.isSettled = true;
      this.#dequeueIfDone(queued);
    }
  }

  #dequeueIfDone(queued: QueuedCall): void {
    const { key } = queued.call;
    const queue = this.#queues.get(key);
    if (!queued.isSettled || queued.mayStillRun || queue?.delete(queued) !== true) {
      return;
    }
    if (queue.size === 0) {
      this.#queues.delete(key);
    } else {
      this.#schedule(key);
    }
  }

  /** Records that a batch has answered an attempt, or never will. */
  #release({ queued }: PendingAttempt): void {
    queued.mayStillRun = false;
    this.#dequeueIfDone(queued);
  }

  #enqueue(pending: PendingAttempt): void {
    pending.queued.leaveBatch?.();
    pending.attempt.url = undefined;
    pending.queued.unsent = pending;
    this.#schedule(pending.queued.call.key);
  }

  #schedule(key: string): void {
    if (this.#dueKeys.size === 0) {
      atEndOfTurn(() => this.#flush());
    }
    this.#dueKeys.add(key);
  }

  #flush(): void {
    const keys = this.#dueKeys;
    this.#dueKeys = new Set();
    const openBatches = new Map<string, Batch>();
    const batches: Batch[] = [];

    for (const key of keys) {
      for (const part of takeSendable(this.#queues.get(key) ?? [])) {
        const group = groupOf(part);
        const batch = group === undefined ? undefined : openBatches.get(group);
        if (batch !== undefined && hasRoom(batch, part.members.length, part.bytes)) {
          batch.members.push(...part.members);
          batch.bytes += part.bytes;
          continue;
        }
        batches.push(part);
        if (group !== undefined) {
          openBatches.set(group, part);
        }
      }
    }

    // The calls of a closed client are about to fail, and must not be sent after all.
    for (const batch of this.#transport.isClosed ? [] : batches) {
      const { members } = batch;
      const [first] = members;
      if (first !== undefined && members.length === 1) {
        sendAlone(this.#transport, first.queued.call, first.attempt).then(
          first.resolve,
          first.reject,
        );
      } else {
        void this.#sendBatch(batch);
      }
    }
  }

  /** Sends one attempt of each member. It never rejects, since the members get the errors. */
  async #sendBatch({ members, r, w }: Batch): Promise<void> {
    const transport = this.#transport;
    const calls = members.map(({ queued }) => queued.call);
    const timeoutMs = members[0]?.queued.timeoutMs ?? transport.defaultTimeoutMs;
    const unanswered = new Map(members.entries());
    const deadline = new Deadline({ timeoutMs, signal: transport.closing });

    // The request is aborted once every call that still lacks a result has given up.
    let awaitedCount = members.length;
    for (const [index, { queued, attempt }] of members.entries()) {
      attempt.url = transport.currentUrl;
      queued.mayStillRun = queued.call.request.isWrite === true;
      queued.leaveBatch = () => {
        queued.leaveBatch = undefined;
        if (unanswered.has(index) && --awaitedCount === 0) {
          deadline.abort();
        }
      };
    }

    try {
      const levels = { r: unlessDefault(r ?? w), w: unlessDefault(w ?? r) };
      const query = consistencyQuery(levels, timeoutMs);
      const request = {
        action: `send a batch of ${calls.length}`,
        method: "POST",
        path: withQuery("/batch", query),
        headers: { "content-type": "application/json", accept: "application/x-ndjson" },
        body: JSON.stringify({ ops: calls.map((call) => call.toOperation?.()) }),
        isWrite: true,
      };
      const response = await transport.open(request, { deadline });

      await readResults(response, (result) => {
        const member = unanswered.get(result.index);
        if (member !== undefined) {
          unanswered.delete(result.index);
          awaitedCount--;
          this.#release(member);
          this.#deliver(member, result, response);
        }
      });
      if (unanswered.size > 0) {
        throw new DndError("invalid-response", "Invalid response: the batch lacks some results");
      }
    } catch (error) {
      // After an abort, each member fails by its own deadline, which has the precise reason.
      if (!deadline.signal.aborted) {
        deadline.abort();
        unanswered.forEach((member) => this.#fail(member, error));
      }
    } finally {
      deadline.release();
      unanswered.forEach((member) => this.#release(member));
    }
  }

  #deliver(member: PendingAttempt, result: StreamedResult, { headers }: HttpResponse): void {
    const { call } = member.queued;
    try {
      if ("declined" in result) {
        // A call behind another one has to wait anyway, and a hot key needs batches the most.
        const queue = this.#queues.get(call.key) ?? [];
        this.#resend(member, { alone: !hasToWait(member.queued, queue) });
      } else if (result.code === undefined) {
        member.resolve(call.decodeResult(result));
      } else {
        member.reject(resultError(result, headers));
      }
    } catch (error) {
      member.reject(error);
    }
  }

  /** One invalid or forbidden call gets its whole batch refused, so each is then tried alone. */
  #fail(member: PendingAttempt, cause: unknown): void {
    if (!(cause instanceof DndError)) {
      member.reject(cause);
      return;
    }

    const { request } = member.queued.call;
    const error = errorFor(request, cause);
    const isRefused = error.status < 500 && error.status !== 429;
    const hadNoEffect = request.isWrite !== true || error.outcome === "not-applied";
    const isRefusedByProxy = error.code === "invalid-response" && PROXY_REFUSALS.has(error.status);
    if (isRefusedByProxy || (isRefused && hadNoEffect)) {
      this.#resend(member, { alone: true });
    } else {
      member.reject(error);
    }
  }

  #resend(member: PendingAttempt, { alone }: { alone: boolean }): void {
    // A read may have timed out and begun another attempt in the meantime.
    if (member.attempt.deadline.hasExpired) {
      return;
    }
    member.queued.isAlone ||= alone;
    this.#enqueue(member);
  }
}

/**
 * Takes the attempts that may be sent now from the queue of a key. Those in one element of the
 * result have to share a batch.
 */
function takeSendable(queue: Iterable<QueuedCall>): Batch[] {
  const run = leadingRun(queue);
  const parts = run.w === undefined ? leadingReads(queue) : [run];
  for (const { members } of parts) {
    members.forEach(({ queued }) => (queued.unsent = undefined));
  }
  return parts;
}

/** The longest start of a queue that is ready to be sent and fits into one request. */
function leadingRun(queue: Iterable<QueuedCall>): Batch {
  const run: Batch = { members: [], bytes: 0 };
  for (const queued of queue) {
    const attempt = sendableAttempt(queued);
    if (attempt === undefined || !mayJoin(run, queued)) {
      break;
    }
    add(run, attempt);
  }
  return run;
}

function leadingReads(queue: Iterable<QueuedCall>): Batch[] {
  const reads: Batch[] = [];
  for (const queued of queue) {
    if (queued.call.request.isWrite === true) {
      break;
    }
    const attempt = sendableAttempt(queued);
    if (attempt !== undefined) {
      reads.push(add({ members: [], bytes: 0 }, attempt));
    }
  }
  return reads;
}

function sendableAttempt({ call, unsent }: QueuedCall): PendingAttempt | undefined {
  const hasEnded = call.request.signal?.aborted === true || unsent?.attempt.deadline.hasExpired;
  return hasEnded === true ? undefined : unsent;
}

function mayJoin(batch: Batch, { call, isAlone, timeoutMs }: QueuedCall): boolean {
  const first = batch.members[0]?.queued;
  if (first === undefined) {
    return true;
  }

  const level = call.request.isWrite === true ? batch.w : batch.r;
  const hasSameLevel = level === undefined || level === (call.level ?? "default");
  const hasSameOptions = hasSameLevel && timeoutMs === first.timeoutMs;
  return !isAlone && !first.isAlone && hasSameOptions && hasRoom(batch, 1, call.sizeBytes);
}

function add(batch: Batch, attempt: PendingAttempt): Batch {
  const { request, level = "default", sizeBytes } = attempt.queued.call;
  batch[request.isWrite === true ? "w" : "r"] = level;
  batch.members.push(attempt);
  batch.bytes += sizeBytes;
  return batch;
}

/** The calls of different keys share a batch if they are in the same group. */
function groupOf({ members, r, w }: Batch): string | undefined {
  const [first] = members;
  const isApart = members.some(({ queued }) => queued.isAlone || queued.call.returnsDocument);
  if (first === undefined || isApart) {
    return undefined;
  }

  // A node queues these batches apart, because they wait for a majority of the replicas.
  const needsMajority =
    w === "default" && members.some(({ queued }) => queued.call.isReadModifyWrite);
  return `${r ?? w} ${w ?? r} ${first.queued.timeoutMs} ${needsMajority}`;
}

/** Whether an earlier call in the queue has to end before this one can be sent alone. */
function hasToWait(queued: QueuedCall, queue: Iterable<QueuedCall>): boolean {
  for (const earlier of queue) {
    if (earlier === queued) {
      break;
    }
    if (earlier.call.request.isWrite === true || queued.call.request.isWrite === true) {
      return true;
    }
  }
  return false;
}

function unlessDefault(level: BatchLevel | undefined): ConsistencyLevel | undefined {
  return level === "default" ? undefined : level;
}

function hasRoom(batch: Batch, calls: number, bytes: number): boolean {
  return batch.members.length + calls <= MAX_BATCH_CALLS && batch.bytes + bytes <= MAX_BATCH_BYTES;
}

/** Reads a response with one result per line, and reports those of a chunk in the same turn. */
async function readResults(
  response: HttpResponse,
  onResult: (result: StreamedResult) => void,
): Promise<void> {
  // A gateway that replaces the Accept header gets all results in one document.
  if (isJsonType(response.headers.get("content-type") ?? "")) {
    const body = await response.bytes();
    const results = decodeResults({ headers: response.headers, body });
    results.forEach((result, index) => onResult({ ...result, index }));
    return;
  }

  const decoder = new TextDecoder();
  let partialLine = "";

  for await (const chunk of response.chunks()) {
    const lines = (partialLine + decoder.decode(chunk, { stream: true })).split("\n");
    partialLine = lines.pop() ?? "";
    for (const line of lines) {
      onResult(parseResult(line));
    }
  }
}

function parseResult(line: string): StreamedResult {
  try {
    return JSON.parse(line) as StreamedResult;
  } catch (cause) {
    throw foreignResponseError("a result is not JSON", cause);
  }
}
