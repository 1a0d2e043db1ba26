import { expect } from "chai";
import { groupOf, layoutsOf, nameOf, planClients } from "./layout.ts";

describe("layoutsOf", () => {
  it("starts with the smallest cluster, and puts the control next to the largest", () => {
    expect(layoutsOf([9, 3, 6]).map(nameOf)).to.deep.equal([
      "3 nodes",
      "6 nodes",
      "9 nodes",
      "3 × 3 nodes",
      "9 nodes, no groups",
    ]);
  });
});

describe("planClients", () => {
  for (const size of [3, 6, 9, 12]) {
    it(`makes each of ${size} nodes the first of its group for one client`, () => {
      const nodes = Array.from({ length: size }, (_, index) => ({ group: groupOf(index, size) }));
      const plans = planClients(nodes, { isGrouped: true });

      expect(plans.flatMap(({ coordinators }) => coordinators)).to.have.members(nodes);
      for (const { order, coordinators } of plans) {
        const firsts = order.filter(
          (node) => order.find(({ group }) => group === node.group) === node,
        );
        expect(order).to.have.members(nodes);
        expect(coordinators).to.have.members(firsts);
      }
    });
  }

  it("makes each node the home of one client without groups", () => {
    expect(planClients(["a", "b"], { isGrouped: false })).to.deep.equal([
      { order: ["a", "b"], coordinators: ["a"] },
      { order: ["b", "a"], coordinators: ["b"] },
    ]);
  });
});
