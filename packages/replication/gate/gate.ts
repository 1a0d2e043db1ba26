// The stages that a request passes before it starts, in this order:
//
//     stage                    waits for                          refuses if
//     admission.ts             a time slice of the event loop;    its client's delay stands, or
//                              a slot, for a range of keys        it has waited for too long
//     this file                a turn of the event loop, once     100,000 keys and pages are in
//                              in 128 reads                       progress
//     concurrency_limits.ts    a share of memory, and of the      as the first, or too many writes
//                              CPU if that is saturated           are blocked
//     startup_barrier.ts       a new node to find its cluster     it finds none, or is closing
//     replica/quarantine.ts                                       the store is outdated
//
// A request that fails without effect while the node is starting enters again, until its deadline.
//
// A front end passes the first stage itself, before it parses a request, and an embedded caller
// skips it. A range of keys takes no share. Neither does an update, or a transaction that writes:
// it goes on to the queues of its keys (atomic/update_queue.ts), whose round takes one share for
// all its commands (round_share.ts).
//
// Two more checks are reached through the request's permit (permit.ts). A transaction that reads
// large values waits for a second share, and a write is refused if it is overdue
// (overdue_writes.ts). Long work is paced before it gets here (bulk_writes.ts).
import { type ConsistencyLevel, DEADLINE_GRACE_MS, DEFAULT_TIMEOUT_MS, DndError } from "@dnd/api";
import { MAX_QUEUED_ITEMS, nextIteration, performance, SharedDeadlines, sleep } from "@dnd/async";
import { partitionOf } from "@dnd/protocol";
import { Rounds } from "../atomic/round.ts";
import { UpdateQueue } from "../atomic/update_queue.ts";
import type { NodeContext } from "../context.ts";
import { needsQuorum } from "../coordinator/exchange/levels.ts";
import { Admission } from "./admission.ts";
import { wasCutOff } from "./blocked.ts";
import type { ClientRequest } from "./client_request.ts";
import { acquireFor, ConcurrencyLimits } from "./concurrency_limits.ts";
import { OverdueWrites } from "./overdue_writes.ts";
import { type Access, type Issuer, Permit } from "./permit.ts";
import { runWithShare } from "./round_share.ts";
import type { StartupBarrier } from "./startup_barrier.ts";

const DRAIN_POLL_INTERVAL_MS = 10;
const READS_PER_YIELD = 128;

export interface GateOptions {
  /** The level of a read, a list or a write that names none. Default: `prefer-quorum`. */
  consistency?: ConsistencyLevel | undefined;
}

export class Gate {
  readonly defaultLevel: ConsistencyLevel;
  readonly admission: Admission;
  readonly startup: StartupBarrier;
  readonly issuer: Issuer;
  readonly deadlines: SharedDeadlines = new SharedDeadlines({
    maxTimeoutMs: DEFAULT_TIMEOUT_MS,
    graceMs: DEADLINE_GRACE_MS,
  });
  readonly #context: NodeContext;
  readonly #limits = new ConcurrencyLimits();
  /** The keys and the pages that are waiting or running. */
  #inFlightCount = 0;
  #readsSinceYield = 0;

  constructor(context: NodeContext, startup: StartupBarrier, options: GateOptions = {}) {
    const { map, pauses } = context;
    this.defaultLevel = options.consistency ?? "prefer-quorum";
    this.admission = new Admission(this.#limits, this.defaultLevel);
    this.startup = startup;
    this.#context = context;
    this.issuer = {
      context,
      limits: this.#limits,
      overdue: new OverdueWrites(map, pauses, (key, since) => wasCutOff(context, key, since)),
      updates: new UpdateQueue(
        new Rounds(context, (batch, round) => runWithShare(context, this.#limits, batch, round)),
      ),
    };
  }

  /**
   * Lets a request pass, at once unless it has to wait. The caller must {@linkcode release} the
   * permit.
   *
   * @param signal aborts at the request's deadline
   * @param failure why its previous attempt has failed, if {@linkcode mayRetry} has allowed another
   * @throws {DndError} a refusal of one of the stages, which has had no effect
   */
  enter(
    request: ClientRequest,
    access: Access,
    signal: AbortSignal,
    failure?: unknown,
  ): Permit | Promise<Permit> {
    // Limit the requests here, because the later stages would queue any number.
    if (this.#inFlightCount >= MAX_QUEUED_ITEMS) {
      const message = `Overloaded: ${MAX_QUEUED_ITEMS} requests are in progress. Retry later`;
      throw new DndError("too-many-requests", message);
    }

    this.#inFlightCount++;
    const permit = new Permit(this.issuer, request, access, signal);
    // Yield now and then. Cached reads need no I/O, so a loop of them would starve the others.
    const mustYield = access.kind === "read" && ++this.#readsSinceYield >= READS_PER_YIELD;
    const mayPass = !mustYield && this.startup.isOpen && !this.#context.quarantine.isOutdated;
    if (mayPass && this.#tryTakeShare(permit)) {
      return this.#begin(permit);
    }
    return this.#wait(permit, mustYield, failure);
  }

  release({ share, state }: Permit): void {
    this.#inFlightCount--;
    share?.bulkhead.release(share);
    if (state !== "waiting") {
      this.#context.quarantine.endWork();
    }
  }

  /** Whether a request has failed without effect, and only because this node is starting. */
  mayRetry({ state }: Permit, error: unknown): boolean {
    return state === "starting" && this.startup.isRetryable(error);
  }

  /** Refuses all further requests as `closed`, and waits for those in progress. */
  async drain(timeoutMs: number): Promise<void> {
    this.startup.close();

    const deadline = performance.now() + timeoutMs;
    while (this.#inFlightCount > 0 && performance.now() < deadline) {
      await sleep(DRAIN_POLL_INTERVAL_MS);
    }
  }

  async #wait(permit: Permit, mustYield: boolean, failure: unknown): Promise<Permit> {
    const { request, access, signal } = permit;
    const { quarantine } = this.#context;
    try {
      if (mustYield) {
        this.#readsSinceYield = 0;
        await nextIteration();
      }
      if (!this.#tryTakeShare(permit)) {
        permit.share = this.#limits.shareOf(access, permit, request);
        await acquireFor(request, permit.share);
      }
      if (!this.startup.isOpen) {
        const writtenKeys = access.kind === "read" ? [] : access.keys;
        await this.startup.wait(signal, writtenKeys, failure, () => quarantine.checkCurrent());
      }
      return this.#begin(permit);
    } catch (error) {
      this.release(permit);
      throw error;
    }
  }

  #begin(permit: Permit): Permit {
    this.#context.quarantine.beginWork();
    this.admission.usage.record(permit.request.clientId);
    return permit.begin(this.startup.isOpen ? "running" : "starting");
  }

  /** Whether a request has got its share without waiting, or needs none. */
  #tryTakeShare(permit: Permit): boolean {
    const { access, request } = permit;
    if (access.kind === "update" || access.keys.length === 0) {
      return true;
    }

    const share = this.#limits.shareOf(access, permit, request);
    if (share.bulkhead.tryAcquire(share)) {
      permit.share = share;
      return true;
    }
    return this.#isCached(access);
  }

  /** Whether a read needs neither a disk nor a peer. It ends at once, so it never joins a queue. */
  #isCached({ kind, level, keys }: Access): boolean {
    const { map, placement } = this.#context;
    return (
      kind === "read" &&
      !needsQuorum(level) &&
      keys.every((key) => placement.states.isInSync(partitionOf(key)) && map.reader.isCached(key))
    );
  }
}
