import type { MemberUpdate } from "@dnd/protocol";
import type { Environment } from "../environment.ts";
import { RoundRobin } from "../failure_detector/round_robin.ts";
import type { MemberRecord } from "./member_record.ts";
import { checksumOf, hasDeparted, isDown, isUp } from "./member_update.ts";

/** Far above any real cluster size. It bounds the memory that a malicious sender can fill. */
const MAX_MEMBERS = 16_384;

/** Tombstones are kept so that a departed member that returns can be told of its removal. */
const MAX_TOMBSTONES = 4_096;

/**
 * SWIM's membership list. `self` is this node's own record; all other accessors cover only the
 * other members. `Membership` decides which updates are written here.
 */
export class MemberTable {
  readonly self: MemberRecord;

  readonly #members = new Map<string, MemberRecord>();
  readonly #probeOrder: RoundRobin;
  #checksumTotal = 0;
  #upCount = 0;
  readonly #tombstones = new Set<MemberRecord>();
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

  /** The sum of all checksums modulo 2^32. Nodes with equal member lists have equal digests. */
  get digest(): number {
    return (this.#checksumTotal + this.self.checksum) >>> 0;
  }

  /** The members that are alive or suspect. */
  get up(): readonly MemberRecord[] {
    this.#cachedUp ??= this.all().filter(({ update }) => isUp(update));
    return this.#cachedUp;
  }

  /** The members that are dead or stopped. */
  get down(): readonly MemberRecord[] {
    this.#cachedDown ??= this.all().filter(({ update }) => isDown(update));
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

    if (member.update.state !== update.state) {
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
      this.#tombstones.add(member);
      this.#evictExcessTombstone();
    } else {
      this.#tombstones.delete(member);
    }
    return member;
  }

  #setChecksum(member: MemberRecord, checksum: number): void {
    this.#checksumTotal = (this.#checksumTotal - member.checksum + checksum) >>> 0;
    member.checksum = checksum;
  }

  #evictExcessTombstone(): void {
    if (this.#tombstones.size <= MAX_TOMBSTONES) {
      return;
    }

    const evicted = [...this.#tombstones].reduce((first, other) =>
      compareForEviction(other.update, first.update) < 0 ? other : first,
    );
    this.#setChecksum(evicted, 0);
    this.#members.delete(evicted.update.id);
    this.#tombstones.delete(evicted);
  }
}

/**
 * Ephemeral members come first, because they never return, and then the lowest incarnation. The
 * order uses only gossiped fields, so that all nodes evict the same tombstone.
 */
function compareForEviction(a: MemberUpdate, b: MemberUpdate): number {
  return Number(b.ephemeral) - Number(a.ephemeral) || a.incarnation - b.incarnation;
}
