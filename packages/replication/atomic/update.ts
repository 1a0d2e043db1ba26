// An *atomic update* is a write that depends on the current value: a conditional write, `touch`,
// `increment`, `patch` or `modify`. Each is a change function (change.ts), waits in the queue of
// its key (update_queue.ts), and is decided by Paxos (proposer.ts). It needs a majority of the
// replicas at every consistency level, and never degrades. One that changes nothing may need no
// round (read_only_update.ts).
import { type ConsistencyLevel, DndError, hasCode } from "@dnd/api";
import { offAbort, onAbort } from "@dnd/async";
import { type Entry, partitionOf } from "@dnd/protocol";
import type { NodeContext } from "../context.ts";
import { awaitSecondClock } from "../coordinator/absent_key.ts";
import { atLevel, needsQuorum, requiredResponses, strictLevel } from "../coordinator/levels.ts";
import type { ExecuteOptions, WriteAck, WriteOperation } from "../coordinator/operation.ts";
import { countAcks, replicateToQuorum } from "../coordinator/quorum/write.ts";
import { findCurrent } from "../coordinator/read.ts";
import { toClientEntry } from "../replica/replica.ts";
import { reportsWrite } from "./evaluate.ts";
import { toUpdateRequest } from "./operations.ts";
import { keyedCopyOf } from "./recorded_response.ts";
import type { UpdateQueue } from "./update_queue.ts";

type UpdateContext = NodeContext & { updates: UpdateQueue };
type UpdateOptions = ExecuteOptions & { signal: AbortSignal };
type Result = PromiseSettledResult<unknown>;
type Apply = (operation: WriteOperation, position: number, signal: AbortSignal) => Promise<Result>;

/** Applies a run of updates of one key, in order and each at most once. They share rounds. */
export async function update(
  context: UpdateContext,
  key: string,
  run: readonly WriteOperation[],
  options: UpdateOptions,
): Promise<Result[]> {
  const { map, placement, updates, events, overdueWrites } = context;
  const { w, maxValueBytes = Infinity, request: clientRequest } = options;
  const isLevelOne = w !== undefined && !needsQuorum(w);
  const level = isLevelOne ? "quorum" : strictLevel(w);
  const hasKeys = run.some((operation) => operation.op !== "modify" && operation.idempotencyKey);
  const arrivalTime = hasKeys ? map.clock.now() - (clientRequest?.elapsedMs ?? 0) : 0;
  const required = await awaitReplicas(context, key, level, options.signal);

  // A round commits only to a majority, because updates of all consistency levels share it. If `w`
  // requires more replicas, send the committed entry again and wait for that many. Updates from the
  // same round share that write.
  const confirmations = new Map<Entry, ReturnType<typeof replicateToQuorum>>();
  const confirm = async (committed: Entry) => {
    const acks =
      confirmations.get(committed) ??
      replicateToQuorum(context, committed, atLevel(level, options.signal));
    confirmations.set(committed, acks);
    return countAcks(key, await acks, required);
  };

  const guard = overdueWrites.guardFor(key, clientRequest, "update");
  const apply: Apply = async (operation, position, signal) => {
    const request = toUpdateRequest(operation, maxValueBytes);
    request.guard = guard;
    request.copy = keyedCopyOf(operation, {
      attempt: clientRequest?.attempt,
      arrivalTime,
      isFollowed: position < run.length - 1 || options.isFollowed === true,
    });
    // Allow a short-lived tombstone only for an increment at `w=one`, since rate limiters create
    // many such keys. Any other key may be a lock, whose fencing token could go down if its newest
    // tombstone were purged while an absent replica kept an older one.
    request.mayLeaveShortTombstone = operation.op === "increment" && isLevelOne;

    const result = await updates.submit(request, { signal, clientRequest });
    const { status, outcome, entry } = result;
    if (status === "refused") {
      const reason = (outcome as PromiseRejectedResult).reason as DndError;
      if (reason.code !== "outdated") {
        events.emit("overdueWrite");
      }
      throw reason;
    }
    if (status === "repeated" && clientRequest?.attempt === undefined) {
      events.emit("repeat", 1);
    }

    // An update that changed nothing, such as the delete of an absent key, has no write to confirm.
    const isConfirmed = !reportsWrite(result) || result.acked >= required;
    const acked = isConfirmed ? Math.max(result.acked, required) : await confirm(result.committed);

    if (outcome.status === "rejected" || operation.op === "modify") {
      return outcome;
    }
    const replicas = placement.preferenceList(partitionOf(key)).length;
    const existed = outcome.value === true;
    const ack: WriteAck = { entry: toClientEntry(entry), existed, acked, required, replicas };
    return { status: "fulfilled", value: ack };
  };

  return applyUntilFailure(run, apply, options.signal);
}

/** Waits until a round may begin, and returns how many replicas must store its result. */
async function awaitReplicas(
  context: NodeContext,
  key: string,
  level: ConsistencyLevel,
  signal: AbortSignal,
): Promise<number> {
  const { map, placement } = context;
  const required = requiredResponses(placement, level, partitionOf(key));
  const majority = requiredResponses(placement, "quorum", partitionOf(key));

  if (required > majority || map.clock.isAlone) {
    // Query the replicas first, so that the update fails without any effect if too few are up.
    await findCurrent(context, key, atLevel(level, signal));
    // Wait for a peer's time. Ballots and TTLs depend on the clock, and this node's may be wrong.
    await awaitSecondClock(context, signal);
  }
  return required;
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
  if (run.length === 1 || signal.aborted) {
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
