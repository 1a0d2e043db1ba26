import { expect } from "chai";
import { clusterState, DEAD, DEGRADED } from "./_test_state.ts";
import { summarize } from "./summary.ts";

describe("The advice of summarize()", () => {
  it("suggests completing the group of a member that is lost for good", () => {
    const state = clusterState({ ring: DEGRADED, members: { b: { ...DEAD, group: "blue" } } });

    expect(summarize(state).facts["What to do"]).to.match(/dnd forget b.*"blue"/);
  });

  it("suggests forgetting a holder of the purge horizon only if it was replaced", () => {
    const heldBy = (member: string) => {
      const issues = [{ code: "purge-horizon-held", message: "Held", member } as const];
      const state = clusterState({ ringMembers: { a: { issues } } });
      state.cluster.replacedMembers = [{ id: "f", name: "db6" }];
      return summarize(state);
    };

    expect(heldBy("f").severity).to.equal("warning");
    expect(heldBy("f").facts["What to do"]).to.include("dnd forget db6");
    expect(heldBy("b").title).to.match(/\bb\b/);
    expect(heldBy("b").facts["What to do"]).not.to.include("forget");
  });

  it("names a last replica by its id if a new member has its name", () => {
    const state = clusterState({
      members: { b: { state: "dead", name: "db" }, c: { name: "db" } },
      ring: { health: "unavailable", unavailablePartitions: 1 },
    });

    expect(summarize(state).facts["What to do"]).to.include("dnd forget --force b");
  });

  for (const [host, command] of [
    ["10.0.0.7", "dnd join 10.0.0.7:5000"],
    ["127.0.0.1", "dnd join 127.0.0.1:5000 --port 5001 --server-port 6001"],
    ["[fd00::7]", "dnd join '[fd00::7]:5000'"],
    ["[::1]", "dnd join '[::1]:5000' --port 5001 --server-port 6001"],
  ]) {
    it(`gives the command that adds a node to a standalone node at ${host}`, () => {
      const members = { a: { address: `${host}:5000`, httpAddress: `${host}:6000` } };

      const { facts } = summarize(clusterState({ names: ["a"], members }));

      expect(facts["What to do"]).to.include(`\`${command}\``);
    });
  }

  it("adds a node on free ports, to a cluster with its name", () => {
    const state = clusterState({
      names: ["a", "b"],
      members: { b: { address: "127.0.0.1:5001", httpAddress: "127.0.0.1:6001" } },
      ringMembers: { a: { issues: [{ code: "too-few-members", message: "Any wording" }] } },
    });
    state.cluster.cluster = "shop";

    expect(summarize(state).facts["What to do"]).to.include(
      "`dnd join 127.0.0.1:5000 --cluster shop --port 5002 --server-port 6002`",
    );
  });

  for (const code of ["peer-unreachable", "link-failing"] as const) {
    it(`gives dnd doctor the address of the member at fault for ${code}`, () => {
      const issues = [{ code, message: "Any wording", member: "c" }];
      const members = { c: { address: "10.0.0.9:5000" } };

      const state = clusterState({ members, ringMembers: { a: { issues }, b: { issues } } });

      expect(summarize(state).facts["What to do"]).to.include("`dnd doctor 10.0.0.9:5000`");
    });
  }

  it("does not advise to restart a member whose name a new node has", () => {
    const members = { b: { ...DEAD, name: "db" }, c: { name: "db" } };

    const remedy = summarize(clusterState({ ring: DEGRADED, members })).facts["What to do"];

    expect(remedy).to.include("`dnd forget b`").and.not.to.include("Restart");
  });

  it("names a member by its id if a shell would split its name", () => {
    const state = clusterState({ ring: DEGRADED, members: { b: { ...DEAD, name: "db 2" } } });

    expect(summarize(state).facts["What to do"]).to.include("`dnd forget b`");
  });
});
