import { hash } from "node:crypto";
import { expect } from "chai";
import { MemberState } from "@dnd/protocol";
import { memberUpdate } from "../_test_utils.ts";
import { checksumOf, isValidUpdate } from "./member_update.ts";

describe("isValidUpdate()", () => {
  for (const [name, state] of Object.entries(MemberState)) {
    const isValid = state !== MemberState.unspecified;

    it(`${isValid ? "accepts" : "rejects"} the state "${name}"`, () => {
      expect(isValidUpdate(memberUpdate({ state }))).to.equal(isValid);
    });
  }

  it("rejects a state that the schema does not define", () => {
    expect(isValidUpdate(memberUpdate({ state: 7 as MemberState }))).to.equal(false);
  });
});

describe("checksumOf()", () => {
  it("follows the formula in gossip.proto", () => {
    const update = memberUpdate({ generation: 2, incarnation: 5, state: MemberState.dead });

    expect(checksumOf(update)).to.equal(
      hash("sha256", `${update.id} 2 5 3`, "buffer").readUInt32BE(),
    );
  });

  it("counts a suspect as alive", () => {
    const suspect = memberUpdate({ state: MemberState.suspect });
    const alive = memberUpdate({ state: MemberState.alive });

    expect(checksumOf(suspect)).to.equal(checksumOf(alive));
  });

  it("is zero for an ephemeral member that has left", () => {
    expect(checksumOf(memberUpdate({ ephemeral: true, state: MemberState.left }))).to.equal(0);
  });
});
