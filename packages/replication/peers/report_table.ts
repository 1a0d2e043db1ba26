// What each live member last said about itself: which replicas it has in sync, whether its disk
// works, which members it cannot reach, and for which it has hints. Each heartbeat fetches the
// peer's reports if they differ, so a node can answer these questions without asking anybody.
//
// A report may be a few seconds old. That is good enough for metrics, and for choosing whom to ask,
// but no decision that could lose data relies on one.
//
// Of two reports of a member, the younger one wins. Unlike timestamps or counters, ages need
// neither synchronized clocks nor state that survives a restart. The receiver counts an age back
// from the moment when it sent its request, so a delayed response makes its reports look older,
// never younger. A forged report lasts only until the next heartbeat to the member that it
// describes, because a member's report about itself always has the age zero.
import { hash } from "node:crypto";
import { performance } from "@dnd/async";
import type { Messages } from "@dnd/protocol";
import { PartitionSet } from "../placement/partition_set.ts";
import { MAX_ID_LENGTH } from "../placement/routing_table.ts";

export type MemberReport = Omit<Messages["MemberReport"], "ageMs">;

/** Limits each list of ids in a report, or the table could grow with the square of the members. */
export const MAX_IDS_PER_LIST = 32;

/** Older reports are ignored, so that an age remains a safe integer as it grows. */
const MAX_AGE_MS = 2 ** 48;

interface Row {
  readonly report: MemberReport;
  /** The report as text, from which the digest is computed. */
  readonly line: string;
  /** A monotonic time at which the member was in this state. */
  readonly observedAt: number;
}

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

  /**
   * Whether a peer may have hints for one of these members. That is also assumed if there is no
   * report from the peer, or if its list is full and may have been truncated.
   */
  mayHaveHints(peerId: string, memberIds: readonly string[]): boolean {
    const hintedIds = this.get(peerId)?.hintedIds;
    if (hintedIds === undefined || hintedIds.length === MAX_IDS_PER_LIST) {
      return true;
    }
    return memberIds.some((id) => hintedIds.includes(id));
  }

  /** Keeps only the reports of this node and these peers. Others would be stale on their return. */
  setLivePeers(ids: ReadonlySet<string>): void {
    this.#livePeerIds = ids;
    for (const id of this.#rows.keys()) {
      if (id !== this.#selfId && !ids.has(id)) {
        this.#rows.delete(id);
        this.#digest = undefined;
      }
    }
  }

  setOwn(state: Omit<MemberReport, "memberId">): void {
    const report = {
      ...state,
      memberId: this.#selfId,
      unreachableIds: state.unreachableIds.toSorted().slice(0, MAX_IDS_PER_LIST),
      hintedIds: state.hintedIds.toSorted().slice(0, MAX_IDS_PER_LIST),
    };
    this.#store(report, performance.now());
  }

  /**
   * Adopts the younger reports of a peer's response, which is untrusted.
   *
   * @param sentAt the monotonic time at which the peer was asked
   */
  merge(reports: readonly Messages["MemberReport"][], sentAt: number): void {
    // Consider only the first report of each live peer, however often the response lists it.
    const remainingIds = new Set(this.#livePeerIds);

    for (const { ageMs, ...report } of reports) {
      const observedAt = sentAt - ageMs;
      const known = this.#rows.get(report.memberId);
      const isYounger = observedAt >= (known?.observedAt ?? -Infinity);
      if (remainingIds.delete(report.memberId) && isYounger && isWithinLimits(report, ageMs)) {
        // Copy the bitmap. It is a view of the response, and would keep all of that in memory.
        const inSyncPartitions = PartitionSet.fromBytes(report.inSyncPartitions).toBytes();
        this.#store({ ...report, inSyncPartitions }, observedAt);
      }
    }
  }

  all(): Messages["MemberReport"][] {
    return [...this.#rows.values()].map(({ report, observedAt }) => ({
      ...report,
      ageMs: Math.ceil(performance.now() - observedAt),
    }));
  }

  #store(report: MemberReport, observedAt: number): void {
    const line = toLine(report);
    if (this.#rows.get(report.memberId)?.line !== line) {
      this.#digest = undefined;
    }
    this.#rows.set(report.memberId, { report, line, observedAt });
  }
}

/** Limits a report's size. Reports are relayed, so an oversized one would spread to all nodes. */
function isWithinLimits({ unreachableIds, hintedIds }: MemberReport, ageMs: number): boolean {
  const isValidList = (ids: readonly string[]) =>
    ids.length <= MAX_IDS_PER_LIST && ids.every((id) => id.length <= MAX_ID_LENGTH);
  return ageMs < MAX_AGE_MS && isValidList(unreachableIds) && isValidList(hintedIds);
}

function toLine(report: MemberReport): string {
  const { memberId, inSyncPartitions, isWritable, unreachableIds, hintedIds } = report;
  const bitmap = Buffer.from(inSyncPartitions).toString("hex");
  const line = [memberId, bitmap, isWritable, unreachableIds.join(), hintedIds.join()].join(" ");
  return report.isDiskSlow ? `${line} slow` : line;
}
