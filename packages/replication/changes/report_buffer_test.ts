import { sleep } from "@dnd/async";
import { expect } from "chai";
import { StaticCluster } from "../_test_utils.ts";
import { ReportBuffer } from "./report_buffer.ts";

describe("ReportBuffer", () => {
  it("is wanted for some seconds after a start, even without a poll", async () => {
    await using cluster = await StaticCluster.create(1);
    const buffer = new ReportBuffer(cluster.node(0));

    await sleep(5_000);
    expect(buffer.isWanted).to.equal(true);
    await sleep(10_000);
    expect(buffer.isWanted).to.equal(false);
  });
});
