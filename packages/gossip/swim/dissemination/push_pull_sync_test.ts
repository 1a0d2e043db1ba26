import { MemberState } from "@dnd/protocol";
import { createSimulation } from "../../simulation/mod.ts";
import { memberUpdate, snapshotOf } from "../_test_utils.ts";

describe("PushPullSync", () => {
  it("transfers a member list that is too large for one response to a new node", () => {
    // Members restored from a snapshot are not gossiped, so only a sync can deliver them.
    const members = Array.from({ length: 2_000 }, (_, index) => {
      const id = index.toString(16).padStart(8, "0").repeat(4);
      return memberUpdate({ id, state: MemberState.stopped });
    });
    // With some random seeds, the transfer pauses for lack of progress and resumes later.
    const simulation = createSimulation({ seed: 2 });
    const seed = simulation.add({ snapshot: snapshotOf(members) });

    const newcomer = simulation.add({ seeds: [seed.address] });

    simulation.runUntil(() => newcomer.members().length === members.length + 2, 1_000);
  });
});
