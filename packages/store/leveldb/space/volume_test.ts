import { expect } from "chai";
import { toVolume } from "./volume.ts";

describe("toVolume", () => {
  it("counts blocks in fragments, where the size of a transfer is larger", () => {
    const stats = { blocks: 10, bavail: 2, bsize: 1_048_576, frsize: 4_096 };

    expect(toVolume(stats)).to.deep.equal({ totalBytes: 40_960, freeBytes: 8_192 });
  });
});
