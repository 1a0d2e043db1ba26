// Automatic batching: calls that are made in the same turn of the event loop share a `POST /batch`,
// as with auto-pipelining in Redis clients. A request costs far more than an operation in it.
//
// Batching happens below retries. Every call runs the transport's retry loop with its own signal
// and deadline, and only its *attempts* share requests. The node streams each result as soon as it
// is ready, so a call never waits for the rest of its batch. Whatever a batch cannot do exactly as
// the call's own request would, such as returning a large value, falls back to that request.
//
// Each key has a queue, in which a call keeps its place until it settles, even between attempts.
// Adjacent writes may share a batch, because the node runs them in order and stops at one that has
// to be retried. Adjacent reads never wait for each other.
import { DndError, isJsonType, type StreamedResult, type WireResult } from "@dnd/api";
import { Deadline } from "@dnd/async";
import { consistencyQuery } from "./consistency.ts";
import { decodeJson } from "./decode.ts";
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

/** Browsers have no `setImmediate`, and their timers are too slow. */
const atEndOfTurn: (callback: () => void) => void =
  (globalThis as { process?: Partial<NodeJS.Process> }).process?.getBuiltinModule?.("node:timers")
    ?.setImmediate ?? ((callback) => queueMicrotask(callback));

/** A call that has not settled. */
interface QueuedCall {
  call: KeyCall<unknown>;
  /** Calls of the same group may share a batch. A call without a group is sent alone. */
  group: string | undefined;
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

interface Batch {
  members: PendingAttempt[];
  bytes: number;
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
    const { key } = call;
    const queued: QueuedCall = { call, group: this.#groupOf(call) };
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
      queue.delete(queued);
      if (queue.size === 0) {
        this.#queues.delete(key);
      } else {
        this.#schedule(key);
      }
    }
  }

  /** A batch has one consistency level and one timeout. */
  #groupOf({ toOperation, sizeBytes, level, request }: KeyCall<unknown>): string | undefined {
    if (toOperation === undefined || sizeBytes > MAX_CALL_BYTES) {
      return undefined;
    }
    return `${level ?? "one"} ${request.timeoutMs ?? this.#transport.defaultTimeoutMs}`;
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
      for (const { members, bytes } of takeSendable(this.#queues.get(key) ?? [])) {
        const group = members[0]?.queued.group;
        let batch = group === undefined ? undefined : openBatches.get(group);
        if (batch === undefined || !hasRoom(batch, members.length, bytes)) {
          batch = { members: [], bytes: 0 };
          batches.push(batch);
        }
        if (group !== undefined) {
          openBatches.set(group, batch);
        }
        batch.members.push(...members);
        batch.bytes += bytes;
      }
    }

    // The calls of a closed client are about to fail, and must not be sent after all.
    for (const { members } of this.#transport.isClosed ? [] : batches) {
      const [first] = members;
      if (first !== undefined && members.length === 1) {
        sendAlone(this.#transport, first.queued.call, first.attempt).then(
          first.resolve,
          first.reject,
        );
      } else {
        void this.#sendBatch(members);
      }
    }
  }

  /** Sends one attempt of each member. It never rejects, since the members get the errors. */
  async #sendBatch(members: PendingAttempt[]): Promise<void> {
    const transport = this.#transport;
    const calls = members.map(({ queued }) => queued.call);
    const level = calls[0]?.level;
    const timeoutMs = calls[0]?.request.timeoutMs ?? transport.defaultTimeoutMs;
    const unanswered = new Map(members.entries());
    const deadline = new Deadline({ timeoutMs, signal: transport.closing });

    // The request is aborted once every call that still lacks a result has given up.
    let awaitedCount = members.length;
    for (const [index, { queued, attempt }] of members.entries()) {
      attempt.url = transport.currentUrl;
      queued.leaveBatch = () => {
        queued.leaveBatch = undefined;
        if (unanswered.has(index) && --awaitedCount === 0) {
          deadline.abort();
        }
      };
    }

    try {
      const query = consistencyQuery({ r: level, w: level }, timeoutMs);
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
    }
  }

  #deliver(member: PendingAttempt, result: StreamedResult, { headers }: HttpResponse): void {
    const { call } = member.queued;
    try {
      if ("declined" in result) {
        // A write behind another one has to wait anyway, and a hot key needs batches the most.
        const [first] = this.#queues.get(call.key) ?? [];
        const isWaiting = call.request.isWrite === true && first !== member.queued;
        this.#resend(member, { alone: !isWaiting });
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
    if (isRefused && hadNoEffect) {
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
    if (alone) {
      member.queued.group = undefined;
    }
    this.#enqueue(member);
  }
}

/**
 * Takes the attempts that may be sent now from the queue of a key. Those in one element of the
 * result have to share a batch.
 */
function takeSendable(queue: Iterable<QueuedCall>): Batch[] {
  const reads: Batch[] = [];
  const writes: Batch = { members: [], bytes: 0 };
  let first: QueuedCall | undefined;

  for (const queued of queue) {
    const { call, group } = queued;
    const { isWrite, signal } = call.request;
    const hasEnded = signal?.aborted === true || queued.unsent?.attempt.deadline.hasExpired;
    const unsent = hasEnded === true ? undefined : queued.unsent;
    first ??= queued;
    if (isWrite !== first.call.request.isWrite) {
      break;
    }

    if (isWrite === true) {
      const mayFollow =
        group !== undefined && group === first.group && hasRoom(writes, 1, call.sizeBytes);
      if (unsent === undefined || (queued !== first && !mayFollow)) {
        break;
      }
      writes.members.push(unsent);
      writes.bytes += call.sizeBytes;
    } else if (unsent !== undefined) {
      reads.push({ members: [unsent], bytes: call.sizeBytes });
    }
    queued.unsent = undefined;
  }
  return writes.members.length > 0 ? [writes] : reads;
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
    const { results } = decodeJson<{ results: WireResult[] }>({ headers: response.headers, body });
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
    const message = "Invalid response: a result is not JSON. Check that the URL is a dnd node's";
    throw new DndError("invalid-response", message, { cause });
  }
}
