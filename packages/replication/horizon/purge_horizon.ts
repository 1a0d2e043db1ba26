// A tombstone may go once no member has an older value of its key, as with ScyllaDB's
// `tombstone_gc = repair`. A fixed grace period cannot know that: a short one undoes deletes after
// an outage, and a long one buries the live keys under a week of tombstones.
//
// Each member makes one pass an hour (pass.ts), saves that hour in its store as `cleanAt`, and
// states it in every response. The *purge horizon* is an hour before the lowest `cleanAt` of all
// members, which leaves time for writes in flight and for clocks that disagree. Any node that has
// heard from all members advances it, and the routing table spreads it.
//
// A member that is down therefore holds the horizon. So does one that was replaced automatically,
// for a week, because nobody has decided that its data is lost. A store that the horizon has passed
// all the same is outdated (replica/quarantine.ts).
import type { Issue } from "@dnd/api";
import { HOUR_MS, TOMBSTONE_GRACE_MS } from "@dnd/store/replica";
import type { HeartbeatResult, Heartbeats } from "../heartbeat/heartbeats.ts";
import { displayName } from "../peer.ts";
import type { NodeContext } from "../peers/context.ts";
import type { HorizonHold } from "../placement/horizon_state.ts";
import { ALL_PARTITIONS, PartitionSet } from "../placement/partition_set.ts";
import { purgeHorizonOf } from "../replica/replica.ts";
import { type Obstacle, Pass } from "./pass.ts";

/** The horizon of a healthy cluster is less than three hours old. */
const HELD_AFTER_MS = 6 * HOUR_MS;

/** After an outage, a pass gets this long before it is blamed for the horizon's age. */
const SLOW_PASS_MS = HOUR_MS / 2;

export class PurgeHorizon {
  readonly #context: NodeContext;
  readonly #startedAt = performance.now();
  /** The latest heartbeat of each live peer, if it was sent after the members last changed. */
  readonly #heartbeats = new Map<string, HeartbeatResult>();
  #members = { ids: "", changedAt: -Infinity };
  #pass: Pass | undefined;
  #obstacle: Obstacle | undefined;

  constructor(context: NodeContext, heartbeats: Heartbeats) {
    this.#context = context;
    heartbeats.on("response", (result) => this.#recordHeartbeat(result));
    heartbeats.on("failure", ({ id }) => this.#heartbeats.delete(id));
  }

  /** The pass that is under way, if any. */
  get pass(): Pass | undefined {
    return this.#pass;
  }

  /** The holds that have neither been released nor lapsed. */
  get holds(): HorizonHold[] {
    const { map, placement } = this.#context;
    return placement.routingTable.horizon.holds.filter(
      ({ isReleased, sinceMs }) =>
        !isReleased && map.clock.confirmed() - sinceMs < TOMBSTONE_GRACE_MS,
    );
  }

  /** Who has held the horizon for too long, and the remedy. */
  get issues(): Issue[] {
    const horizon = purgeHorizonOf(this.#context);
    const ageMs =
      horizon === 0 ? performance.now() - this.#startedAt : this.#context.map.clock.now() - horizon;
    if (ageMs < HELD_AFTER_MS) {
      return [];
    }

    const effect = `Tombstones have accumulated for ${Math.floor(ageMs / HOUR_MS)} hours`;
    return this.#findHolders().map(({ member, reason }) => ({
      code: "purge-horizon-held",
      message: `${effect}, because ${reason}`,
      member,
    }));
  }

  membersChanged(): void {
    const { placement } = this.#context;
    placement.retainLivePeers(this.#heartbeats);

    // Gossip may report a replacement before the routing table brings its hold. The node that has
    // replaced the member has the hold, so a new heartbeat to every peer is sure to fetch it.
    const ids = placement.peers.map(({ id }) => id).join();
    if (ids !== this.#members.ids) {
      this.#members = { ids, changedAt: performance.now() };
      this.#heartbeats.clear();
    }
  }

  /** Does nothing unless the member has a hold. */
  async release(memberId: string): Promise<void> {
    const holds = this.holds
      .filter((hold) => hold.memberId === memberId)
      .map((hold) => ({ ...hold, isReleased: true }));
    await this.#context.placement.mergeHorizon({ holds });
  }

  /**
   * Ends or begins a pass, advances the horizon, and passes it on to the store.
   *
   * @param sweptUpTo this node has no register from before this time
   */
  async update(sweptUpTo: number): Promise<void> {
    const { map, placement } = this.#context;
    if (map.clock.isConfirmed) {
      await this.#continuePass(sweptUpTo);
      await this.#releaseReturned();
      await this.#advance();
    }
    map.purgeHorizon = placement.hasUnsavedChanges ? 0 : purgeHorizonOf(this.#context);
  }

  /**
   * Returns the partitions that this node could fetch from a replica that is in sync and not
   * outdated. Returns undefined while that depends on a replica that has not responded.
   */
  findRestorable(): PartitionSet | undefined {
    const { routingTable, self } = this.#context.placement;
    const horizon = purgeHorizonOf(this.#context);
    const restorable: number[] = [];

    for (const partition of ALL_PARTITIONS) {
      const otherIds = routingTable.replicasOf(partition).filter((id) => id !== self.id);
      const responses = otherIds.flatMap((id) => this.#heartbeats.get(id) ?? []);
      if (responses.some(({ inSync, cleanAt }) => inSync.has(partition) && cleanAt >= horizon)) {
        restorable.push(partition);
      } else if (responses.length < otherIds.length) {
        return undefined;
      }
    }
    return PartitionSet.of(restorable);
  }

  #recordHeartbeat(result: HeartbeatResult): void {
    const { peer, sentAt, isIdentical, shared } = result;
    if (sentAt >= this.#members.changedAt) {
      this.#heartbeats.set(peer.id, result);
    }
    if (isIdentical) {
      this.#pass?.recordReconciled(peer.id, shared.toArray(), sentAt);
    }
  }

  async #continuePass(sweptUpTo: number): Promise<void> {
    const { map } = this.#context;
    const hour = Math.floor(map.clock.confirmed() / HOUR_MS) * HOUR_MS;

    // A pass from the future began while this node's time was wrong.
    if (this.#pass === undefined || this.#pass.epoch !== map.epoch || this.#pass.hour > hour) {
      this.#pass = hour > map.cleanAt ? new Pass(this.#context, hour) : undefined;
    }

    this.#obstacle = this.#pass?.findObstacle(sweptUpTo);
    if (this.#pass !== undefined && this.#obstacle === undefined) {
      await map.saveCleanAt(Math.max(this.#pass.hour, map.cleanAt));
      this.#pass = undefined;
    }
  }

  /** A replaced member needs no hold once it has rejoined, or a successor has taken its name. */
  async #releaseReturned(): Promise<void> {
    for (const { memberId, name } of this.holds) {
      const peers = [...this.#heartbeats.values()].map(({ peer }) => peer);
      if (peers.some((peer) => peer.id === memberId || peer.name === name)) {
        await this.release(memberId);
      }
    }
  }

  async #advance(): Promise<void> {
    const { map, placement } = this.#context;
    const { peers, routingTable, self, isSoleMember } = placement;
    if (this.holds.length > 0 || (peers.length === 0 && !isSoleMember)) {
      return;
    }

    const memberIds = [self.id, ...peers.map(({ id }) => id), ...routingTable.memberIds];
    const cleanTimes = memberIds.map((id) =>
      id === self.id ? map.cleanAt : (this.#heartbeats.get(id)?.cleanAt ?? 0),
    );
    await placement.mergeHorizon({ timeMs: Math.min(...cleanTimes) - HOUR_MS });
  }

  #findHolders(): { member: string; reason: string }[] {
    const { placement } = this.#context;
    const remedy = (name: string) => `Bring it back, or run \`dnd forget ${name}\` if it is gone`;
    const replaced = this.holds.map(({ memberId, name }) => ({
      member: memberId,
      reason: `${name} was replaced, and may return with old values. ${remedy(name)}`,
    }));
    const down = placement.peers
      .filter(({ isAlive }) => !isAlive)
      .map((peer) => ({
        member: peer.id,
        reason: `${displayName(peer)} is down. ${remedy(displayName(peer))}`,
      }));

    // A member that is down also blocks the passes of the others, which are not to blame for that.
    const passMs = performance.now() - (this.#pass?.startedAt ?? Infinity);
    if (down.length > 0 || this.#obstacle === undefined || passMs < SLOW_PASS_MS) {
      return [...replaced, ...down];
    }
    const member = this.#obstacle.kind === "peer" ? this.#obstacle.peerId : placement.self.id;
    return [...replaced, { member, reason: this.#explain(this.#obstacle) }];
  }

  #explain(obstacle: Obstacle): string {
    const remedy = "Resolve the other issues that `dnd status` shows";
    switch (obstacle.kind) {
      case "peer": {
        const peer = this.#context.placement.findPeer(obstacle.peerId);
        const name = peer === undefined ? obstacle.peerId : displayName(peer);
        return `this node cannot reconcile partition ${obstacle.partition} with ${name}. ${remedy}`;
      }
      case "transfer":
        return `this node has not finished transferring partition ${obstacle.partition}. ${remedy}`;
      case "registers":
        return `this node cannot finish an interrupted update. ${remedy}`;
    }
  }
}
