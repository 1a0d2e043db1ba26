import { execFileSync } from "node:child_process";
import process from "node:process";
import { expect } from "chai";
import { MODULE_URL } from "../_test_utils.ts";

describe("A database scan", () => {
  it("does not retain large values in memory when it ends early @slow", () => {
    // A separate process keeps the other tests out of the measurement. A leak would retain 2 GB.
    const script = `
      import { VersionedMap } from ${JSON.stringify(MODULE_URL)};

      const map = await VersionedMap.open();
      await map.set("large", new Uint8Array(1e6));

      let peakBytes = 0;
      for (let scan = 0; scan < 2000; scan++) {
        const entries = map.entries();
        await entries.next();
        await entries.return();
        peakBytes = Math.max(peakBytes, process.memoryUsage.rss());
      }

      await map.close();
      console.log(peakBytes / 1e6);`;

    const output = execFileSync(process.execPath, ["--input-type=module", "-e", script]);

    const peakMegabytes = Number(output);
    expect(peakMegabytes).to.be.below(400);
  });
});
