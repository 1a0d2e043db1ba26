import type { TaskProgress } from "@dnd/api";
import { expect } from "chai";
import { LeaveProgress } from "./leave_progress.ts";

const HANDOFF = { kind: "handoff", done: 1, total: 9 };
const PURGE = { kind: "purge", done: 0, total: 1 };

const copy = (done: number) => ({ kind: "copy", done, total: 100, etaMs: 100 - done });
const member = (id: string, ...tasks: TaskProgress[]) => ({ id, inSync: 1, tasks });

describe("LeaveProgress", () => {
  it("shows the copies of the other members, then the handoff, then the purge", () => {
    const progress = new LeaveProgress("a");
    const steps = [
      [member("a", HANDOFF), member("b", copy(10)), member("c", copy(50))],
      [member("a", PURGE, HANDOFF), member("b"), member("c")],
      [member("a", PURGE), member("b", HANDOFF), member("c")],
    ].map((members) => progress.update(members));

    expect(steps).to.deep.equal([
      { kind: "copy", done: 60, total: 200, etaMs: 90 },
      HANDOFF,
      PURGE,
    ]);
  });

  it("does not go backwards when a member misses a poll, or ends its copy", () => {
    const progress = new LeaveProgress("a");
    const counts = [member("c", copy(90)), { ...member("c"), inSync: null }, member("c")].map(
      (other) => progress.update([member("b", copy(10)), other]),
    );

    expect(counts.map((step) => step?.done)).to.deep.equal([100, 100, 100]);
    expect(counts.map((step) => step?.total)).to.deep.equal([200, 200, 190]);
  });

  it("counts a copy that has started again as added work", () => {
    const progress = new LeaveProgress("a");
    progress.update([member("b", copy(90))]);

    expect(progress.update([member("b", copy(5))])).to.include({ done: 95, total: 190 });
  });
});
