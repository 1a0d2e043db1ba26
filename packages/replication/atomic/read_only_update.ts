// An update that changes nothing, such as a refused `SET NX`, is only a read. A round would store a
// promise on every replica for it, and that promise would outbid the updates that do change the
// key: the clients that wait for a lock would keep its holder from releasing it.
//
// A batch therefore gets one chance to be a quorum read, before its first Prepare. It is then
// linearizable as any such read is, because the record that it reports is on a majority. Most
// updates do change their key and must not pay for that read, so the local replica has to predict
// it. A coordinator that is no replica relies on the caller's prediction.
//
// A read does not see proposals. It leaves an interrupted update pending, which a round would have
// finished. That is allowed, but a client could learn that a value is gone, and then see a pending
// renewal bring it back. The round therefore still runs where that is likely: if the value has
// expired, or if the local replica has such a proposal.
import type { Entry } from "@dnd/protocol";
import { type Clock, isLive, nextVersion, secondStamp } from "@dnd/store/replica";
import type { StrictReplicas } from "../coordinator/strict_replicas.ts";
import { isCovered, proposalIn, proposalKey } from "../paxos/registers.ts";
import { toEntry } from "../replica/replica.ts";
import {
  type Decided,
  evaluateAll,
  isApplied,
  likelyEffectOf,
  type PendingUpdate,
} from "./evaluate.ts";
import { KeyState } from "./key_state.ts";

/**
 * Decides commands without a write, or resolves to undefined if they need a round.
 *
 * @throws {DndError} as a quorum read. No command has then taken effect.
 */
export async function tryReadOnly(
  replicas: StrictReplicas,
  key: string,
  commands: readonly PendingUpdate[],
  clock: Clock,
): Promise<Decided | undefined> {
  const readQuorum = async () => {
    const { record } = await replicas.read(key, "value");
    return record && toEntry(record);
  };
  const local = await replicas.peek(key);
  if (local === undefined && commands.every(({ request }) => likelyEffectOf(request) === "read")) {
    // Without a local replica, this node cannot check for a pending proposal, so it answers only if
    // the value is live. Check that after the evaluation, during which the value may expire.
    const stored = await readQuorum();
    const unchanged = evaluateIfUnchanged(key, stored, commands, clock);
    return stored !== undefined && isLive(stored, clock.latest()) ? unchanged : undefined;
  }
  if (local === undefined || hasExpired(local.record, clock)) {
    return undefined;
  }
  const predicted = evaluateIfUnchanged(key, local.record, commands, clock);
  if (predicted === undefined || (await mayHaveOpenProposal(replicas, key, local.record))) {
    return undefined;
  }

  const record = await readQuorum();
  const isAsPredicted = record?.version === local.record?.version;
  const decided = isAsPredicted ? predicted : evaluateIfUnchanged(key, record, commands, clock);
  return hasExpired(record, clock) ? undefined : decided;
}

/** Evaluates commands on a record, or returns undefined if one of them would change it. */
function evaluateIfUnchanged(
  key: string,
  record: Entry | undefined,
  commands: readonly PendingUpdate[],
  clock: Clock,
): Decided | undefined {
  const states = statesOf([key], [record], clock);
  const results = evaluateAll(states, commands, { stopsAtChange: true });
  const committed = new Map([...states].map(([each, state]) => [each, state.finish()]));
  return results.some(isApplied)
    ? undefined
    : { committed, results, acked: 0, contendedKeys: new Set() };
}

/**
 * Returns states for an evaluation that stores nothing. Their ballots are made up, and not shown.
 */
export function statesOf(
  keys: readonly string[],
  records: readonly (Entry | undefined)[],
  clock: Clock,
): Map<string, KeyState> {
  return new Map(
    keys.map((key, position) => {
      const record = records[position];
      const ballot = nextVersion(clock.earliest(), secondStamp(record?.version ?? ""));
      return [key, new KeyState(key, record, { ballot, clock })];
    }),
  );
}

/** Whether a record is a value that may have expired by now, or the tombstone of one. */
function hasExpired(record: Entry | undefined, clock: Clock): boolean {
  return record?.expiresAt !== undefined && !isLive(record, clock.latest());
}

/** Whether the local replica has an uncommitted proposal, or cannot be checked for one. */
async function mayHaveOpenProposal(
  replicas: StrictReplicas,
  key: string,
  committed: Entry | undefined,
): Promise<boolean> {
  const register = await replicas.peek(proposalKey(key));
  if (register === undefined) {
    return true;
  }
  const proposed = register.record && proposalIn(register.record).entry;
  return proposed !== undefined && !isCovered(proposed, committed);
}
