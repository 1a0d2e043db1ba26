import { rejects, throws } from "node:assert/strict";
import { createDirectory } from "../_test_utils.ts";
import { DiskLevel } from "./disk_level.ts";

describe("DiskLevel", () => {
  it("closes its open iterators and batches, also after it has been reopened", async () => {
    const level = new DiskLevel(createDirectory());

    for (let opening = 0; opening < 2; opening++) {
      await level.open();
      const [iterator, batch] = [level.iterator(), level.batch()];
      await Promise.all([iterator.nextv(1), level.close()]);

      await rejects(iterator.nextv(1), { code: "LEVEL_ITERATOR_NOT_OPEN" });
      throws(() => batch.put("key", "value"), { code: "LEVEL_BATCH_NOT_OPEN" });
    }
  });
});
