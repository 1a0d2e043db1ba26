import { expect } from "chai";
import { decideInit } from "./seed_poll.ts";

const empty = {
  id: "b",
  address: "b:1",
  clusterId: "",
  ephemeral: false,
  isBusy: false,
  waitingAddresses: [],
};
const member = { ...empty, id: "c", address: "c:1", clusterId: "c".repeat(16) };
const silent = { address: "d:1", failure: "no response" };

describe("decideInit", () => {
  for (const [situation, answers, expectedNodes, type] of [
    ["the node is its own only seed", [], 1, "found"],
    ["all expected nodes are empty", [empty], 2, "found"],
    ["too few nodes have answered", [empty], 3, "wait"],
    ["one node has answered at two addresses", [empty, { ...empty, address: "b2:1" }], 3, "wait"],
    ["enough nodes have answered, but a seed has not", [empty, silent], 2, "wait"],
    ["another init is under way", [{ ...empty, isBusy: true }], 1, "wait"],
    ["one seed is silent and another is a member", [silent, member], 9, "exists"],
  ] as const) {
    it(`decides "${type}" if ${situation}`, () => {
      expect(decideInit(answers, expectedNodes)).to.include({ type });
    });
  }
});
