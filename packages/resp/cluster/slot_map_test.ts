import { expect } from "chai";
import { createNode, HIGH, LOW } from "./_test_nodes.ts";
import { buildSlotMap, type ClusterNode, hasLostMaster } from "./slot_map.ts";

const draining = (node: ClusterNode) => ({ ...node, isDraining: true });
const nonReplica = (node: ClusterNode) => ({ ...node, isReplicaOf: () => false });
const [a, b, c] = [createNode("a"), createNode("b"), createNode("c")];

describe("buildSlotMap", () => {
  const cases: [string, ClusterNode[], string][] = [
    ["prefers the higher score", [LOW, HIGH], "0-16382 b, 16383-16383 a"],
    ["prefers a replica", [LOW, nonReplica(HIGH)], "0-16382 a, 16383-16383 b"],
    ["lets a node stand in for the replicas", [nonReplica(HIGH)], "0-16383 b"],
    [
      "leaves a draining node one slot",
      [nonReplica(LOW), draining(HIGH)],
      "0-16382 a, 16383-16383 b",
    ],
    ["uses a draining node if there is no other", [draining(HIGH)], "0-16383 b"],
    ["falls back to this node", [], "0-16383 a"],
  ];
  for (const [name, available, expected] of cases) {
    it(name, () => {
      const { ranges } = buildSlotMap(LOW, available);
      const texts = ranges.map(({ first, last, master }) => `${first}-${last} ${master.id}`);
      expect(texts.join(", ")).to.equal(expected);
    });
  }

  it("covers every slot once", () => {
    const { ranges } = buildSlotMap(a, [a, b, draining(c)]);
    const starts = [...ranges.map(({ first }) => first), 16_384];
    expect(starts).to.deep.equal([0, ...ranges.map(({ last }) => last + 1)]);
  });

  it("moves only the partitions of a node that fails", () => {
    const after = buildSlotMap(a, [a, b]).masters;
    const moved = buildSlotMap(a, [a, b, c]).masters.filter((node, index) => node !== after[index]);
    expect([...new Set(moved)]).to.deep.equal([c]);
  });
});

describe("hasLostMaster", () => {
  const cases: [string, ClusterNode[], ClusterNode[], boolean][] = [
    ["joins", [a], [a, b], false],
    ["fails", [a, b], [a], true],
    ["starts to drain", [a, b], [a, draining(b)], true],
    ["has drained", [a, draining(b)], [a], true],
    ["changes its address", [a, b], [a, { ...b, port: 7001 }], true],
  ];
  for (const [event, before, after, expected] of cases) {
    it(`is ${expected} when a node ${event}`, () => {
      expect(hasLostMaster(buildSlotMap(a, before), buildSlotMap(a, after))).to.equal(expected);
    });
  }
});
