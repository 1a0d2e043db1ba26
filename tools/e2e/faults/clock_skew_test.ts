import { execFile } from "node:child_process";
import process from "node:process";
import { promisify } from "node:util";
import { DEADLINE_MS, DND_BIN, eventually, startCluster } from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";

const HOUR_MS = 3_600_000;
const TEN_YEARS_MS = 3650 * 24 * HOUR_MS;

describe("A cluster with one clock ten years ahead and one an hour behind", function () {
  const { define } = useNodeProcesses(this);
  const fast = define("fast");
  const slow = define("slow");

  before(async () => {
    fast.clockOffsetMs = TEN_YEARS_MS;
    slow.clockOffsetMs = -HOUR_MS;
    await startCluster([fast, slow]);
  });

  it("lets the slow node overwrite a value that the fast node wrote", async () => {
    await fast.client.put("overwritten", "old", { w: "all" });

    await slow.client.put("overwritten", "new", { w: "all" });

    expect(await fast.client.get("overwritten")).to.equal("new");
  });

  it("lets the slow node delete a value that the fast node wrote", async () => {
    await fast.client.put("deleted", "old", { w: "all" });

    await slow.client.delete("deleted", { w: "all" });

    expect(await fast.client.get("deleted")).to.equal(undefined);
  });

  it("measures the skew, and warns of it in `dnd status`", async () => {
    await eventually(async () => {
      const { members } = await slow.client.cluster();
      const measuredMs = members.find(({ id }) => id === fast.id)?.clockOffsetMs;
      expect(measuredMs).to.be.closeTo(TEN_YEARS_MS + HOUR_MS, DEADLINE_MS);
    });

    const args = [DND_BIN, "status", `--url=${slow.url}`, `--timeout=${DEADLINE_MS}ms`];
    const { stdout } = await promisify(execFile)(process.execPath, args);

    expect(stdout).to.match(/fast is 3650 days ahead/);
  });
});
