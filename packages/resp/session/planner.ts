// The synchronous part of a connection's requests: what is refused, queued or planned, and what one
// request leaves for the next, such as its database, its transaction and its watched keys.
import { topologyError } from "../cluster/commands.ts";
import { Router } from "../cluster/redirect.ts";
import { arityError, toKey } from "../commands/arguments.ts";
import {
  type Args,
  type ClientState,
  type Command,
  type CommandLookup,
  type CommandSpec,
  hasArity,
  type Plan,
  replyWith,
  usesKeys,
} from "../commands/command.ts";
import { unsupportedError } from "../commands/table.ts";
import type { Host } from "../host.ts";
import { checkKeys, confine, isUnderAny, permittedTo } from "../permissions.ts";
import { AbortingError, OK, RefusalError, type Reply, ReplyError } from "../reply.ts";
import { ScriptClient } from "../scripting/script_client.ts";
import { WatchedKeys } from "./watched_keys.ts";

/** The memory that a queued argument takes, besides its bytes. */
const ARGUMENT_BYTES = 128;

/**
 * Limits the commands with `isCostly` in one transaction, because EXEC plans all its commands at
 * once, without yielding and before it reserves memory.
 */
const MAX_COSTLY_COMMANDS = 8;

export const QUEUED: Reply = { simple: "QUEUED" };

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

/** What EXEC has to run. */
export interface Block {
  type: "block";
  /** One for each queued command, after the check of the watched keys, if any. */
  plans: Plan[];
  isWatched: boolean;
  /** Applies a queued SELECT or the like, once it is known that the block is not discarded. */
  applySettings?: (() => void) | undefined;
}

/** What a request has to run. */
export type Work = Plan | Block;

let lastClientId = 0;

export class RequestPlanner {
  readonly #host: Host;
  readonly #router: Router | undefined;
  #client: ClientState;
  #queue: Queue | undefined;
  #watched: WatchedKeys | undefined;
  #isClosing = false;

  constructor(host: Host) {
    this.#host = host;
    this.#router = host.clusterState && new Router(host.clusterState);
    this.#client = createClient({ id: ++lastClientId, host, scripts: new ScriptClient(host) });
  }

  get client(): Readonly<ClientState> {
    return this.#client;
  }

  /** Whether the client has sent QUIT. */
  get isClosing(): boolean {
    return this.#isClosing;
  }

  get isWatching(): boolean {
    return this.#watched !== undefined;
  }

  /** The memory that the commands since MULTI and the watched keys take, in bytes. */
  get queuedBytes(): number {
    return (this.#queue?.bytes ?? 0) + (this.#watched?.bytes ?? 0);
  }

  /** Makes the next EXEC run no command, if a transaction is open. */
  failTransaction(): void {
    if (this.#queue !== undefined) {
      this.#queue.hasErrors = true;
    }
  }

  /**
   * Does the synchronous part of a request: checks it, and applies its changes to the session, such
   * as SELECT or MULTI, before the next request is accepted. Returns the work that is left.
   */
  accept(request: readonly Buffer[], lookup: CommandLookup, isLone: boolean): Work {
    const { name, spec, args } = lookup;
    const isInTransaction = this.#queue !== undefined || this.isWatching || name === "watch";
    // Clients retry a transaction whose commands got CLUSTERDOWN only after the usual EXECABORT.
    const router = name === "exec" && this.#queue?.hasErrors === true ? undefined : this.#router;
    const refusal =
      this.#refusalOf(request, lookup) ??
      (spec && router?.route(request, spec, { isLone, isInTransaction }));
    if (refusal !== undefined) {
      throw this.#refuse(name, refusal);
    }
    if (spec === undefined || !("plan" in spec)) {
      return this.#runOwnCommand(name, spec as CommandSpec, args);
    }
    if (this.#queue === undefined) {
      if (name === "unwatch") {
        this.#watched = undefined;
      }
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
      (usesKeys(spec) && !isUnderAny(permittedTo(client, spec.access), ""))
    ) {
      this.#refuseOnError(name, () => this.#plan(spec, args, client));
    }

    this.#queue.commands.push({ command: spec, args });
    this.#queue.bytes += request.reduce((bytes, { length }) => bytes + length + ARGUMENT_BYTES, 0);
    return replyWith(QUEUED);
  }

  /** The checks that Redis makes before it runs or queues a command. */
  #refusalOf(request: readonly Buffer[], { name, spec }: CommandLookup): ReplyError | undefined {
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
      this.#endTransaction();
      return abortError(refusal);
    }

    this.failTransaction();
    return refusal;
  }

  #endTransaction(): void {
    this.#queue = undefined;
    this.#watched = undefined;
  }

  #runOwnCommand(name: string, spec: CommandSpec, args: readonly Buffer[]): Work {
    const [queue, watched] = [this.#queue, this.#watched];

    if (name === "quit") {
      this.#isClosing = true;
      return replyWith(OK);
    }
    if (name === "reset") {
      this.#endTransaction();
      this.#client = createClient(this.#client);
      return replyWith({ simple: "RESET" });
    }
    if (name === "watch") {
      return this.#watch(spec, args);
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

    if (queue === undefined) {
      throw new ReplyError(`ERR ${name.toUpperCase()} without MULTI`);
    }
    this.#endTransaction();
    return name === "discard" ? replyWith(OK) : this.#planBlock(queue, watched);
  }

  #watch(spec: CommandSpec, args: readonly Buffer[]): Plan {
    if (this.#queue !== undefined) {
      throw new ReplyError("ERR WATCH inside MULTI is not allowed");
    }

    const keys = args.map((key) => toKey(key, this.#client));
    checkKeys(keys, permittedTo(this.#client, spec.access));
    this.#watched ??= new WatchedKeys();
    return this.#watched.add(keys);
  }

  #planBlock({ commands, hasErrors }: Queue, watched: WatchedKeys | undefined): Block {
    if (hasErrors) {
      throw new ReplyError("EXECABORT Transaction discarded because of previous errors.");
    }
    if (commands.some(({ command }) => permittedTo(this.#client, command.access).length === 0)) {
      throw abortError(new ReplyError("NOPERM the permissions changed after MULTI"));
    }

    // A transaction that is refused must not leave its SELECT in effect.
    const client = { ...this.#client };
    const plans = this.#refuseOnError("exec", () =>
      commands.map(({ command, args }) => this.#plan(command, args, client)),
    );
    const hasSettings =
      client.database !== this.#client.database || client.name !== this.#client.name;
    return {
      type: "block",
      plans: watched === undefined ? plans : [watched.check(), ...plans],
      isWatched: watched !== undefined,
      applySettings: hasSettings ? () => void (this.#client = client) : undefined,
    };
  }

  #refuseOnError<T>(name: string, plan: () => T): T {
    try {
      return plan();
    } catch (error) {
      throw error instanceof ReplyError ? this.#refuse(name, error) : error;
    }
  }

  /**
   * An invalid argument fails only its own command, also in a transaction.
   *
   * @throws {ReplyError} NOPERM if the command names a key that the password does not permit, or an
   * `AbortingError`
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
      if (error instanceof ReplyError && !(error instanceof AbortingError)) {
        return replyWith(error);
      }
      throw error;
    }

    if (plan.type === "keys") {
      plan.inputBytes = args.reduce((sum, { length }) => sum + length, 0);
    }
    return confine(plan, client, command.access);
  }
}

/** The reply to an EXEC that has changed nothing. */
export function abortError(error: ReplyError): ReplyError {
  const reason = error.message.replace(/^ERR /, "");
  const message = `EXECABORT Transaction discarded because of: ${reason}`;
  return error instanceof RefusalError
    ? new RefusalError(error.limit, message)
    : new ReplyError(message, { cause: error.cause });
}

function createClient({
  id,
  host,
  scripts,
}: Pick<ClientState, "id" | "host" | "scripts">): ClientState {
  return { id, host, scripts, protocol: 2, database: 0, name: undefined, password: undefined };
}
