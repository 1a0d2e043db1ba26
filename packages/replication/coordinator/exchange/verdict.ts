// What an exchange does next, as a pure function of its responses and of the state of links and
// disks. The consistency levels differ only here, and in how many replicas they require.
//
// A *strict* level waits while a quorum may still form: for a response, for a transfer, or to learn
// the state of a member. It fails once too many replicas are known to have failed.
//
// The default level, `prefer-quorum`, is a quorum operation for as long as a majority can answer.
// Otherwise it settles for the replicas that can, and is marked as *degraded*. A strict quorum
// would refuse writes when most nodes are gone, which is what Dynamo exists to avoid. Dynamo's
// sloppy quorum stays writable, but does not tell its client when it has become sloppy. Here, an
// answer without the mark has the guarantees of a strict quorum, because it is one.
import { hasQuorum, isQuorumLost, type Tally } from "./tally.ts";

/** `ask` contacts the replicas that have not been asked, or are due again, and then waits. */
export type Verdict = "done" | "ask" | "degrade" | "fail";

/** An exchange in progress. Members are named by their ids. */
export interface Situation extends Tally {
  readonly mayDegrade: boolean;
  /** Whether the request's deadline has passed, or the node is shutting down. */
  readonly isOutOfTime: boolean;
  /**
   * Whether the healthy replicas have had the time to respond. An earlier failure would name them
   * as missing, although their responses are on their way.
   */
  readonly mayGiveUp: boolean;
  /** Whether an assigned member that is not registered yet may be about to. */
  readonly awaitsRegistrations: boolean;
  /** Whether the latest attempt on a member has ended with an error. */
  hasRefused(id: string): boolean;
  /** Whether it is unreachable or its storage has failed, so that a strict level stops waiting. */
  hasFailed(id: string): boolean;
  /** Whether it may still respond, so that the default level goes on waiting. */
  isAvailable(id: string): boolean;
}

export function decide(situation: Situation): Verdict {
  if (hasQuorum(situation)) {
    return "done";
  }
  if (situation.isOutOfTime) {
    return "fail";
  }
  if (situation.mayDegrade) {
    return hasHeardAllAvailable(situation) ? "degrade" : "ask";
  }
  const isLost = situation.mayGiveUp && isQuorumLost(situation, (id) => situation.hasFailed(id));
  return isLost ? "fail" : "ask";
}

/** Whether waiting would yield neither a quorum nor the first response of an available replica. */
function hasHeardAllAvailable(situation: Situation): boolean {
  const { registered, required, isForOneKey } = situation;
  const isAwaited = (id: string) =>
    situation.responseOf(id) === undefined && situation.isAvailable(id);
  if (registered.some((id) => !situation.hasRefused(id) && isAwaited(id))) {
    return false;
  }

  // The other available replicas have refused for now, or are about to register for the partition.
  // Wait for them only if they could complete a quorum.
  const { assigned, awaitsRegistrations } = situation;
  const candidates = awaitsRegistrations ? [...registered, ...assigned] : registered;
  const awaited = candidates.filter(isAwaited);
  return !hasQuorum({
    registered: [...new Set([...registered, ...awaited])],
    assigned,
    required,
    isForOneKey,
    responseOf: (id) => (awaited.includes(id) ? { isInSync: true } : situation.responseOf(id)),
  });
}
