import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { mock } from "node:test";
import { setTimeout } from "node:timers/promises";
import { expect } from "chai";
import { ClassicLevel } from "classic-level";
import { createDirectory } from "../_test_utils.ts";
import { VersionedMap } from "../versioned_map.ts";

describe("A write that LevelDB holds up for seconds", () => {
  afterEach(() => mock.reset());

  it("counts as a hung disk only once no table grows any more @slow", async () => {
    const directory = createDirectory();
    await using map = await VersionedMap.open(directory);
    const stall = Promise.withResolvers<void>();
    const batch: unknown = Reflect.get(ClassicLevel.prototype, "batch");
    mock.method(ClassicLevel.prototype, "batch", function (this: ClassicLevel) {
      const chained = (batch as () => ReturnType<ClassicLevel["batch"]>).call(this);
      const write = chained.write.bind(chained);
      return Object.assign(chained, { write: () => stall.promise.then(() => write()) });
    });
    const compaction = setInterval(() => appendFileSync(join(directory, "999999.ldb"), "x"), 100);

    const written = map.set("user/1", "Jack");
    try {
      await setTimeout(4_000);
      expect(map.writer).to.include({ isStalled: true, isHung: false });

      clearInterval(compaction);
      for (let poll = 0; poll < 300 && !map.writer.isHung; poll++) {
        await setTimeout(100);
      }
      expect(map.writer.isHung).to.equal(true);
    } finally {
      clearInterval(compaction);
      stall.resolve();
      await written;
    }
  });
});
