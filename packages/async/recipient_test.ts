import assert from "node:assert/strict";
import { expect } from "chai";
import { batched } from "./batched.ts";
import { ask, deliver } from "./recipient.ts";

describe("A recipient", () => {
  it("gets any rejection as an error", async () => {
    const rejected = Promise.resolve().then(() => AbortSignal.abort("no").throwIfAborted());

    await assert.rejects(
      ask((to) => deliver(rejected, to)),
      { message: "no" },
    );
  });

  it("has its queued message dropped once it no longer waits", async () => {
    const sent: string[] = [];
    const queue = batched(async (items: string[]) => items.map((item) => sent.push(item)));
    const send = (item: string) =>
      ask(
        (to) => queue.send(item, to),
        () => item === "needed",
      );

    const results = await Promise.allSettled([send("dropped"), send("needed")]);

    expect(results.map(({ status }) => status)).to.deep.equal(["rejected", "fulfilled"]);
    expect(sent).to.deep.equal(["needed"]);
  });
});
