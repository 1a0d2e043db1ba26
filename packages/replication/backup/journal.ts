// A copy of a store can have part of a transaction: step 5 commits its keys one by one
// (paxos/transaction.ts), and they may be in the snapshots of different nodes, from different
// moments. A snapshot therefore comes with a *journal*, which has the recent decisions of the whole
// cluster. A restore completes the copies from it (roll_forward.ts).
//
// The journal is read after the copy, and a transaction is decided before any key shows it. So the
// journal has every transaction that this copy or an earlier one shows, except those whose records
// have been swept. These do no harm if they had ended before the first backup began, because the
// pulls (anti_entropy/backup_sync.ts) have then brought all their entries. Each page states until
// when transactions may be missing, so that a save or a restore can fail otherwise.
//
// A record that has shrunk is as good as swept, so a backup begins with a pin (paxos/shrinking.ts).
//
// For the same reason, a copy of all partitions leaves out the transactions that it knows to have
// ended before its pull. Its journal then grows with the duration of the backup, and no further.
import { type ConsistencyLevel, DndError } from "@dnd/api";
import { sleep } from "@dnd/async";
import type { Decision, JournalPage, Messages, RpcResponse } from "@dnd/protocol";
import type { NodeContext } from "../context.ts";
import { needsQuorum, requiredResponses } from "../coordinator/exchange/levels.ts";
import { StrictReplicas } from "../coordinator/strict_replicas.ts";
import { countReplicas, isQuorum } from "../coordinator/exchange/tally.ts";
import { BALLOT_LIFETIME_MS, proposalIn, proposalKey } from "../paxos/registers.ts";
import { gapLeftBy, PIN_MARGIN_MS } from "../paxos/shrinking.ts";
import { decodeDecision, entriesOf, findOutcome } from "../paxos/transaction.ts";
import { gatherResponses } from "../peers/gather_responses.ts";
import { inSyncPartitionsOf } from "../peers/remote_replica.ts";
import { ALL_PARTITIONS, type PartitionSet } from "../placement/partition_set.ts";
import { listEndedRecords, listRecords } from "../replica/record_page.ts";
import { toEntry } from "../replica/replica.ts";
import { type BackupPin, placePin } from "./pin.ts";

/**
 * How far a journal reaches back. A record is kept for two lifetimes of its ballot, and its
 * transaction ends within the first, or else is settled under a new ballot.
 */
export const JOURNAL_SPAN_MS: number = BALLOT_LIFETIME_MS;

export interface JournalOptions {
  /** At `one`, the journal has no decisions, and only tells whether it needs any. */
  r: ConsistencyLevel;
  /** When the backup began. */
  startedAt: number;
  /** Whether the copy lacks partitions, so that a restore may combine it with earlier ones. */
  isPartial: boolean;
  /** The result of `listEndedRecords`, from after `startedAt` and before the pull. */
  ended: ReadonlySet<string> & Partial<EndedRecords>;
  signal: AbortSignal;
}

/** The records that had ended when a backup began. Disposing of them releases the pin. */
export interface EndedRecords extends ReadonlySet<string>, Disposable {
  /** Keeps the later records from shrinking. Undefined if no majority has stored it. */
  readonly pin: BackupPin | undefined;
}

type Listing = RpcResponse<"ListRecords"> & { memberId: string; covered: PartitionSet };

export async function beginJournal(context: NodeContext): Promise<EndedRecords> {
  // Place the pin first. Listing can take long, and records would shrink meanwhile.
  const pin = await placePin(context);
  const release = () => pin?.release();
  try {
    return Object.assign(await listEndedRecords(context), { pin, [Symbol.dispose]: release });
  } catch (error) {
    release();
    throw error;
  }
}

/**
 * Yields the pages of a journal, and none if the cluster has never had a transaction.
 *
 * @throws {DndError} `timeout` or `quorum-unavailable` if the journal cannot complete this copy
 */
export async function* readJournal(
  context: NodeContext,
  options: JournalOptions,
): AsyncGenerator<JournalPage, void> {
  const { r, startedAt, isPartial, ended, signal } = options;
  try {
    // After a partial copy, the journals of the other copies may have to reach back to this one.
    if (isPartial && needsQuorum(r)) {
      if (ended.pin !== undefined) {
        await ended.pin.extend(startedAt + JOURNAL_SPAN_MS);
      } else {
        // They overlook a record that shrinks within the margin, so let that pass. This journal
        // then fails if any transaction has run meanwhile.
        await sleep(Math.max(0, startedAt + PIN_MARGIN_MS - context.map.clock.now()), signal);
      }
    }
    yield* readPages(context, options);
  } finally {
    ended.pin?.release();
  }
}

/** Like {@linkcode readJournal}, but keeps the pin, so that the journal can be read again. */
export async function* readPages(
  context: NodeContext,
  { r, startedAt, isPartial, ended, signal }: JournalOptions,
): AsyncGenerator<JournalPage, void> {
  const { clock } = context.map;
  const copiedAt = Math.floor(clock.now());
  const wantedFrom = Math.floor(isPartial ? copiedAt - JOURNAL_SPAN_MS : startedAt);
  const since = Math.max(0, wantedFrom - BALLOT_LIFETIME_MS);
  let locksUntil = 0;
  let after: string | undefined;

  do {
    const listings = await listOnQuorums(context, { after, since }, { r, signal });
    locksUntil = Math.max(locksUntil, ...listings.map((listing) => listing.locksUntil));

    if (!needsQuorum(r) || ended.pin === undefined || !hasQuorums(context, listings)) {
      if (needsQuorum(r) && locksUntil > startedAt) {
        throw new DndError(
          "quorum-unavailable",
          "Cannot back up the recent transactions: a partition, possibly of another node, has no " +
            "majority, or its disks are completely full. Try again, or rescue what is left " +
            "with r=one (--consistency one)",
        );
      }
      if (locksUntil > 0) {
        yield { decisions: [], copiedAt, gapUntil: locksUntil };
      }
      return;
    }

    // End the page where the shortest listing ends.
    const [end] = listings.flatMap(({ nextCursor }) => nextCursor ?? []).sort();
    const records = [...new Set(listings.flatMap((listing) => listing.records))].filter(
      (record) => (end === undefined || record <= end) && (isPartial || !ended.has(record)),
    );
    const committed = await readDecisions(context, records, signal);
    const decisions = committed
      .filter((decision) => entriesOf(decision).length > 0)
      .map(({ keys }) => ({ keys: keys.map((each) => ({ ...each, receipts: [] })) }));

    const shrunkUntil = Math.max(0, ...committed.map(gapLeftBy));
    if (shrunkUntil > startedAt) {
      throw new DndError(
        "timeout",
        "Cannot back up the recent transactions: a node has discarded their values, because it has " +
          "not heard of the backup in time. Try again, and check the clocks with dnd status",
      );
    }

    const keptFrom = Math.floor(clock.now()) - JOURNAL_SPAN_MS;
    const gapUntil = Math.max(shrunkUntil, Math.min(locksUntil, Math.max(wantedFrom, keptFrom)));
    if (gapUntil > startedAt) {
      throw new DndError(
        "timeout",
        `Cannot back up the recent transactions: they are kept for ${JOURNAL_SPAN_MS / 60_000} minutes, and ` +
          "the backup has taken longer to get to them. Try again, or when the cluster is less busy",
      );
    }
    if (locksUntil > 0 || decisions.length > 0) {
      yield { decisions, copiedAt, gapUntil };
    }
    after = end;
  } while (after !== undefined);
}

/** Asks the live members until each partition has a quorum. Leaves out the ones that fail. */
async function listOnQuorums(
  context: NodeContext,
  request: Messages["ListRecordsRequest"],
  { r, signal }: Pick<JournalOptions, "r" | "signal">,
): Promise<Listing[]> {
  const { placement, rpc } = context;
  const listings: Listing[] = [];
  const add = (memberId: string, response: RpcResponse<"ListRecords">) =>
    listings.push({ ...response, memberId, covered: inSyncPartitionsOf(response) });

  add(placement.self.id, await listRecords(context, request));
  if (needsQuorum(r) && !hasQuorums(context, listings)) {
    const calls = placement.livePeers.map(async (peer) =>
      add(peer.id, await rpc.to(peer).call("ListRecords", request, { signal })),
    );
    await gatherResponses(calls, { isSufficient: () => hasQuorums(context, listings), signal });
  }
  signal.throwIfAborted();
  return [...listings];
}

function hasQuorums({ placement }: NodeContext, listings: readonly Listing[]): boolean {
  const coverage = new Map(listings.map(({ memberId, covered }) => [memberId, covered]));
  return ALL_PARTITIONS.every((partition) => {
    const responseOf = (id: string) => {
      const covered = coverage.get(id);
      return covered && { isInSync: covered.has(partition) };
    };
    const registered = placement.routingTable.replicasOf(partition);
    const required = requiredResponses(placement, "quorum", partition);
    return isQuorum(countReplicas({ registered, responseOf }), required);
  });
}

/** Returns the decisions of those transactions that are committed. */
async function readDecisions(
  context: NodeContext,
  records: readonly string[],
  signal: AbortSignal,
): Promise<Decision[]> {
  const replicas = new StrictReplicas(context, { level: "quorum", signal });

  async function readDecision(record: string): Promise<Decision | undefined> {
    const tombstone = (await replicas.lookUp(record, "header")).record;
    if (tombstone === undefined) {
      return context.settler.settle(record, signal);
    }

    // A stored decision may have lost to an abort. Once the transaction has ended, a majority has
    // the outcome, so the highest proposal of a quorum shows it without a round of Paxos.
    const found = (await replicas.lookUp(proposalKey(record), "value")).record;
    const register = found && toEntry(found);
    const accepted = register && proposalIn(register);
    const { decision } = findOutcome([
      { entry: toEntry(tombstone), accepted, acceptedBallot: register?.version ?? "" },
    ]);
    return decision && decodeDecision(decision);
  }

  return (await Promise.all(records.map(readDecision))).flatMap((decision) => decision ?? []);
}
