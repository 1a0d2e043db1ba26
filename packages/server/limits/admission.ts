// Admission control: excess requests are refused before they start, so that the accepted ones stay
// fast.
//
// A request starts when its queue has a free slot, and the current event-loop iteration has not run
// for too long. A slot pays for loading one value, so the slots bound the memory of running work.
// Requests are queued by the replicas that they wait for, so that a hung replica holds up only
// those that need it, and large ones are queued apart from small ones.
//
// Updates also wait for each other, so they are queued apart from reads and unconditional writes.
// One that shares the rounds of its key, or waits for the turn of a large value, loads nothing
// itself and takes only a fraction of a slot. The updates of a key first pass a queue for that key,
// so that their excess neither stands in front of other keys nor gets those refused.
//
// Length alone cannot distinguish a burst, which should be absorbed, from overload. As in CoDel
// (Nichols and Jacobson, "Controlling Queue Delay", 2012), the queue must also have a delay.
import {
  type BatchOptions,
  type ConsistencyLevel,
  DndError,
  type OperationKind,
  OPERATIONS,
} from "@dnd/api";
import { clearInterval, InFlightMap, performance, setImmediate, setInterval } from "@dnd/async";
import { needsQuorum, type Operation } from "@dnd/replication";

export const SLOTS_PER_QUEUE = 128;

export const SLOTS_PER_KEY: number = SLOTS_PER_QUEUE / 4;
const SLOTS_PER_WAITING_UPDATE = 1 / 32;
const SLOTS_PER_WAITING_READ = 1 / 8;

/** The queues, each with the fewest slots that one of its requests takes. */
const MIN_SLOTS = {
  one: 0,
  quorum: 0,
  all: 0,
  "update one": 0,
  "update quorum": 0,
  "update all": 0,
  "large one": SLOTS_PER_QUEUE / 8,
  "large quorum": SLOTS_PER_QUEUE / 8,
  "large all": SLOTS_PER_QUEUE / 8,
  /** Lists and scans, which ask every member, and so would wait for any that hangs. */
  list: SLOTS_PER_QUEUE / 8,
  /** Imports and prefix deletes, which can take arbitrarily long. */
  bulk: SLOTS_PER_QUEUE / 4,
  /**
   * Exports have their own queue. An import may be reading the output of an export, and the two
   * would deadlock if imports could take every slot.
   */
  export: SLOTS_PER_QUEUE / 4,
  /** Monitoring and administration, which ask every member and must work under overload. */
  cluster: 0,
};

export type QueueName = keyof typeof MIN_SLOTS;

/**
 * A request above this size goes to a `large` queue, which runs few requests at once, because its
 * value is copied for the log and for each replica.
 */
export const LARGE_REQUEST_BYTES = 256 * 1024;

export const ADMISSION_LIMITS = {
  /** A queue is overloaded if its oldest request has waited this long... */
  targetDelayMs: 100,
  /** ...and its waiting requests need this many slots. */
  burstSlots: 8 * SLOTS_PER_QUEUE,
  /** A request that has not started after this long is rejected. */
  maxDelayMs: 5_000,
  /** After this long, no more requests are started until the event loop has polled for I/O. */
  timeSliceMs: 10,
  /** How long requests may be held back so that pending connections are accepted. */
  acceptPauseMs: 100,
};

/** How often queues are checked for expired requests. */
const SWEEP_INTERVAL_MS = 25;

/**
 * The errors of rejected requests, by their reason in the metrics. They are shared, because
 * creating an error would cost more than the rejection.
 */
export const REJECTIONS = {
  overloaded: new DndError(
    "too-many-requests",
    "The node is overloaded; retry later, or use another node",
  ),
  "queue-timeout": new DndError(
    "too-many-requests",
    "The node is too busy to start the request in time; retry later",
  ),
  memory: new DndError(
    "too-many-requests",
    "The node has no memory to spare for a request of this size; retry later",
  ),
};

/** Returns the queue for an operation that carries this many bytes. */
export function queueFor(kind: OperationKind, { r, w }: BatchOptions, bytes: number): QueueName {
  const level = (kind === "read" ? r : w) ?? (kind === "update" ? "quorum" : "one");
  let awaited: "one" | "quorum" | "all" = "one";
  if (needsQuorum(level)) {
    awaited = level === "quorum" ? "quorum" : "all";
  }
  if (bytes > LARGE_REQUEST_BYTES) {
    return `large ${awaited}`;
  }
  return kind === "update" ? `update ${awaited}` : awaited;
}

export interface AdmissionRequest {
  queue: QueueName;
  /** Default: 1. */
  slots?: number;
  /** The operations of the request, if they are updates. All have the same key. */
  updates?: readonly Pick<Operation, "op" | "key">[];
  /** The time until the request's deadline. */
  timeoutMs: number;
  /** Whether the client has gone, in which case the request is dropped. */
  isAbandoned: () => boolean;
}

/** A request's claim to slots of one queue. */
interface Claim {
  request: AdmissionRequest;
  slots: number;
  queuedAt: number;
  isRunning: boolean;
}

interface Waiter extends Omit<Claim, "isRunning"> {
  start: () => void;
  reject: (error: DndError) => void;
}

interface Queue {
  scope: "node" | "key";
  runningSlots: number;
  waitingSlots: number;
  waiters: Waiter[];
}

interface KeyQueue extends Queue {
  key: string;
  /** The requests that are waiting or running. */
  requestCount: number;
  /** Those that have passed this queue. The first pays for loading the value, on behalf of all. */
  admitted: Set<Claim>;
}

interface AdmissionOptions {
  limits?: typeof ADMISSION_LIMITS;
  /** Whether a key is being updated within the replicator's own limit for large values. */
  isUpdatingLargeValue?: (key: string) => boolean;
  /** How many running reads of each level are waiting for a replica to send their value. */
  waitingReads?: () => ReadonlyMap<ConsistencyLevel, number>;
}

/** Decides when each request starts, or that it is rejected. */
export class Admission {
  readonly #limits: typeof ADMISSION_LIMITS;
  readonly #queues: Partial<Record<QueueName, Queue>> = {};
  readonly #keyQueues = new InFlightMap<string, KeyQueue>();
  readonly #isUpdatingLargeValue: AdmissionOptions["isUpdatingLargeValue"];
  readonly #waitingReads: AdmissionOptions["waitingReads"];
  /** The queues that have waiters, in the order of their turns. */
  readonly #backlog = new Set<Queue>();
  #sliceStartedAt: number | undefined;
  /** When the current run of iterations that each accepted a connection began. */
  #acceptingSince: number | undefined;
  #hasJustAccepted = false;
  #sweepTimer: NodeJS.Timeout | undefined;

  constructor({
    limits = ADMISSION_LIMITS,
    isUpdatingLargeValue,
    waitingReads,
  }: AdmissionOptions = {}) {
    this.#waitingReads = waitingReads;
    this.#isUpdatingLargeValue = isUpdatingLargeValue;
    this.#limits = limits;
  }

  /** The number of requests that are waiting to start. */
  get queuedCount(): number {
    return [...this.#backlog].reduce((count, { waiters }) => count + waiters.length, 0);
  }

  /** Whether any request is waiting to start. */
  get hasBacklog(): boolean {
    return this.#backlog.size > 0;
  }

  /** Whether new requests for a queue, or for one key in it, should be refused. */
  isOverloaded(name: QueueName, key?: string): boolean {
    if (!this.hasBacklog) {
      return false;
    }
    const keyQueue = key === undefined ? undefined : this.#keyQueues.get(`${name}/${key}`);
    return (
      this.#isTooLong(this.#queueOf(name)) || (keyQueue !== undefined && this.#isTooLong(keyQueue))
    );
  }

  #isTooLong({ waitingSlots, waiters: [oldest] }: Queue): boolean {
    const { burstSlots, targetDelayMs } = this.#limits;
    return (
      oldest !== undefined &&
      waitingSlots >= burstSlots &&
      performance.now() - oldest.queuedAt > targetDelayMs
    );
  }

  /**
   * Calls `work` once the request is admitted, with the time that is left until its deadline.
   *
   * @throws {DndError} `too-many-requests`, without having called `work`
   */
  run<T>(work: (timeoutMs: number) => Promise<T>, request: AdmissionRequest): Promise<T> {
    const claim = {
      request,
      slots: slotsOf(request),
      queuedAt: performance.now(),
      isRunning: false,
    };
    const key = request.updates?.[0]?.key;
    return key === undefined
      ? this.#runIn(this.#queueOf(request.queue), claim, work)
      : this.#runUpdates(key, claim, work);
  }

  async #runUpdates<T>(
    key: string,
    claim: Claim,
    work: (timeoutMs: number) => Promise<T>,
  ): Promise<T> {
    const { request } = claim;
    const id = `${request.queue}/${key}`;
    const keyQueue: KeyQueue = this.#keyQueues.get(id) ?? {
      scope: "key",
      runningSlots: 0,
      waitingSlots: 0,
      waiters: [],
      key,
      requestCount: 0,
      admitted: new Set(),
    };
    const slots = Math.min(reducedSlotsOf(request), SLOTS_PER_KEY);
    this.#keyQueues.set(id, keyQueue);
    keyQueue.requestCount++;

    try {
      return await this.#runIn(keyQueue, { ...claim, slots }, () => {
        if (keyQueue.admitted.add(claim).size > 1) {
          claim.slots = slots;
        }
        return this.#runIn(this.#queueOf(request.queue), claim, work);
      });
    } finally {
      const [payer, successor] = keyQueue.admitted;
      keyQueue.admitted.delete(claim);
      if (payer === claim && successor !== undefined) {
        this.#resize(successor, slotsOf(successor.request));
      }
      if (--keyQueue.requestCount === 0) {
        this.#keyQueues.delete(id);
      }
    }
  }

  #runIn<T>(queue: Queue, claim: Claim, work: (timeoutMs: number) => Promise<T>): Promise<T> {
    const { request, slots, queuedAt } = claim;
    const runInSlots = async () => {
      queue.runningSlots += claim.slots;
      claim.isRunning = true;
      this.#openTimeSlice();
      try {
        return await work(request.timeoutMs - (performance.now() - queuedAt));
      } finally {
        // The claim may have been resized in the meantime.
        queue.runningSlots -= claim.slots;
        claim.isRunning = false;
        this.#openTimeSlice();
      }
    };

    if (queue.waiters.length === 0 && this.#canStart(queue, slots)) {
      return runInSlots();
    }

    return new Promise((resolve, reject) => {
      const start = () => resolve(runInSlots());
      queue.waiters.push({ request, slots, queuedAt, start, reject });
      queue.waitingSlots += slots;
      this.#backlog.add(queue);
      this.#sweepTimer ??= setInterval(() => this.#sweep(), SWEEP_INTERVAL_MS);
    });
  }

  /**
   * Call this for each new connection. Node.js accepts only one per event-loop iteration, so under
   * load the others would wait in the kernel for seconds, including those of health checks. While
   * connections keep arriving, requests are therefore held back, which keeps the iterations short.
   */
  connectionAccepted(): void {
    this.#hasJustAccepted = true;
    if (this.#acceptingSince === undefined) {
      this.#acceptingSince = performance.now();
      this.#pauseWhileAccepting(this.#acceptingSince);
    }
  }

  #pauseWhileAccepting(since: number): void {
    setImmediate(() => {
      if (this.#hasJustAccepted && performance.now() - since < this.#limits.acceptPauseMs) {
        this.#hasJustAccepted = false;
        this.#pauseWhileAccepting(since);
      } else {
        this.#acceptingSince = undefined;
        this.#startWaiters();
      }
    });
  }

  #queueOf(name: QueueName): Queue {
    return (this.#queues[name] ??= {
      scope: "node",
      runningSlots: 0,
      waitingSlots: 0,
      waiters: [],
    });
  }

  #canStart(queue: Queue, slots: number): boolean {
    const { scope, runningSlots } = queue;
    if (scope === "key") {
      return runningSlots + slots <= SLOTS_PER_KEY;
    }

    const sliceMs = performance.now() - (this.#sliceStartedAt ?? Infinity);
    const isLoopBusy = sliceMs > this.#limits.timeSliceMs || this.#acceptingSince !== undefined;
    const missingSlots = runningSlots + slots - SLOTS_PER_QUEUE;
    return !isLoopBusy && (missingSlots <= 0 || missingSlots <= this.#idleSlotsOf(queue));
  }

  /** A read that waits for a large value has not loaded it yet, and must not hold up small ones. */
  #idleSlotsOf(queue: Queue): number {
    let slots = 0;
    for (const [r, count] of this.#waitingReads?.() ?? []) {
      if (this.#queues[queueFor("read", { r }, 0)] === queue) {
        slots += count * (1 - SLOTS_PER_WAITING_READ);
      }
    }
    return slots;
  }

  /** A time slice ends with the event-loop iteration. Queued requests then get their turn. */
  #openTimeSlice(): void {
    if (this.#sliceStartedAt !== undefined) {
      return;
    }

    this.#sliceStartedAt = performance.now();
    setImmediate(() => {
      this.#sliceStartedAt = undefined;
      this.#startWaiters();
    });
  }

  /** Takes requests from the queues in turn, so that a busy one cannot use every time slice. */
  #startWaiters(): void {
    // A queue that still has waiters is moved to the end of the set. The iterator visits it again
    // there, which makes this loop a round robin.
    for (const queue of this.#backlog) {
      if (this.#advance(queue)) {
        this.#backlog.delete(queue);
        if (queue.waiters.length > 0) {
          this.#backlog.add(queue);
        }
      }
    }
  }

  /** Starts or drops the first request of a queue. Returns false if it has to keep waiting. */
  #advance(queue: Queue): boolean {
    const [next] = queue.waiters;
    if (next === undefined || this.#rejectIfExpired(queue, next)) {
      queue.waiters.shift();
      return true;
    }
    if (!this.#canStart(queue, next.slots)) {
      return false;
    }

    queue.waiters.shift();
    queue.waitingSlots -= next.slots;
    next.start();
    return true;
  }

  #rejectIfExpired(queue: Queue, { request, slots, queuedAt, reject }: Waiter): boolean {
    const maxDelayMs = Math.min(this.#limits.maxDelayMs, request.timeoutMs);
    const hasExpired = request.isAbandoned() || performance.now() - queuedAt > maxDelayMs;
    if (hasExpired) {
      queue.waitingSlots -= slots;
      reject(REJECTIONS["queue-timeout"]);
    }
    return hasExpired;
  }

  /** The size of a value is not known on admission, so these slots are taken back afterwards. */
  #reduceClaimsOfLargeValues(): void {
    for (const [, { key, admitted }] of this.#keyQueues) {
      const [payer] = admitted;
      if (payer?.isRunning === true && this.#isUpdatingLargeValue?.(key) === true) {
        this.#resize(payer, reducedSlotsOf(payer.request));
      }
    }
  }

  #resize(claim: Claim, slots: number): void {
    if (claim.isRunning) {
      this.#queueOf(claim.request.queue).runningSlots += slots - claim.slots;
    }
    claim.slots = slots;
  }

  #sweep(): void {
    this.#reduceClaimsOfLargeValues();
    for (const queue of this.#backlog) {
      queue.waiters = queue.waiters.filter((waiter) => !this.#rejectIfExpired(queue, waiter));
    }
    this.#startWaiters();

    if (this.#backlog.size === 0) {
      clearInterval(this.#sweepTimer);
      this.#sweepTimer = undefined;
    }
  }
}

function slotsOf({ slots = 1, queue }: AdmissionRequest): number {
  return Math.min(Math.max(slots, MIN_SLOTS[queue]), SLOTS_PER_QUEUE);
}

/** The slots of updates that load no value. Each document that they return still needs one. */
function reducedSlotsOf(request: AdmissionRequest): number {
  let slots = 0;
  for (const { op } of request.updates ?? []) {
    slots += OPERATIONS[op].returns === "document" ? 1 : SLOTS_PER_WAITING_UPDATE;
  }
  return Math.min(Math.max(slots, MIN_SLOTS[request.queue]), slotsOf(request));
}
