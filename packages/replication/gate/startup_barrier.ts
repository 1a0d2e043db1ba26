import { DndError } from "@dnd/api";
import { clearInterval, offAbort, onAbort, performance, setInterval } from "@dnd/async";
import { partitionOf } from "@dnd/protocol";
import type { Placement } from "../placement/placement.ts";

const POLL_INTERVAL_MS = 50;

/** How long requests wait for a new node to reach its seeds. Later ones are refused at once. */
const JOIN_WAIT_MS = 3_000;

/** How long a starting node looks for a replica before it accepts sloppy writes. */
const DISCOVERY_MS = 2_000;

/**
 * How long the barrier keeps retrying requests after this node has caught up. Peers that started at
 * the same time may need another maintenance cycle or two.
 */
const SETTLING_MS = 2_000;

/** For how long the barrier retries requests at most. A longer startup counts as an outage. */
const MAX_STARTUP_MS = 30_000;

/** What the barrier needs to know of the node's startup. */
interface Progress {
  hasCaughtUp(): boolean;
  /** Whether the peers have had the chance to correct this node's clock. */
  isClockSettled(): boolean;
}

/**
 * Holds back client requests that a starting node cannot serve yet. It lets none pass before the
 * node has joined a cluster, or after shutdown.
 *
 * A request waits only until it can be served, not until the node has caught up: a joining node
 * coordinates requests as soon as it knows the replicas, however long its own bootstrap takes.
 */
export class StartupBarrier {
  readonly #placement: Placement;
  readonly #progress: Progress;
  #startedAt = performance.now();
  #pollTimer = setInterval(() => this.#poll(), POLL_INTERVAL_MS);
  /** Waiting requests, which resume in their order of arrival. */
  readonly #waiting = new Set<() => void>();
  #endsAt = this.#startedAt + MAX_STARTUP_MS;
  #state: "starting" | "running" | "closed" = "starting";
  #closeReason: Error | undefined;

  constructor(placement: Placement, progress: Progress) {
    this.#placement = placement;
    this.#progress = progress;
  }

  /** Whether requests pass at once. */
  get isOpen(): boolean {
    return this.#state === "running";
  }

  /**
   * Waits until a request may be tried.
   *
   * @param writtenKeys the keys that the request may write
   * @param cause why its previous attempt has failed, if it is being retried
   * @param check throws if the request would fail anyway
   * @throws {DndError} `not-ready` at the deadline or without a cluster,
   *   `closed` after {@linkcode close}
   */
  async wait(
    signal: AbortSignal,
    writtenKeys: readonly string[],
    cause: unknown,
    check: () => void,
  ): Promise<void> {
    const partitions = new Set(writtenKeys.map((key) => partitionOf(key)));
    let hasJustFailed = cause !== undefined;

    while (this.#state === "starting") {
      const { hasJoined, livePeers } = this.#placement;
      const mayJoinSoon =
        livePeers.length > 0 || performance.now() < this.#startedAt + JOIN_WAIT_MS;
      if (!hasJoined && !mayJoinSoon) {
        throw notJoinedError();
      }

      try {
        const canRoute = partitions.values().every((partition) => this.#canRouteWrite(partition));
        if (hasJoined && canRoute && this.#progress.isClockSettled() && !hasJustFailed) {
          check();
          return;
        }
      } catch (error) {
        if (!this.isRetryable(error)) {
          throw error;
        }
        cause = error;
      }

      if (this.#closeReason !== undefined) {
        throw this.#closeReason;
      }
      await this.#nextPoll(signal);
      hasJustFailed = false;
      if (signal.aborted) {
        if (!this.#placement.hasJoined) {
          throw notJoinedError();
        }
        if (cause instanceof DndError && cause.code === "quorum-unavailable") {
          throw cause;
        }
        const message = "The node is starting and has not reached an in-sync replica: try again";
        throw new DndError("not-ready", message, { cause });
      }
    }

    if (this.#state === "closed") {
      throw (
        this.#closeReason ??
        new DndError("closed", "The node is closed", { outcome: "not-applied" })
      );
    }
  }

  /** Restarts the startup period, for a node that only now starts to look for its peers. */
  restart(): void {
    this.#startedAt = performance.now();
    this.#endsAt = this.#startedAt + MAX_STARTUP_MS;
    if (this.#state === "running") {
      this.#state = "starting";
      this.#pollTimer = setInterval(() => this.#poll(), POLL_INTERVAL_MS);
    }
    this.#resumeAll();
  }

  /** From now on, fails a request with `reason` if it would wait or the barrier has closed. */
  stopWaiting(reason: Error): void {
    this.#closeReason = reason;
    this.#resumeAll();
  }

  close(): void {
    this.#state = "closed";
    clearInterval(this.#pollTimer);
    this.#resumeAll();
  }

  /**
   * Whether a request has failed without effect, for a reason that may end with the startup. A
   * missed quorum is retried only until this node has caught up, as its peers may be starting too.
   */
  isRetryable(error: unknown): boolean {
    if (!(error instanceof DndError) || error.outcome !== "not-applied") {
      return false;
    }
    const mayGetQuorum = error.code === "quorum-unavailable" && !this.#progress.hasCaughtUp();
    return error.code === "not-ready" || mayGetQuorum;
  }

  /**
   * Whether this node knows enough about a partition's replicas to send a write. Before that, the
   * write would go to a fallback or to only some replicas, and the next read could miss it.
   */
  #canRouteWrite(partition: number): boolean {
    const placement = this.#placement;
    if (placement.states.acceptsWrites(partition)) {
      return true;
    }

    // Write at once only if all replicas are known to be alive. Members are discovered one by one,
    // and the next read could go to a replica that this write has skipped.
    const replicas = placement.routingTable.replicasOf(partition);
    if (replicas.length > 0 && placement.liveReplicas(partition).length === replicas.length) {
      return true;
    }

    const isKnown = (id: string) =>
      id === placement.self.id || placement.findPeer(id) !== undefined;
    const knowsReplicas = replicas.length > 0 && replicas.every(isKnown);
    const awaitsPlacement = placement.livePeers.length > 0 && !knowsReplicas;
    return !awaitsPlacement && performance.now() - this.#startedAt >= DISCOVERY_MS;
  }

  async #nextPoll(signal: AbortSignal): Promise<void> {
    if (this.#state !== "starting" || signal.aborted) {
      return;
    }

    await new Promise<void>((resolve) => {
      const resume = () => {
        this.#waiting.delete(resume);
        offAbort(signal, resume);
        resolve();
      };
      this.#waiting.add(resume);
      onAbort(signal, resume);
    });
  }

  #poll(): void {
    const now = performance.now();
    if (now >= this.#endsAt && this.#placement.hasJoined) {
      this.#state = "running";
      clearInterval(this.#pollTimer);
    } else if (now + SETTLING_MS < this.#endsAt && this.#progress.hasCaughtUp()) {
      this.#endsAt = now + SETTLING_MS;
    }
    this.#resumeAll();
  }

  #resumeAll(): void {
    for (const resume of this.#waiting) {
      resume();
    }
  }
}

/** Returns the error with which a node refuses requests before it has joined a cluster. */
export function notJoinedError(): DndError {
  const message =
    "This node has not reached its cluster. Check that a member is running at one of its seeds. " +
    "If the cluster is new, run `dnd init`";
  return new DndError("not-ready", message);
}
