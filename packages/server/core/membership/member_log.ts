import type { ClusterEvent } from "@dnd/api";
import type { DepartedMember, GossipMember, GossipNode } from "@dnd/gossip";
import type { Replicator } from "@dnd/replication";
import type { Clock } from "@dnd/store/replica";
import type { Logger } from "../../options.ts";
import type { EventLog } from "../event_log.ts";
import type { KeyCheck } from "./key_check.ts";

/** With a larger skew, last-write-wins can prefer the earlier of two writes. */
export const MAX_CLOCK_SKEW_MS = 1_000;

/** What was last reported about a peer. */
interface Status {
  state: GossipMember["state"];
  /** Undefined if the peer was already in this state when this node learned of it. */
  since: Date | undefined;
  /** Changes whenever there is something to report. */
  summary: string;
}

interface MemberLogOptions {
  logger: Logger;
  events: EventLog;
  clock: Clock;
  keyCheck: KeyCheck;
  replicator: Replicator;
}

/**
 * Reports when a peer changes its state, stalls or has a skewed clock, both in the log and as an
 * event. Ignores metadata changes.
 */
export class MemberLog {
  readonly #options: MemberLogOptions;
  readonly #statusById: Map<string, Status>;

  constructor(gossip: GossipNode, options: MemberLogOptions) {
    this.#options = options;
    this.#statusById = new Map(
      gossip.members().map(({ id, state }) => [id, { state, since: undefined, summary: "" }]),
    );
    gossip.on("change", (member) => this.#memberChanged(member));
    options.keyCheck.on("silent", (id) => {
      const member = gossip.members().find((each) => each.id === id);
      if (member !== undefined) {
        this.#memberChanged(member);
      }
    });
  }

  /** When this node saw a member enter its current state, if it did. */
  stateSince(id: string): Date | undefined {
    return this.#statusById.get(id)?.since;
  }

  #memberChanged(member: GossipMember | DepartedMember): void {
    const { id, name, address, state, stalled, self } = member;
    const clockOffsetMs = this.#options.replicator.status.clockOffsetOf(id) ?? 0;
    const hasClockSkew = Math.abs(clockOffsetMs) > MAX_CLOCK_SKEW_MS;
    const hasOtherKey = this.#options.keyCheck.differs(id);
    const summary = JSON.stringify({ state, stalled, hasClockSkew, hasOtherKey });
    const last = this.#statusById.get(id);
    if (self || last?.summary === summary) {
      return;
    }

    // A departure is reported only for a member that this node has known. A new node receives the
    // tombstones of all former members, and should not log each of them as having just left.
    if (state !== "left" && state !== "forgotten") {
      const hasChanged = last !== undefined && last.state !== state;
      const since = hasChanged ? new Date(this.#options.clock.now()) : last?.since;
      this.#statusById.set(id, { state, since, summary });
    } else if (!this.#statusById.delete(id)) {
      return;
    }

    const fields = { id, name, address };
    if (state === "suspect" || state === "dead") {
      // A member with another key only seems to be down, and the key check has already logged that.
      if (!hasOtherKey) {
        this.#report("warn", fields, `${name} is ${state}`);
      }
    } else if (stalled) {
      this.#report("warn", fields, `${name} is stalled: its main thread is blocked`);
    } else {
      this.#report("info", fields, state === "left" ? `${name} has left` : `${name} is ${state}`);
    }

    if (hasClockSkew) {
      const seconds = Math.round(Math.abs(clockOffsetMs) / 1000);
      const direction = clockOffsetMs > 0 ? "ahead of" : "behind";
      this.#report(
        "warn",
        { ...fields, clockOffsetMs },
        `clock skew: ${name} is ${seconds} s ${direction} this node`,
      );
    }
  }

  #report(level: ClusterEvent["level"], fields: object, message: string): void {
    this.#options.logger[level](fields, message);
    this.#options.events.record(level, message);
  }
}
