// Step 2 of a consensus round (see proposer.ts): from the current state of a key to the next.
import { type Entry, ModifyStatus } from "@dnd/protocol";
import {
  type Clock,
  createEntry,
  derivedVersion,
  isLive,
  stateForUpdate,
  versionTime,
  withBallot,
} from "@dnd/store/replica";
import { absentVersion } from "../coordinator/absent_key.ts";
import { MAX_MESSAGE_BYTES } from "../rpc/transport.ts";
import { type ChangeRequest, liveValueOf, runChange, toModification } from "./change.ts";
import { decide, type Decision, type OperationResult, type Request } from "./operations.ts";

/** A request in a batch for one key. */
export interface Command<R = Request | ChangeRequest> {
  readonly request: R;
  /** Aborts when the client stops waiting. */
  readonly signal: AbortSignal;
  /** Whether its effect has been sent, so that it may be applied even after a failure. */
  wasProposed: boolean;
}

export interface Evaluated {
  /** The state after the last command. Its version contains the ballot. */
  entry: Entry;
  /** One for each command. */
  results: OperationResult[];
}

/** Evaluates commands one after the other. Each that is applied gets a version of its own. */
export function evaluateAll(
  key: string,
  current: Entry | undefined,
  commands: readonly Command[],
  ballot: string,
  clock: Clock,
): Evaluated {
  const initial = current ?? { key, version: absentVersion(clock) };
  let entry = underBallot(initial, ballot);
  let bytes = 0;

  const results = commands.map(({ request, signal }): OperationResult => {
    // The state may include writes that the client has made since it gave up on this command.
    if (signal.aborted || bytes > MAX_MESSAGE_BYTES) {
      return { status: ModifyStatus.deferred };
    }

    // A change may see writes from after it was requested, so it gets the time of its evaluation.
    const requestedAt = "change" in request ? Math.floor(clock.latest()) : request.requestedAt;
    const state = stateForUpdate(entry, clock);
    const { result, modification, processedBytes } =
      "change" in request ? decideChange(request, state, requestedAt) : decide(request, state);
    bytes += processedBytes;
    if (modification === undefined) {
      return result;
    }

    const { value, contentType, ttlMs, keepTtl } = modification;
    const options = { ttlMs, keepTtl, replaces: state };
    entry = {
      ...createEntry({ key, value, contentType }, requestedAt, options),
      version: derivedVersion(clock.median(), entry.version),
    };
    return { status: result.status, existed: result.existed, outcome: result.outcome, entry };
  });
  return { entry, results };
}

export function isApplied(result: OperationResult | undefined): boolean {
  return result?.status === ModifyStatus.applied;
}

export function markProposed(commands: readonly Command[], results: Evaluated["results"]): void {
  for (const [position, command] of commands.entries()) {
    command.wasProposed ||= isApplied(results[position]);
  }
}

function decideChange(request: ChangeRequest, state: Entry | undefined, now: number): Decision {
  const current = liveValueOf(state);
  const { outcome, next } = runChange(request, current, now);
  if (next === undefined) {
    return { result: { outcome }, processedBytes: 0 };
  }
  return {
    result: { status: ModifyStatus.applied, outcome },
    modification: toModification(next, current, now),
    processedBytes: next?.value.length ?? 0,
  };
}

/**
 * Returns a state as it is proposed under a ballot. It must outlast the proposals that it
 * supersedes, so its tombstone gets a full grace period, and so does that of whatever replaces it.
 */
function underBallot(state: Entry, ballot: string): Entry {
  const ballotTime = Math.floor(versionTime(ballot));
  const receivedAt = isLive(state, ballotTime) ? undefined : ballotTime;
  return {
    ...state,
    version: withBallot(state.version, ballot),
    shortTombstone: false,
    receivedAt,
  };
}
