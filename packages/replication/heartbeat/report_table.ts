// What each live member last said about itself: which replicas it has in sync, whether its disk
// works, which members it cannot reach, and for which it has hints. Heartbeats spread the reports
// epidemically, so a node can answer these questions for the whole cluster without asking anybody.
//
// A report may be a few seconds old. That is good enough for metrics, and for choosing whom to ask,
// but no decision that could lose data relies on one.
//
// Of two reports of a member, the younger one wins. Ages need neither synchronized clocks nor a
// counter that survives restarts. A message that was delayed makes its reports look too young, but
// only until the member's own copy, whose age is always zero, displaces them.
import { hash } from "node:crypto";
import type { Messages } from "@dnd/protocol";
import { PartitionSet } from "../placement/partition_set.ts";

export type MemberReport = Omit<Messages["MemberReport"], "ageMs">;

/** Keeps the table linear in the number of members, even if half of them are unreachable. */
export const MAX_IDS_PER_LIST = 32;

/** A node passes a changed report on for this long. The other members fetch it when they call. */
const NEWS_MS = 1_000;

interface Row {
  readonly report: MemberReport;
  /** The report as a line of the digest's text. */
  readonly line: string;
  /** When the member was in this state, and when this node learned of it. Both are monotonic. */
  observedAt: number;
  readonly changedAt: number;
}

/** The ids that a report lists, and that the member's previous report did not. */
export type ReportChange = Pick<MemberReport, "memberId" | "unreachableIds" | "hintedIds">;

export class ReportTable {
  readonly #selfId: string;
  readonly #rows = new Map<string, Row>();
  #livePeerIds: ReadonlySet<string> = new Set();
  #digest: number | undefined;

  constructor(selfId: string) {
    this.#selfId = selfId;
  }

  /** A 48-bit hash of the reports, without their ages. */
  get digest(): number {
    if (this.#digest === undefined) {
      const lines = [...this.#rows.values()].map(({ line }) => line);
      this.#digest = Number.parseInt(hash("sha1", lines.sort().join("\n")).slice(0, 12), 16);
    }
    return this.#digest;
  }

  get(memberId: string): MemberReport | undefined {
    return this.#rows.get(memberId)?.report;
  }

  /** Whether a peer has hints for one of these members, or has not reported that it has none. */
  mayHaveHints(peerId: string, memberIds: readonly string[]): boolean {
    const hintedIds = this.get(peerId)?.hintedIds;
    if (hintedIds === undefined || hintedIds.length === MAX_IDS_PER_LIST) {
      return true;
    }
    return memberIds.some((id) => hintedIds.includes(id));
  }

  /** Drops the reports of all other peers, which would be outdated when those peers return. */
  setLivePeers(ids: ReadonlySet<string>): void {
    this.#livePeerIds = ids;
    for (const id of this.#rows.keys()) {
      if (id !== this.#selfId && !ids.has(id)) {
        this.#rows.delete(id);
        this.#digest = undefined;
      }
    }
  }

  setOwn(state: Omit<MemberReport, "memberId">): ReportChange | undefined {
    const report = {
      ...state,
      memberId: this.#selfId,
      unreachableIds: state.unreachableIds.toSorted().slice(0, MAX_IDS_PER_LIST),
      hintedIds: state.hintedIds.toSorted().slice(0, MAX_IDS_PER_LIST),
    };
    return this.#store(report, performance.now());
  }

  /** @param sentAt the monotonic time to which the ages are relative */
  merge(reports: readonly Messages["MemberReport"][], sentAt: number): ReportChange[] {
    return reports.flatMap(({ ageMs, ...report }) => {
      const observedAt = sentAt - ageMs;
      const isYounger = observedAt >= (this.#rows.get(report.memberId)?.observedAt ?? -Infinity);
      if (!isYounger || !this.#livePeerIds.has(report.memberId)) {
        return [];
      }
      // The bitmap is a view of the whole message, which it would keep in memory.
      const inSyncPartitions = PartitionSet.fromBytes(report.inSyncPartitions).toBytes();
      return this.#store({ ...report, inSyncPartitions }, observedAt) ?? [];
    });
  }

  all(): Messages["MemberReport"][] {
    return [...this.#rows.values()].map(toMessage);
  }

  /** The reports that have changed within the last second. */
  news(): Messages["MemberReport"][] {
    const cutoff = performance.now() - NEWS_MS;
    return [...this.#rows.values()].filter(({ changedAt }) => changedAt >= cutoff).map(toMessage);
  }

  #store(report: MemberReport, observedAt: number): ReportChange | undefined {
    const { memberId, unreachableIds, hintedIds } = report;
    const line = toLine(report);
    const previous = this.#rows.get(memberId);
    if (previous?.line === line) {
      previous.observedAt = observedAt;
      return undefined;
    }

    this.#rows.set(memberId, { report, line, observedAt, changedAt: performance.now() });
    this.#digest = undefined;
    return {
      memberId,
      unreachableIds: without(unreachableIds, previous?.report.unreachableIds),
      hintedIds: without(hintedIds, previous?.report.hintedIds),
    };
  }
}

function toMessage({ report, observedAt }: Row): Messages["MemberReport"] {
  return { ...report, ageMs: Math.floor(performance.now() - observedAt) };
}

function toLine(report: MemberReport): string {
  const { memberId, inSyncPartitions, isWritable, unreachableIds, hintedIds } = report;
  const bitmap = Buffer.from(inSyncPartitions).toString("hex");
  return [memberId, bitmap, isWritable, unreachableIds.join(), hintedIds.join()].join(" ");
}

function without(ids: readonly string[], excluded: readonly string[] = []): string[] {
  return ids.filter((id) => !excluded.includes(id));
}
