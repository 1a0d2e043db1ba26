// The order in which the commands of one connection run. Redis runs them one at a time, but here
// each takes a round trip to the replicas, so they overlap wherever no reply can reveal it:
//
//   - Steps on different keys run concurrently.
//   - The steps that are waiting for a key are composed, in order, into one operation on the store.
//     Nothing starts in the tick in which it is submitted, so that makes a transaction atomic on
//     each of its keys. It also lets a pipeline on a hot key share its round trips.
//   - A command on whole databases is a barrier. It waits for all earlier commands, and all later
//     ones wait for it.
import { DndError } from "@dnd/api";
import { InFlightMap } from "@dnd/async";
import pLimit from "p-limit";
import type { Step } from "./commands/command.ts";
import type { Changed, Keyspace, Reserve, StoredValue } from "./host.ts";
import { type Reply, ReplyError } from "./reply.ts";

/** One connection leaves room for others, however many keys its commands name. */
const MAX_CONCURRENT_KEYS = 64;

export const OUT_OF_MEMORY: DndError = new DndError(
  "too-many-requests",
  "The node has no memory to spare for a command of this size; retry later, or with fewer keys",
);

interface Submitted {
  step: Step;
  reserve: Reserve;
  /** What the step has been granted so far. A change function may be evaluated several times. */
  reservedBytes: number;
}

/** The steps on one key that become one operation. */
interface Batch {
  steps: Submitted[];
  /** Whether more steps may still join. */
  isOpen: boolean;
  replies: Promise<Reply[]>;
}

export class Scheduler {
  readonly #keyspace: Keyspace;
  readonly #limit = pLimit(MAX_CONCURRENT_KEYS);
  /** The newest unfinished batch of each key, since the last barrier. */
  readonly #batches = new InFlightMap<string, Batch>();
  #barrier: Promise<unknown> = Promise.resolve();

  constructor(keyspace: Keyspace) {
    this.#keyspace = keyspace;
  }

  /** Resolves to the reply of a step, and rejects if the store fails. */
  async submit(step: Step, reserve: Reserve): Promise<Reply> {
    const newest = this.#batches.get(step.key);
    const batch = newest?.isOpen === true ? newest : this.#openBatch(step.key, newest);
    const index = batch.steps.push({ step, reserve, reservedBytes: 0 }) - 1;
    return (await batch.replies)[index] ?? null;
  }

  /** Runs a task after everything that has been submitted, and before anything that will be. */
  exclusively<T>(task: () => Promise<T>): Promise<T> {
    const earlier = [...this.#batches].map(([, { replies }]) => replies);
    this.#batches.clear();

    const result = Promise.allSettled([this.#barrier, ...earlier]).then(task);
    // The caller handles a failure. Later commands only need to know that the task has ended.
    this.#barrier = result.then(ignore, ignore);
    return result;
  }

  /** Deletes keys on behalf of an exclusive task. It has ended all of them when it rejects. */
  async delete(keys: string[]): Promise<void> {
    const deletes = keys.map((key) => this.#limit(() => this.#keyspace.delete(key)));
    await Promise.allSettled(deletes);
    await Promise.all(deletes);
  }

  #openBatch(key: string, previous: Batch | undefined): Batch {
    const run = async () => {
      batch.isOpen = false;
      try {
        return await runSteps(this.#keyspace, key, batch.steps);
      } finally {
        if (this.#batches.get(key) === batch) {
          this.#batches.delete(key);
        }
      }
    };

    // Most connections have few keys in progress, and are spared the cost of the queue.
    const start = () => (this.#batches.size > MAX_CONCURRENT_KEYS ? this.#limit(run) : run());
    const replies = (previous?.replies ?? this.#barrier).then(start, start);
    const batch: Batch = { steps: [], isOpen: true, replies };
    this.#batches.set(key, batch);
    return batch;
  }
}

function ignore(): void {}

/** Runs steps as the cheapest single operation that can do it. */
async function runSteps(keyspace: Keyspace, key: string, steps: Submitted[]): Promise<Reply[]> {
  const change = (current: StoredValue | undefined, now: number) => compose(steps, current, now);
  let replies: Reply[] | undefined;

  if (steps.every(({ step }) => step.kind === "read")) {
    replies = change(await keyspace.get(key), keyspace.now()).result;
  } else if (steps.every(({ step }) => step.kind === "write")) {
    // At time 0, an expiry time is a time to live.
    const { next, result } = change(undefined, 0);
    if (next) {
      await keyspace.put(key, { value: next.value, contentType: next.contentType }, next.expiresAt);
    }
    replies = result;
  } else {
    replies = await keyspace.modify(key, change);
  }

  if (replies === undefined) {
    throw OUT_OF_MEMORY;
  }
  return replies;
}

/** Applies steps in order. If their values do not fit in memory, there is no result or change. */
function compose(
  steps: readonly Submitted[],
  initial: StoredValue | undefined,
  now: number,
): Changed<Reply[] | undefined> {
  const replies: Reply[] = [];
  let current = initial;
  let hasDeleted = false;

  for (const submitted of steps) {
    const { step, reserve, reservedBytes } = submitted;
    const { next = current, result } = tryChange(step, current, now);
    const isComputed = step.kind === "modify" && next?.value !== current?.value;
    const computedBytes = isComputed ? (next?.value.length ?? 0) : 0;
    const neededBytes = computedBytes + (result instanceof Uint8Array ? result.length : 0);
    if (neededBytes > reservedBytes && !reserve(neededBytes - reservedBytes)) {
      return { result: undefined };
    }
    submitted.reservedBytes = Math.max(reservedBytes, neededBytes);

    replies.push(result);
    hasDeleted ||= next === null;
    current = next ?? undefined;
  }

  // The store needs to hear of a delete even if there was no value, which may merely have expired.
  const isUnchanged = current === initial && !hasDeleted;
  return { next: isUnchanged ? undefined : (current ?? null), result: replies };
}

/** As in Redis, a step that fails does not undo the others. */
function tryChange(step: Step, current: StoredValue | undefined, now: number): Changed<Reply> {
  try {
    return step.change(current, now);
  } catch (error) {
    if (error instanceof ReplyError) {
      return { result: error };
    }
    throw error;
  }
}
