// A tombstone may go once no member has an older value of its key, as with ScyllaDB's
// `tombstone_gc = repair`. A fixed grace period cannot know that: a short one undoes deletes after
// an outage, and a long one buries the live keys under a week of tombstones.
//
// Each member makes one repair pass an hour (repair_pass.ts), saves that hour in its store as
// `repairedAt`, and states it in every response. The *purge horizon* is an hour before the lowest
// `repairedAt` of all members, which leaves time for writes in flight and for clocks that disagree.
// Any node that has heard from all members advances it, and the routing table spreads it.
//
// A member that is down therefore holds the horizon. So does one that was replaced automatically,
// for a week, because nobody has decided that its data is lost. If the horizon still passes a
// store's `repairedAt`, that store is outdated (replica/quarantine.ts).
//
// An ephemeral cluster has no horizon. It removes a member as soon as that seems dead, so each side
// of a network partition could advance the horizon, and make the other side discard its data.
import type { Issue } from "@dnd/api";
import { performance } from "@dnd/async";
import { HOUR_MS, isClearlyAhead, TOMBSTONE_GRACE_MS } from "@dnd/store/replica";
import type { NodeContext } from "../context.ts";
import type { HeartbeatResult, Heartbeats } from "../heartbeat/heartbeats.ts";
import { displayName } from "../peer.ts";
import {
  HORIZON_MARGIN_MS,
  type HorizonHold,
  requiredRepairedAt,
} from "../placement/horizon_state.ts";
import { ALL_PARTITIONS, PartitionSet } from "../placement/partition_set.ts";
import { mayHaveData } from "../replica/digests.ts";
import { purgeHorizonOf } from "../replica/replica.ts";
import { type Obstacle, RepairPass } from "./repair_pass.ts";

/** An older horizon is reported as held. In a healthy cluster, it is under three hours old. */
const HELD_AFTER_MS = 6 * HOUR_MS;

/** A repair pass is reported as holding the horizon only after it has run for this long. */
const SLOW_REPAIR_PASS_MS = HOUR_MS / 2;

/** How long a restarted node without peers waits to be contacted before it makes a repair pass. */
const SOLE_MEMBER_WAIT_MS = 10 * 60_000;

export interface HorizonOptions {
  /**
   * Whether the members lose their data when they stop. They then make no repair passes, and keep
   * each tombstone for its whole grace period. All members must agree on this. Default: false.
   */
  isEphemeral?: boolean;
}

export class PurgeHorizon {
  readonly #context: NodeContext;
  readonly #isEphemeral: boolean;
  readonly #startedAt = performance.now();
  readonly #isNewStore: boolean;
  /** The latest heartbeat of each live peer, if it was sent after the members last changed. */
  readonly #heartbeats = new Map<string, HeartbeatResult>();
  #members = { ids: "", changedAt: -Infinity };
  #pass: RepairPass | undefined;
  #obstacle: Obstacle | undefined;

  constructor(
    context: NodeContext,
    heartbeats: Heartbeats,
    { isEphemeral = false }: HorizonOptions,
  ) {
    this.#context = context;
    this.#isEphemeral = isEphemeral;
    this.#isNewStore = context.map.repairedAt === 0 && context.map.size === 0;
    heartbeats.on("response", (result) => this.#recordHeartbeat(result));
    heartbeats.on("failure", ({ id }) => this.#heartbeats.delete(id));
  }

  /** The repair pass that is under way, if any. */
  get repairPass(): RepairPass | undefined {
    return this.#pass;
  }

  /**
   * The holds that keep the horizon from advancing. The hold of a current member is skipped but not
   * released, because this node cannot tell whether the member has rejoined, or the news of its
   * removal has yet to arrive.
   */
  get holds(): HorizonHold[] {
    const { map, placement } = this.#context;
    const isMember = (id: string) =>
      id === placement.self.id || placement.findPeer(id) !== undefined;
    return placement.routingTable.horizon.holds.filter(
      ({ memberId, isReleased, sinceMs }) =>
        !isReleased && !isMember(memberId) && map.clock.confirmed() - sinceMs < TOMBSTONE_GRACE_MS,
    );
  }

  /** One issue for each member that has kept the horizon from advancing for too long. */
  get issues(): Issue[] {
    const horizon = purgeHorizonOf(this.#context);
    const ageMs =
      horizon === 0 ? performance.now() - this.#startedAt : this.#context.map.clock.now() - horizon;
    if (this.#isEphemeral || ageMs < HELD_AFTER_MS) {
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
    this.#pass?.membersChanged();

    // When the members change, require a new heartbeat to every peer before the horizon advances.
    // Gossip may report a removal before the routing table brings the removed member's hold. The
    // heartbeat to the node that removed the member fetches that hold.
    const ids = placement.peers.map(({ id }) => id).join();
    if (ids !== this.#members.ids) {
      this.#members = { ids, changedAt: performance.now() };
      this.#heartbeats.clear();
    }
  }

  /** Releases the hold of a removed member, if it has one, so that the horizon can advance. */
  async release(memberId: string): Promise<void> {
    const { placement } = this.#context;
    const holds = placement.routingTable.horizon.holds
      .filter((hold) => hold.memberId === memberId)
      .map((hold) => ({ ...hold, isReleased: true }));
    await placement.mergeHorizon({ holds });
  }

  /**
   * Ends or begins a repair pass, advances the horizon, and sets the store's `purgeHorizon`.
   *
   * @param sweptUpTo this node has no register from before this time
   */
  async update(sweptUpTo: number): Promise<void> {
    const { map, placement } = this.#context;
    if (map.clock.isConfirmed && !this.#isEphemeral) {
      await this.#continueRepairPass(sweptUpTo);
      await this.#advance();
    }
    // Let the store purge only up to the saved horizon. Otherwise this node could forget the
    // horizon in a crash, and then accept old values whose tombstones it has purged.
    map.purgeHorizon = Math.min(placement.savedHorizon, purgeHorizonOf(this.#context));
  }

  /**
   * Returns the partitions that this node could fetch from a replica that is in sync and not
   * outdated. Returns undefined while that depends on a replica that has not responded.
   */
  findRestorable(): PartitionSet | undefined {
    const { map, placement } = this.#context;
    const { routingTable, self } = placement;
    const required = requiredRepairedAt(purgeHorizonOf(this.#context));
    const restorable: number[] = [];

    for (const partition of ALL_PARTITIONS) {
      const otherIds = routingTable.replicasOf(partition).filter((id) => id !== self.id);
      const responses = otherIds.flatMap((id) => this.#heartbeats.get(id) ?? []);
      if (
        responses.some(({ inSync, repairedAt }) => inSync.has(partition) && repairedAt >= required)
      ) {
        restorable.push(partition);
      } else if (responses.length < otherIds.length && mayHaveData(map, partition)) {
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

  async #continueRepairPass(sweptUpTo: number): Promise<void> {
    const { map } = this.#context;
    const hour = Math.floor(map.clock.confirmed() / HOUR_MS) * HOUR_MS;

    // Discard the current pass if the store's epoch has changed, if the pass is no longer needed,
    // or if its hour is in the future, which means that it began while the clock was wrong.
    const pass = this.#pass;
    if (pass?.epoch !== map.epoch || pass.hour > hour || !this.#needsRepairPass(pass.hour)) {
      this.#pass = this.#needsRepairPass(hour) ? new RepairPass(this.#context, hour) : undefined;
    }

    this.#obstacle = this.#pass?.findObstacle(sweptUpTo);
    if (this.#pass !== undefined && this.#obstacle === undefined) {
      await map.saveRepairedAt(this.#pass.hour);
      this.#pass = undefined;
    }
  }

  /**
   * Whether a pass for this hour would advance `repairedAt`, or correct one that is in the future.
   * A correction waits until the lower value would not make the store outdated.
   */
  #needsRepairPass(hour: number): boolean {
    const { map, placement } = this.#context;
    if (this.#mayBeCopyOfFounder) {
      return false;
    }

    const mayFall = hour >= requiredRepairedAt(placement.routingTable.horizon.time);
    return hour > map.repairedAt || (isClearlyAhead(map.repairedAt, map.clock) && mayFall);
  }

  /**
   * Whether this node, which knows no peers, may have been restored from a copy that predates the
   * other members. A repair pass would then make its old values look current, and its horizon could
   * make the other members look outdated.
   */
  get #mayBeCopyOfFounder(): boolean {
    const hasJustRestarted =
      !this.#isNewStore && performance.now() - this.#startedAt < SOLE_MEMBER_WAIT_MS;
    return this.#context.placement.peers.length === 0 && hasJustRestarted;
  }

  async #advance(): Promise<void> {
    const { map, placement } = this.#context;
    const { peers, routingTable, self, isSoleMember } = placement;
    const { generation, time } = routingTable.horizon;
    if (!map.clock.isConfirmed || (peers.length === 0 && !isSoleMember)) {
      return;
    }

    // Withdraw a horizon that was set while most clocks were ahead, by starting a new generation.
    // Once its time came, it would purge tombstones that no repair pass has covered. Require a
    // majority, because an isolated node may have the wrong time itself.
    const hasMajority = this.#heartbeats.size >= peers.length / 2;
    if (time > 0 && purgeHorizonOf(this.#context) === 0 && hasMajority) {
      return placement.mergeHorizon({ generation: generation + 1 });
    }

    const memberIds = [self.id, ...peers.map(({ id }) => id), ...routingTable.memberIds];
    const repairTimes = memberIds
      .map((id) => (id === self.id ? map.repairedAt : (this.#heartbeats.get(id)?.repairedAt ?? 0)))
      .map((repairedAt) => (isClearlyAhead(repairedAt, map.clock) ? 0 : repairedAt));
    // Do not advance the horizon while any member is bootstrapping. Since its last repair pass,
    // that member may have received an old value, but not yet the tombstone that deletes it.
    const isBootstrapping = (id: string) => {
      const registered = routingTable.partitionsOf(id);
      const inSync = id === self.id ? placement.states.inSync : this.#heartbeats.get(id)?.inSync;
      return inSync !== undefined && registered.intersection(inSync).size < registered.size;
    };
    const timeMs = Math.min(...repairTimes) - HORIZON_MARGIN_MS;
    if (timeMs > time && this.holds.length === 0 && !memberIds.some(isBootstrapping)) {
      await placement.mergeHorizon({ generation, timeMs });
    }
  }

  #findHolders(): { member: string; reason: string }[] {
    const { placement } = this.#context;
    const remedy = (name: string) => `Bring it back, or run \`dnd forget ${name}\` if it is gone`;
    const replaced = this.holds.map(({ memberId, name }) => ({
      member: memberId,
      reason: `${name} was removed, and may return with old values. ${remedy(name)}`,
    }));
    const down = placement.peers
      .filter(({ isAlive }) => !isAlive)
      .map((peer) => ({
        member: peer.id,
        reason: `${displayName(peer)} is down. ${remedy(displayName(peer))}`,
      }));

    // Report the obstacle of the local repair pass only if the pass is slow and no member is down.
    // A member that is down blocks the pass too, and is already reported as the cause.
    const passMs = performance.now() - (this.#pass?.startedAt ?? Infinity);
    if (down.length > 0 || this.#obstacle === undefined || passMs < SLOW_REPAIR_PASS_MS) {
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
        return `this node cannot reconcile its data with ${name}. ${remedy}`;
      }
      case "transfer":
        return `this node has not finished transferring partition ${obstacle.partition}. ${remedy}`;
      case "registers":
        return `this node cannot finish an interrupted update. ${remedy}`;
    }
  }
}
