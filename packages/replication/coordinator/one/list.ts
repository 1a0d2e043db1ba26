// Listing keys in order, at `r=one`. Keys are partitioned by hash, so every page needs every
// partition. The coordinator starts with its own replicas, and asks the fewest peers for the rest.
import { DndError, hasCode } from "@dnd/api";
import { resultWithin } from "@dnd/async";
import { type ListedEntry, PARTITION_COUNT, partitionOf } from "@dnd/protocol";
import { compareKeys } from "@dnd/store/replica";
import { type NodeContext, replicaOf } from "../../context.ts";
import { displayName, type Peer } from "../../peer.ts";
import { gatherResponses } from "../../peers/gather_responses.ts";
import { ALL_PARTITIONS, PartitionSet } from "../../placement/partition_set.ts";
import {
  listLocal,
  type ListRequest,
  type ListResult,
  lowerCursor,
  type PartialList,
} from "../../replica/list_page.ts";
import { MAX_MESSAGE_BYTES } from "../../rpc/transport.ts";
import { LIST_HEDGE_DELAY_MS, listQuorum, listRemote } from "../quorum/list.ts";
import { mayAnswer, MIN_LAGGING_REPLICAS } from "./lagging.ts";

/**
 * Lists one page of the cluster's keys.
 *
 * @throws {DndError} `not-ready` if some partition has no reachable in-sync replica
 */
export async function list(
  context: NodeContext,
  request: ListRequest,
  signal: AbortSignal,
): Promise<ListResult> {
  const { placement } = context;
  const entries: ListedEntry[] = [];
  let uncovered = ALL_PARTITIONS;
  // The merged page is complete only up to the lowest cursor of its parts.
  let upTo: string | undefined;

  const merge = (part: PartialList) => {
    // Skip partitions that are already covered, or hedged requests would list their keys twice.
    const needed = PartitionSet.of(uncovered);
    entries.push(...part.entries.filter(({ key }) => needed.has(partitionOf(key))));
    uncovered = uncovered.filter((partition) => !part.covered.has(partition));
    upTo = lowerCursor(upTo, part.nextCursor);
  };

  merge(
    await listLocal(
      context,
      shareOf(request, placement.states.caughtUp.size),
      PartitionSet.of(uncovered),
    ),
  );

  const failures = new Map<Peer, Error>();
  const isCovered = () => uncovered.length === 0;
  const ask = async (peer: Peer, onProgress: () => void) => {
    try {
      const part = { ...shareOf(request, uncovered.length), upTo };
      merge(await listRemote(context, peer, part, PartitionSet.of(uncovered), { onProgress }));
    } catch (error) {
      failures.set(peer, error as Error);
    }
  };

  const candidates = new Set(placement.livePeers);
  const requests: Promise<void>[] = [];
  while (!isCovered()) {
    const peer = bestPeerFor(context, uncovered, candidates);
    if (peer === undefined) {
      await gatherResponses(requests, { isSufficient: isCovered });
      break;
    }
    candidates.delete(peer);
    signal.throwIfAborted();

    // Move on to the next peer once this one has finished, or has been silent for the hedge delay.
    // Hedging while its page is still arriving would transfer the same values twice.
    let isArriving = false;
    const merged = ask(peer, () => (isArriving = true));
    const ended = merged.then(() => true);
    requests.push(merged);
    while ((await resultWithin(ended, LIST_HEDGE_DELAY_MS)) === undefined && isArriving) {
      isArriving = false;
    }
  }

  if (uncovered.length > 0) {
    // No caught-up replica has listed these partitions, so ask a quorum of lagging ones. Fail at
    // once if that quorum would need a silent replica.
    if (!uncovered.every((partition) => mayHaveQuorum(context, partition))) {
      throw unreachableError(uncovered, failures);
    }

    const covered = PartitionSet.of(uncovered);
    const quorumRequest = { ...request, upTo, r: MIN_LAGGING_REPLICAS, repairsDeletes: false };
    try {
      merge({ ...(await listQuorum(context, quorumRequest, signal, covered)), covered });
    } catch (error) {
      throw hasCode(error, "quorum-unavailable")
        ? unreachableError(uncovered, failures, error)
        : error;
    }
  }
  return toPage(entries, upTo, request.limit);
}

/** Whether a partition's responsive replicas could answer together, if all of them are in sync. */
function mayHaveQuorum(context: NodeContext, partition: number): boolean {
  const replicaIds = context.placement.routingTable.replicasOf(partition);
  const assignedCount = context.placement.preferenceList(partition).length;
  const responsive = replicaIds.filter((id) => replicaOf(context, id)?.isResponsive === true);
  const possiblyInSync = Math.max(replicaIds.length, assignedCount);
  return (
    assignedCount >= MIN_LAGGING_REPLICAS &&
    mayAnswer({ inSync: responsive.length, possiblyInSync })
  );
}

/**
 * Scales `maxBytes` to the share of the partitions that one member lists. Each member could
 * otherwise return a full page.
 */
function shareOf(request: ListRequest, partitionCount: number): ListRequest {
  const { maxBytes = MAX_MESSAGE_BYTES } = request;
  return { ...request, maxBytes: Math.ceil((maxBytes * partitionCount) / PARTITION_COUNT) };
}

function unreachableError(
  partitions: readonly number[],
  failures: ReadonlyMap<Peer, Error>,
  cause?: unknown,
): DndError {
  const count = `${partitions.length} of ${PARTITION_COUNT} partitions`;
  const reasons = [...failures].map(([peer, { message }]) => `${displayName(peer)}: ${message}`);
  const details = reasons.length === 0 ? "" : ` (${reasons.join("; ")})`;
  return new DndError("not-ready", `Cannot list: ${count} have no reachable replica${details}`, {
    cause,
  });
}

/** Chooses the peer that has most of the partitions. Slow and then silent peers come last. */
function bestPeerFor(
  context: NodeContext,
  partitions: readonly number[],
  candidates: ReadonlySet<Peer>,
): Peer | undefined {
  let best: { peer: Peer; score: number } | undefined;
  for (const peer of candidates) {
    const registered = context.placement.routingTable.partitionsOf(peer.id);
    const coverage = partitions.filter((partition) => registered.has(partition)).length;
    const { isResponsive, health } = context.rpc.to(peer);
    const scoreIfResponsive = health === "slow" ? -1 : coverage;
    const score = isResponsive && peer.isStalled !== true ? scoreIfResponsive : -2;
    if (best === undefined || score > best.score) {
      best = { peer, score };
    }
  }
  return best?.peer;
}

function toPage(
  entries: readonly ListedEntry[],
  upTo: string | undefined,
  limit: number,
): ListResult {
  const sorted = entries
    .filter(({ key }) => upTo === undefined || compareKeys(key, upTo) <= 0)
    .sort((a, b) => compareKeys(a.key, b.key));
  if (sorted.length <= limit) {
    return { entries: sorted, nextCursor: upTo };
  }

  const page = sorted.slice(0, limit);
  return { entries: page, nextCursor: page.at(-1)?.key };
}
