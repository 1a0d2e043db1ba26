// The stages that a request passes before it starts, in this order:
//
//     stage                    waits for                          refuses if
//     admission.ts             a time slice of the event loop;    its queue is overloaded, or it
//                              a slot, for a range of keys        has waited for too long
//     this file                a turn of the event loop, once     100,000 keys and pages are in
//                              in 128 reads                       progress
//     concurrency_limits.ts    a share of memory                  as the first, or too many writes
//                                                                 are blocked
//     startup_barrier.ts       a new node to find its cluster     it finds none, or is closing
//     replica/quarantine.ts                                       the store is outdated
//
// A front end passes the first stage itself, before it parses a request, and an embedded caller
// skips it. A range of keys takes no share. Neither does an update, or a transaction that writes:
// it goes on to the queues of its keys (atomic/update_queue.ts), whose round takes one share for
// all its commands (round_share.ts).
//
// Two more checks are reached through the request's ticket (ticket.ts). A transaction that reads
// large values waits for a second share, and a write is refused if it is overdue
// (overdue_writes.ts). Long work is paced before it gets here (bulk_writes.ts).
import { type ConsistencyLevel, DEADLINE_GRACE_MS, DEFAULT_TIMEOUT_MS, DndError } from "@dnd/api";
import { MAX_QUEUED_ITEMS, nextIteration, performance, SharedDeadlines, sleep } from "@dnd/async";
import { partitionOf } from "@dnd/protocol";
import { Rounds } from "../atomic/round.ts";
import { UpdateQueue } from "../atomic/update_queue.ts";
import type { NodeContext } from "../context.ts";
import type { Run } from "../coordinator/operation.ts";
import { type Consistency, needsQuorum } from "../coordinator/policy/levels.ts";
import { Admission } from "./admission.ts";
import { isAnyBlocked, wasCutOff } from "./blocked.ts";
import type { ClientRequest } from "./client_request.ts";
import { ConcurrencyLimits, type OperationClass } from "./concurrency_limits.ts";
import { OverdueWrites } from "./overdue_writes.ts";
import { runWithShare } from "./round_share.ts";
import type { StartupBarrier } from "./startup_barrier.ts";
import { type Issuer, Ticket } from "./ticket.ts";

const DRAIN_POLL_INTERVAL_MS = 10;
const READS_PER_YIELD = 128;

/** A read, a write, an update or a transaction, as the gate sees it. */
export interface KeyAccess extends OperationClass {
  keys: readonly string[];
}

/** Runs of one kind, one for each of some keys with the same replicas. */
export interface KeySet extends KeyAccess {
  keys: string[];
  runs: Run[];
}

/** Starts the runs of a set. It is called again for one that a starting node could not serve. */
export type SetWork<T> = (runs: readonly Run[], consistency: Consistency) => Promise<T>[];

export interface GateOptions {
  /** The level of a read, a list or a write that names none. Default: `prefer-quorum`. */
  consistency?: ConsistencyLevel | undefined;
}

export class Gate {
  readonly defaultLevel: ConsistencyLevel;
  readonly admission: Admission;
  readonly startup: StartupBarrier;
  readonly #context: NodeContext;
  readonly #limits = new ConcurrencyLimits();
  readonly #issuer: Issuer;
  readonly #deadlines = new SharedDeadlines({
    timeoutMs: DEFAULT_TIMEOUT_MS,
    graceMs: DEADLINE_GRACE_MS,
  });
  /** The keys and the pages that are waiting or running. */
  #inFlightCount = 0;
  #readsSinceYield = 0;

  constructor(context: NodeContext, startup: StartupBarrier, options: GateOptions = {}) {
    const { map, events, pauses } = context;
    this.defaultLevel = options.consistency ?? "prefer-quorum";
    this.admission = new Admission(this.#limits, this.defaultLevel);
    this.startup = startup;
    this.#context = context;
    this.#issuer = {
      map,
      events,
      limits: this.#limits,
      overdue: new OverdueWrites(map, pauses, (key, since) => wasCutOff(context, key, since)),
      updates: new UpdateQueue(
        new Rounds(context, (batch, round) => runWithShare(context, this.#limits, batch, round)),
      ),
    };
  }

  /** Runs an access that ends as a whole. It settles by the deadline, but the work may go on. */
  run<T>(
    request: ClientRequest,
    access: KeyAccess,
    work: (consistency: Consistency) => Promise<T>,
  ): Promise<T> {
    const writtenKeys = access.kind === "read" ? undefined : access.keys;
    return this.#enterWithShare(request, access, 1, (consistency) =>
      this.#start(() => work(consistency), consistency.signal, writtenKeys),
    );
  }

  /** Like {@linkcode run}, for a set of keys. It waits as one, but each key ends on its own. */
  runEach<T>(request: ClientRequest, set: KeySet, work: SetWork<T>): Promise<T>[] {
    const { kind, runs } = set;
    const callers = runs.map(() => Promise.withResolvers<T>());

    const ended = this.#enterWithShare(request, set, runs.length, (consistency, releaseKey) => {
      // The first key that is let through starts them all, unless each may have to start again.
      const isShared = this.startup.isOpen;
      let started: Promise<T>[] | undefined;
      const startKey = ({ resolve, reject }: PromiseWithResolvers<T>, position: number) => {
        const run = runs[position] as Run;
        const attempt = () =>
          (isShared
            ? (started ??= work(runs, consistency))[position]
            : work([run], consistency)[0]) as Promise<T>;
        const writtenKeys = kind === "read" ? undefined : [run[0].key];
        return this.#start(attempt, consistency.signal, writtenKeys)
          .then(resolve, reject)
          .then(releaseKey);
      };
      return Promise.all(callers.map(startKey));
    });
    ended.catch((error: unknown) => callers.forEach(({ reject }) => reject(error)));
    return callers.map(({ promise }) => promise);
  }

  /** Like {@linkcode run}, for a read of a range of keys. */
  runRange<T>(request: ClientRequest, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    return this.#enter(request, 1, true, (signal) => this.#start(() => work(signal), signal));
  }

  issueTicket(request: ClientRequest, signal: AbortSignal): Ticket {
    return new Ticket(this.#issuer, request, signal);
  }

  /** Refuses all further requests as `closed`, and waits for those in progress. */
  async drain(timeoutMs: number): Promise<void> {
    this.startup.close();

    const deadline = performance.now() + timeoutMs;
    while (this.#inFlightCount > 0 && performance.now() < deadline) {
      await sleep(DRAIN_POLL_INTERVAL_MS);
    }
  }

  #enter<T>(
    request: ClientRequest,
    count: number,
    isRead: boolean,
    work: (signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    return request.withinDeadline(async (signal) => {
      // Limit the requests here, because the later stages would queue any number.
      if (this.#inFlightCount >= MAX_QUEUED_ITEMS) {
        const message = `Overloaded: ${MAX_QUEUED_ITEMS} requests are in progress. Retry later`;
        throw new DndError("too-many-requests", message);
      }

      this.#inFlightCount += count;
      try {
        // Yield now and then. Cached reads need no I/O, so a loop of them would starve the others.
        if (isRead && ++this.#readsSinceYield >= READS_PER_YIELD) {
          this.#readsSinceYield = 0;
          await nextIteration();
        }
        return await work(signal);
      } finally {
        this.#inFlightCount -= count;
      }
    }, this.#deadlines);
  }

  #enterWithShare<T>(
    request: ClientRequest,
    access: KeyAccess,
    count: number,
    work: (consistency: Consistency, releaseKey?: () => void) => Promise<T>,
  ): Promise<T> {
    const { kind, level, keys } = access;
    const whileFetching = <R>(fetch: Promise<R>) => this.#limits.whileFetching(level, fetch);

    return this.#enter(request, count, kind === "read", (signal) => {
      const consistency = { level, signal, whileFetching, trace: request.trace };
      // An update takes no share, because its round takes one for all the updates in it.
      return kind === "update"
        ? work(consistency)
        : this.#limits.run(access, (releaseKey) => work(consistency, releaseKey), {
            request,
            signal,
            isBlocked: (stage) => isAnyBlocked(this.#context, keys, access, stage),
            isCached: () => kind === "read" && !needsQuorum(level) && this.#areCached(keys),
          });
    });
  }

  /**
   * Takes work through the startup barrier and the quarantine.
   *
   * @param writtenKeys absent for a read
   */
  #start<T>(
    work: () => Promise<T>,
    signal: AbortSignal,
    writtenKeys?: readonly string[],
  ): Promise<T> {
    const isReadOnly = writtenKeys === undefined;
    const attempt = () => this.#context.quarantine.guard(work, { isReadOnly });
    return this.startup.isOpen ? attempt() : this.startup.run(attempt, signal, writtenKeys);
  }

  /** Whether reads at `r=one` would be answered from the local cache, without a disk or a peer. */
  #areCached(keys: readonly string[]): boolean {
    const { map, placement } = this.#context;
    return keys.every(
      (key) => placement.states.isInSync(partitionOf(key)) && map.reader.isCached(key),
    );
  }
}
