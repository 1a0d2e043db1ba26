// The cluster-wide stream of changes behind `watch`.
//
// Each node numbers the client writes that it stores. A node with watchers long-polls every peer
// for its changes and removes the duplicates, since each replica reports the same write. Repairs by
// anti-entropy are not reported. A node keeps its latest changes in a ring buffer, but only while a
// peer may ask for them: in most clusters, nothing watches.
import { randomUUID } from "node:crypto";
import { EventEmitter, once } from "node:events";
import { type ConsistencyLevel, hasCode } from "@dnd/api";
import { performance, resultWithin, Semaphore, sleep, withTimeout } from "@dnd/async";
import {
  type ChangeMessage,
  ChangeType,
  type Entry,
  partitionOf,
  type PollChangesRequest,
  type PollChangesResponse,
} from "@dnd/protocol";
import type { VersionedMap } from "@dnd/store";
import type { NodeContext } from "../context.ts";
import type { Peer } from "../peer.ts";
import type { PeerTable } from "../peers/peer_table.ts";
import { gatherResponses } from "../peers/gather_responses.ts";
import type { Placement } from "../placement/placement.ts";
import { type KeyRecord, omitsValue, toClientEntry, toEntry } from "../replica/replica.ts";
import { TINY_VALUE_BYTES } from "../rpc/size_classes.ts";
import { findUnsettled, type HeldChange } from "./unsettled_changes.ts";

const BUFFER_SIZE = 10_000;
const MAX_CHANGES_PER_POLL = 1_000;
const LONG_POLL_MS = 3_000;
const RETRY_DELAY_MS = 500;

/** How long `subscribe` waits for the first response of each responsive peer. */
const SUBSCRIBE_TIMEOUT_MS = 500;

/** Polling stops this long after the last call of `subscribe`. */
const SUBSCRIPTION_LEASE_MS = 60_000;

/**
 * A node buffers its changes for this long after it starts, even if no peer has polled it. A peer
 * that was already watching sends its first poll within that time, and then misses nothing.
 */
const BUFFERING_AFTER_START_MS = 10_000;

/**
 * A node keeps buffering for this long after the last poll. A peer that is cut off for longer is
 * told of a gap, even if the buffer would have had room for the changes.
 */
const BUFFERING_AFTER_POLL_MS = 10 * 60_000;

/** How many cursors of removed members are kept, so that polling can resume if they return. */
const MAX_ABSENT_CURSORS = 64;

/** How long a fetch waits for the local store before it queries the peers. */
const LOCAL_READ_TIMEOUT_MS = 500;

interface ChangeFeedEvents {
  /** New changes, in the order in which this node learned of them. */
  change: [changes: ChangeMessage[]];
  /** Some changes may have been missed. */
  gap: [];
}

/** A position in one peer's changes. Sequence numbers restart with each epoch. */
interface Cursor {
  epoch: string;
  afterSequence: number;
}

/** While subscribed, emits the puts, deletes and expirations of all keys in the cluster. */
export class ChangeFeed extends EventEmitter<ChangeFeedEvents> {
  readonly #map: VersionedMap;
  readonly #placement: Placement;
  readonly #rpc: PeerTable;
  #isClosed = false;

  // The changes that this node has stored, for its peers to poll.
  readonly #epoch = randomUUID();
  readonly #startedAt = performance.now();
  #buffer: ChangeMessage[] = [];
  /** The changes before this sequence number were not buffered. */
  #firstBuffered = 0;
  #buffersUntil = this.#startedAt + BUFFERING_AFTER_START_MS;
  readonly #bufferEvents = new EventEmitter<{ append: [] }>().setMaxListeners(0);
  #sequence = 0;

  // The subscription to the peers' changes.
  /** For each polled peer, a promise that resolves when its first poll has succeeded or failed. */
  readonly #pollers = new Map<string, Promise<void>>();
  /** The cursors by peer id. They outlast a peer's absence, so that polling can resume. */
  readonly #cursors = new Map<string, Cursor>();
  /** The last emitted change of the most recently changed keys. */
  readonly #lastEmitted = new Map<string, HeldChange & { isRepeatDue?: boolean }>();
  #subscribedAt: number | undefined;
  #leaseExpiresAt = -Infinity;

  constructor({ map, placement, rpc }: Pick<NodeContext, "map" | "placement" | "rpc">) {
    super();
    this.#map = map;
    this.#placement = placement;
    this.#rpc = rpc;

    // Publish expirations from the local store, because they do not arrive as replicated writes.
    // Skip those from before this process started, which watchers could otherwise see twice.
    map.on("change", (entries) => {
      const startedAt = map.clock.now() - (performance.now() - this.#startedAt);
      const isNewExpiration = ({ value, expiresAt = 0 }: Entry) =>
        value === undefined && expiresAt > startedAt;
      this.publish(entries.filter(isNewExpiration));
    });
  }

  /** Records client writes or expirations that this node has stored. */
  publish(entries: readonly Entry[]): void {
    if (entries.length === 0) {
      return;
    }

    if (performance.now() > this.#buffersUntil && !this.#isSubscribed) {
      this.#sequence += entries.length;
      this.#firstBuffered = this.#sequence;
      this.#buffer = [];
      return;
    }

    const changes = entries.map((entry) => toChange(toClientEntry(entry)));
    for (const change of changes) {
      this.#buffer[this.#sequence % BUFFER_SIZE] = change;
      this.#sequence++;
    }
    if (this.#isSubscribed) {
      this.#emitNew(changes, this.#placement.self.id);
    }
    this.#bufferEvents.emit("append");
  }

  /**
   * Starts polling the peers, or renews the subscription for another minute. Once it resolves, all
   * later changes on responsive peers are emitted.
   */
  async subscribe(): Promise<void> {
    const now = performance.now();
    if (!this.#isSubscribed) {
      if (this.#subscribedAt !== undefined) {
        // Report a gap, because no changes were emitted since the previous subscription expired.
        this.emit("gap");
      }
      this.#subscribedAt = now;
      this.#cursors.clear();
    }
    this.#leaseExpiresAt = now + SUBSCRIPTION_LEASE_MS;
    this.membersChanged();

    const peers = this.#placement.livePeers.filter(({ id }) => !this.#cursors.has(id));
    const isAwaited = (peer: Peer) =>
      !this.#cursors.has(peer.id) && this.#rpc.to(peer).isResponsive;
    if (peers.some(isAwaited)) {
      const firstPolls = peers.flatMap(({ id }) => this.#pollers.get(id) ?? []);
      await gatherResponses(firstPolls, {
        isSufficient: () => !peers.some(isAwaited),
        shouldGiveUp: () =>
          performance.now() - now > SUBSCRIBE_TIMEOUT_MS || !peers.some(isAwaited),
      });
    }
  }

  /** Returns the changes emitted so far that a list of a prefix at a level could still miss. */
  findUnsettled(prefix: string, level: ConsistencyLevel): Promise<ChangeMessage[]> {
    const context = { map: this.#map, placement: this.#placement, rpc: this.#rpc };
    const emitted = [...this.#lastEmitted.values()];
    return findUnsettled(
      context,
      emitted.filter(({ change }) => change.key.startsWith(prefix)),
      level,
    );
  }

  /** Emits the last change of a key a second time if another replica reports it. */
  repeatOnReport(key: string): void {
    const held = this.#lastEmitted.get(key);
    if (held !== undefined) {
      held.isRepeatDue = true;
    }
  }

  /**
   * Starts polling new members, even those reported as down, which may still be accepting writes.
   */
  membersChanged(): void {
    if (!this.#isSubscribed) {
      return;
    }

    for (const { id } of this.#placement.peers) {
      if (!this.#pollers.has(id)) {
        this.#pollers.set(id, new Promise((onPolled) => void this.#pollPeer(id, onPolled)));
      }
    }
  }

  /** Handles the `PollChanges` RPC. Waits a few seconds if there is nothing new. */
  async handlePoll(request: PollChangesRequest): Promise<PollChangesResponse> {
    const { epoch, afterSequence, subscribedMs } = request;
    this.#buffersUntil = performance.now() + BUFFERING_AFTER_POLL_MS;
    const hasValidCursor = epoch === this.#epoch && afterSequence <= this.#sequence;
    if (hasValidCursor && afterSequence === this.#sequence && !this.#isClosed) {
      const nextAppend = (signal: AbortSignal) => once(this.#bufferEvents, "append", { signal });
      // A timeout is not an error here: the poll then returns no changes.
      await withTimeout(nextAppend, { timeoutMs: LONG_POLL_MS }).catch(() => undefined);
    }

    // Without a valid cursor, start from now. If the subscription is older than this process, start
    // from 0 instead, so that the caller misses no change before its first poll.
    const isNewerThanSubscription = performance.now() - this.#startedAt < subscribedMs;
    const initialSequence = isNewerThanSubscription ? 0 : this.#sequence;
    const requested = hasValidCursor ? afterSequence : initialSequence;

    const start = Math.max(requested, this.#firstBuffered, this.#sequence - BUFFER_SIZE);
    const end = Math.min(this.#sequence, start + MAX_CHANGES_PER_POLL);
    const changes = Array.from(
      { length: end - start },
      (_, index) => this.#buffer[(start + index) % BUFFER_SIZE] as ChangeMessage,
    );
    return { epoch: this.#epoch, sequence: end, changes, hasGap: start > requested };
  }

  /**
   * Fetches the entry that a change describes, or a newer one, which may be a tombstone. An
   * ordinary read is not enough: a change can arrive before its write has reached all replicas.
   *
   * @returns undefined if no reachable member has it
   */
  async fetchEntry({
    key,
    version,
  }: Pick<ChangeMessage, "key" | "version">): Promise<Entry | undefined> {
    const isRecent = (entry?: KeyRecord) =>
      entry !== undefined && toClientEntry(entry).version >= version;
    const fetchFrom = async (peers: Peer[]) => {
      // Fetch from one peer at a time, so that a large value is transferred only once.
      const turns = new Semaphore(1);
      let found: Entry | undefined;
      const reads = peers.map(async (peer) => {
        const replica = this.#rpc.to(peer);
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

    const local = await resultWithin(this.#map.reader.read(key, "entry"), LOCAL_READ_TIMEOUT_MS);
    if (local !== undefined && isRecent(local)) {
      return toClientEntry(local);
    }

    // Ask the replicas, and then all peers: a fallback may have a sloppy write awaiting handoff.
    const fromReplica = await fetchFrom(this.#placement.liveReplicas(partitionOf(key)));
    const remote = fromReplica ?? (await fetchFrom(this.#placement.livePeers));
    return remote && toClientEntry(remote);
  }

  /** Stops polling, and completes the peers' pending polls. */
  close(): void {
    this.#isClosed = true;
    this.#bufferEvents.emit("append");
  }

  get #isSubscribed(): boolean {
    return !this.#isClosed && performance.now() < this.#leaseExpiresAt;
  }

  async #pollPeer(id: string, onPolled: () => void): Promise<void> {
    let hasFailed = false;
    let hasTimedOut = false;

    while (this.#isSubscribed) {
      // Look the peer up for each poll, because it may have moved to another address.
      const peer = this.#placement.findPeer(id);
      if (peer === undefined) {
        break;
      }

      const cursor = this.#cursors.get(id);
      const subscribedMs = Math.ceil(performance.now() - (this.#subscribedAt ?? 0));
      try {
        const response = await this.#rpc.to(peer).call("PollChanges", { ...cursor, subscribedMs });
        this.#cursors.set(id, { epoch: response.epoch, afterSequence: response.sequence });

        // Also report a gap if the peer has restarted (a new epoch) after polls timed out. It may
        // have stored writes behind a network partition, and the restart has emptied its buffer.
        const hasRestartedUnseen = hasTimedOut && response.epoch !== cursor?.epoch;
        // A first poll starts at the present. If earlier ones have failed, as in a partition that
        // is older than the subscription, the changes that it skips may be on no other node.
        const hasSkipped = cursor === undefined && response.sequence > response.changes.length;
        if (response.hasGap || hasRestartedUnseen || (hasFailed && hasSkipped)) {
          this.emit("gap");
        }
        hasTimedOut = false;
        this.#emitNew(response.changes, id);
      } catch (error) {
        hasFailed = true;
        // A peer that refuses connections is not running, whereas one that times out may still be
        // storing writes.
        hasTimedOut ||= hasCode(error, "timeout");
        await sleep(RETRY_DELAY_MS);
      }
      onPolled();
    }
    this.#pollers.delete(id);
    this.#dropOldestAbsentCursors();
  }

  #dropOldestAbsentCursors(): void {
    const absentIds = [...this.#cursors.keys()].filter((id) => !this.#pollers.has(id));
    for (const id of absentIds.slice(0, -MAX_ABSENT_CURSORS)) {
      this.#cursors.delete(id);
    }
  }

  /** Emits the changes that supersede the last one emitted for their key. */
  #emitNew(changes: readonly ChangeMessage[], reporterId: string): void {
    const newChanges: ChangeMessage[] = [];
    for (const change of changes) {
      const previous = this.#lastEmitted.get(change.key);
      if (previous === undefined || supersedes(change, previous.change)) {
        // Delete the key first, so that it moves to the end of the map and is evicted last.
        this.#lastEmitted.delete(change.key);
        this.#lastEmitted.set(change.key, { change, holderIds: new Set([reporterId]) });
        newChanges.push(change);
      } else if (change.version === previous.change.version) {
        previous.holderIds.add(reporterId);
        if (previous.isRepeatDue === true) {
          previous.isRepeatDue = false;
          newChanges.push(previous.change);
        }
      }
    }

    for (const oldestKey of this.#lastEmitted.keys()) {
      if (this.#lastEmitted.size <= BUFFER_SIZE) {
        break;
      }
      this.#lastEmitted.delete(oldestKey);
    }

    if (newChanges.length > 0) {
      this.emit("change", newChanges);
    }
  }
}

/** Whether a change is newer. An expiration supersedes its put, which has the same version. */
function supersedes(change: ChangeMessage, previous: ChangeMessage): boolean {
  if (change.version === previous.version) {
    return previous.type === ChangeType.put && change.type !== ChangeType.put;
  }
  return change.version > previous.version;
}

function toChange({ key, version, contentType = "", value, expiresAt }: Entry): ChangeMessage {
  if (value === undefined) {
    const type = expiresAt === undefined ? ChangeType.delete : ChangeType.expire;
    return { type, key, version, contentType, size: 0, expiresAt };
  }

  // Include only a tiny value; watchers fetch larger ones on demand. Copy it, because a view would
  // keep the whole buffer of its request in memory.
  const inlineValue = value.length <= TINY_VALUE_BYTES ? new Uint8Array(value) : undefined;
  const size = value.length;
  return { type: ChangeType.put, key, version, contentType, size, expiresAt, value: inlineValue };
}
