import { MemberState, type MemberUpdate } from "@dnd/protocol";
import type { Disseminator } from "../dissemination/disseminator.ts";
import type { Environment } from "../environment.ts";
import type { LocalHealth } from "../failure_detector/local_health.ts";
import {
  EXPECTED_VERIFIERS,
  maxSuspicionTimeoutMs,
  minSuspicionTimeoutMs,
} from "../failure_detector/suspicion_timeout.ts";
import type { SavedMember } from "../saved_membership.ts";
import type { Timing } from "../timing.ts";
import { mergeUpdates, PROCESS_GAP, supersedes } from "./incarnation.ts";
import type { MemberRecord } from "./member_record.ts";
import type { MemberTable } from "./member_table.ts";
import { hasDeparted, isUp, isValidUpdate } from "./member_update.ts";
import { RefutationPolicy } from "./refutation.ts";

interface MembershipDependencies {
  readonly environment: Environment;
  readonly timing: Timing;
  readonly table: MemberTable;
  readonly localHealth: LocalHealth;
  readonly disseminator: Disseminator;
}

/**
 * The only writer of the member table. It applies updates, whether they come from the network or
 * from this node, and gossips and reports those that change the table.
 */
export class Membership {
  readonly #deps: MembershipDependencies;
  readonly #refutationPolicy = new RefutationPolicy();

  constructor(deps: MembershipDependencies) {
    this.#deps = deps;
  }

  /** Loads a member from a saved membership, without gossiping it. */
  restore({ update, stateChangedAtMs, rttMs }: SavedMember): void {
    const { environment, table } = this.#deps;
    if (!isValidUpdate(update) || update.id === table.self.update.id) {
      return;
    }

    const member = table.set(update, stateChangedAtMs);
    if (member === undefined) {
      return;
    }

    member.rttMs = rttMs;
    environment.notify({ type: "member-changed", member });
    this.#evictTombstones();
  }

  /** Applies an update about any member. Invalid and outdated updates are ignored. */
  apply(update: MemberUpdate): void {
    const { table } = this.#deps;
    if (!isValidUpdate(update)) {
      return;
    }
    if (update.id === table.self.update.id) {
      this.#applyToSelf(update);
      return;
    }

    const member = table.get(update.id);
    if (member === undefined) {
      // Do not store a tombstone for an unknown member if that member is ephemeral, since it never
      // returns. Nor store one that would be evicted at once, or nodes would gossip it forever.
      const isObsolete = hasDeparted(update) && (update.ephemeral || table.wouldEvict(update));
      if (!isObsolete) {
        this.#store(update);
      }
      return;
    }
    if (this.#deferDeath(update, member)) {
      return;
    }

    const merged = mergeUpdates(member.update, update);
    if (merged !== member.update) {
      this.#store(merged);
    }
  }

  /** Removes a member from the cluster, leaving a tombstone. */
  forget({ update }: MemberRecord): void {
    const incarnation = this.#deps.table.incarnationForTombstone(update);
    const state = MemberState.forgotten;
    this.apply({ ...update, state, incarnation, metadata: "", suspectedBy: [] });
  }

  /** Changes this node's own state, and gossips it with the next incarnation. */
  announce(changes: Partial<MemberUpdate>): void {
    const { environment, table, disseminator } = this.#deps;
    const changed = { ...table.self.update, ...changes };
    const incarnation = hasDeparted(changed)
      ? table.incarnationForTombstone(changed)
      : changed.incarnation + 1;
    table.setSelf({ ...changed, incarnation });

    environment.notify({ type: "member-changed", member: table.self });
    disseminator.broadcast(table.self.update);
  }

  #applyToSelf(update: MemberUpdate): void {
    const { environment, table, localHealth, disseminator } = this.#deps;
    if (disseminator.isMuted) {
      return;
    }

    const own = table.self.update;
    const { generation } = update;
    switch (this.#refutationPolicy.reactTo(update, own)) {
      case "ignore":
        return;
      case "refute": {
        // If the update is from a previous process of this node, other members may hold even later
        // ones from that process. Skip far enough ahead to supersede them all with one refutation.
        const gap = update.startedAtUs === own.startedAtUs ? 0 : PROCESS_GAP;
        const incarnation = Math.max(own.incarnation, update.incarnation) + gap;
        localHealth.degrade();
        this.announce({ generation, incarnation });
        return;
      }
      case "accept-removal":
        disseminator.isMuted = true;
        table.setSelf({ ...own, generation });
        environment.notify({ type: "forgotten" });
        return;
      case "yield-id":
        disseminator.isMuted = true;
        environment.notify({ type: "id-conflict", address: update.address });
        return;
    }
  }

  /**
   * Holds back a report that a member is dead until the member has had time to refute it.
   *
   * SWIM accepts such a report at once. But when a network partition heals, each side reports the
   * other side dead, and accepting that would mark healthy members dead throughout the cluster.
   *
   * @returns whether the update must be ignored for now
   */
  #deferDeath(update: MemberUpdate, member: MemberRecord): boolean {
    const { environment, timing, table, disseminator } = this.#deps;
    const isNewDeath =
      update.state === MemberState.dead && isUp(member.update) && supersedes(update, member.update);
    if (!isNewDeath) {
      return false;
    }

    // A suspect has already had time to refute. The suspicion began before this node heard of it,
    // so this node waits for only half of the minimum timeout.
    const nowMs = environment.uptimeMs();
    if (member.update.state === MemberState.suspect) {
      const suspectForMs = nowMs - member.stateChangedAtMs;
      return suspectForMs < minSuspicionTimeoutMs(timing, table.clusterSize) / 2;
    }

    // A random few nodes forward the report to the member, so that it can refute it.
    if (member.reportedDeadAtMs === undefined) {
      member.reportedDeadAtMs = nowMs;
      if (environment.random.chance(EXPECTED_VERIFIERS / table.clusterSize)) {
        disseminator.send(member.update.address, { updates: [update] });
      }
    }

    return nowMs - member.reportedDeadAtMs < maxSuspicionTimeoutMs(timing, table.clusterSize);
  }

  #store(update: MemberUpdate): void {
    const { environment, timing, table, disseminator } = this.#deps;
    const previous = table.get(update.id)?.update;
    const member = table.set(update, environment.uptimeMs());
    if (member === undefined) {
      return;
    }

    disseminator.broadcast(update);

    const onlyAddsSuspecter = previous !== undefined && !supersedes(update, previous);
    if (onlyAddsSuspecter) {
      return;
    }

    environment.notify({ type: "member-changed", member });
    if (update.state === MemberState.suspect) {
      const jitterMs = environment.random.below(timing.minProbeTimeoutMs);
      environment.schedule(jitterMs, { name: "confirm-suspicion", memberId: update.id });
    }
    this.#evictTombstones();
  }

  #evictTombstones(): void {
    const { environment, table } = this.#deps;
    for (const { update } of table.evictTombstones()) {
      environment.notify({ type: "member-evicted", memberId: update.id });
    }
  }
}
