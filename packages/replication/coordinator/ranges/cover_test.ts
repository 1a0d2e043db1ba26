import { sleep } from "@dnd/async";
import { expect } from "chai";
import { patiently, StaticCluster } from "../../_test_utils.ts";
import { EVERY_PARTITION } from "../../placement/partition_set.ts";
import { cover, type PageSource } from "./cover.ts";

describe("cover", () => {
  for (const [priority, expectedCount] of [
    ["client", 2],
    ["paced", 1],
  ] as const) {
    it(`asks ${expectedCount} of 2 peers if a ${priority} page takes half a second`, async () => {
      await using cluster = await StaticCluster.create(3);
      let askedCount = 0;
      const readPage = async ({ kind }: PageSource) => {
        if (kind === "remote") {
          askedCount++;
          await sleep(500);
        }
        return { covered: EVERY_PARTITION };
      };

      const consistency = { level: "quorum", signal: patiently().signal } as const;
      await cover({ ...cluster.node(0), priority }, consistency, { action: "list", readPage });

      expect(askedCount).to.equal(expectedCount);
    });
  }
});
