// An *atomic update* is a write that depends on the current value: a conditional write, `touch`,
// `increment`, `patch` or `modify`. Each is a change function (change.ts), waits in the queue of
// its key (update_queue.ts), and is decided in a round (round.ts). It needs a majority of the
// replicas at every consistency level, and never degrades. One that changes nothing may need no
// round (read_only_update.ts).
import { type ConsistencyLevel, DndError, hasCode } from "@dnd/api";
import { offAbort, onAbort } from "@dnd/async";
import { type Entry, partitionOf } from "@dnd/protocol";
import { assertInvariant } from "@dnd/store/replica";
import type { NodeContext } from "../context.ts";
import type { Run, RunResult, WriteAck, WriteOperation } from "../coordinator/operation.ts";
import { needsQuorum, requiredResponses, strictLevel } from "../coordinator/exchange/levels.ts";
import { awaitSecondClock } from "../coordinator/lookup.ts";
import { StrictReplicas } from "../coordinator/strict_replicas.ts";
import type { Acks } from "../coordinator/replicate.ts";
import { toClientEntry } from "../replica/replica.ts";
import type { UpdateGuard } from "./change.ts";
import { reportsWrite } from "./evaluate.ts";
import { toUpdateRequest } from "./operations.ts";
import { keyedSendOf } from "./recorded_response.ts";
import type { Requester } from "./round.ts";
import type { UpdateQueue } from "./update_queue.ts";

/** What an update needs of the gate's permit (gate/permit.ts). */
export interface UpdatePermit extends UpdateGuard {
  readonly signal: AbortSignal;
  /** Which send of the request this is, from 1, if the client counts them. */
  readonly attempt: number | undefined;
  /** When the request was received, in milliseconds since the Unix epoch. */
  readonly arrivalTime: number;
  readonly request: Requester;
  readonly updates: UpdateQueue;
  /** Runs a read of values that have this many bytes, once the node has the memory for them. */
  runLoad<T>(bytes: number, load: () => Promise<T>): Promise<T>;
}

export interface UpdateOptions {
  /**
   * How many replicas must store a write. Default: the node's level. An update needs a majority.
   */
  w?: ConsistencyLevel;
  /** The largest value to put, or to produce by a patch. Default: the store's limit of 16 MiB. */
  maxValueBytes?: number;
  /** Whether the request has further writes of the key after this run. Default: false. */
  isFollowed?: boolean;
}

type Result = PromiseSettledResult<unknown>;
type Apply = (operation: WriteOperation, position: number, signal: AbortSignal) => Promise<Result>;

/** Applies a run of updates of one key, in order and each at most once. They share rounds. */
export async function update(
  context: NodeContext,
  run: Run<WriteOperation>,
  permit: UpdatePermit,
  options: UpdateOptions,
): Promise<RunResult<unknown>> {
  const { placement } = context;
  const { w, maxValueBytes = Infinity } = options;
  const { attempt, arrivalTime } = permit;
  const [{ key }] = run;
  const level = updateLevelOf(w);
  if (mustProbeReplicas(context, [key], level)) {
    await probeReplicas(context, [key], level, permit.signal);
  }
  const required = requiredResponses(placement, level, partitionOf(key));
  let isContended = false;
  let repeatCount = 0;

  // A round commits only to a majority, because updates of all consistency levels share it. If `w`
  // requires more replicas, send the committed entry again and wait for that many. Updates from the
  // same round share that write.
  let confirmations: Map<Entry, Promise<Acks>> | undefined;
  const confirm = async (committed: Entry | undefined) => {
    assertInvariant(committed !== undefined, "a round that reports a write has committed its key");
    confirmations ??= new Map();
    const stored = confirmations.getOrInsertComputed(committed, () =>
      replicasFor(context, permit, level).store(committed),
    );
    return (await stored).acked;
  };

  const apply: Apply = async (operation, position, signal) => {
    const request = toUpdateRequest(operation, maxValueBytes);
    request.guard = permit;
    request.send = keyedSendOf(operation, {
      attempt,
      arrivalTime,
      isFollowed: position < run.length - 1 || options.isFollowed === true,
    });
    // Allow a short-lived tombstone only for an increment at `w=one`, since rate limiters create
    // many such keys. Any other key may be a lock, whose fencing token could go down if its newest
    // tombstone were purged while an absent replica kept an older one.
    request.mayLeaveShortTombstone =
      operation.op === "increment" && w !== undefined && !needsQuorum(w);

    const result = await permit.updates.submit(request, signal, permit.request);
    const { status, outcome, entry, round } = result;
    isContended ||= round.contendedKeys.has(key);
    if (status === "refused") {
      throw (outcome as PromiseRejectedResult).reason;
    }
    repeatCount += Number(status === "repeated" && attempt === undefined);

    // An update that changed nothing, such as the delete of an absent key, has no write to confirm.
    const isConfirmed = !reportsWrite(result) || round.acked >= required;
    const acked = isConfirmed
      ? Math.max(round.acked, required)
      : await confirm(round.committed.get(key));

    if (outcome.status === "rejected" || operation.op === "modify") {
      return outcome;
    }
    const replicas = placement.preferenceList(partitionOf(key)).length;
    const existed = outcome.value === true;
    const ack: WriteAck = { entry: toClientEntry(entry), existed, acked, required, replicas };
    return { status: "fulfilled", value: ack };
  };

  const results =
    run.length === 1
      ? [await apply(run[0], 0, permit.signal)]
      : await applyUntilFailure(run, apply, permit.signal);
  return { results, isDegraded: false, isContended, repeatCount };
}

/** Returns the level at which a round confirms its writes, which is at least a majority. */
export function updateLevelOf(w: ConsistencyLevel = "quorum"): ConsistencyLevel {
  return needsQuorum(w) ? strictLevel(w) : "quorum";
}

/** Returns the replicas for what a request does outside its round. */
export function replicasFor(
  context: NodeContext,
  { signal, request }: UpdatePermit,
  level: ConsistencyLevel = "quorum",
): StrictReplicas {
  return new StrictReplicas(context, { level, signal, trace: request.trace });
}

/** Whether a command needs {@linkcode probeReplicas} before its round. */
export function mustProbeReplicas(
  { map, placement }: NodeContext,
  keys: readonly string[],
  level: ConsistencyLevel,
): boolean {
  const exceedsMajority = (key: string) =>
    requiredResponses(placement, level, partitionOf(key)) >
    requiredResponses(placement, "quorum", partitionOf(key));
  return (level !== "quorum" && keys.some(exceedsMajority)) || map.clock.isAlone;
}

export async function probeReplicas(
  context: NodeContext,
  keys: readonly string[],
  level: ConsistencyLevel,
  signal: AbortSignal,
): Promise<void> {
  // Query the replicas first, so that the update fails without any effect if too few are up.
  const replicas = new StrictReplicas(context, { level, signal });
  await Promise.all(keys.map((key) => replicas.lookUp(key, "version")));
  // Wait for a peer's time. Ballots and TTLs depend on the clock, and this node's may be wrong.
  await awaitSecondClock(context, signal);
}

/**
 * Submits all operations at once, and cancels the remaining ones at the first failure. They may be
 * spread over several rounds, so a later operation could otherwise take effect before the client
 * retries an earlier one.
 *
 * @throws if all of them have failed with the same outcome
 */
async function applyUntilFailure(
  run: readonly WriteOperation[],
  apply: Apply,
  signal: AbortSignal,
): Promise<Result[]> {
  if (signal.aborted) {
    return Promise.all(run.map((operation, position) => apply(operation, position, signal)));
  }

  const rest = new AbortController();
  const withdraw = () => rest.abort();
  const failures: DndError[] = [];
  const fail = (error: DndError): Result => {
    // The queue reports a withdrawn update as a timeout. Report the first failure instead, which is
    // the real cause, but keep this update's own outcome.
    const [cause] = failures;
    const wasWithdrawn = cause instanceof DndError && hasCode(error, "timeout");
    const reason = wasWithdrawn
      ? new DndError(cause.code, cause.message, { outcome: error.outcome })
      : error;
    failures.push(reason);
    withdraw();
    return { status: "rejected", reason };
  };

  onAbort(signal, withdraw);
  const results = await Promise.all(
    run.map((operation, position) => apply(operation, position, rest.signal).catch(fail)),
  );
  offAbort(signal, withdraw);

  const [first] = failures;
  const alike = failures.filter(({ outcome }) => outcome === first?.outcome);
  if (first !== undefined && alike.length === run.length) {
    throw first;
  }
  return results;
}
