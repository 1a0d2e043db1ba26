// Every place at which a request waits before it starts, and every reason for refusing it:
//
//     stage                    waits for                          refuses if
//     admission.ts             a time slice of the event loop     its queue is overloaded
//     concurrency_limits.ts    a share of memory                  the same, or after 5 s
//     startup_barrier.ts          a new node to find its cluster     the node is closing
//     the quarantine                                              the store is outdated
//     update_queue.ts          the previous round of its key      that queue is full
//     overdue_writes.ts                                           it would undo a newer write
//
// A front end passes the first stage itself, before it parses a request, and an embedded caller
// skips it. The last two are reached through the request's ticket (ticket.ts).
import { type ConsistencyLevel, DEADLINE_GRACE_MS, DEFAULT_TIMEOUT_MS, DndError } from "@dnd/api";
import { MAX_QUEUED_ITEMS, performance, setImmediate, SharedDeadlines, sleep } from "@dnd/async";
import { partitionOf } from "@dnd/protocol";
import type { NodeContext } from "../context.ts";
import type { Run } from "../coordinator/operation.ts";
import { type Consistency, needsQuorum } from "../coordinator/policy/levels.ts";
import { Admission } from "./admission.ts";
import { isBlocked, wasCutOff } from "./blocked.ts";
import type { ClientRequest } from "./client_request.ts";
import { ConcurrencyLimits, type OperationClass } from "./concurrency_limits.ts";
import { OverdueWrites } from "./overdue_writes.ts";
import type { StartupBarrier } from "./startup_barrier.ts";
import { type Issuer, Ticket } from "./ticket.ts";
import { UpdateQueue } from "./update_queue.ts";

const DRAIN_POLL_INTERVAL_MS = 10;
const READS_PER_YIELD = 128;

/** Runs of one kind, on different keys with the same replicas. */
export interface KeySet extends OperationClass {
  runs: Run[];
}

/** Starts the runs of a set. It is called again for one that a starting node could not serve. */
export type SetWork<T> = (
  runs: readonly Run[],
  ticket: Ticket,
  consistency: Consistency,
) => Promise<T>[];

interface Caller<T> {
  resolve: (result: T) => void;
  reject: (error: unknown) => void;
}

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
      updates: new UpdateQueue(context, this.#limits),
    };
  }

  /** Runs a read of a range of keys. It settles by the deadline, although the work may go on. */
  run<T>(request: ClientRequest, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    return this.#enter(request, 1, true, (signal) => {
      const attempt = () =>
        this.#context.quarantine.guard(() => work(signal), { isReadOnly: true });
      return this.startup.run(attempt, { signal });
    });
  }

  /** Like {@linkcode run}, for a set of keys. It waits as one, but each key ends on its own. */
  runEach<T>(request: ClientRequest, set: KeySet, work: SetWork<T>): Promise<T>[] {
    const { kind, level, runs } = set;
    const callers: Caller<T>[] = [];
    const results = runs.map(
      () => new Promise<T>((resolve, reject) => callers.push({ resolve, reject })),
    );

    const start = (signal: AbortSignal, releaseKey?: () => void) => {
      const whileFetching = <R>(fetch: Promise<R>) => this.#limits.whileFetching(level, fetch);
      const consistency = { level, signal, whileFetching, trace: request.trace };
      const started = this.#start(request, set, consistency, work);
      return Promise.all(
        callers.map(({ resolve, reject }, position) =>
          (started[position] as Promise<T>).then(resolve, reject).then(releaseKey),
        ),
      );
    };
    const ended = this.#enter(request, runs.length, kind === "read", (signal) =>
      // An update takes no share, because its round takes one for all the updates in it.
      kind === "update"
        ? start(signal)
        : this.#limits.run(set, (releaseKey) => start(signal, releaseKey), {
            request,
            signal,
            isBlocked: (stage) => isBlocked(this.#context, runs[0]?.[0].key ?? "", set, stage),
            isCached: () => kind === "read" && !needsQuorum(level) && this.#areCached(runs),
          }),
    );
    ended.catch((error: unknown) => callers.forEach(({ reject }) => reject(error)));
    return results;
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
          await new Promise((resolve) => setImmediate(resolve));
        }
        return await work(signal);
      } finally {
        this.#inFlightCount -= count;
      }
    }, this.#deadlines);
  }

  /** Takes a set through the startup gate and the quarantine, and starts it. */
  #start<T>(
    request: ClientRequest,
    { kind, runs }: KeySet,
    consistency: Consistency,
    work: SetWork<T>,
  ): Promise<T>[] {
    const { signal } = consistency;
    const isReadOnly = kind === "read";
    const attempt = (some: readonly Run[]) => {
      // The first key that the quarantine lets through starts them all.
      let started: Promise<T>[] | undefined;
      const resultAt = (position: number) =>
        (started ??= work(some, this.issueTicket(request, signal), consistency))[position];
      return some.map((_, position) =>
        this.#context.quarantine.guard(() => resultAt(position) as Promise<T>, { isReadOnly }),
      );
    };
    if (this.startup.isOpen) {
      return attempt(runs);
    }

    return runs.map((run) => {
      const writesTo = isReadOnly ? undefined : partitionOf(run[0].key);
      return this.startup.run(() => attempt([run])[0] as Promise<T>, { signal, writesTo });
    });
  }

  /** Whether reads at `r=one` would be answered from the local cache, without a disk or a peer. */
  #areCached(runs: readonly Run[]): boolean {
    const { map, placement } = this.#context;
    return runs.every(
      ([{ key }]) => placement.states.isInSync(partitionOf(key)) && map.reader.isCached(key),
    );
  }
}
