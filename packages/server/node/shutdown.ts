// Whatever stops a node, it stops in the same order:
//
//   1. Turn clients away. New calls fail without effect, the ports close, and watches, locks and an
//      unfinished handoff end. Redis Cluster clients first get time to move to other nodes.
//   2. Let the accepted calls finish, within a grace period.
//   3. Close the core. Its coordinator refuses further operations and finishes those that it has
//      begun, so a longer call, such as an import, stops between two writes. Only then does the
//      node disconnect from its peers, which would leave the outcome of a write unknown.
//
// A node that leaves its cluster hands off its partitions beforehand, while it still serves.
import { DndError, type RemovalResult } from "@dnd/api";
import { resultWithin } from "@dnd/async";
import { type Core, OPERATION_DRAIN_TIMEOUT_MS } from "../core/core.ts";
import { closedError } from "../core/readiness.ts";
import type { HttpApi } from "../http/http_api.ts";
import { ActiveCalls } from "../limits/active_calls.ts";
import { DRAIN_TIMEOUT_MS } from "../limits/client_port.ts";
import type { RedisApi } from "../redis/redis_api.ts";
import type { ChangeLog } from "../services/watch/change_log.ts";

/** Ends early enough for the last operations to be answered before the ports drop their clients. */
const GRACE_PERIOD_MS = DRAIN_TIMEOUT_MS - OPERATION_DRAIN_TIMEOUT_MS;

interface Components {
  core: Core;
  changes: ChangeLog;
  http: HttpApi;
  redis: RedisApi;
}

/** Stops a node on request, or when it must not run in its cluster. */
export class Shutdown {
  readonly calls = new ActiveCalls();
  readonly #closing = Promise.withResolvers<DndError | undefined>();
  /** Resolves once the node has closed, to an error if it has shut itself down. */
  readonly closed: Promise<DndError | undefined> = this.#closing.promise;

  readonly #components: Components;
  #progress: { coreClosed: Promise<void>; allClosed: Promise<void> } | undefined;

  constructor(components: Components) {
    this.#components = components;

    const { gossip, refusal } = components.core;
    gossip.on("conflict", (message) => {
      const remedy = "Alternatively, delete node.json in it to keep the data";
      this.#start(new DndError("data-directory-in-use", `${message}. ${remedy}`));
    });

    const closeAsRefused = () => void this.#start(refusal.reason as DndError);
    if (refusal.aborted) {
      closeAsRefused();
    }
    refusal.addEventListener("abort", closeAsRefused);
  }

  /** Stops the node. All calls share one shutdown. */
  close(): Promise<void> {
    return this.#start().allClosed;
  }

  /**
   * Hands off all partitions, and stops the node, as part of a call that `calls` counts. It
   * does not wait for the HTTP ports, because one of them may have to deliver the result.
   */
  async leave(): Promise<RemovalResult> {
    const { core, redis } = this.#components;
    const result = await redis.leave(core, this.calls.closing);
    await this.calls.exempt(this.#start().coreClosed);
    return result;
  }

  #start(fatalError?: DndError) {
    if (this.#progress !== undefined) {
      return this.#progress;
    }

    const { core, changes, http, redis } = this.#components;
    const reason = (core.refusal.reason as DndError | undefined) ?? closedError();
    core.replicator.coordinator.stopAwaitingStart(reason);
    changes.close();
    const httpClosed = http.close();
    const redisClosed = redis.close();

    const callsFinished = Promise.all([this.calls.drained, redisClosed]);
    const coreClosed = resultWithin(callsFinished, GRACE_PERIOD_MS).then(() => core.close());
    const allClosed = Promise.all([coreClosed, httpClosed, redisClosed]).then(() =>
      this.#closing.resolve(fatalError),
    );
    this.#progress = { coreClosed, allClosed };

    // Refuse calls last: that aborts the signals of locks, whose listeners may call close().
    this.calls.close(reason);
    return this.#progress;
  }
}
