// Limits the explicit batches and the transactions in flight for each level: to four of the
// largest, or to about 4 MiB. The rest wait in the client, in order.
import type { Slot } from "../delivery/plan.ts";
import type { Call } from "../failover/call.ts";
import type { TimeLimit } from "../time_limit.ts";
import type { Transport } from "../transport.ts";
import { Backlog } from "./backlog.ts";
import { SendWindow } from "./send_window.ts";

const MAX_WINDOW_WEIGHT = 4_096;
const REQUEST_WEIGHT = 16;
const BYTES_PER_UNIT = 1_024;

const queuesByTransport = new WeakMap<Transport, Map<string, RequestQueue>>();

interface WindowedRequest {
  /** The requests of one group share a window. */
  group: string;
  /** They share one time limit. */
  calls: readonly Call[];
  operationCount: number;
  sizeBytes: number;
}

interface Waiter extends WindowedRequest {
  limit: TimeLimit;
  /** Receives no slot if the request must not be sent. */
  resolve(slot: Slot | undefined): void;
}

/** Calls `send` once there is room, unless its calls have ended before. It never rejects. */
export async function sendInWindow(
  transport: Transport,
  request: WindowedRequest,
  send: (slot: Slot) => Promise<unknown>,
): Promise<void> {
  const slot = await queuesByTransport
    .getOrInsertComputed(transport, () => new Map())
    .getOrInsertComputed(request.group, () => new RequestQueue(transport))
    .acquire(request);
  if (slot !== undefined) {
    // Each call reports its own failure.
    await send(slot).catch(() => {});
    slot.release();
  }
}

class RequestQueue {
  readonly #transport: Transport;
  readonly #backlog: Backlog;
  /** The oldest comes first. */
  readonly #waiters = new Set<Waiter>();
  readonly #window = new SendWindow({
    maxWeight: MAX_WINDOW_WEIGHT,
    onRoom: () => this.#startWaiters(),
  });

  constructor(transport: Transport) {
    this.#transport = transport;
    this.#backlog = new Backlog(transport.nodes.latency);
    transport.nodes.onChange(() => this.#startWaiters());
  }

  async acquire(request: WindowedRequest): Promise<Slot | undefined> {
    const limit = request.calls[0]?.limit;
    if (limit === undefined) {
      return undefined;
    }

    this.#backlog.join({ isEmpty: this.#waiters.size === 0 });
    const { promise, resolve } = Promise.withResolvers<Slot | undefined>();
    const waiter = { ...request, limit, resolve };
    this.#waiters.add(waiter);
    this.#startWaiters();

    return limit.deadline.wait(promise).catch(() => {
      this.#waiters.delete(waiter);
      // The slot may have been granted in the same tick.
      void promise.then((slot) => slot?.release());
      return undefined;
    });
  }

  #startWaiters(): void {
    for (const waiter of this.#waiters) {
      const { calls, operationCount, sizeBytes } = waiter;
      // All requests count for the home, so the window is empty again after a failover.
      const url = this.#transport.nodes.preferredUrl();
      if (!this.#window.tryPass(url)) {
        return;
      }

      this.#waiters.delete(waiter);
      if (this.#backlog.isTooLate(waiter.limit, { hasJoined: true })) {
        calls.forEach((call) => call.failUnsent());
        waiter.resolve(undefined);
      } else {
        const weight = REQUEST_WEIGHT + Math.max(operationCount, sizeBytes / BYTES_PER_UNIT);
        this.#backlog.recordSend();
        this.#window.reserve(url, Math.floor(weight));
        waiter.resolve(this.#window.open(url, Math.floor(weight)));
      }
    }
  }
}
