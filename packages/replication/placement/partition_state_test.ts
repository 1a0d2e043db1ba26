import { expect } from "chai";
import { PartitionSet } from "./partition_set.ts";
import { PartitionStates, type Transition } from "./partition_state.ts";

const PARTITION = 7;

function after(...transitions: Transition[]): PartitionStates {
  const states = new PartitionStates();
  for (const transition of transitions) {
    states.apply(transition, [PARTITION]);
  }
  return states;
}

function capabilities(states: PartitionStates) {
  return {
    acceptsWrites: states.acceptsWrites(PARTITION),
    inSync: states.inSync.has(PARTITION),
  };
}

describe("PartitionStates", () => {
  it("accepts writes during a bootstrap, but is not in sync", () => {
    const expected = { acceptsWrites: true, inSync: false };
    expect(capabilities(after("startBootstrap"))).to.deep.equal(expected);
  });

  it("keeps a lagging partition in quorums", () => {
    const states = after("startBootstrap", "finishBootstrap", "markLagging");
    expect(capabilities(states)).to.deep.equal({
      acceptsWrites: true,
      inSync: true,
    });
  });

  it("needs a new bootstrap, not just a catch-up, after it was out of sync", () => {
    const states = after("startBootstrap", "finishBootstrap", "markOutOfSync", "catchUp");
    expect(states.stateOf(PARTITION)).to.equal("bootstrapping");
  });

  it("does not finish the bootstrap of a partition that was released in the meantime", () => {
    const states = after("startBootstrap", "release", "finishBootstrap");
    expect(states.stateOf(PARTITION)).to.equal("absent");
  });

  it("refuses writes while draining, and resumes afterwards", () => {
    const states = after("startBootstrap", "finishBootstrap");

    states.startDraining([PARTITION]);
    expect(capabilities(states)).to.deep.equal({
      acceptsWrites: false,
      inSync: true,
    });

    states.stopDraining([PARTITION]);
    expect(capabilities(states)).to.deep.equal({
      acceptsWrites: true,
      inSync: true,
    });
  });

  it("restores in-sync partitions as lagging", () => {
    const states = new PartitionStates();
    states.restore({ registered: PartitionSet.of([0, 1]), inSync: PartitionSet.of([0]) });

    const restored = [0, 1, 2].map((partition) => states.stateOf(partition));
    expect(restored).to.deep.equal(["lagging", "bootstrapping", "absent"]);
  });
});
