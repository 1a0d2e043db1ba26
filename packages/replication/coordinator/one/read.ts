// A plain read (`r=one`) uses the local replica if it is caught up, and otherwise the first peer
// that is. lagging.ts has the rule for a partition without a caught-up replica.
import { type ConsistencyLevel, DndError } from "@dnd/api";
import { performance, resultWithin, sleep, withTimeout } from "@dnd/async";
import { partitionOf } from "@dnd/protocol";
import { isLive, supersedes } from "@dnd/store/replica";
import type { NodeContext } from "../../context.ts";
import type { Peer } from "../../peer.ts";
import { gatherResponses } from "../../peers/gather_responses.ts";
import { mayHaveData } from "../../replica/digests.ts";
import {
  type FoundRecord,
  type KeyRecord,
  type PlainResponse,
  type ReadResponse,
  trackCoverage,
} from "../../replica/replica.ts";
import { HEDGE_DELAY_MS, KeyRead, newestResponse } from "../key_read.ts";
import { needsQuorum } from "../levels.ts";
import { countReplicas } from "../quorum/tally.ts";
import { mayAnswer } from "./lagging.ts";

/**
 * While the local disk is stalled, the coordinator asks other replicas after this shorter delay.
 * Such a disk answers at once from the page cache or not at all, so a longer wait would be wasted.
 */
const STALLED_HEDGE_DELAY_MS = 10;

/** How long a write waits for any replica after a pause, which may have opened every circuit. */
const RECONNECT_TIMEOUT_MS = 3_000;
const RECONNECT_INTERVAL_MS = 25;

/** How long it waits for the other replicas once one has responded, or without a pause. */
const STRAGGLER_TIMEOUT_MS = 250;

interface PlainLookupOptions {
  signal: AbortSignal;
  /** Stop waiting for peers that have gone silent, and return what is known. Default: false. */
  isBestEffort?: boolean;
}

/** Whether a read would be answered from the local cache, without a disk or a peer. */
export function isCached(
  { map, placement }: NodeContext,
  key: string,
  r: ConsistencyLevel = "one",
): boolean {
  if (needsQuorum(r)) {
    return false;
  }
  const caughtUp = trackCoverage(placement, { requireCaughtUp: true })();
  return caughtUp.has(partitionOf(key)) && map.reader.isCached(key);
}

/** Returns a key's record. Only a live value is accepted from a single lagging replica. */
export async function readPlain(
  context: NodeContext,
  keyRead: KeyRead,
  signal: AbortSignal,
): Promise<KeyRecord | undefined> {
  while (true) {
    const first = await lookUpOne(context, keyRead, { signal });
    const isDoubtful = !first.isCaughtUp && !isLive(first.record, context.map.clock.now());
    const others = isDoubtful ? await lookUpLagging(context, keyRead, signal) : [];

    const { record, memberId } = newestResponse(context, [first, ...others]);
    if (record === undefined) {
      return undefined;
    }
    const answer = keyRead.answerFrom(record) ?? (await keyRead.load(record, memberId, signal));
    if (answer !== undefined) {
      return answer;
    }
  }
}

/** Looks a key up on a quorum of lagging replicas, to confirm that it is absent. */
async function lookUpLagging(
  context: NodeContext,
  keyRead: KeyRead,
  signal: AbortSignal,
): Promise<ReadResponse[]> {
  const { placement, rpc } = context;
  const { key, partition } = keyRead;
  const responses = new Map<string, ReadResponse>();
  const hasQuorum = () =>
    mayAnswer(countReplicas(responses, placement.routingTable.replicasOf(partition)));
  const peers = placement.liveReplicas(partition).filter((peer) => rpc.to(peer).isResponsive);
  const requests = [placement.self, ...peers].map(async (member) => {
    const replica = placement.isPeer(member) ? rpc.to(member) : context.localReplica;
    responses.set(member.id, await keyRead.ask(replica, { signal }));
  });
  await gatherResponses(requests, { isSufficient: hasQuorum, signal });

  if (!hasQuorum()) {
    const reason = `no in-sync replica of partition ${partition} is reachable`;
    throw new DndError("not-ready", `Cannot read ${JSON.stringify(key)}: ${reason}`);
  }
  return [...responses.values()];
}

/** The first phase of a write at `w=one`: a best-effort lookup of the key's header. */
export function queryOne(
  context: NodeContext,
  key: string,
  signal: AbortSignal,
): Promise<FoundRecord> {
  return lookUpOne(context, new KeyRead(context, key, "header"), { signal, isBestEffort: true });
}

/**
 * Repeats the first phase of an overdue write on all responsive replicas, because the local one has
 * been out of touch for as long as the write. Returns the newest of their records and `known`.
 */
export async function queryEvery(
  { placement, rpc }: NodeContext,
  key: string,
  known: KeyRecord | undefined,
  options: { signal: AbortSignal; hasResumed: boolean; remainingMs: number },
): Promise<KeyRecord | undefined> {
  const { signal, hasResumed, remainingMs } = options;
  // Leave time for the write itself, which must succeed without any peer.
  const timeoutMs = hasResumed ? RECONNECT_TIMEOUT_MS : STRAGGLER_TIMEOUT_MS;
  let endsAt = performance.now() + Math.min(timeoutMs, remainingMs / 2);

  while (true) {
    const peers = placement.liveReplicas(partitionOf(key));
    const awaited = new Set(peers);
    const reads = peers.map(async (peer) => {
      const read = rpc.to(peer).read(key, "header", { signal });
      const response = await read.finally(() => awaited.delete(peer));
      endsAt = Math.min(endsAt, performance.now() + STRAGGLER_TIMEOUT_MS);
      return response;
    });
    const responses = await gatherResponses(reads, {
      isSufficient: () => false,
      shouldGiveUp: () => rpc.areAllUnresponsive([...awaited]) || performance.now() >= endsAt,
      signal,
    });

    const isDone = responses.length > 0 || peers.length === 0 || !hasResumed;
    if (isDone || performance.now() >= endsAt || signal.aborted) {
      return responses.reduce(
        (newest, { record }) => (record && supersedes(record, newest) ? record : newest),
        known,
      );
    }
    await sleep(RECONNECT_INTERVAL_MS, signal);
  }
}

/**
 * Finds a key's record in the cache, or else on the local disk, or else on the peers. The result is
 * caught up if any response was.
 */
async function lookUpOne(
  context: NodeContext,
  keyRead: KeyRead,
  options: PlainLookupOptions,
): Promise<PlainResponse> {
  const { map, placement } = context;
  const { key, detail, partition } = keyRead;
  // The replica must also be caught up after each read, which may detect corruption.
  const caughtUp = trackCoverage(placement, { requireCaughtUp: true });
  const wasCaughtUp = caughtUp().has(partition);

  const form = detail === "header" ? "header" : "entry";
  const cached = wasCaughtUp ? map.reader.peek(key, form) : undefined;
  if (cached !== undefined) {
    return { record: cached.record, memberId: placement.self.id, isCaughtUp: true };
  }

  const localRead = keyRead.ask(context.localReplica, { signal: options.signal });
  const hedgeDelayMs = map.writer.isStalled ? STALLED_HEDGE_DELAY_MS : HEDGE_DELAY_MS;
  const promptRead = resultWithin(localRead, hedgeDelayMs);
  const prompt = wasCaughtUp ? await promptRead : undefined;
  if (prompt !== undefined && caughtUp().has(partition)) {
    return { record: prompt.record, memberId: prompt.memberId, isCaughtUp: true };
  }

  const responses = await queryPeers(context, keyRead, options);

  // Wait for a slow disk only if no peer is caught up, or if this node may have a sloppy write that
  // it has not handed off yet.
  const needsDisk =
    !responses.some(isCaughtUp) ||
    (!wasCaughtUp && mayHaveData(map, partition) && !map.writer.isStalled);
  const local =
    (await promptRead) ?? (needsDisk ? await awaitDisk(localRead, options.signal) : undefined);

  const mayUseLocal =
    responses.length > 0 || options.isBestEffort === true || !needsComparison(context, partition);
  if (local !== undefined && mayUseLocal) {
    responses.push({ ...local, isCaughtUp: caughtUp().has(partition) });
  }
  return { ...newestResponse(context, responses), isCaughtUp: responses.some(isCaughtUp) };
}

function isCaughtUp(response: PlainResponse): boolean {
  return response.isCaughtUp;
}

/**
 * Whether the local record may only be used beside a peer's, because the replica is damaged and is
 * not the only one. Damage can expose an overwritten value, which only a comparison would detect.
 */
function needsComparison({ placement }: NodeContext, partition: number): boolean {
  return (
    placement.states.isDamaged(partition) && placement.routingTable.replicasOf(partition).length > 1
  );
}

/** Queries the preferred replica. If it is slow or lagging, queries the others as well. */
async function queryPeers(
  { placement, rpc, priority }: NodeContext,
  keyRead: KeyRead,
  { signal, isBestEffort = false }: PlainLookupOptions,
): Promise<PlainResponse[]> {
  const { partition } = keyRead;
  let isDecided = false;
  const isNeeded = () => !isDecided;
  const readFrom = async (peer: Peer) =>
    await keyRead.askPlain(rpc.to(peer), { signal, isNeeded, priority });
  const replicas = placement.liveReplicas(partition);
  const requests = new Map<string, Promise<PlainResponse>>();

  const preferred = rpc.preferredOf(replicas);
  if (preferred !== undefined) {
    const request = readFrom(preferred);
    const response = await resultWithin(request, HEDGE_DELAY_MS);
    if (response?.isCaughtUp === true) {
      return [response];
    }
    requests.set(preferred.id, request);
  }

  // Also ask the highest-ranked live peer. It may have accepted a sloppy write as a fallback while
  // the replicas were down.
  const fallback = placement.rankLiveMembers(partition).find((member) => placement.isPeer(member));
  const peers = fallback === undefined ? replicas : [...replicas, fallback];
  for (const peer of peers) {
    if (!requests.has(peer.id)) {
      requests.set(peer.id, readFrom(peer));
    }
  }

  const awaitedPeers = replicas.length > 0 ? replicas : peers;
  const responses = await gatherResponses([...requests.values()], {
    isSufficient: isCaughtUp,
    shouldGiveUp: isBestEffort ? () => rpc.areAllUnresponsive(awaitedPeers) : undefined,
    signal,
  });
  isDecided = true;
  return responses;
}

/** Waits for a read from the local disk, and fails with `timeout` if the signal aborts first. */
async function awaitDisk<T>(localRead: Promise<T>, signal: AbortSignal): Promise<T> {
  try {
    return await withTimeout(localRead, { signal });
  } catch (error) {
    if (signal.aborted && error === signal.reason) {
      throw new DndError("timeout", "Cannot read: timed out waiting for the local disk", {
        outcome: "not-applied",
      });
    }
    throw error;
  }
}
