import { DndError, hasCode, invalidArgument } from "@dnd/api";
import { performance } from "@dnd/async";
import { topologyError } from "./cluster/commands.ts";
import { Redirect, Router } from "./cluster/redirect.ts";
import { arityError } from "./commands/arguments.ts";
import {
  type Args,
  type ClientState,
  type Command,
  type CommandLookup,
  type CommandSpec,
  hasArity,
  keysOf,
  type Plan,
  type ReplyType,
  replyWith,
} from "./commands/command.ts";
import { lookUp, unsupportedError } from "./commands/table.ts";
import type { Context } from "./database_view.ts";
import type { CommandReport, CommandStatus, Host, Refusal, Reserve } from "./host.ts";
import { confine, isUnderAny } from "./permissions.ts";
import {
  encodeReply,
  OK,
  RefusalError,
  type Reply,
  ReplyError,
  toText,
  UnsupportedError,
} from "./reply.ts";
import { MAX_CONCURRENT_KEYS, OUT_OF_MEMORY, Scheduler, type Transaction } from "./scheduler.ts";
import { ScriptClient } from "./scripting/script_client.ts";
import { runTransaction, StoreFailure } from "./transaction.ts";

/** The memory that a queued argument takes, besides its bytes. */
const ARGUMENT_BYTES = 128;

/**
 * Limits the commands with `isCostly` in one transaction, because EXEC plans all its commands at
 * once, without yielding and before it reserves memory.
 */
const MAX_COSTLY_COMMANDS = 8;

/** The HTTP statuses of transient failures, after which a client may retry automatically. */
const TRANSIENT_STATUSES = [429, 503, 504];

const QUEUED: Reply = { simple: "QUEUED" };

const CLIENT_GONE = invalidArgument("The client has disconnected");

/** The commands since MULTI. */
interface Queue {
  commands: { command: Command; args: Buffer[] }[];
  bytes: number;
  costlyCount: number;
  /** The client as the next command will find it, after any queued SELECT. */
  client: ClientState;
  /** Whether a command was refused, in which case EXEC runs none. */
  hasErrors: boolean;
}

/** What a request has to run. EXEC has a plan for each queued command. */
type Work = Plan | Plan[];

interface RequestOptions {
  /** Whether the request is no part of a pipeline, and so may be redirected. Default: false. */
  isLone?: boolean;
  /** When the request reached the server, by `performance.now()`. Default: now. */
  receivedAt?: number;
  /** Is told at once how the reply will begin, if the request can read for long. */
  onLongRead?: (replyType: ReplyType) => void;
}

let lastClientId = 0;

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
  readonly #scheduler: Scheduler;
  readonly #router: Router | undefined;
  readonly #reads = new AbortController();
  #client: ClientState;
  #queue: Queue | undefined;
  #isClosing = false;
  #hasInputEnded = false;
  #startedCount = 0;
  #runningCount = 0;

  constructor(host: Host) {
    this.#host = host;
    this.#scheduler = new Scheduler(host.keyspace, this.#reads.signal);
    this.#router = host.clusterState && new Router(host.clusterState);
    const scripts = new ScriptClient(host);
    this.#client = createClient({ id: ++lastClientId, host, scripts });
  }

  /** Notes that the client sends nothing more, which is also how it gives up on a command. */
  endInput(): void {
    this.#hasInputEnded = true;
  }

  /** Whether the client has given a password that is still valid, or needs none. */
  get isAuthenticated(): boolean {
    return this.#host.authenticate(this.#client.password) !== undefined;
  }

  /** Whether the client has given a password that is no longer valid. */
  get isRevoked(): boolean {
    return this.#client.password !== undefined && !this.isAuthenticated;
  }

  /** Whether the client has sent QUIT. Later requests must not be executed. */
  get isClosing(): boolean {
    return this.#isClosing;
  }

  /** The memory that the commands since MULTI take, in bytes. */
  get queuedBytes(): number {
    return this.#queue?.bytes ?? 0;
  }

  /** Makes running and later reads fail, because nobody receives their replies. Writes go on. */
  stopReads(): void {
    this.#reads.abort(CLIENT_GONE);
  }

  /** Call this after a reset of the connection. Stops reads, and also slow scripts that write. */
  close(): void {
    this.stopReads();
    this.#client.scripts.runner.close();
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
    const arrivedAt = performance.now();
    const lookup = lookUp(request);
    // Unsupported commands are logged by name. Those of unauthenticated clients are not reported,
    // or anybody could write to the log.
    let unsupported = lookup.spec === undefined && this.isAuthenticated ? lookup.name : undefined;
    const wasIdle = this.#runningCount++ === 0;
    const number = ++this.#startedCount;
    const { name: clientName } = this.#client;
    let { protocol } = this.#client;
    let reply: Reply;
    let cause: unknown;
    let work: Work = [];
    const context: Context & Transaction = {
      keyspace: this.#host.keyspace,
      scheduler: this.#scheduler,
      reserve,
      receivedAt: receivedAt ?? arrivedAt,
      signal: this.#reads.signal,
      hasHungUp: () => this.#hasInputEnded || this.#reads.signal.aborted,
    };

    try {
      work = this.#accept(request, lookup, isLone);
      protocol = this.#client.protocol;
      const replyType = replyTypeOf(work);
      if (replyType !== undefined) {
        onLongRead?.(replyType);
      }

      const replies = await runTransaction(Array.isArray(work) ? work : [work], context);
      reply = Array.isArray(work) ? replies : (replies[0] ?? null);
      unsupported = replies.find((each) => each instanceof UnsupportedError)?.feature;
      this.#reportRefusals(replies);
    } catch (error) {
      if (error instanceof ReplyError) {
        reply = error;
        this.#reportRefusals([error]);
      } else {
        const failure =
          error instanceof StoreFailure ? error : new StoreFailure(error, { mayHaveApplied: true });
        reply = toErrorReply(failure, {
          isPipelined: !wasIdle || number < this.#startedCount,
          isLoading: this.#host.isLoading === true,
        });
        cause = failure.cause;
      }
    }
    this.#runningCount--;

    const encoded = encodeReply(reply, protocol);
    const endedAt = performance.now();
    const wasRefused = hasCode(cause, "too-many-requests");
    const { start = { at: arrivedAt }, valueBytes = 0, contention, lockWait } = context;
    this.#host.onCommand({
      name: unsupported ?? lookup.spec?.name ?? "unknown",
      status: unsupported === undefined ? statusOf(reply) : "unsupported",
      clientName,
      scriptSha: scriptShaOf(lookup),
      durationMs: endedAt - arrivedAt,
      queuedMs: (wasRefused ? endedAt : (start.at ?? endedAt)) - arrivedAt,
      sizeBytes: valueBytes,
      contention,
      lockWait,
      keys: Array.isArray(work) ? work.flatMap(usedKeysOf) : usedKeysOf(work),
      failure: cause ?? (reply instanceof ReplyError ? reply.cause : undefined),
      isQueued: reply === QUEUED,
    });
    return encoded;
  }

  /** Call this for a request that was refused before it could be executed. EXEC then runs none. */
  recordRefusal(refusal: Refusal): void {
    this.#failTransaction();
    this.#host.onRefusal?.(refusal);
  }

  #reportRefusals(replies: readonly Reply[]): void {
    // All commands of a transaction that is out of time share one error.
    for (const reply of replies.length > 1 ? new Set(replies) : replies) {
      if (reply instanceof RefusalError) {
        this.#host.onRefusal?.(reply);
      }
    }
  }

  #failTransaction(): void {
    if (this.#queue !== undefined) {
      this.#queue.hasErrors = true;
    }
  }

  /**
   * Does the synchronous part of a request: checks it, and applies its changes to the session, such
   * as SELECT or MULTI, before the next request is accepted. Returns the work that is left.
   */
  #accept(request: readonly Buffer[], { name, spec, args }: CommandLookup, isLone: boolean): Work {
    const isQueued = this.#queue !== undefined;
    // Clients retry a transaction whose commands got CLUSTERDOWN only after the usual EXECABORT.
    const router = name === "exec" && this.#queue?.hasErrors === true ? undefined : this.#router;
    const refusal =
      this.#refusalOf(request, { name, spec }) ??
      (spec && router?.route(request, spec, { isLone, isQueued }));
    if (refusal !== undefined) {
      throw this.#refuse(name, refusal);
    }
    if (spec === undefined || !("plan" in spec)) {
      return this.#runOwnCommand(name);
    }
    if (this.#queue === undefined) {
      return this.#plan(spec, args, this.#client, this.#host.renewalSlackMs);
    }

    if (spec.isCostly === true && ++this.#queue.costlyCount > MAX_COSTLY_COMMANDS) {
      const limit = `${MAX_COSTLY_COMMANDS} commands like '${name}'`;
      throw this.#refuse(
        name,
        new RefusalError("request-size", `ERR a transaction can have at most ${limit}`),
      );
    }

    // As in Redis, a forbidden key is reported when its command is queued. If the password is
    // limited to prefixes, the command is therefore planned now, only to check its keys. SELECT is
    // planned too, because it determines the database of the keys that follow.
    const { client } = this.#queue;
    if (
      name === "select" ||
      (spec.keys !== undefined && !isUnderAny(this.#permitted(spec)(), ""))
    ) {
      this.#refuseOnError(name, () => this.#plan(spec, args, client));
    }

    this.#queue.commands.push({ command: spec, args });
    this.#queue.bytes += request.reduce((bytes, { length }) => bytes + length + ARGUMENT_BYTES, 0);
    return replyWith(QUEUED);
  }

  /** The checks that Redis makes before it runs or queues a command. */
  #refusalOf(
    request: readonly Buffer[],
    { name, spec }: Omit<CommandLookup, "args">,
  ): ReplyError | undefined {
    if (spec !== undefined && !hasArity(request, spec)) {
      return arityError(spec.name);
    }

    const permissions = this.#host.authenticate(this.#client.password);
    if (permissions === undefined && spec?.access !== "public") {
      return new ReplyError("NOAUTH Authentication required.");
    }
    if (spec === undefined) {
      return topologyError(name) ?? unsupportedError(request);
    }
    if (spec.access === "write" && permissions?.write.length === 0) {
      const reason = `has no permissions to run the '${spec.name}' command`;
      return new ReplyError(`NOPERM User default ${reason}`);
    }

    // Refuse AUTH and HELLO after MULTI, so that a transaction runs with one password and is
    // answered in one version of the protocol.
    if (this.#queue !== undefined && spec.access === "public" && "plan" in spec) {
      return new ReplyError("ERR Command not allowed inside a transaction");
    }
    return undefined;
  }

  /** Marks the open transaction as failed, or discards it on EXEC. Returns the error reply. */
  #refuse(name: string, refusal: ReplyError): ReplyError {
    if (name === "exec") {
      this.#queue = undefined;
      const reason = refusal.message.replace(/^ERR /, "");
      return new ReplyError(`EXECABORT Transaction discarded because of: ${reason}`, {
        cause: refusal.cause,
      });
    }

    this.#failTransaction();
    return refusal;
  }

  #runOwnCommand(name: string): Work {
    const queue = this.#queue;

    if (name === "quit") {
      this.#isClosing = true;
      return replyWith(OK);
    }
    if (name === "reset") {
      this.#queue = undefined;
      this.#client = createClient(this.#client);
      return replyWith({ simple: "RESET" });
    }
    if (name === "multi") {
      this.#queue ??= {
        commands: [],
        bytes: 0,
        costlyCount: 0,
        client: { ...this.#client },
        hasErrors: false,
      };
      return replyWith(queue ? new ReplyError("ERR MULTI calls can not be nested") : OK);
    }

    this.#queue = undefined;
    if (queue === undefined) {
      throw new ReplyError(`ERR ${name.toUpperCase()} without MULTI`);
    }
    if (name === "discard") {
      return replyWith(OK);
    }
    if (queue.hasErrors) {
      throw new ReplyError("EXECABORT Transaction discarded because of previous errors.");
    }
    if (queue.commands.some(({ command }) => this.#permitted(command)().length === 0)) {
      throw this.#refuse(name, new ReplyError("NOPERM the permissions changed after MULTI"));
    }

    // A transaction that is refused must not leave its SELECT in effect.
    const client = { ...this.#client };
    const plans = this.#refuseOnError(name, () =>
      queue.commands.map(({ command, args }) => this.#plan(command, args, client)),
    );
    this.#client = client;
    return plans;
  }

  #refuseOnError<T>(name: string, plan: () => T): T {
    try {
      return plan();
    } catch (error) {
      throw error instanceof ReplyError ? this.#refuse(name, error) : error;
    }
  }

  /** Returns a lookup of the prefixes that a command may reach. A later AUTH does not affect it. */
  #permitted({ access }: CommandSpec): () => readonly string[] {
    const { password } = this.#client;
    return () => this.#host.authenticate(password)?.[access === "write" ? "write" : "read"] ?? [];
  }

  /**
   * An invalid argument fails only its own command, also in a transaction.
   *
   * @throws {ReplyError} NOPERM if the command names a key that the password does not permit
   */
  #plan(
    command: Command,
    args: readonly Buffer[],
    client: ClientState,
    renewalSlackMs?: number,
  ): Plan {
    let plan: Plan;
    try {
      plan = command.plan(args as Args, client, renewalSlackMs);
    } catch (error) {
      if (error instanceof ReplyError) {
        return replyWith(error);
      }
      throw error;
    }

    if (plan.type === "keys") {
      const bytes = totalLength(args);
      for (const step of plan.steps) {
        step.inputBytes = Math.ceil(bytes / plan.steps.length);
      }
    }
    return confine(plan, this.#permitted(command));
  }
}

function totalLength(chunks: readonly Uint8Array[]): number {
  return chunks.reduce((sum, { length }) => sum + length, 0);
}

function usedKeysOf(plan: Plan): CommandReport["keys"] {
  return plan.type === "keys" ? plan.steps : keysOf(plan).map((key) => ({ key, kind: "modify" }));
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
  if (Array.isArray(work)) {
    const mayRead = (plan: Plan) =>
      plan.type !== "keys" || plan.steps.some(({ kind }) => kind === "read");
    return work.some(mayRead) ? "*" : undefined;
  }
  const isShort = work.type === "keys" && work.steps.length <= MAX_CONCURRENT_KEYS;
  return isShort ? undefined : work.replyType;
}

function createClient({
  id,
  host,
  scripts,
}: Pick<ClientState, "id" | "host" | "scripts">): ClientState {
  return { id, host, scripts, protocol: 2, database: 0, name: undefined, password: undefined };
}

/**
 * Converts a failure of the store to an error reply. After TRYAGAIN, some clients resend the
 * command, and others their whole pipeline. That prefix is therefore used only if nothing was
 * applied, and no other command was in progress.
 */
function toErrorReply(
  { message, cause, mayHaveApplied }: StoreFailure,
  { isPipelined, isLoading }: { isPipelined: boolean; isLoading: boolean },
): ReplyError {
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
