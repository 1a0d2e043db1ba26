import assert from "node:assert/strict";
import { gathered } from "./gathered.ts";

describe("gathered", () => {
  const setOf = (items: string[]) => items.map(async () => items.join(""));

  it("forms a set of each group, and another once that has started", async () => {
    const submit = gathered(setOf, { groupOf: (item) => (item < "m" ? "low" : undefined) });

    const sets = await Promise.all(["a", "x", "b", "y"].map(submit));

    assert.deepEqual([...sets, await submit("c")], ["ab", "x", "ab", "y", "c"]);
  });

  it("ends each item on its own", async () => {
    const submit = gathered((items: string[]) =>
      items.map((item) => (item === "slow" ? new Promise(() => {}) : Promise.resolve(item))),
    );

    assert.equal(await Promise.race([submit("slow"), submit("fast")]), "fast");
  });

  it("fails every item of a set that cannot start", async () => {
    const submit = gathered<string, void>(() => Promise.reject(new Error("Overloaded")));

    await Promise.all(["a", "b"].map((item) => assert.rejects(submit(item), /Overloaded/)));
  });
});
