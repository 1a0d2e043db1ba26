/**
 * The suspicion mechanism (SWIM section 4.2).
 *
 * A member that fails a probe is first gossiped as suspect. It is declared dead only if it does not
 * refute the suspicion within the suspicion timeout.
 *
 * In the paper, every node that hears of a suspicion starts a timeout. In dnd only the nodes whose
 * own probe has failed do, so a death is always declared on first-hand evidence.
 *
 * A timeout belongs to one incarnation. A member with a later one has refuted the suspicion, even
 * if it is suspect again by the time this node hears of that.
 */
import { MemberState, type MemberUpdate } from "@dnd/protocol";
import type { SwimContext } from "../context.ts";
import { supersedes } from "../membership/incarnation.ts";
import type { MemberRecord } from "../membership/member_record.ts";
import { isUp } from "../membership/member_update.ts";
import { suspicionTimeoutMs } from "./suspicion_timeout.ts";

/** How often per probe interval a suspect is pinged and its timeout is recomputed. */
const CHECKS_PER_PROBE_INTERVAL = 4;

interface Suspicion {
  /** The update with which this node has gossiped the suspicion. */
  readonly update: MemberUpdate;
  startUptimeMs: number;
}

/** The suspicions that this node has raised or confirmed with a failed probe of its own. */
export class Suspicions {
  readonly #context: SwimContext;

  readonly #byMemberId = new Map<string, Suspicion>();

  constructor(context: SwimContext) {
    this.#context = context;
  }

  has(memberId: string): boolean {
    return this.#find(memberId) !== undefined;
  }

  /** Gossips that a member is suspect, and starts its timeout. */
  suspect({ update }: MemberRecord): void {
    const { environment, table, membership } = this.#context;
    if (!isUp(update) || this.has(update.id)) {
      return;
    }

    const suspected = {
      ...update,
      state: MemberState.suspect,
      suspectedBy: [table.self.update.id],
    };
    this.#byMemberId.set(update.id, { update: suspected, startUptimeMs: environment.uptimeMs() });
    membership.apply(suspected);
    environment.notify({ type: "member-suspected", memberId: update.id });
    this.check({ memberId: update.id, incarnation: update.incarnation });
  }

  /** Cancels this node's timeout. The member remains suspect until it refutes the suspicion. */
  clear(memberId: string): void {
    this.#byMemberId.delete(memberId);
  }

  /** Restarts all timeouts from now. */
  restartTimeouts(): void {
    const nowMs = this.#context.environment.uptimeMs();
    for (const suspicion of this.#byMemberId.values()) {
      suspicion.startUptimeMs = nowMs;
    }
  }

  /** Declares a suspect dead if its timeout has expired, and otherwise pings it again. */
  check({ memberId, incarnation }: { memberId: string; incarnation: number }): void {
    const { environment, timing, table, membership, pinger } = this.#context;
    const suspicion = this.#find(memberId);
    const member = table.get(memberId);
    if (member === undefined || suspicion?.update.incarnation !== incarnation) {
      return;
    }

    const remainingMs = suspicion.startUptimeMs + this.#timeoutMs(member) - environment.uptimeMs();
    if (remainingMs < 1) {
      this.clear(memberId);
      membership.apply({ ...member.update, state: MemberState.dead });
      return;
    }

    // The buddy system attaches the suspicion to this ping, so the member can refute it.
    pinger.handshakeWith(member);

    const delayMs = Math.min(remainingMs, timing.probeIntervalMs / CHECKS_PER_PROBE_INTERVAL);
    environment.schedule(delayMs, { name: "check-suspicion", memberId, incarnation });
  }

  /** Returns a member's suspicion, or discards it if a later update has superseded it. */
  #find(memberId: string): Suspicion | undefined {
    const suspicion = this.#byMemberId.get(memberId);
    const current = this.#context.table.get(memberId)?.update;
    if (
      suspicion !== undefined &&
      current !== undefined &&
      !supersedes(current, suspicion.update)
    ) {
      return suspicion;
    }

    this.clear(memberId);
    return undefined;
  }

  #timeoutMs(suspect: MemberRecord): number {
    const { timing, table } = this.#context;
    const aliveMembers = table.up.filter(({ update }) => update.state === MemberState.alive);

    return suspicionTimeoutMs(timing, {
      clusterSize: table.clusterSize,
      confirmations: suspect.update.suspectedBy.length - 1,
      possibleConfirmations: aliveMembers.length,
    });
  }
}
