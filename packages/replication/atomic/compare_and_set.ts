// Change functions at the level `one`. The key's primary replica orders the updates (see
// forward.ts), but cannot run a function of another node. The coordinator therefore reads the key,
// applies a whole batch of changes, and has the primary store the result unless the key has been
// written since. In that case it starts again. Only nodes compete, however many their clients,
// and the primary lets them take turns (see reservations.ts).
import { DndError } from "@dnd/api";
import { sleep } from "@dnd/async";
import { type Entry, ModifyStatus } from "@dnd/protocol";
import { isLive, stateForUpdate, withoutBallot } from "@dnd/store/replica";
import type { NodeContext } from "../context.ts";
import { newestRecord, queryOne } from "../coordinator/read.ts";
import { MAX_MESSAGE_BYTES } from "../rpc/transport.ts";
import { type ChangeRequest, liveValueOf, runChange, toModification } from "./change.ts";
import { type Command, isApplied, markProposed } from "./evaluate.ts";
import { describeFailure, forwardToPrimary, toError } from "./forward.ts";
import { findNewestKnown } from "./newest_known.ts";
import type { OperationResult, Request } from "./operations.ts";

/** A primary on this node refuses an attempt without any I/O, so retries need a pause. */
const RETRY_DELAY_MS = 1;

/**
 * Applies changes to a key, in order and atomically.
 *
 * @throws {DndError} A change may then have taken effect if, and only if, it is `wasProposed`.
 */
export async function compareAndSet(
  context: NodeContext,
  key: string,
  commands: readonly Command<ChangeRequest>[],
  signal: AbortSignal,
): Promise<OperationResult[]> {
  const { clock } = context.map;
  const startedAt = performance.now();

  while (!signal.aborted) {
    const newestKnown = await findNewest(context, key, signal);
    const now = Math.floor(clock.now());
    const { results, request } = fold(key, stateForUpdate(newestKnown, clock), commands, now);
    if (request === undefined) {
      return results;
    }

    // The change of a client that has given up must not be sent again after its next write.
    const included = commands.filter((_, position) => isApplied(results[position]));
    const isObsolete = () => included.some((command) => command.signal.aborted);

    const waitedMs = Math.ceil(performance.now() - startedAt);
    markProposed(commands, results);
    try {
      const result = await forwardToPrimary(
        context,
        { ...request, newestKnown, waitedMs },
        { signal, isObsolete },
      );
      if (isApplied(result)) {
        return results;
      }
      if (result.status !== ModifyStatus.preconditionFailed) {
        throw toError(request, result);
      }
    } catch (error) {
      if (error instanceof DndError && error.outcome === "not-applied") {
        included.forEach((command) => (command.wasProposed = false));
      }
      throw error;
    }
    included.forEach((command) => (command.wasProposed = false));
    await sleep(RETRY_DELAY_MS);
  }

  throw new DndError("timeout", describeFailure({ key }, "timed out competing with other updates"));
}

/** @throws {DndError} `not-ready` if no value is found, and no in-sync replica can confirm that */
async function findNewest(
  context: NodeContext,
  key: string,
  signal: AbortSignal,
): Promise<Entry | undefined> {
  const known = await findNewestKnown(context, key, signal);
  if (isLive(known, context.map.clock.now())) {
    return known;
  }

  const { record, isInSync } = await queryOne(context, key, "entry", { signal });
  if (!isInSync) {
    throw toError({ key }, { status: ModifyStatus.notReplica });
  }
  return newestRecord([{ record: known }, { record }]);
}

/** Runs the changes one after the other, and returns the conditional write of their sum, if any. */
function fold(
  key: string,
  state: Entry | undefined,
  commands: readonly Command<ChangeRequest>[],
  now: number,
): { results: OperationResult[]; request?: Request } {
  const initial = liveValueOf(state);
  let current = initial;
  let bytes = 0;

  const results = commands.map(({ request, signal }): OperationResult => {
    if (signal.aborted || bytes > MAX_MESSAGE_BYTES) {
      return { status: ModifyStatus.deferred };
    }

    const { outcome, next } = runChange(request, current, now);
    if (next === undefined) {
      return { outcome };
    }
    current = next ?? undefined;
    bytes += next?.value.length ?? 0;
    return { status: ModifyStatus.applied, outcome };
  });
  if (current === initial) {
    return { results };
  }

  const { ttlMs, ...replace } = toModification(current ?? null, initial, now);
  const precondition =
    state?.value === undefined ? { ifNoneMatch: "*" } : { ifMatch: withoutBallot(state.version) };
  return { results, request: { key, replace, ttlMs, requestedAt: now, ...precondition } };
}
