import type { Issue, Ring } from "@dnd/api";
import { expect } from "chai";
import { warnOfRemoval } from "./removal.ts";

/** Removes db0 from a cluster whose first `down` members are unreachable. `issues` are db1's. */
function warningFor(
  replicas: Ring["replicas"],
  { size, down, issues = [] }: { size: number; down: number; issues?: Issue[] },
) {
  const members = Array.from({ length: size }, (_, index) => ({
    id: `db${index}`,
    name: `db${index}`,
    inSync: index < down ? null : 1024,
    issues: index === 1 ? issues : [],
  }));
  return warnOfRemoval({ replicas, members } as Ring, "db0");
}

describe("warnOfRemoval", () => {
  it("warns if too few members remain, whether or not the removed one is running", () => {
    expect(warningFor(3, { size: 3, down: 1 })).to.match(/tolerance is 0.*Add 1 node$/);
    expect(warningFor("all", { size: 3, down: 0 })).to.match(/Add 1 node$/);
    expect(warningFor(3, { size: 2, down: 0 })).to.match(/Add 2 nodes$/);
  });

  it("warns if a member that remains is down", () => {
    expect(warningFor(5, { size: 5, down: 2 })).to.match(/restart or replace db1$/);
  });

  it("warns if two members that remain cannot reach each other", () => {
    const issues: Issue[] = [{ code: "peer-unreachable", member: "db2", message: "" }];

    expect(warningFor(3, { size: 4, down: 0, issues })).to.match(/tolerance is 0.*db2$/);
  });

  it("warns if a member that remains has a slow disk", () => {
    const issues: Issue[] = [{ code: "slow-disk", message: "" }];

    expect(warningFor(3, { size: 4, down: 0, issues })).to.match(/tolerance is 0.*disk of db1$/);
    expect(warningFor(5, { size: 6, down: 0, issues })).to.equal(undefined);
  });

  it("does not recommend nodes alone if the replication factor is the limit", () => {
    expect(warningFor(2, { size: 5, down: 0 })).to.match(/as many replicas$/);
  });

  it("is silent if rebalancing restores the tolerance, or no cluster remains", () => {
    expect(warningFor(3, { size: 4, down: 1 })).to.equal(undefined);
    expect(warningFor(5, { size: 6, down: 2 })).to.equal(undefined);
    expect(warningFor(3, { size: 1, down: 0 })).to.equal(undefined);
  });
});
