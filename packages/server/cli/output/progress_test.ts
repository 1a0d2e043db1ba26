import { mock } from "node:test";
import { expect } from "chai";
import cliProgress from "cli-progress";
import { Progress } from "./progress.ts";

describe("Progress", () => {
  afterEach(() => mock.reset());

  it("shows nothing for work that ends quickly", () => {
    let nowMs = 0;
    mock.method(performance, "now", () => nowMs);
    const start = mock.method(cliProgress.SingleBar.prototype, "start", () => {}).mock;
    const progress = new Progress("keys");

    nowMs = 100;
    progress.add(1);
    expect(start.callCount()).to.equal(0);

    nowMs = 300;
    progress.add(1);
    expect(start.callCount()).to.equal(1);
  });
});
