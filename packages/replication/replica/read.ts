import { DndError } from "@dnd/api";
import {
  type Entry,
  type Messages,
  partitionOf,
  type RpcRequest,
  type RpcResponse,
} from "@dnd/protocol";
import {
  applyExpiry,
  headerOf,
  isDueForGc,
  restartGraceIfLate,
  tombstoneOf,
} from "@dnd/store/replica";
import { PartitionSet } from "../placement/partition_set.ts";
import { MAX_MESSAGE_BYTES, MAX_MESSAGE_ENTRIES } from "../rpc/transport.ts";
import { lookUp, typedHeaderOf } from "./lookup.ts";
import {
  type KeyRecord,
  omitsValue,
  purgeHorizonOf,
  type ReplicaContext,
  replicaStatus,
  trackCoverage,
} from "./replica.ts";
import { trackSuspects } from "./suspect_values.ts";

/** A `Copy` page is full at either size. One page of the store's scan normally suffices. */
const MIN_COPY_PAGE = { entries: 500, bytes: 256 * 1024 };

/** How many keys the first read covers. It is few, because their values may all be large. */
const INITIAL_CONCURRENCY = 4;
const MAX_CONCURRENCY = 64;

interface EntryPage {
  entries: Entry[];
  /** The values that are withheld from `entries`, because damage may have revealed them. */
  suspects: Entry[];
  /** The keys that did not fit. */
  remainingKeys: string[];
  /** The keys that could not be read. None of them is in `remainingKeys`. */
  unreadableKeys: string[];
}

/**
 * Reads the entries and tombstones of as many keys as are likely to fit into one RPC message, and
 * always of at least one. Keys that the store does not have are skipped.
 *
 * @throws {DndError} `storage-failed` if a key cannot be read, unless `allowUnreadable` is set
 */
export async function readBatch(
  context: Pick<ReplicaContext, "map" | "placement">,
  keys: readonly string[],
  { allowUnreadable }: { allowUnreadable?: boolean | undefined } = {},
): Promise<EntryPage> {
  const { map } = context;
  const isSuspect = trackSuspects(context);
  const limit = Math.min(keys.length, MAX_MESSAGE_ENTRIES);
  const entries: Entry[] = [];
  const unreadable = new Set<string>();
  const onUnreadable = allowUnreadable === true ? (key: string) => unreadable.add(key) : undefined;
  let keysRead = 0;
  let bytes = 0;
  let concurrency = INITIAL_CONCURRENCY;
  let expectedBytes = 1;

  const toPage = (): EntryPage => ({
    entries: entries.filter((entry) => !isSuspect(entry)),
    suspects: entries.filter(isSuspect),
    remainingKeys: keys.slice(keysRead).filter((key) => !unreadable.has(key)),
    unreadableKeys: [...unreadable],
  });

  while (keysRead < limit && concurrency > 0) {
    const chunk = keys.slice(keysRead, Math.min(keysRead + concurrency, limit));
    for (const entry of await map.reader.readAll(chunk, "entry", onUnreadable)) {
      const size = entry?.value?.length ?? 0;
      bytes += size;
      expectedBytes = Math.max(expectedBytes, size);
      if (bytes > MAX_MESSAGE_BYTES && entries.length > 0) {
        return toPage();
      }
      if (entry !== undefined) {
        entries.push(withHandoffGrace(context, entry));
      }
      keysRead++;
    }

    // Read only as many keys as are likely to fit, because the excess would be read in vain.
    // Estimate from the largest recent value: an average would be too low after many small ones.
    const expectedToFit = Math.floor((MAX_MESSAGE_BYTES - bytes) / expectedBytes);
    concurrency = Math.min(MAX_CONCURRENCY, expectedToFit);
    expectedBytes = Math.ceil(expectedBytes / 2);
  }
  return toPage();
}

/**
 * Restarts the grace of an old tombstone that this node has kept without being an in-sync replica.
 * The replicas may have made their repair passes without it, so the purge horizon could pass it
 * right after the handoff, which needs to reach only a majority of them.
 */
export function withHandoffGrace(
  context: Pick<ReplicaContext, "map" | "placement">,
  entry: Entry,
): Entry {
  if (context.placement.states.isInSync(partitionOf(entry.key))) {
    return entry;
  }

  const now = context.map.clock.earliest();
  const isPurged = isDueForGc(applyExpiry(entry, now), now, purgeHorizonOf(context));
  return isPurged ? entry : restartGraceIfLate(entry, now);
}

export async function handleRead(
  context: ReplicaContext,
  request: Messages["ReadRequest"],
): Promise<RpcResponse<"Read">> {
  const { map, placement } = context;
  const { keys, headerKeys, lookups } = request;
  const covered = trackCoverage(placement);
  const isSuspect = trackSuspects(context);
  const response: RpcResponse<"Read"> = {
    entries: [],
    headers: [],
    remainingKeys: [],
    unreadableKeys: [],
    absentKeys: [],
    pending: [],
  };
  const onUnreadable =
    request.allowUnreadable === true
      ? (key: string) => response.unreadableKeys.push(key)
      : undefined;

  // Read all requested headers without a size limit. They are small enough to always fit.
  const reads: Promise<(KeyRecord | undefined)[]>[] = [];
  if (headerKeys.length > 0) {
    reads.push(map.reader.readAll(headerKeys, "header", onUnreadable));
  }
  if (lookups.length > 0) {
    reads.push(lookUp(map.reader, lookups, onUnreadable));
  }
  if (keys.length > 0) {
    reads.push(addWholeEntries(context, request, response).then(() => []));
  }
  const [found = [], ...more] = await Promise.all(reads);
  for (const record of found.concat(...more)) {
    if (record === undefined || isSuspect(record)) {
      continue;
    }
    if (omitsValue(record)) {
      response.headers.push(record);
    } else if ("value" in record) {
      response.entries.push(withHandoffGrace(context, record));
    } else {
      response.headers.push(headerOf(withHandoffGrace(context, tombstoneOf(record))));
    }
  }

  const { intents } = context;
  const records = (response.entries as KeyRecord[]).concat(response.headers);
  const mayHaveIntents = records.filter(({ key }) => intents.mayHave(key)).map(({ key }) => key);
  if (mayHaveIntents.length > 0) {
    response.pending = await intents.findPending(mayHaveIntents, onUnreadable);
  }

  response.status = replicaStatus(placement, covered());
  response.absentKeys = unansweredKeys(request, response);
  return response;
}

/** Adds the `keys` of a request, which need whole entries for their values or content types. */
async function addWholeEntries(
  context: ReplicaContext,
  { keys, omitValues, allowUnreadable, salvagedPartitions }: Messages["ReadRequest"],
  response: RpcResponse<"Read">,
): Promise<void> {
  const { entries, suspects, remainingKeys, unreadableKeys } = await readBatch(context, keys, {
    allowUnreadable,
  });
  entries.push(...suspects.filter(({ key }) => salvagedPartitions.includes(partitionOf(key))));

  if (omitValues === true) {
    response.headers.push(...entries.map(typedHeaderOf));
  } else {
    response.entries.push(...entries);
  }
  response.remainingKeys = remainingKeys;
  response.unreadableKeys.push(...unreadableKeys);
}

/** Returns the requested keys that are in none of a response's lists. */
export function unansweredKeys(
  { keys = [], headerKeys = [], lookups = [] }: RpcRequest<"Read">,
  { entries, headers, remainingKeys, unreadableKeys, absentKeys }: RpcResponse<"Read">,
): string[] {
  const unanswered = new Set(headerKeys);
  keys.forEach((key) => unanswered.add(key));
  lookups.forEach(({ key = "" }) => unanswered.add(key));

  entries.forEach(({ key }) => unanswered.delete(key));
  headers.forEach(({ key }) => unanswered.delete(key));
  remainingKeys.concat(unreadableKeys, absentKeys).forEach((key) => unanswered.delete(key));
  return unanswered.size === 0 ? [] : [...unanswered];
}

/** The error for a key that a replica cannot read. It may reach peers, so it names no key. */
export function unreadableError(): DndError {
  return new DndError(
    "storage-failed",
    "A replica cannot read the key. Check its log and its disk",
  );
}

/**
 * Returns a page of a bulk copy: the wanted values among about 1 MiB of rows. A copy fetches one
 * page after another, so over a distant link smaller ones would make it much slower.
 */
export async function handleCopy(
  { map, placement }: ReplicaContext,
  { partitions, after }: Messages["CopyRequest"],
): Promise<RpcResponse<"Copy">> {
  const covered = trackCoverage(placement);
  const scanned: Entry[] = [];
  let nextCursor: string | undefined;

  // Set a cursor only on a full page, so that a partial page ends the copy. If only an empty page
  // ended it, one new key in each round trip would keep it going forever.
  for await (const page of map.reader.scanValues(after)) {
    scanned.push(...page);
    if (fillsCopyPage(scanned)) {
      nextCursor = scanned.at(-1)?.key;
      break;
    }
  }

  const wanted = PartitionSet.fromBytes(partitions).intersection(covered());
  const entries = scanned.filter(({ key }) => wanted.has(partitionOf(key)));
  return { entries, nextCursor, status: replicaStatus(placement, covered()) };
}

function fillsCopyPage(entries: readonly Entry[]): boolean {
  const bytes = entries.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0);
  return entries.length >= MIN_COPY_PAGE.entries || bytes >= MIN_COPY_PAGE.bytes;
}
