import { DndError, hasCode, invalidArgument } from "@dnd/api";
import { performance } from "@dnd/async";
import { Redirect } from "../cluster/redirect.ts";
import type { CommandLookup, Plan, ReplyType } from "../commands/command.ts";
import { lookUp } from "../commands/table.ts";
import { type Context, type JobResult, OUT_OF_MEMORY } from "../execution/job.ts";
import { runRequest } from "../execution/request.ts";
import { MAX_CONCURRENT_OPERATIONS, Scheduler } from "../execution/scheduler.ts";
import type { CommandReport, CommandStatus, Host, Refusal, Reserve } from "../host.ts";
import {
  AbortingError,
  encodeReply,
  NULL_ARRAY,
  type ProtocolVersion,
  RefusalError,
  type Reply,
  ReplyError,
  toText,
  UnsupportedError,
  WATCHED_KEY_CHANGED,
} from "../reply.ts";
import { abortError, QUEUED, RequestPlanner, type Work } from "./planner.ts";

/** The HTTP statuses of transient failures, after which a client may retry automatically. */
const TRANSIENT_STATUSES = [429, 503, 504];

const CLIENT_GONE = invalidArgument("The client has disconnected");

interface RequestOptions {
  /** Whether the request is no part of a pipeline, and so may be redirected. Default: false. */
  isLone?: boolean;
  /** When the request reached the server, by `performance.now()`. Default: now. */
  receivedAt?: number;
  /** Is told at once how the reply will begin, if the request can read for long. */
  onLongRead?: (replyType: ReplyType) => void;
}

/**
 * The commands of one Redis connection, without its socket: the protocol version, the database, the
 * password and the transaction.
 *
 * @example
 * ```ts
 * import { type Host, Session } from "@dnd/resp";
 *
 * async function ping(host: Host): Promise<string> {
 *   const chunks = await new Session(host).execute([Buffer.from("PING")], () => true);
 *   return Buffer.concat(chunks).toString(); // "+PONG\r\n"
 * }
 * ```
 */
export class Session {
  readonly #host: Host;
  readonly #scheduler = new Scheduler();
  readonly #planner: RequestPlanner;
  readonly #reads = new AbortController();
  readonly #hasHungUp = () => this.#hasInputEnded || this.#reads.signal.aborted;
  /** An EXEC whose outcome determines the settings of the next request. It never rejects. */
  #awaitedBlock: Promise<void> | undefined;
  #hasInputEnded = false;
  #startedCount = 0;
  #runningCount = 0;

  constructor(host: Host) {
    this.#host = host;
    this.#planner = new RequestPlanner(host);
  }

  /** Notes that the client sends nothing more, which is also how it gives up on a command. */
  endInput(): void {
    this.#hasInputEnded = true;
  }

  /** Whether the client has given a password that is still valid, or needs none. */
  get isAuthenticated(): boolean {
    return this.#host.authenticate(this.#planner.client.password) !== undefined;
  }

  /** Whether the client has given a password that is no longer valid. */
  get isRevoked(): boolean {
    return this.#planner.client.password !== undefined && !this.isAuthenticated;
  }

  /** Whether the client has sent QUIT. Later requests must not be executed. */
  get isClosing(): boolean {
    return this.#planner.isClosing;
  }

  /** The memory that the commands since MULTI and the watched keys take, in bytes. */
  get queuedBytes(): number {
    return this.#planner.queuedBytes;
  }

  /** Whether a request would have to wait for the reply to an earlier one before it is accepted. */
  get isBlocked(): boolean {
    return this.#awaitedBlock !== undefined;
  }

  /** Makes running and later reads fail, because nobody receives their replies. Writes go on. */
  stopReads(): void {
    this.#reads.abort(CLIENT_GONE);
  }

  /** Call this after a reset of the connection. Stops reads, and also slow scripts that write. */
  close(): void {
    this.stopReads();
    this.#planner.client.scripts.runner.close();
  }

  /**
   * Runs a request, and resolves to its encoded reply. It never rejects. Call it for the requests
   * of a pipeline in their order, without waiting: those on one key take effect in that order.
   */
  async execute(
    request: readonly Buffer[],
    reserve: Reserve,
    { isLone = false, receivedAt, onLongRead }: RequestOptions = {},
  ): Promise<Uint8Array[]> {
    while (this.#awaitedBlock !== undefined) {
      await this.#awaitedBlock;
    }

    const arrivedAt = performance.now();
    const lookup = lookUp(request);
    // Unsupported commands are logged by name. Those of unauthenticated clients are not reported,
    // or anybody could write to the log.
    let unsupported = lookup.spec === undefined && this.isAuthenticated ? lookup.name : undefined;
    const wasIdle = this.#runningCount++ === 0;
    const number = ++this.#startedCount;
    const { name: clientName } = this.#planner.client;
    let { protocol } = this.#planner.client;
    let reply: Reply;
    let cause: unknown;
    let plans: readonly Plan[] = [];
    const context = this.#createContext(reserve, receivedAt ?? arrivedAt);

    try {
      const work = this.#planner.accept(request, lookup, isLone);
      plans = work.type === "block" ? work.plans : [work];
      context.isBlock = work.type === "block";
      protocol = this.#planner.client.protocol;
      const replyType = replyTypeOf(work);
      if (replyType !== undefined) {
        onLongRead?.(replyType);
      }

      const result = await this.#run(work, plans, context);
      reply = replyTo(work, result, protocol);
      unsupported = this.#reportRefusals(Array.isArray(result) ? result : [result]);
    } catch (error) {
      if (error instanceof ReplyError) {
        reply = error;
        this.#reportRefusals([error]);
      } else {
        cause = error;
        reply = toErrorReply(error, context, {
          isPipelined: !wasIdle || number < this.#startedCount,
          isLoading: this.#host.isLoading === true,
        });
      }
    }
    this.#runningCount--;

    const encoded = encodeReply(reply, protocol);
    const endedAt = performance.now();
    const wasRefused = hasCode(cause, "too-many-requests");
    const { start = { at: arrivedAt }, valueBytes, contention, intentWait } = context;
    this.#host.onCommand({
      name: unsupported ?? lookup.spec?.name ?? "unknown",
      status: unsupported === undefined ? statusOf(reply) : "unsupported",
      clientName,
      scriptSha: scriptShaOf(lookup),
      durationMs: endedAt - arrivedAt,
      queuedMs: (wasRefused ? endedAt : (start.at ?? endedAt)) - arrivedAt,
      sizeBytes: valueBytes,
      contention,
      intentWait,
      accesses: plans.filter((plan) => plan.type === "keys"),
      failure: cause ?? (reply instanceof ReplyError ? reply.cause : undefined),
      isQueued: reply === QUEUED,
    });
    return encoded;
  }

  /** Call this for a request that was refused before it could be executed. EXEC then runs none. */
  recordRefusal(refusal: Refusal): void {
    this.#planner.failTransaction();
    this.#host.onRefusal?.(refusal);
  }

  #createContext(reserve: Reserve, receivedAt: number): Context {
    const { keyspace } = this.#host;
    return {
      keyspace,
      reserve,
      signal: this.#reads.signal,
      hasHungUp: this.#hasHungUp,
      // A stale read would let a client overwrite a change that has preceded its WATCH.
      needsMajority: this.#planner.isWatching && keyspace.isAlwaysWritable === true,
      isBlock: false,
      mayHaveApplied: false,
      isOutOfMemory: false,
      connection: this,
      receivedAt,
      start: undefined,
      contention: undefined,
      intentWait: undefined,
      valueBytes: 0,
    };
  }

  /** Returns the first unsupported feature, which is reported with the command instead. */
  #reportRefusals(replies: readonly Reply[]): string | undefined {
    let feature: string | undefined;
    for (const reply of replies) {
      if (reply instanceof RefusalError) {
        this.#host.onRefusal?.(reply);
      } else if (reply instanceof UnsupportedError) {
        feature ??= reply.feature;
      }
    }
    return feature;
  }

  /** Runs the work of a request. The next one may have to wait for its outcome. */
  #run(work: Work, plans: readonly Plan[], context: Context): JobResult | Promise<JobResult> {
    if (work.type === "reply") {
      return [work.reply];
    }

    const running = runRequest(plans, context, this.#scheduler);
    if (work.type === "block" && work.applySettings !== undefined) {
      const end = (result: unknown) => {
        this.#awaitedBlock = undefined;
        if (!(result instanceof AbortingError)) {
          work.applySettings?.();
        }
      };
      this.#awaitedBlock = running.then(end, end);
    }
    return running;
  }
}

function replyTo(work: Work, result: JobResult, protocol: ProtocolVersion): Reply {
  if (work.type !== "block") {
    return Array.isArray(result) ? (result[0] ?? null) : result;
  }
  if (!Array.isArray(result)) {
    return result === WATCHED_KEY_CHANGED ? NULL_ARRAY[protocol] : abortError(result);
  }
  return work.isWatched ? result.slice(1) : result;
}

function scriptShaOf({ spec, args }: CommandLookup): CommandReport["scriptSha"] {
  const shaOf = spec !== undefined && "plan" in spec ? spec.scriptShaOf : undefined;
  return shaOf && (() => shaOf(args));
}

function statusOf(reply: Reply): CommandStatus {
  if (reply instanceof ReplyError) {
    return reply instanceof Redirect ? "redirected" : "error";
  }
  return "ok";
}

/** Returns the first byte of the reply, if the work is worth stopping once its client has gone. */
function replyTypeOf(work: Work): ReplyType | undefined {
  if (work.type === "block") {
    const mayRead = (plan: Plan) =>
      plan.type === "keys" ? plan.kind === "read" : plan.type !== "reply";
    return !work.isWatched && work.plans.some(mayRead) ? "*" : undefined;
  }
  const isShort = work.type === "keys" && work.keys.length <= MAX_CONCURRENT_OPERATIONS;
  return isShort ? undefined : work.replyType;
}

/**
 * Converts a failure of the store to an error reply. After TRYAGAIN, some clients resend the
 * command, and others their whole pipeline. That prefix is therefore used only if nothing was
 * applied, and no other command was in progress.
 */
function toErrorReply(
  cause: unknown,
  { mayHaveApplied }: Context,
  { isPipelined, isLoading }: { isPipelined: boolean; isLoading: boolean },
): ReplyError {
  const message = cause instanceof DndError ? cause.message : "Internal error; see the log";
  const label = hasCode(cause, "storage-full") ? "storage-full: " : "";
  const reason = label + toText(Buffer.from(message));
  if (mayHaveApplied) {
    return new ReplyError(`ERR outcome unknown, the command may have been applied: ${reason}`);
  }

  // The command may be too large even for an idle node, so a client must not retry it by itself.
  if (cause === OUT_OF_MEMORY) {
    return new ReplyError(`OOM not applied: ${reason}`);
  }

  if (isLoading) {
    return new ReplyError(`LOADING ${reason}`);
  }

  const isTransient = cause instanceof DndError && TRANSIENT_STATUSES.includes(cause.status);
  return new ReplyError(
    `${isTransient && !isPipelined ? "TRYAGAIN" : "ERR"} not applied: ${reason}`,
  );
}
