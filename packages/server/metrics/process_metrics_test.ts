import { expect } from "chai";
import { processRegistry } from "./process_metrics.ts";

describe("The metrics of the process", () => {
  it("report a plausible lag in a scrape that directly follows another", async () => {
    await processRegistry().metrics();

    const lags = (await processRegistry().metrics()).match(/^nodejs_eventloop_lag_\w+ .*/gm);

    expect(lags).to.have.length.above(5);
    for (const line of lags ?? []) {
      expect(Number(line.split(" ")[1]), line).to.be.within(0, 60);
    }
  });
});
