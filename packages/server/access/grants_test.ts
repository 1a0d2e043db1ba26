import { expect } from "chai";
import { addGrant, includesGrants, NO_GRANTS } from "./grants.ts";

describe("includesGrants", () => {
  it("notices a lost prefix of the given role or a lower one, but not of a higher one", () => {
    const writer = addGrant(NO_GRANTS, "write", "app/");
    const reader = addGrant(NO_GRANTS, "read", "app/");

    // A batch that writes can also read.
    expect(includesGrants(writer, addGrant(writer, "read", "other/"), "write")).to.equal(false);
    expect(includesGrants(reader, writer, "write")).to.equal(false);
    expect(includesGrants(reader, writer, "read")).to.equal(true);
  });
});
