import type { RingMember, TaskProgress } from "@dnd/api";
import { expect } from "chai";
import { describeTasks } from "./describe_task.ts";

const HANDOFF = { kind: "handoff", done: 0, total: 768 };

function describeFirst(...receivers: RingMember[]) {
  const leaving = { ...member("a", HANDOFF), assigned: 0 };
  return describeTasks({ members: [leaving, ...receivers] })[0];
}

function member(name: string, ...tasks: TaskProgress[]): RingMember {
  return { id: name, name, assigned: 1024, inSync: 768, tasks } as RingMember;
}

describe("describeTasks()", () => {
  it("shows the slowest copy of the new replicas as the progress of a handoff", () => {
    const handoff = describeFirst(
      member("b", { kind: "copy", done: 80, total: 100 }),
      member("c", { kind: "copy", done: 40, total: 100 }),
    );

    expect(handoff?.share).to.equal(0.4);
    expect(handoff?.text).to.match(/^a: handoff to b and c.* 40%/);
  });

  it("shows no percentage for a handoff that waits for a bootstrap", () => {
    expect(describeFirst(member("b"))?.share).to.equal(undefined);
  });

  it("shows the handoff's own count once the new replicas are in sync", () => {
    expect(describeFirst({ ...member("b"), inSync: 1024 })?.text).to.include("of 768 partitions");
  });
});
