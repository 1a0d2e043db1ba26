// The order in which the commands of one connection run. Redis runs them one at a time, but here
// each takes a round trip to the replicas, so they overlap wherever no reply can reveal it:
//
//   - Steps on different keys run concurrently.
//   - The steps that are waiting for a key are composed, in order, into one operation on the store.
//     Nothing starts in the tick in which it is submitted, so that makes a transaction atomic on
//     each of its keys. It also lets a pipeline on a hot key share its round trips.
//   - The operation ends early, between two transactions, if a script has to wait or if the steps
//     have held the event loop for long. The remaining steps become another operation.
//   - If the store is always writable, only steps that need the same kind of operation are
//     composed. A SET and a GET would otherwise become a change, which needs a majority. Reads may
//     join a change that is needed anyway, because they can be repeated if it fails.
//   - A command on whole databases is a barrier. It waits for all earlier commands, and all later
//     ones wait for it.
import { DndError } from "@dnd/api";
import { InFlightMap, performance, Semaphore } from "@dnd/async";
import { measureSetup, type Setup } from "./collections/setup.ts";
import { awaitTurn, needsTurn } from "./collections/turns.ts";
import { type Step, tryChange } from "./commands/command.ts";
import { contentOf, Draft, typeOf, Unloaded } from "./commands/types.ts";
import type { Changed, Keyspace, LikelyEffect, Requester, Reserve, StoredValue } from "./host.ts";
import { KeyRequester, type Progress } from "./progress.ts";
import { INTERRUPTED, LimitError, type Reply, sizeOf } from "./reply.ts";
import { startStopwatch } from "./stopwatch.ts";

/**
 * Limits the concurrent operations of one connection, so that a command with thousands of keys
 * cannot crowd out the other connections.
 */
export const MAX_CONCURRENT_KEYS = 64;

/**
 * An operation whose commands have computed for this long takes on no further transaction. If the
 * setup of a collection took longer, they get as long as that, because another operation would
 * repeat it.
 */
const TIME_SLICE_MS = 50;

/**
 * Limits how long a transaction may block the event loop. Its steps on one key run without
 * yielding, and each of them may run a script or return a large collection.
 */
const TRANSACTION_TIMEOUT_MS = 500;

const TRANSACTION_TIMEOUT = new LimitError(
  `ERR the commands of the transaction on this key have exceeded ${TRANSACTION_TIMEOUT_MS} ms, ` +
    "and have changed nothing; send fewer at a time",
);

export const OUT_OF_MEMORY: DndError = new DndError(
  "too-many-requests",
  "The node has no memory to spare for a command of this size; retry later, or with fewer keys",
);

/** The steps that are submitted with the same object become part of the same operation. */
export interface Transaction extends Progress {
  reserve: Reserve;
  /** Set by the scheduler. The reply is then an error, so the remaining reads are skipped. */
  isOutOfMemory?: boolean;
}

interface Submitted {
  step: Step;
  transaction: Transaction;
  /**
   * The memory reserved for the step so far. The store may evaluate a change function several
   * times, and a later evaluation must not reserve the same bytes again.
   */
  reservedBytes: number;
  /**
   * Set once the step's transaction has exceeded a limit. If the store evaluates the change
   * function again, the transaction fails with this error instead of running a second time.
   */
  limitError?: LimitError;
  resolve: (reply: Reply) => void;
  reject: (error: unknown) => void;
}

/** The steps on one key that run together. */
interface Batch {
  steps: Submitted[];
  /** Whether more steps may still join. */
  isOpen: boolean;
  /** Never rejects. */
  ended: Promise<void>;
}

export class Scheduler {
  readonly #keyspace: Keyspace;
  readonly #signal: AbortSignal;
  readonly #slots = new Semaphore(MAX_CONCURRENT_KEYS);
  /** The newest unfinished batch of each key, since the last barrier. */
  readonly #batches = new InFlightMap<string, Batch>();
  /** The number of unfinished batches, including those before a barrier. */
  #batchCount = 0;
  #barrier: Promise<unknown> = Promise.resolve();

  /** @param signal skips the remaining reads. Writes go on, so that no command is half applied. */
  constructor(keyspace: Keyspace, signal: AbortSignal) {
    this.#signal = signal;
    this.#keyspace = keyspace;
  }

  /** Resolves to the reply of a step, and rejects if the store fails. */
  submit(step: Step, transaction: Transaction): Promise<Reply> {
    const newest = this.#batches.get(step.key);
    const batch = newest?.isOpen === true ? newest : this.#openBatch(step.key, newest);
    step.gate?.prepare();

    return new Promise((resolve, reject) => {
      batch.steps.push({ step, transaction, reservedBytes: 0, resolve, reject });
    });
  }

  /** Runs a task after the submitted steps on some keys, and before any later ones on them. */
  withKeys<T>(keys: string[], task: () => Promise<T>): Promise<T> {
    const earlier = keys.map((key) => this.#batches.get(key)?.ended ?? this.#barrier);
    const result = Promise.all(earlier).then(() => this.#slots.run(task));

    const end = () => keys.forEach((key) => this.#forget(key, batch));
    const batch: Batch = { steps: [], isOpen: false, ended: result.then(end, end) };
    keys.forEach((key) => this.#batches.set(key, batch));
    return result;
  }

  /** Runs a task after everything that has been submitted, and before anything that will be. */
  exclusively<T>(task: () => Promise<T>): Promise<T> {
    const earlier = [...this.#batches].map(([, { ended }]) => ended);
    this.#batches.clear();

    const result = Promise.all([this.#barrier, ...earlier]).then(task);
    // The caller handles a failure. Later commands only need to know that the task has ended.
    this.#barrier = result.then(ignore, ignore);
    return result;
  }

  /** Reads keys on behalf of an exclusive task, and returns those of a type. */
  async filter(keys: string[], type: string): Promise<string[]> {
    const check = async (key: string) => {
      this.#signal.throwIfAborted();
      const value = await getUnloaded(this.#keyspace, key, { includeType: true });
      return value !== undefined && typeOf(value) === type;
    };
    const results = await Promise.all(keys.map((key) => this.#slots.run(() => check(key))));
    return keys.filter((_, index) => results[index]);
  }

  #openBatch(key: string, previous: Batch | undefined): Batch {
    const run = async () => {
      batch.isOpen = false;
      await runBatch(this.#keyspace, key, batch.steps, this.#signal);
      this.#forget(key, batch);
      this.#batchCount--;
    };
    this.#batchCount++;

    // Bypass the semaphore while few keys are in progress, which saves its overhead.
    const start = () => (this.#batchCount > MAX_CONCURRENT_KEYS ? this.#slots.run(run) : run());
    const ended = (previous?.ended ?? this.#barrier).then(start);
    const batch: Batch = { steps: [], isOpen: true, ended };
    this.#batches.set(key, batch);
    return batch;
  }

  #forget(key: string, batch: Batch): void {
    if (this.#batches.get(key) === batch) {
      this.#batches.delete(key);
    }
  }
}

function ignore(): void {}

async function getUnloaded(
  keyspace: Keyspace,
  key: string,
  options: { includeType: boolean; requester?: Requester },
): Promise<StoredValue | undefined> {
  if (keyspace.getHeader === undefined) {
    return keyspace.get(key, options.requester);
  }
  const header = await keyspace.getHeader(key, options);
  return header && new Unloaded(header);
}

/**
 * Settles every step. After a failure of the store, the remaining steps fail with it, except those
 * that do not need the majority that a change may have lacked.
 */
async function runBatch(
  keyspace: Keyspace,
  key: string,
  steps: Submitted[],
  signal: AbortSignal,
): Promise<void> {
  while (steps.length > 0) {
    const composed = keyspace.isAlwaysWritable === true ? takeSameKind(steps) : steps;
    try {
      for (const { step } of transactionAt(steps, 0)) {
        if (step.gate !== undefined) {
          await step.gate.wait();
        }
      }
      const replies = await runSteps(keyspace, key, composed, signal);
      replies.forEach((reply, index) => steps[index]?.resolve(reply));
      steps = steps.slice(replies.length);
    } catch (error) {
      const mayContinue = keyspace.isAlwaysWritable === true && kindOf(composed) === "modify";
      const fails = (transaction: Submitted[]) => !mayContinue || kindOf(transaction) === "modify";
      const transactions = [...transactionsOf(steps)];
      transactions
        .filter(fails)
        .flat()
        .forEach(({ reject }) => reject(error));
      steps = transactions.filter((transaction) => !fails(transaction)).flat();
    }
  }
}

function* transactionsOf(steps: readonly Submitted[]): Generator<Submitted[]> {
  for (let start = 0; start < steps.length;) {
    const transaction = transactionAt(steps, start);
    start += transaction.length;
    yield transaction;
  }
}

/** Returns the steps of the transaction that begins at an index. */
function transactionAt(steps: readonly Submitted[], start: number): Submitted[] {
  let end = start + 1;
  while (end < steps.length && steps[end]?.transaction === steps[start]?.transaction) {
    end++;
  }
  return steps.slice(start, end);
}

/** Returns the kind that all steps have, or else `modify`, which can do the work of any kind. */
function kindOf(steps: readonly Submitted[]): Step["kind"] {
  const kind = steps[0]?.step.kind ?? "modify";
  return steps.every(({ step }) => step.kind === kind) ? kind : "modify";
}

/** Returns the first transactions that are of one kind. Reads may also follow a change. */
function takeSameKind(steps: Submitted[]): Submitted[] {
  const firstKind = kindOf(transactionAt(steps, 0));
  let end = 0;
  for (const transaction of transactionsOf(steps)) {
    const kind = kindOf(transaction);
    if (kind !== firstKind && !(firstKind === "modify" && kind === "read")) {
      break;
    }
    end += transaction.length;
  }
  return steps.slice(0, end);
}

/** Runs as many of the steps as it can, as the cheapest single operation that can do it. */
async function runSteps(
  keyspace: Keyspace,
  key: string,
  steps: Submitted[],
  signal: AbortSignal,
): Promise<Reply[]> {
  const kind = kindOf(steps);
  let replies: Reply[] | undefined;

  if (kind === "read") {
    replies = await runReads(keyspace, key, steps, signal);
  } else if (kind === "write") {
    replies = await runWrites(keyspace, key, steps);
  } else if (kind === "delete" && keyspace.isAlwaysWritable === true) {
    const existed = await keyspace.delete(key, requesterOf(steps));
    replies = steps.map((_, index) => (existed && index === 0 ? 1 : 0));
  } else {
    replies = await keyspace.modify(key, (current, now) => evaluate(steps, current, now), {
      requester: requesterOf(steps),
      likelyEffect: likelyEffectOf(steps),
      inputBytes: steps.reduce((sum, { step }) => sum + (step.inputBytes ?? 0), 0),
    });
  }

  if (replies === undefined) {
    steps.forEach(({ transaction }) => (transaction.isOutOfMemory = true));
    throw OUT_OF_MEMORY;
  }
  return replies;
}

async function runReads(
  keyspace: Keyspace,
  key: string,
  steps: Submitted[],
  signal: AbortSignal,
): Promise<Reply[] | undefined> {
  const isNeeded = () =>
    !signal.aborted && steps.some(({ transaction }) => transaction.isOutOfMemory !== true);
  const needsValue = steps.some(({ step }) => step.needs === undefined);
  let current: StoredValue | undefined;
  if (isNeeded()) {
    current = needsValue
      ? await keyspace.get(
          key,
          requesterOf(steps, () => !isNeeded()),
        )
      : await getUnloaded(keyspace, key, {
          includeType: steps.some(({ step }) => step.needs === "type"),
          requester: requesterOf(steps),
        });
  }

  const readAt = keyspace.now();
  if (needsValue && current !== undefined && needsTurn(current)) {
    await awaitTurn(current);
  }
  signal.throwIfAborted();
  return isNeeded() ? evaluate(steps, current, readAt).result : undefined;
}

async function runWrites(
  keyspace: Keyspace,
  key: string,
  steps: Submitted[],
): Promise<Reply[] | undefined> {
  // Evaluate at time 0, so that a relative expiry time equals its time to live. The store starts
  // that when it runs the write.
  const { next, result: replies } = evaluate(steps, undefined, 0);
  if (next && replies !== undefined) {
    const lastApplied = steps[replies.findLastIndex((reply) => !(reply instanceof LimitError))];
    const { expiresAt, ...content } = next;
    await (lastApplied?.step.hasAbsoluteExpiry === true
      ? keyspace.put(key, next, undefined, requesterOf(steps))
      : keyspace.put(key, content, expiresAt, requesterOf(steps)));
  }
  return replies;
}

function requesterOf(steps: readonly Submitted[], isAbandoned?: () => boolean): Requester {
  const transactions: Transaction[] = [];
  for (const { transaction } of steps) {
    if (transaction !== transactions.at(-1)) {
      transactions.push(transaction);
    }
  }
  return new KeyRequester(steps[0]?.step.key ?? "", transactions, isAbandoned);
}

function likelyEffectOf(steps: readonly Submitted[]): LikelyEffect | undefined {
  const effects = steps.map(({ step }) => (step.kind === "read" ? "read" : step.likelyEffect));
  if (effects.includes("write")) {
    return "write";
  }
  return effects.every((effect) => effect === "read") ? "read" : undefined;
}

function evaluate(
  steps: readonly Submitted[],
  current: StoredValue | undefined,
  now: number,
): Changed<Reply[] | undefined> {
  return measureSetup((setup) => compose(steps, current, now, setup));
}

/**
 * Applies transactions in order, until one has to wait at a gate or the time slice ends. Returns
 * the replies of the steps that ran. If memory runs out, returns no replies and changes nothing.
 */
function compose(
  steps: readonly Submitted[],
  initial: StoredValue | undefined,
  now: number,
  setup: Readonly<Setup>,
): Changed<Reply[] | undefined> {
  const startedAt = performance.now();
  const readCpuMs = timeSteps(steps, setup);
  // The elapsed time is checked first, because it needs no system call.
  const hasTimeLeft = () =>
    performance.now() - startedAt < TIME_SLICE_MS ||
    readCpuMs() < Math.max(TIME_SLICE_MS, setup.cpuMs);
  const replies: Reply[] = [];
  let next: Changed<unknown>["next"];

  do {
    const transaction = transactionAt(steps, replies.length);
    const limitError = transaction[0]?.limitError;
    if (limitError !== undefined) {
      transaction.forEach(() => replies.push(limitError));
      continue;
    }
    if (!transaction.every(({ step }) => step.gate?.tryEnter() ?? true)) {
      break;
    }

    const changed = applyTransaction(transaction, stateAfter(initial, next), now, setup);
    if (changed === "interrupted") {
      break;
    }
    if (changed.result === undefined) {
      return changed;
    }
    changed.result.forEach((reply) => replies.push(reply));
    next = changed.next === undefined ? next : changed.next;
  } while (replies.length < steps.length && hasTimeLeft());

  if (next instanceof Draft) {
    next = { value: next.value, contentType: next.contentType, expiresAt: next.expiresAt };
  }
  return { next, result: replies };
}

function applyTransaction(
  steps: readonly Submitted[],
  initial: StoredValue | undefined,
  now: number,
  setup: Readonly<Setup>,
): Changed<Reply[] | undefined> | "interrupted" {
  const readCpuMs = timeSteps(steps, setup);
  const replies: Reply[] = [];
  let next: Changed<unknown>["next"];

  for (const submitted of steps) {
    const { step, transaction, reservedBytes } = submitted;
    const current = stateAfter(initial, next);
    const isLate = replies.length > 0 && readCpuMs() > TRANSACTION_TIMEOUT_MS;
    const changed = isLate ? { result: TRANSACTION_TIMEOUT } : tryChange(step, current, now);
    if (changed.result === INTERRUPTED) {
      return "interrupted";
    }
    if (changed.result instanceof LimitError) {
      const limitError = changed.result;
      steps.forEach((each) => (each.limitError = limitError));
      return { result: steps.map(() => limitError) };
    }

    const computedBytes = step.kind === "modify" ? addedBytes(current, changed.next) : 0;
    const neededBytes = computedBytes + sizeOf(changed.result);
    if (neededBytes > reservedBytes && !transaction.reserve(neededBytes - reservedBytes)) {
      return { result: undefined };
    }
    submitted.reservedBytes = Math.max(reservedBytes, neededBytes);

    replies.push(changed.result);
    next = changed.next === undefined ? next : changed.next;
  }
  return { next, result: replies };
}

/** Starts a stopwatch that leaves out the setup of a collection. */
function timeSteps(steps: readonly Submitted[], setup: Readonly<Setup>): () => number {
  // A single command cannot be late, which saves it the system call.
  if (steps.length === 1) {
    return () => 0;
  }

  const readCpuMs = startStopwatch();
  const earlierSetupMs = setup.cpuMs;
  return () => readCpuMs() - (setup.cpuMs - earlierSetupMs);
}

/** The memory that a change takes. A draft has been charged already, so only its growth counts. */
function addedBytes(current: StoredValue | undefined, next: Changed<unknown>["next"]): number {
  const [before, after] = [contentOf(current), contentOf(next)];
  const isCharged = current instanceof Draft || after === before;
  return Math.max(0, after.length - (isCharged ? before.length : 0));
}

/** `next` is undefined while no step has changed the key, and null after a delete. */
function stateAfter(
  initial: StoredValue | undefined,
  next: Changed<unknown>["next"],
): StoredValue | undefined {
  return next === undefined ? initial : (next ?? undefined);
}
