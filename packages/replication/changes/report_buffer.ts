// A replica's side of the change feed: it numbers its reports, and keeps the latest ones in a ring
// buffer for its peers to poll. It does so only while a peer may ask: in most clusters, nothing
// watches.
import { randomUUID } from "node:crypto";
import { EventEmitter, once } from "node:events";
import { performance, withTimeout } from "@dnd/async";
import type { ChangeMessage, PollChangesRequest, PollChangesResponse } from "@dnd/protocol";
import type { NodeContext } from "../context.ts";

const BUFFER_SIZE = 10_000;
const MAX_REPORTS_PER_POLL = 1_000;
const LONG_POLL_MS = 3_000;

/**
 * A node buffers its reports for this long after it starts, even if no peer has polled it. A peer
 * that was already watching sends its first poll within that time, and then misses nothing.
 */
const BUFFERING_AFTER_START_MS = 10_000;

/**
 * A node keeps buffering for this long after the last poll. A peer that is cut off for longer is
 * told of a gap, even if the buffer would have had room for the reports.
 */
const BUFFERING_AFTER_POLL_MS = 10 * 60_000;

export class ReportBuffer {
  readonly startedAt: number = performance.now();
  readonly #placement: NodeContext["placement"];
  readonly #epoch = randomUUID();
  readonly #hasStartedEmpty: boolean;
  readonly #events = new EventEmitter<{ append: [] }>().setMaxListeners(0);
  #reports: ChangeMessage[] = [];
  #sequence = 0;
  /** The reports before this sequence number were not buffered. */
  #firstBuffered = 0;
  #buffersUntil = this.startedAt + BUFFERING_AFTER_START_MS;
  #isClosed = false;

  constructor({ map, placement }: Pick<NodeContext, "map" | "placement">) {
    this.#placement = placement;
    this.#hasStartedEmpty = map.recordCount === 0;
  }

  /** Whether a peer may ask for new reports. */
  get isWanted(): boolean {
    return performance.now() <= this.#buffersUntil;
  }

  append(reports: readonly ChangeMessage[]): void {
    for (const report of reports) {
      this.#reports[this.#sequence % BUFFER_SIZE] = report;
      this.#sequence++;
    }
    this.#events.emit("append");
  }

  /** Records that the store has changed without a report. Every cursor so far then meets a gap. */
  skip(): void {
    this.#sequence++;
    this.#firstBuffered = this.#sequence;
    this.#reports.length = 0;
  }

  /** Handles the `PollChanges` RPC. Waits a few seconds if there is nothing new. */
  async handlePoll(request: PollChangesRequest): Promise<PollChangesResponse> {
    const { epoch, afterSequence, subscribedMs } = request;
    this.#buffersUntil = performance.now() + BUFFERING_AFTER_POLL_MS;
    const hasValidCursor = epoch === this.#epoch && afterSequence <= this.#sequence;
    if (hasValidCursor && afterSequence === this.#sequence && !this.#isClosed) {
      const nextAppend = (signal: AbortSignal) => once(this.#events, "append", { signal });
      // A timeout is not an error here: the poll then returns no changes.
      await withTimeout(nextAppend, { timeoutMs: LONG_POLL_MS }).catch(() => undefined);
    }

    // Without a valid cursor, start from now. If the subscription is older than this process, start
    // from 0 instead, so that the caller misses no change before its first poll.
    const isNewerThanSubscription = performance.now() - this.startedAt < subscribedMs;
    const initialSequence = isNewerThanSubscription ? 0 : this.#sequence;
    const requested = hasValidCursor ? afterSequence : initialSequence;

    const start = Math.max(requested, this.#firstBuffered, this.#sequence - BUFFER_SIZE);
    const end = Math.min(this.#sequence, start + MAX_REPORTS_PER_POLL);
    const changes = Array.from(
      { length: end - start },
      (_, index) => this.#reports[(start + index) % BUFFER_SIZE] as ChangeMessage,
    );
    return {
      epoch: this.#epoch,
      sequence: end,
      changes,
      hasGap: start > requested,
      inSyncPartitions: this.#placement.states.inSync.toBytes(),
      startsEmpty: this.#hasStartedEmpty && start === 0,
    };
  }

  /** Completes the pending polls. */
  close(): void {
    this.#isClosed = true;
    this.#events.emit("append");
  }
}
