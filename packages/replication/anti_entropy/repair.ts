// The last step of an anti-entropy session: compares the versions in the buckets that differ, and
// moves the newer entries in both directions.
//
// Each page is repaired before the next is requested, so a session that fails keeps its progress.
// Only values are read by key. Tombstones come straight from the scans.
import { hasCode } from "@dnd/api";
import { SLICE_ENTRIES } from "@dnd/async";
import {
  bucketOf,
  type Entry,
  type EntryHeader,
  type KeyVersion,
  partitionOf,
  type RpcResponse,
} from "@dnd/protocol";
import {
  assertInvariant,
  compareVersions,
  diskFullError,
  hasValue,
  isCounted,
  tombstoneOf,
} from "@dnd/store/replica";
import { transferValues, type ValueTransfer } from "../hints/value_transfer.ts";
import { displayName } from "../peer.ts";
import { countFitting, headerBytes } from "../replica/message_size.ts";
import { readBatch, withHandoffGrace } from "../replica/read.ts";
import { trackSuspects } from "../replica/suspect_values.ts";
import { isAfter, MIN_VERSIONS_PER_PAGE, scanBuckets, takePage } from "../replica/version_pages.ts";
import { mergeWhatFits } from "../replica/write.ts";
import {
  BACKGROUND_MESSAGE_BYTES,
  MAX_BUCKETS_PER_PAGE,
  MAX_MESSAGE_ENTRIES,
} from "../rpc/transport.ts";
import { callPeer, paced, type Session, shouldPull } from "./session.ts";

/** The range of one page of versions. */
interface Page {
  buckets: number[];
  after?: string;
}

/** Repairs buckets, which must be in ascending order. */
export async function repairBuckets(session: Session, buckets: number[]): Promise<void> {
  assertInvariant(
    buckets.every((bucket, index) => bucket > (buckets[index - 1] ?? -1)),
    "a cursor pages through the buckets in ascending order",
  );
  for (const chunk of chunksOf(buckets, MAX_BUCKETS_PER_PAGE)) {
    await repairInPages(session, chunk);
  }
}

/** Pages through the peer's versions in ascending buckets, and repairs each page. */
async function repairInPages(session: Session, buckets: number[]): Promise<void> {
  const { peer, priority } = session;
  let request: Page = { buckets };

  while (true) {
    const response = await callPeer(session, "ListVersions", { priority, ...request });
    const { nextCursor } = response;
    await repairPage(session, request, response);
    if (nextCursor === undefined) {
      return;
    }

    if (request.after !== undefined && !isAfter(nextCursor, request.after)) {
      throw new Error(`${displayName(peer)} returned a page of versions that makes no progress`);
    }
    const cursorBucket = bucketOf(nextCursor);
    request = { buckets: buckets.filter((bucket) => bucket >= cursorBucket), after: nextCursor };
  }
}

/** Compares a page of the peer's versions with the same range of the local ones. */
async function repairPage(
  session: Session,
  request: Page,
  response: RpcResponse<"ListVersions">,
): Promise<void> {
  const { map, inbound, outcomeOf } = session;
  const { versions, tombstones } = response;
  const newerOnPeer = new Map(
    [...versions, ...tombstones].map(({ key, version }) => [key, version]),
  );
  const scan = scanBuckets(map, request.buckets, {
    after: request.after,
    upTo: response.nextCursor,
  });

  // Push newer entries after each local page. This node may have far more keys in the range than
  // the peer, too many to collect in memory.
  let headers: EntryHeader[];
  do {
    headers = await paced(session, () => takePage(scan));
    const newerHere: EntryHeader[] = [];
    for (const header of headers) {
      const { key, version } = header;
      const order = compareVersions(version, newerOnPeer.get(key) ?? "");
      if (order >= 0) {
        newerOnPeer.delete(key);
      }
      if (order > 0 && outcomeOf(partitionOf(key)).isPeerInSync) {
        newerHere.push(header);
      }
    }
    await push(session, newerHere);
  } while (headers.length >= MIN_VERSIONS_PER_PAGE);

  const isWanted = ({ key }: { key: string }) =>
    newerOnPeer.has(key) && shouldPull(session, partitionOf(key));
  for (const slice of chunksOf(tombstones.filter(isWanted), MAX_MESSAGE_ENTRIES)) {
    await storePulled(session, slice);
  }
  await moveValues(session, versions.filter(isWanted), {
    offer: (offered) => inbound.offer(offered),
    send: (keys) => pullValues(session, keys).finally(() => inbound.release(keys)),
  });
}

async function moveValues(
  session: Session,
  values: KeyVersion[],
  { offer, send }: Pick<ValueTransfer, "offer" | "send">,
): Promise<void> {
  // Offer the values first, so that none is transferred by two senders at once. Skip the offer in a
  // drain or a shutdown, which cannot wait for another sender to finish.
  const canWait = session.priority === "paced";
  const transfer = { send, signal: session.signal, ...(canWait && { offer }) };
  const claimed = await transferValues(values, transfer);
  claimed.forEach(({ key }) => session.unfinished.add(partitionOf(key)));
}

export function* chunksOf<T>(items: T[], size: number): Generator<T[]> {
  for (let start = 0; start < items.length; start += size) {
    yield items.slice(start, start + size);
  }
}

async function pullValues(session: Session, keys: string[]): Promise<void> {
  const { peer, partitions } = session;
  const isMerged = (key: string) => partitions.get(partitionOf(key))?.mode === "merge";
  let remaining = keys;

  while (remaining.length > 0) {
    const { entries, remainingKeys, unreadableKeys } = await callPeer(session, "Read", {
      keys: remaining,
      priority: session.priority,
      allowUnreadable: true,
      salvagedPartitions: [...new Set(remaining.filter(isMerged).map(partitionOf))],
    });
    unreadableKeys.forEach((key) => leaveUnsettled(session, key));
    await storePulled(session, entries);
    if (remainingKeys.length >= remaining.length) {
      throw new Error(`${displayName(peer)} read none of ${remaining.length} requested keys`);
    }
    remaining = remainingKeys;
  }
}

async function storePulled(session: Session, entries: Entry[]): Promise<void> {
  const { stored, refused, unreadable } = await paced(session, () =>
    mergeWhatFits(session, entries),
  );
  if (refused.length > unreadable.length) {
    throw diskFullError();
  }
  unreadable.forEach(({ key }) => leaveUnsettled(session, key));
  recordRepair(session, "pulled", stored, stored.length);
}

async function push(session: Session, headers: EntryHeader[]): Promise<void> {
  const tombstones = headers
    .filter((header) => !hasValue(header))
    .map((header) => withHandoffGrace(session, tombstoneOf(header)));
  while (tombstones.length > 0) {
    const fitting = countFitting(tombstones, BACKGROUND_MESSAGE_BYTES, headerBytes);
    const slice = tombstones.splice(0, Math.min(fitting, MAX_MESSAGE_ENTRIES));
    await sendRepair(session, slice);
  }

  const isSuspect = trackSuspects(session);
  for (const slice of chunksOf(headers.filter(hasValue), SLICE_ENTRIES)) {
    const values: EntryHeader[] = [];
    for (const header of slice) {
      // Stop sending values once the peer's full disk has refused one. Suspect values still go to
      // `pushValues`, which quarantines them.
      if (session.isPeerFull && isCounted(header) && !isSuspect(header)) {
        session.outcomeOf(partitionOf(header.key)).status = "refused";
      } else if (yieldsToCatchUp(session, partitionOf(header.key))) {
        session.unfinished.add(partitionOf(header.key));
      } else {
        values.push(header);
      }
    }
    await moveValues(session, values, {
      offer: (offered) => callPeer(session, "Offer", offered),
      send: (keys) => pushValues(session, keys),
    });
  }
}

/**
 * Whether to postpone the push of a partition until this node has caught up on the others. A cycle
 * lasts as long as its slowest session, so pushing a peer's backlog over a narrow link would delay
 * this node's own readiness.
 */
function yieldsToCatchUp(session: Session, partition: number): boolean {
  const isCaughtUp = session.placement.states.stateOf(partition) === "caught-up";
  return session.shared?.isCatchingUp === true && isCaughtUp && shouldPull(session, partition);
}

async function pushValues(session: Session, keys: string[]): Promise<void> {
  let remaining = keys;

  while (remaining.length > 0) {
    const { entries, suspects, remainingKeys, unreadableKeys } = await paced(session, () =>
      readBatch(session, remaining, { allowUnreadable: true }),
    );
    remaining = remainingKeys;
    unreadableKeys.forEach((key) => leaveUnsettled(session, key));
    await quarantineSuspects(session, suspects);
    await sendRepair(session, entries);
  }
}

async function sendRepair(session: Session, entries: Entry[]): Promise<void> {
  const { priority } = session;
  try {
    const { storedCount } = await callPeer(session, "Repair", { update: { entries }, priority });
    recordRepair(session, "pushed", entries, storedCount);
  } catch (error) {
    // Leave all these partitions unsettled, and continue. The peer has stored the entries whose
    // keys it can read, and the next session's digests show which partitions still differ.
    if (hasCode(error, "storage-failed")) {
      entries.forEach(({ key }) => leaveUnsettled(session, key));
      return;
    }

    // Continue the session if the peer's disk is full. Otherwise a new node with a value that the
    // peer lacks could never finish its bootstrap from that peer.
    if (!hasCode(error, "storage-full")) {
      throw error;
    }
    session.isPeerFull = true;
    entries.forEach(({ key }) => (session.outcomeOf(partitionOf(key)).status = "refused"));
  }
}

/** Sets aside suspect values that the peer lacks, which shows that they were deleted. */
async function quarantineSuspects(session: Session, suspects: Entry[]): Promise<void> {
  suspects.forEach(({ key }) => session.suspected.add(partitionOf(key)));

  // Quarantine a value only if the peer is still in sync. A peer that has released the partition or
  // lost data during the session also lacks values that were never deleted.
  const deleted = suspects.filter(({ key }) => session.stillInSync.has(partitionOf(key)));
  if (deleted.length > 0) {
    await paced(session, () => session.quarantine.moveSuspects(deleted));
  }
}

function leaveUnsettled({ unreadable }: Session, key: string): void {
  unreadable.add(partitionOf(key));
}

/** Records that `count` of the entries have changed a store. */
function recordRepair(
  { outcomeOf, events }: Session,
  direction: "pulled" | "pushed",
  entries: Entry[],
  count: number,
): void {
  if (count === 0) {
    return;
  }

  for (const { key } of entries) {
    outcomeOf(partitionOf(key)).hasMovedEntries = true;
  }
  events.emit("entriesRepaired", { direction, count });
}
