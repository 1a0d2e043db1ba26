// The cluster-wide stream of changes behind `watch`. It keeps one invariant: once writes have
// stopped and a majority is reachable, the last change of each key is what a read returns, or the
// feed has reported a gap.
//
// The feed follows the data, and not the requests. An in-sync replica reports every change that it
// stores, whether a coordinator, a hint or a repair has brought it (report_buffer.ts). A node with
// watchers polls all members for their reports (subscription.ts), and decides which of them are
// news (change_tracker.ts).
import { EventEmitter } from "node:events";
import type { ConsistencyLevel } from "@dnd/api";
import { performance, resultWithin, Semaphore, withTimeout } from "@dnd/async";
import {
  type Entry,
  isInternalKey,
  isRecordKey,
  partitionOf,
  type PollChangesRequest,
  type PollChangesResponse,
} from "@dnd/protocol";
import type { NodeContext } from "../context.ts";
import { majorityOf } from "../coordinator/exchange/levels.ts";
import type { Peer } from "../peer.ts";
import { gatherResponses } from "../peers/gather_responses.ts";
import { type KeyRecord, omitsValue, toClientEntry, toEntry } from "../replica/replica.ts";
import { ChangeTracker } from "./change_tracker.ts";
import { includesChange, type KeyChange, toKeyChange, toReport } from "./key_change.ts";
import { ReportBuffer } from "./report_buffer.ts";
import { Subscription } from "./subscription.ts";
import { findUnsettled } from "./unsettled_changes.ts";

/** How long a fetch waits for the local store before it queries the peers. */
const LOCAL_READ_TIMEOUT_MS = 500;

/** Long enough for a large value on a narrow link. */
const QUORUM_READ_TIMEOUT_MS = 60_000;

/** A replica that is not in sync reports an expiration only up to this age. */
const RECENT_EXPIRATION_MS = 10_000;

type FeedContext = Pick<NodeContext, "map" | "placement" | "rpc" | "events">;

/** Reads a key's entry or tombstone at `quorum`, with its whole version. */
type QuorumRead = (key: string, signal: AbortSignal) => Promise<Entry | undefined>;

interface ChangeFeedEvents {
  /** New changes. One may be a duplicate, but none precedes an earlier change of its key. */
  change: [changes: KeyChange[]];
  /** Some changes may have been missed or undone. */
  gap: [];
}

/** While subscribed, emits the puts, deletes and expirations of all keys in the cluster. */
export class ChangeFeed extends EventEmitter<ChangeFeedEvents> {
  readonly #context: FeedContext;
  readonly #buffer: ReportBuffer;
  readonly #tracker: ChangeTracker;
  #subscription: Subscription | undefined;
  #isClosed = false;

  constructor(context: FeedContext, readQuorum: QuorumRead) {
    super();
    const { map, events } = context;
    this.#context = context;
    this.#buffer = new ReportBuffer(context);
    this.#tracker = new ChangeTracker({
      clock: map.clock,
      isWanted: () => this.#isSubscribed,
      isMajority: (partition, memberIds) =>
        this.#hasMajority(
          partition,
          (id) => memberIds.has(id) && this.#subscription?.isInSync(id, partition) === true,
        ),
      isReadable: (partition) => this.#hasMajority(partition, (id) => this.#isResponsive(id)),
      readQuorum: (key) =>
        withTimeout((signal) => readQuorum(key, signal), { timeoutMs: QUORUM_READ_TIMEOUT_MS }),
      onChanges: (changes) => this.emit("change", changes),
      onReset: () => this.emit("gap"),
    });

    map.on("change", (entries) => this.#publishExpirations(entries));
    // Damage changes keys without a report, and may have hit their only replica.
    map.on("corruption", () => {
      this.#buffer.skip();
      if (this.#isSubscribed) {
        this.#tracker.scheduleReset();
      }
    });
    // No peer outvotes a standalone clock. Its step hides values, or shows them again, unreported.
    map.clock.on("step", () => {
      if (this.#isSubscribed && map.clock.isStandalone) {
        this.#tracker.scheduleReset();
      }
    });
    // A list can give a watcher a write that only a minority has, and that is lost later.
    events.on("disputedListing", (record) => this.#track(record));
  }

  /**
   * Reports entries that have changed the local store.
   *
   * @param origin a `repair` counts only on an in-sync replica. A bootstrap copies old entries.
   */
  publish(entries: readonly Entry[], origin: "write" | "repair"): void {
    if (entries.length === 0) {
      return;
    }
    if (!this.#buffer.isWanted && !this.#isSubscribed) {
      this.#buffer.skip();
      return;
    }

    const reports = entries
      .filter(
        ({ key }) =>
          !isInternalKey(key) && !isRecordKey(key) && (origin === "write" || this.#isInSync(key)),
      )
      .map(toReport);
    if (reports.length > 0) {
      this.#buffer.append(reports);
      if (this.#isSubscribed) {
        this.#tracker.add(reports.map(toKeyChange), this.#context.placement.self.id);
      }
    }
  }

  /**
   * Starts polling the peers, or renews the subscription for another minute. Once it resolves, all
   * later changes are emitted.
   */
  async subscribe(): Promise<void> {
    if (this.#isSubscribed) {
      this.#subscription?.renew();
      this.membersChanged();
    } else if (!this.#isClosed) {
      const hasLapsed = this.#subscription !== undefined;
      this.#tracker.clear();
      this.#subscription = new Subscription(this.#context, {
        onReports: (reports, memberId) => this.#tracker.add(reports.map(toKeyChange), memberId),
        onGap: () => this.#tracker.scheduleReset(),
      });
      if (hasLapsed) {
        this.emit("gap");
      }
    }
    await this.#subscription?.started;
  }

  /** Returns the changes emitted so far that a list of a prefix at a level could still miss. */
  findUnsettled(prefix: string, level: ConsistencyLevel): Promise<KeyChange[]> {
    const emitted = this.#tracker.delivered.filter(({ change }) => change.key.startsWith(prefix));
    return findUnsettled(this.#context, emitted, level);
  }

  /** Emits the last change of a key a second time if another replica reports it. */
  repeatOnReport(key: string): void {
    this.#tracker.repeatOnReport(key);
  }

  membersChanged(): void {
    if (this.#isSubscribed) {
      this.#subscription?.membersChanged();
    }
  }

  /** Handles the `PollChanges` RPC. */
  handlePoll(request: PollChangesRequest): Promise<PollChangesResponse> {
    return this.#buffer.handlePoll(request);
  }

  /**
   * Fetches the entry that a change describes, or a newer one, which may be a tombstone. An
   * ordinary read is not enough: a change can arrive before its write has reached all replicas.
   *
   * @returns undefined if no reachable member has it
   */
  async fetchEntry(
    change: Pick<KeyChange, "key" | "storedVersion">,
  ): Promise<(Entry & Pick<KeyChange, "storedVersion">) | undefined> {
    const { map, placement, rpc } = this.#context;
    const { key } = change;
    const isRecent = (record?: KeyRecord) => record !== undefined && includesChange(record, change);
    const fetchFrom = async (peers: Peer[]) => {
      // Fetch from one peer at a time, so that a large value is transferred only once.
      const turns = new Semaphore(1);
      let found: Entry | undefined;
      const reads = peers.map(async (peer) => {
        const replica = rpc.to(peer);
        const { record } = await replica.read(key, "value");
        if (record !== undefined && isRecent(record)) {
          await turns.run(async () => {
            const entry =
              found ?? (omitsValue(record) ? await replica.fetch(record, {}) : toEntry(record));
            found = isRecent(entry) ? entry : undefined;
          });
        }
      });
      await gatherResponses(reads, { isSufficient: () => found !== undefined });
      return found;
    };

    // Ask the replicas, and then all peers: a fallback may have a sloppy write awaiting handoff.
    const local = await resultWithin(map.reader.read(key, "entry"), LOCAL_READ_TIMEOUT_MS);
    const entry = isRecent(local)
      ? local
      : ((await fetchFrom(placement.liveReplicas(partitionOf(key)))) ??
        (await fetchFrom(placement.livePeers)));
    if (entry === undefined) {
      return undefined;
    }

    // A watcher gets a newer entry in place of the change, even if its own report never arrives.
    if (entry.version !== change.storedVersion) {
      this.#track(entry);
    }
    return { ...toClientEntry(entry), storedVersion: entry.version };
  }

  /** Stops polling, and completes the peers' pending polls. */
  close(): void {
    this.#isClosed = true;
    this.#subscription?.end();
    this.#tracker.clear();
    this.#buffer.close();
  }

  get #isSubscribed(): boolean {
    return this.#subscription?.isActive === true;
  }

  /** Treats a record that a watcher may have received in another way like a report. */
  #track(record: KeyRecord): void {
    if (this.#isSubscribed) {
      this.#tracker.add([toKeyChange(toReport(record))]);
    }
  }

  /**
   * Each replica expires its values by itself. Those that were due before this process started
   * have been reported by the other replicas, and so have the old ones that a bootstrap copies.
   */
  #publishExpirations(entries: readonly Entry[]): void {
    const now = this.#context.map.clock.now();
    const startedAt = now - (performance.now() - this.#buffer.startedAt);
    const isNewExpiration = ({ key, value, expiresAt = 0 }: Entry) =>
      value === undefined &&
      expiresAt > startedAt &&
      (expiresAt > now - RECENT_EXPIRATION_MS || this.#isInSync(key));
    this.publish(entries.filter(isNewExpiration), "write");
  }

  #isInSync(key: string): boolean {
    return this.#context.placement.states.isInSync(partitionOf(key));
  }

  #isResponsive(memberId: string): boolean {
    const { placement, rpc } = this.#context;
    const peer = placement.findPeer(memberId);
    return peer === undefined ? memberId === placement.self.id : rpc.to(peer).isResponsive;
  }

  #hasMajority(partition: number, predicate: (memberId: string) => boolean): boolean {
    const replicaIds = this.#context.placement.routingTable.replicasOf(partition);
    return replicaIds.filter(predicate).length >= majorityOf(replicaIds.length);
  }
}
