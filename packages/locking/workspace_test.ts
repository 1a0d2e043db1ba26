import { expect } from "chai";
import { Workspace } from "./workspace.ts";

describe("Workspace", () => {
  it("remembers the range of a guard, even if the function reuses its options", async () => {
    const workspace = new Workspace({ read: async () => undefined, async *list() {} });

    const result = await workspace.run(async (tx) => {
      const range = { prefix: "desks/" };
      const desks = tx.list(range, { guard: "guards/desks" });
      range.prefix = "rooms/";
      await Promise.all([desks, tx.list(range, { guard: "guards/rooms" })]);
      tx.put("desks/1", true);
      tx.delete("guards/desks");
    });

    expect(result).to.have.nested.property("reason.code", "invalid-argument");
  });
});
