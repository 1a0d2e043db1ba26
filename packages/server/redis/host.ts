import { DndError, hasCode, invalidArgument, parseDuration } from "@dnd/api";
import { performance } from "@dnd/async";
import type {
  CommandReport,
  FlushRecord,
  Host,
  Keyspace,
  Permissions,
  Refusal,
  SlowLog,
} from "@dnd/resp";
import { ALL_GRANTS, type Grants } from "../access/grants.ts";
import type { Tokens } from "../access/tokens.ts";
import { BACKLOG_WAIT_MS, type Origin } from "../core/activity/activity.ts";
import { MAX_SLOW_OPERATIONS } from "../core/activity/slowest.ts";
import { isServerFailure } from "../metrics/traffic_history.ts";
import { startBulkDelete } from "../services/audit.ts";
import { VERSION } from "../version.ts";
import type { RedisContext } from "./context.ts";

/**
 * The names of unsupported commands that may appear in logs and metrics. Other input could be a
 * mistyped secret, or could forge a line of the log.
 */
const COMMAND_NAME = /^[a-z][a-z._| -]{0,31}$/;

/**
 * Unsupported commands that are not reported, because no application's data depends on them.
 * Clients send the first on every connection, and monitoring tools the others at every scrape.
 */
const PROBES = new Set([
  "client|maint_notifications",
  "client|info",
  "client|list",
  "commandlog",
  "lastsave",
  "latency",
  "memory|doctor",
  "memory|malloc-stats",
  "memory|stats",
  "module",
  "role",
]);

const BACKLOG_LIST_INTERVAL_MS = 5_000;

/** The last valid password that a connection has looked up. */
interface Login {
  password: string;
  grants: Grants;
  /** The tokens in which `grants` were looked up. */
  tokens: Tokens;
}

/** The node's side of one connection: passwords, metrics and logs. */
export class ConnectionHost implements Host {
  readonly keyspace: Keyspace;
  readonly version: string = VERSION;
  readonly isPersistent: boolean;
  readonly renewalSlackMs: number | undefined;
  readonly usesTls: boolean;
  readonly clusterState: Host["clusterState"];
  readonly #context: RedisContext;
  readonly #caller: string;
  #login: Login | undefined;
  /** The name that the connection had at its latest command. */
  #clientName: string | undefined;
  #backlogListedAt = -Infinity;

  constructor(context: RedisContext, keyspace: Keyspace, caller: string) {
    this.keyspace = keyspace;
    this.isPersistent = !context.core.settings.ephemeral;
    this.renewalSlackMs = parseDuration(context.core.settings.redisRenewalSlack);
    this.usesTls = context.core.credentials.tls !== undefined;
    this.clusterState = context.clusterState;
    this.#context = context;
    this.#caller = caller;
  }

  get slowLog(): SlowLog {
    const { activity } = this.#context.core;
    return {
      maxLength: MAX_SLOW_OPERATIONS,
      thresholdMs: activity.slowThresholdMs,
      entries: () => activity.slowOperations,
      reset: () => activity.clearSlowOperations(),
    };
  }

  get isLoading(): boolean {
    return !this.#context.core.replicator.membership.hasJoined;
  }

  /** A lookup hashes the password, so it is repeated only after a reload. */
  authenticate(password: string | undefined): Permissions | undefined {
    const { tokens } = this.#context.core.credentials;
    if (tokens === undefined) {
      return ALL_GRANTS;
    }
    if (password === undefined) {
      return undefined;
    }
    if (this.#login?.password === password && this.#login.tokens === tokens) {
      return this.#login.grants;
    }

    const grants = tokens.grantsOf(password);
    if (grants !== undefined) {
      this.#login = { password, grants, tokens };
    }
    return grants;
  }

  onCommand(report: CommandReport): void {
    const { name, status, durationMs, failure, isQueued } = report;
    const { metrics, operations, traffic, core } = this.#context;
    const isDefect = failure !== undefined && !(failure instanceof DndError);
    const hasFailed = failure instanceof DndError ? isServerFailure(failure.status) : isDefect;
    traffic.record({ requests: 1, errors: Number(hasFailed), durationMs });
    // A long transaction that fails would otherwise count as many successes and one failure.
    if (isQueued !== true) {
      operations.record(hasFailed);
    }

    if (status === "unsupported") {
      this.#reportUnsupported(name);
      return;
    }

    this.#recordActivity(report);
    metrics.commandDuration.observe([name, status], durationMs);
    // The keyspace logs its own failures, but a command that gets CLUSTERDOWN never reaches it.
    if (isDefect || hasCode(failure, "unavailable")) {
      core.failures.report("Redis command", failure, { command: name });
    } else if (failure instanceof DndError) {
      core.failures.recordIfRefusal(failure);
    }
  }

  /** The commands of a backlog are quick once they are read, so it is listed in their place. */
  recordBacklog(durationMs: number): void {
    if (durationMs < BACKLOG_WAIT_MS) {
      return;
    }

    const { activity } = this.#context.core;
    activity.overload.recordBacklog();
    if (performance.now() - this.#backlogListedAt >= BACKLOG_LIST_INTERVAL_MS) {
      this.#backlogListedAt = performance.now();
      const outcome = { command: "(backlog)", key: undefined, sizeBytes: 0, queuedMs: durationMs };
      activity.record(outcome, this.#origin, durationMs);
    }
  }

  recordFlush(operation: string, prefixes: readonly string[]): FlushRecord {
    return startBulkDelete(this.#context.core, { operation, prefixes, caller: this.#caller });
  }

  onRefusal(refusal: Refusal): void {
    this.#context.core.failures.recordRefusal(refusal);
  }

  get #origin(): Origin {
    return { api: "redis", client: this.#caller, clientName: this.#clientName };
  }

  #recordActivity(report: CommandReport): void {
    const { name, accesses, durationMs, queuedMs, sizeBytes, contention, intentWait } = report;
    const { activity } = this.#context.core;
    this.#clientName = report.clientName;
    for (const { keys, kind } of accesses) {
      keys.forEach((key) => activity.countKey(key, kind === "read"));
    }
    if (activity.isNotable(durationMs)) {
      const outcome = {
        command: name.toUpperCase(),
        key: accesses[0]?.keys[0],
        scriptSha: report.scriptSha?.(),
        sizeBytes,
        queuedMs,
        ...contention,
        ...(intentWait && { key: intentWait.key, intentWaitMs: intentWait.stopwatch.elapsedMs }),
      };
      activity.record(outcome, this.#origin, durationMs);
    }
  }

  /** Some libraries swallow the error, so the operator has to learn of it from the node. */
  #reportUnsupported(input: string): void {
    if (PROBES.has(input)) {
      return;
    }

    // The failure log limits its rate per operation. With the command's name in the operation, a
    // frequent unsupported command cannot suppress the report of a rare one.
    const { metrics, core } = this.#context;
    const label = metrics.countUnsupported(COMMAND_NAME.test(input) ? input : "other");
    const operation =
      label === "other" ? "A Redis command" : `Redis command ${label.toUpperCase()}`;
    const error = invalidArgument(
      input === "cluster"
        ? "it is not supported on this port; cluster clients need --redis-cluster-port"
        : "it is not supported, and the client library may hide this error",
    );
    core.failures.report(operation, error, { command: label });
  }
}
