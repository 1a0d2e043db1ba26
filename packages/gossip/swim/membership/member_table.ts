import { MemberState, type MemberUpdate } from "@dnd/protocol";
import type { Environment } from "../environment.ts";
import { RoundRobin } from "../failure_detector/round_robin.ts";
import { supersedes } from "./incarnation.ts";
import type { MemberRecord } from "./member_record.ts";
import { checksumOf, hasDeparted, isDown, isUp } from "./member_update.ts";

/** Far above any real cluster size. It bounds the memory that a malicious sender can fill. */
const MAX_MEMBERS = 16_384;

/** Tombstones are kept so that a departed member that returns can be told of its removal. */
export const MAX_TOMBSTONES = 4_096;

/** The tombstone of an ephemeral member only has to outlast the rumours that it is alive. */
const MAX_EPHEMERAL_TOMBSTONES = 256;

/**
 * SWIM's membership list. `self` is this node's own record; all other accessors cover only the
 * other members. `Membership` decides which updates are written here.
 */
export class MemberTable {
  readonly self: MemberRecord;

  readonly #members = new Map<string, MemberRecord>();

  /**
   * Each record is in `#current`, `#ephemeralTombstones` or `#tombstones`. They are separate so
   * that probing and gossip need not skip thousands of tombstones.
   */
  readonly #current = new Set<MemberRecord>();
  readonly #ephemeralTombstones = new Set<MemberRecord>();

  /** In the order of eviction. */
  readonly #tombstones: MemberRecord[] = [];

  readonly #probeOrder: RoundRobin;
  #checksumTotal = 0;
  #upCount = 0;
  #cachedUp: MemberRecord[] | undefined;
  #cachedDown: MemberRecord[] | undefined;

  constructor(self: MemberUpdate, environment: Environment) {
    this.#probeOrder = new RoundRobin(environment.random);
    this.self = {
      update: self,
      checksum: checksumOf(self),
      stateChangedAtMs: environment.uptimeMs(),
    };
  }

  /** The number of members that are up, including this node. */
  get clusterSize(): number {
    return this.#upCount + 1;
  }

  /** Whether this node knows of no other member, current or departed. */
  get isEmpty(): boolean {
    return this.#members.size === 0;
  }

  /** The sum of all checksums modulo 2^32. Nodes with equal member lists have equal digests. */
  get digest(): number {
    return (this.#checksumTotal + this.self.checksum) >>> 0;
  }

  /** The members that are alive or suspect. */
  get up(): readonly MemberRecord[] {
    this.#cachedUp ??= [...this.#current].filter(({ update }) => isUp(update));
    return this.#cachedUp;
  }

  /** The members that are dead or stopped. */
  get down(): readonly MemberRecord[] {
    this.#cachedDown ??= [...this.#current].filter(({ update }) => isDown(update));
    return this.#cachedDown;
  }

  /** Returns the records of all other members, including tombstones. */
  all(): MemberRecord[] {
    return [...this.#members.values()];
  }

  get(id: string): MemberRecord | undefined {
    return this.#members.get(id);
  }

  /** Returns the member to probe next, or `undefined` if no other member is up. */
  nextProbeTarget(): MemberRecord | undefined {
    return this.#probeOrder.next(this.up);
  }

  setSelf(update: MemberUpdate): void {
    this.self.update = update;
    this.self.checksum = checksumOf(update);
  }

  /**
   * Stores an update about another member.
   *
   * @param nowMs the uptime to record if the member is new or its state changes
   * @returns the member's record, or `undefined` if the member is new and the table is full
   */
  set(update: MemberUpdate, nowMs: number): MemberRecord | undefined {
    const existing = this.#members.get(update.id);
    if (existing === undefined && this.#members.size >= MAX_MEMBERS) {
      return undefined;
    }

    const wasUp = existing !== undefined && isUp(existing.update);
    const member = existing ?? { update, checksum: 0, stateChangedAtMs: nowMs };
    this.#members.set(update.id, member);
    if (existing !== undefined && hasDeparted(existing.update)) {
      this.#removeTombstone(existing);
    }

    // A suspicion of a later incarnation is a new one: the member has been alive in between.
    const isSuspectedAgain =
      update.state === MemberState.suspect && supersedes(update, member.update);
    if (member.update.state !== update.state || isSuspectedAgain) {
      member.stateChangedAtMs = nowMs;
    }
    member.update = update;
    member.reportedDeadAtMs = undefined;
    this.#setChecksum(member, checksumOf(update));
    this.#cachedUp = undefined;
    this.#cachedDown = undefined;

    if (wasUp && !isUp(update)) {
      this.#upCount--;
    } else if (!wasUp && isUp(update)) {
      this.#upCount++;
      this.#probeOrder.insert(member);
    }

    if (hasDeparted(update)) {
      this.#addTombstone(member);
    } else {
      this.#current.add(member);
    }
    return member;
  }

  /**
   * Returns the incarnation for the tombstone of a departing member. As in a Lamport clock, it
   * exceeds those of the known tombstones, which orders departures without any wall clock.
   */
  incarnationForTombstone({ incarnation }: MemberUpdate): number {
    const newest = this.#tombstones.at(-1)?.update.incarnation ?? 0;
    return Math.min(Math.max(incarnation, newest) + 1, Number.MAX_SAFE_INTEGER - 1);
  }

  /** Whether this tombstone of a persistent member is too old to be kept. */
  wouldEvict(update: MemberUpdate): boolean {
    const [oldest] = this.#tombstones;
    const isFull = this.#tombstones.length >= MAX_TOMBSTONES;
    return isFull && oldest !== undefined && isEvictedBefore(update, oldest.update);
  }

  /** Removes the oldest tombstones that exceed the limits, and returns them. */
  evictTombstones(): MemberRecord[] {
    const evicted = this.#tombstones.slice(0, -MAX_TOMBSTONES);
    const [oldestEphemeral] = this.#ephemeralTombstones;
    if (
      oldestEphemeral !== undefined &&
      this.#ephemeralTombstones.size > MAX_EPHEMERAL_TOMBSTONES
    ) {
      evicted.push(oldestEphemeral);
    }

    for (const member of evicted) {
      this.#removeTombstone(member);
      this.#setChecksum(member, 0);
      this.#members.delete(member.update.id);
    }
    return evicted;
  }

  #setChecksum(member: MemberRecord, checksum: number): void {
    this.#checksumTotal = (this.#checksumTotal - member.checksum + checksum) >>> 0;
    member.checksum = checksum;
  }

  #addTombstone(member: MemberRecord): void {
    this.#current.delete(member);
    if (member.update.ephemeral) {
      this.#ephemeralTombstones.add(member);
      return;
    }

    const previousIndex = this.#tombstones.findLastIndex(({ update }) =>
      isEvictedBefore(update, member.update),
    );
    this.#tombstones.splice(previousIndex + 1, 0, member);
  }

  #removeTombstone(member: MemberRecord): void {
    if (!this.#ephemeralTombstones.delete(member)) {
      this.#tombstones.splice(this.#tombstones.indexOf(member), 1);
    }
  }
}

/** The order uses only gossiped fields, so that all nodes evict the same tombstone. */
function isEvictedBefore(a: MemberUpdate, b: MemberUpdate): boolean {
  return a.incarnation === b.incarnation ? a.id < b.id : a.incarnation < b.incarnation;
}
