import { expect } from "chai";
import { DiskSampler } from "./disk_sampler.ts";

function samplerOf(diskUsage: () => Promise<number>, availableBytes = 7): DiskSampler {
  return new DiskSampler({
    diskUsage,
    reserveBytes: () => Promise.resolve(2),
    availableBytes: () => Promise.resolve(availableBytes),
  });
}

describe("DiskSampler", () => {
  it("reports the used and the available bytes", async () => {
    const sample = await samplerOf(() => Promise.resolve(3)).sample();

    expect(sample).to.deep.equal({ diskUsedBytes: 3, diskReserveBytes: 2, diskAvailableBytes: 7 });
  });

  it("reports nothing for a store without a directory", async () => {
    expect(await samplerOf(() => Promise.resolve(0), Infinity).sample()).to.deep.equal({});
  });

  it("reports nothing if the measurement fails", async () => {
    expect(await samplerOf(() => Promise.reject(new Error("EIO"))).sample()).to.deep.equal({});
  });

  it("answers while the disk is stalled, without piling up measurements", async () => {
    let measurements = 0;
    const sampler = samplerOf(() => new Promise(() => measurements++));

    expect([await sampler.sample(), await sampler.sample()]).to.deep.equal([{}, {}]);
    expect(measurements).to.equal(1);
  });
});
