import { expect } from "chai";
import { isWorthwhile } from "./file_copy.ts";

const SOURCE = { bytes: 1e9, recordCount: 1e6, partitionCount: 1024, wantedCount: 1024 };
const LOCAL = { recordCount: 0, availableBytes: 1e10 };

describe("isWorthwhile", () => {
  const cases = [
    ["a replaced disk", {}, {}, true],
    ["a fourth node", { wantedCount: 768 }, {}, true],
    ["the second member of a group", { partitionCount: 512, wantedCount: 512 }, {}, true],
    ["a node that has received some writes", {}, { recordCount: 99_000 }, true],
    ["a replacement on the same host", { wantedCount: 512, inheritedCount: 512 }, {}, true],
    ["the first member of a second group", { wantedCount: 512 }, {}, false],
    ["a source without partitions", { partitionCount: 0, wantedCount: 0 }, {}, false],
    ["a small source", { bytes: 60e6 }, {}, false],
    ["a node that has a tenth of the records", {}, { recordCount: 100_000 }, false],
    ["a disk that the files would fill", {}, { availableBytes: 1.1e9 }, false],
  ] as const;

  for (const [title, source, local, usesFiles] of cases) {
    it(`chooses ${usesFiles ? "files" : "keys"} for ${title}`, () => {
      expect(isWorthwhile({ ...SOURCE, ...source }, { ...LOCAL, ...local })).to.equal(usesFiles);
    });
  }
});
