import { MemberState } from "@dnd/protocol";
import { expect } from "chai";
import { createSimulation } from "../../simulation/mod.ts";
import { memberUpdate, savedMembershipOf } from "../_test_utils.ts";

describe("PushPullSync", () => {
  it("transfers a member list that is too large for one response to a new node", () => {
    // Members restored from a saved membership are not gossiped, so only a sync can deliver them.
    const members = Array.from({ length: 2_000 }, (_, index) => {
      const id = index.toString(16).padStart(8, "0").repeat(4);
      return memberUpdate({ id, state: MemberState.stopped });
    });

    const wasImmediate = [1, 2, 3, 4, 5, 6].map((randomSeed) => {
      const simulation = createSimulation({ seed: randomSeed });
      const seed = simulation.add({ savedMembership: savedMembershipOf(members) });
      const newcomer = simulation.add({ seeds: [seed.address] });
      const knowsAll = () => newcomer.members().length === members.length + 2;

      simulation.run(1_000);
      const result = knowsAll();
      simulation.run(9_000);
      expect(knowsAll(), `random seed ${randomSeed}`).to.equal(true);
      return result;
    });

    // In some runs, the transfer pauses for lack of progress and resumes later.
    expect(wasImmediate).to.include(true);
  });
});
