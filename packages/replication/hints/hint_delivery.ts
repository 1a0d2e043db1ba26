// Hinted handoff (Dynamo, section 4.6): sends a peer the current entries of the keys that it has
// missed (hint_store.ts). That costs a few point reads per key, whereas anti-entropy has to
// scan the whole bucket of each key, on both replicas.
//
// That saving is lost if anti-entropy scans before the hints are delivered, and any member may have
// hints, because any member may have coordinated the missed writes. So before a repair session
// scans, it asks the members that have reported hints for either of its two replicas to deliver
// them, and defers the scan for as long as a delivery makes progress.
//
// No guarantee depends on hints. A lagging replica still catches up only by comparing digests, and
// a delivery sends what anti-entropy would: an entry that a member stores now, in a `Repair` RPC
// that is subject to the same quarantine.
import { hasCode } from "@dnd/api";
import {
  performance,
  type Priority,
  resultWithin,
  sleep,
  SLICE_ENTRIES,
  type Task,
} from "@dnd/async";
import { decode, partitionOf, type RpcResponse } from "@dnd/protocol";
import type { ReplicationEmitter } from "../events.ts";
import type { Peer } from "../peer.ts";
import type { PeerTable } from "../peers/peer_table.ts";
import type { ReportTable } from "../peers/report_table.ts";
import { handleRead } from "../replica/read.ts";
import type { ReplicaContext } from "../replica/replica.ts";
import type { HintStore } from "./hint_store.ts";
import { CONCURRENT_TRANSFERS, transferValues, type ValueTransfer } from "./value_transfer.ts";

/** How long one call waits for a delivery. The caller's maintenance loop is blocked meanwhile. */
const LONG_POLL_MS = 1_000;
const POLL_INTERVAL_MS = 50;

/** Anti-entropy stops waiting for a delivery that has made no progress for this long. */
const MAX_STALL_MS = 5_000;

/** The limit on the whole wait, because new hints may arrive as fast as old ones are sent. */
const MAX_WAIT_MS = 120_000;

const EMPTY_READ = decode("ReadRequest", new Uint8Array());

interface DeliveryContext extends ReplicaContext {
  readonly hints: HintStore;
  readonly rpc: PeerTable;
  readonly reports: ReportTable;
  readonly events: ReplicationEmitter;
}

/** Since when anti-entropy has been waiting for the hints for one peer. */
interface Wait {
  readonly startedAt: number;
  lastProgressAt: number;
}

interface Delivery {
  readonly peer: Peer;
  readonly task: Task;
  /** How many hints were taken from the `HintStore`, and have not been delivered yet. */
  takenCount: number;
}

type Source = Peer | "local";

export class HintDelivery {
  readonly #context: DeliveryContext;
  readonly #shutdown = new AbortController();
  /** The running deliveries, by peer id. They never reject. */
  readonly #deliveries = new Map<string, Promise<void>>();
  readonly #waits = new Map<string, Wait>();
  /** Becomes `unpaced` in `flush`, because a shutdown cannot wait for the pacers. */
  #priority: Priority = "paced";

  constructor(context: DeliveryContext) {
    this.#context = context;
  }

  /** The ids of the peers for which hints are stored or being delivered. */
  get hintedIds(): string[] {
    return [...new Set([...this.#context.hints.peerIds, ...this.#deliveries.keys()])];
  }

  /** Starts a delivery, in the background, to each reachable peer for which there are hints. */
  start(): void {
    const { hints, placement } = this.#context;
    hints.dropObsolete();

    for (const id of hints.peerIds) {
      const peer = placement.findPeer(id);
      if (peer !== undefined && this.#isReachable(peer) && !this.#deliveries.has(id)) {
        this.#deliveries.set(id, this.#deliver(peer));
      }
    }
  }

  /**
   * Forgets the waits for peers that are down, so that their time limits restart on their return.
   */
  membersChanged(): void {
    this.#context.placement.retainLivePeers(this.#waits);
  }

  /**
   * Waits up to a second for this node to deliver its hints for some members. It also waits for a
   * member that it considers down, because the caller may have learned of that member's return
   * first.
   *
   * @returns whether it is worth waiting longer
   */
  async awaitLocalHints(memberIds: readonly string[]): Promise<boolean> {
    const { signal } = this.#shutdown;
    const deadline = performance.now() + LONG_POLL_MS;

    while (!signal.aborted && memberIds.some((id) => this.#isWorthWaitingFor(id))) {
      if (performance.now() >= deadline) {
        return true;
      }
      this.start();
      await sleep(POLL_INTERVAL_MS);
    }
    return false;
  }

  /**
   * Like {@linkcode awaitLocalHints}, but for the hints that any member has for either side of an
   * anti-entropy session: this node or `peer`.
   */
  async awaitClusterHints(peer: Peer, signal: AbortSignal): Promise<boolean> {
    const { placement, rpc, reports } = this.#context;
    const memberIds = [placement.self.id, peer.id];

    // Treat a member that fails or times out as having no hints, so that it cannot block the
    // repair.
    const askMember = async (member: Peer) => {
      const call = rpc.to(member).call("AwaitHints", { memberIds }, { signal });
      const response = await resultWithin(call, 2 * LONG_POLL_MS);
      return response?.isPending === true;
    };

    const members = placement.peers.filter(
      (member) => reports.mayHaveHints(member.id, memberIds) && this.#isReachable(member),
    );
    const answers = await Promise.all([this.awaitLocalHints(memberIds), ...members.map(askMember)]);
    return answers.includes(true);
  }

  /** Delivers the hints for reachable peers before a shutdown, and waits up to 2 s for that. */
  async flush(): Promise<void> {
    this.#priority = "unpaced";
    this.start();
    await resultWithin(Promise.all(this.#deliveries.values()), 2 * LONG_POLL_MS);
  }

  async close(): Promise<void> {
    this.#shutdown.abort();
    await Promise.all(this.#deliveries.values());
  }

  #isReachable(peer: Peer): boolean {
    return peer.isAlive && this.#context.rpc.to(peer).isResponsive;
  }

  #isWorthWaitingFor(id: string): boolean {
    if (!this.#context.hints.has(id) && !this.#deliveries.has(id)) {
      return false;
    }

    const now = performance.now();
    const wait = this.#waits.getOrInsert(id, { startedAt: now, lastProgressAt: now });
    return now - wait.lastProgressAt < MAX_STALL_MS && now - wait.startedAt < MAX_WAIT_MS;
  }

  /** Sends a peer its hints until none are left or a batch fails. A later `start` retries. */
  async #deliver(peer: Peer): Promise<void> {
    const { hints, tasks } = this.#context;
    const task = tasks.start("hints", 0);
    const delivery = { peer, task, takenCount: 0 };

    // Send a single entry first. A peer with a full disk refuses every delivery, and each
    // maintenance cycle would otherwise read and send whole batches in vain.
    let isAccepted = await this.#deliverBatch(delivery, 1);
    const shouldGoOn = () => isAccepted && hints.has(peer.id) && !this.#shutdown.signal.aborted;

    const deliverBatches = async () => {
      while (shouldGoOn()) {
        isAccepted = (await this.#deliverBatch(delivery, SLICE_ENTRIES)) && isAccepted;
      }
    };
    await Promise.all(Array.from({ length: CONCURRENT_TRANSFERS }, deliverBatches));

    task.end();
    this.#deliveries.delete(peer.id);
    if (!this.#context.hints.has(peer.id)) {
      this.#waits.delete(peer.id);
    }
  }

  /** Delivers up to `limit` hints, and returns whether the delivery should go on. */
  async #deliverBatch(delivery: Delivery, limit: number): Promise<boolean> {
    const { hints, events } = this.#context;
    const { peer } = delivery;

    // Remove the hints before reading their entries. If they were removed afterwards, the hint for
    // a write that the peer misses during the delivery would be lost too.
    const keys = hints.take(peer.id, limit);
    const groups = this.#groupBySource(peer, keys);
    const pending = new Set([...groups.values()].flat());
    const onDelivered = (delivered: string[]) =>
      this.#recordProgress(delivery, delivered.filter((key) => pending.delete(key)).length);
    delivery.takenCount += pending.size;

    try {
      for (const [source, group] of groups) {
        const { headers, unreadableKeys } = await this.#read(source, { headerKeys: group });
        const existing = new Set([...unreadableKeys, ...headers.map(({ key }) => key)]);
        onDelivered(group.filter((key) => !existing.has(key)));
        await transferValues(headers, this.#transferTo(peer, source, onDelivered));
      }
      return pending.size < keys.length;
    } catch (error) {
      if (hasCode(error, "invalid-request")) {
        // Drop the batch's remaining hints. A retry would be rejected too, and delay other hints.
        events.emit("hints", { result: "dropped", count: pending.size });
        pending.clear();
      }
      return false;
    } finally {
      delivery.takenCount -= pending.size;
      pending.forEach((key) => hints.add(peer.id, key));
    }
  }

  #recordProgress(delivery: Delivery, count: number): void {
    const { hints, events } = this.#context;
    const { peer, task } = delivery;
    if (count === 0) {
      return;
    }

    delivery.takenCount -= count;
    task.advance(count);
    task.total = task.done + delivery.takenCount + hints.countFor(peer.id);
    events.emit("hints", { result: "delivered", count });

    const wait = this.#waits.get(peer.id);
    if (wait !== undefined) {
      wait.lastProgressAt = performance.now();
    }
  }

  /**
   * Chooses where to read each key: locally, or on another replica if this node is not in sync for
   * it. Leaves out the keys of partitions that the target has given up.
   */
  #groupBySource(target: Peer, keys: readonly string[]): Map<Source, string[]> {
    const { placement, rpc, events } = this.#context;
    const registered = placement.routingTable.partitionsOf(target.id);
    const groups = new Map<Source, string[]>();

    const sourceOf = (partition: number) => {
      if (placement.states.isInSync(partition)) {
        return "local";
      }
      // Without another live replica, read locally: this node may have the write as a fallback.
      const others = placement.liveReplicas(partition).filter(({ id }) => id !== target.id);
      return rpc.preferredOf(others) ?? "local";
    };

    for (const key of keys) {
      const partition = partitionOf(key);
      if (!registered.has(partition)) {
        events.emit("hints", { result: "dropped", count: 1 });
        continue;
      }

      groups.getOrInsert(sourceOf(partition), []).push(key);
    }
    return groups;
  }

  #transferTo(target: Peer, source: Source, onStored: (keys: string[]) => void): ValueTransfer {
    const { signal } = this.#shutdown;
    const replica = this.#context.rpc.to(target);

    const send = async (keys: string[]) => {
      const { entries, remainingKeys, unreadableKeys } = await this.#read(source, { keys });
      if (entries.length > 0) {
        await replica.call("Repair", { update: { entries }, priority: this.#priority }, { signal });
      }
      const unsent = new Set([...remainingKeys, ...unreadableKeys]);
      onStored(keys.filter((key) => !unsent.has(key)));
    };
    return {
      offer: (request) => replica.call("Offer", request, { signal }),
      send,
      onStored,
      signal,
    };
  }

  #read(
    source: Source,
    wanted: { keys: string[] } | { headerKeys: string[] },
  ): Promise<RpcResponse<"Read">> {
    const { pacer, rpc } = this.#context;
    const { signal } = this.#shutdown;
    // Read the priority anew for each request, because `flush` may change it during a delivery.
    const priority = this.#priority;
    const request = { ...EMPTY_READ, ...wanted, priority, allowUnreadable: true };
    return source === "local"
      ? pacer.run(() => handleRead(this.#context, request), { priority, signal })
      : rpc.to(source).call("Read", request, { signal });
  }
}
