import { expect } from "chai";
import { forbidAwait } from "./no_await.ts";

describe("forbidAwait", () => {
  it("fails after even the shortest await, and not before", async () => {
    const assertNoAwait = forbidAwait("nothing runs in between");
    expect(assertNoAwait).not.to.throw();

    await Promise.resolve();

    expect(assertNoAwait).to.throw("nothing runs in between");
  });
});
