import { expect } from "chai";
import { toVolume } from "./volume.ts";

describe("toVolume", () => {
  const counts = { blocks: 10, bavail: 2 };
  const volume = { totalBytes: 40_960, freeBytes: 8_192 };

  it("counts blocks in fragments, where the size of a transfer is larger", () => {
    expect(toVolume({ ...counts, bsize: 1_048_576, frsize: 4_096 })).to.deep.equal(volume);
  });

  it("uses bsize where frsize is not reported", () => {
    expect(toVolume({ ...counts, bsize: 4_096 })).to.deep.equal(volume);
    expect(toVolume({ ...counts, bsize: 4_096, frsize: 0 })).to.deep.equal(volume);
  });
});
