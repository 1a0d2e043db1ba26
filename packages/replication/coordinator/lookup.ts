// The first step of a read and of a write: finds the newest record of a key. It asks as many
// replicas as the level requires, turns to the fallbacks if none is in sync, and gets the value.
import { DndError } from "@dnd/api";
import { ask, deliver, performance, type Recipient, sleep } from "@dnd/async";
import { compareVersions, hasValue, isLive } from "@dnd/store/replica";
import type { NodeContext, Replica } from "../context.ts";
import { MIN_PAUSE_MS } from "../link/pause_detector.ts";
import type { KeyRecord, ReadResponse } from "../replica/replica.ts";
import { exchange } from "./exchange/exchange.ts";
import { type Consistency, needsQuorum, requiredResponses } from "./exchange/levels.ts";
import { countInSync, type Outcome } from "./exchange/outcome.ts";
import { lookUpFallbacks } from "./fallbacks.ts";
import { KeyRead, type LookupDetail, newestResponse } from "./key_read.ts";
import { askOne } from "./one.ts";

const CLOCK_POLL_INTERVAL_MS = 20;

/** The newest record of a key on the replicas that have answered. */
export interface Found {
  /** It may be a tombstone, or have expired. Undefined if none of them has a record. */
  record: KeyRecord | undefined;
  /** Whether they are a quorum, so that the record includes every write that a quorum has. */
  isFromQuorum: boolean;
  /** Whether a quorum was wanted, and no majority could answer. */
  isDegraded: boolean;
  responses: readonly ReadResponse[];
}

type Answers = Pick<
  Outcome<ReadResponse>,
  "responses" | "required" | "reachedQuorum" | "isAccepted" | "shortfall"
>;

/**
 * Finds the newest record of a key, and repairs nothing.
 *
 * @throws {DndError} `quorum-unavailable`, `not-ready` or `timeout`
 */
export function lookUp(
  context: NodeContext,
  key: string,
  detail: LookupDetail,
  consistency: Consistency,
): Promise<Found> {
  const keyRead = new KeyRead(context, key, detail, consistency);
  return keyRead.isForWrite ? findVersion(context, keyRead) : findRecord(context, keyRead);
}

/** Finds the version that a write must supersede. */
async function findVersion(context: NodeContext, keyRead: KeyRead): Promise<Found> {
  const startedAt = performance.now();
  let found = toFound(keyRead, await askReplicas(context, keyRead));
  // Ask again if the responses may predate a pause of this process. The write may be overdue, and
  // must see what was written meanwhile (gate/overdue_writes.ts).
  const wasSlow = performance.now() - startedAt >= MIN_PAUSE_MS;
  if (wasSlow && context.pauses.pausedSince(startedAt) !== undefined) {
    found = toFound(keyRead, await askReplicas(context, keyRead));
  }

  if (!found.responses.some(isInSync)) {
    found.responses = [...found.responses, ...(await lookUpFallbacks(context, keyRead))];
  }
  found.record = newestResponse(context, found.responses).record;
  if (found.record === undefined && found.isFromQuorum && context.map.clock.isAlone) {
    await awaitSecondClock(context, keyRead.signal);
  }
  return found;
}

/**
 * Finds the newest record with the detail that a read needs.
 *
 * @param refusedVersion leaves out the replicas that have a value with at least this version
 */
export async function findRecord(
  context: NodeContext,
  keyRead: KeyRead,
  refusedVersion?: string,
): Promise<Found> {
  while (true) {
    const found = toFound(keyRead, await askReplicas(context, keyRead, refusedVersion));
    if (!found.responses.some(isInSync)) {
      found.responses = [...found.responses, ...(await lookUpFallbacks(context, keyRead))];
      checkFallbacks(context, keyRead, found.responses);
    }

    const { record: newest, memberId } = newestResponse(context, found.responses);
    found.record = newest && (keyRead.answerFrom(newest) ?? (await keyRead.load(newest, memberId)));
    if (newest === undefined || found.record !== undefined) {
      return found;
    }
  }
}

function askReplicas(
  context: NodeContext,
  keyRead: KeyRead,
  refusedVersion?: string,
): Promise<Answers> {
  const { key, partition, consistency } = keyRead;
  if (!needsQuorum(consistency.level)) {
    return askOne(context, keyRead).then((responses) => {
      return { responses, required: 1, reachedQuorum: false, isAccepted: true, shortfall: "" };
    });
  }

  // Ask one replica for the value: the local one if it is in sync, or else the first one called.
  // The others only compare their versions, so that equal values do not cross the network.
  let hasSupplier = context.placement.states.isInSync(partition);
  function send(replica: Replica, to: Recipient<ReadResponse>): void {
    if (hasSupplier) {
      keyRead.compare(replica, to);
    } else {
      hasSupplier = true;
      keyRead.ask(replica, to);
    }
  }

  const ignoresIntents = keyRead.isForWrite || consistency.ignoresIntents === true;
  return exchange<ReadResponse>(context, consistency, {
    kind: "query",
    partition,
    required: requiredResponses(context.placement, consistency.level, partition),
    send:
      refusedVersion === undefined
        ? send
        : (replica, to) =>
            deliver(
              requireOlder(
                ask((own) => send(replica, own)),
                refusedVersion,
              ),
              to,
            ),
    isHedged: true,
    alsoAwaits: undefined,
    awaitsIntentOn: ignoresIntents ? undefined : key,
  });
}

/** @throws {DndError} `quorum-unavailable` */
function toFound({ key, consistency }: KeyRead, answers: Answers): Found {
  const { responses, required, reachedQuorum, isAccepted, shortfall } = answers;
  if (!isAccepted) {
    const reason = `${countInSync(responses)} of ${required} required replicas responded`;
    const message = `No quorum for ${JSON.stringify(key)}: ${reason} (${shortfall})`;
    throw new DndError("quorum-unavailable", message);
  }
  const isDegraded = !reachedQuorum && needsQuorum(consistency.level);
  return { record: undefined, isFromQuorum: reachedQuorum, isDegraded, responses };
}

async function requireOlder(lookup: Promise<ReadResponse>, version: string): Promise<ReadResponse> {
  const response = await lookup;
  const { record } = response;
  if (record !== undefined && hasValue(record) && compareVersions(record.version, version) >= 0) {
    throw new DndError("storage-full", "has a value for which the other disks are too full");
  }
  return response;
}

/** Waits until this node knows the time of a peer, unless none is alive. See absent_key.ts. */
export async function awaitSecondClock(
  { map, placement }: NodeContext,
  signal: AbortSignal,
): Promise<void> {
  while (map.clock.isAlone && placement.livePeers.length > 0 && !signal.aborted) {
    await sleep(CLOCK_POLL_INTERVAL_MS);
  }
}

/**
 * A fallback, or a replica that is out of sync, can supply a value, but cannot confirm that a key
 * is absent.
 *
 * @throws {DndError} `not-ready` unless the newest record is a live value
 */
function checkFallbacks(
  context: NodeContext,
  { key, partition }: KeyRead,
  responses: readonly ReadResponse[],
): void {
  const { map, placement } = context;
  if (responses.some(isInSync)) {
    // The local replica is in sync, and was only slow.
    return;
  }

  // Use the record of a damaged replica only beside a peer's, if it has one. Damage can expose an
  // overwritten value, which only a comparison would detect.
  const isUnchecked =
    responses.every(({ memberId }) => memberId === placement.self.id) &&
    placement.states.isDamaged(partition) &&
    placement.routingTable.replicasOf(partition).length > 1;
  if (isUnchecked || !isLive(newestResponse(context, responses).record, map.clock.now())) {
    const reason = `no in-sync replica of partition ${partition} is reachable`;
    throw new DndError("not-ready", `Cannot read ${JSON.stringify(key)}: ${reason}`);
  }
}

function isInSync(response: ReadResponse): boolean {
  return response.isInSync;
}
