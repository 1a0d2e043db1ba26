import { join } from "node:path";
import { eventually, startCluster, waitUntil, waitUntilSettled } from "@dnd/harness";
import { expect } from "chai";
import { useDisk, useNodeProcesses } from "../support/fixtures.ts";
import {
  generateKeys,
  putWithShortTimeout,
  readinessIssues,
  scrapeMetrics,
} from "../support/steps.ts";

/**
 * Enough to fill LevelDB's write buffer. The next write then creates a log file while it holds the
 * database lock, so a frozen disk blocks reads as well.
 */
const WRITE_BUFFER_MEGABYTES = 17;

describe("A node whose disk has stopped responding", function () {
  const disk = useDisk(this, { type: "ext4", megabytes: 200 });
  const { define } = useNodeProcesses(this);
  const healthy = define("healthy");
  const stalled = define("stalled", { dataDir: join(disk.path, "data") });
  let blockedWriteError: unknown;

  before(async () => {
    await startCluster([healthy, stalled]);
    await healthy.client.put("user/before", "Jack", { w: "all" });
    for (const key of generateKeys(WRITE_BUFFER_MEGABYTES)) {
      await healthy.client.put(key, Buffer.alloc(1_000_000), { w: "all" });
    }

    disk.freeze();
    // On a busy machine, a write can time out before it reaches the disk.
    blockedWriteError = await eventually(async () => {
      const error = await putWithShortTimeout(stalled, { key: "user/blocked", value: "Jill" });
      expect(error?.outcome).not.to.equal("not-applied");
      return error;
    });
  });

  function waitUntilStallIsReported(): Promise<void> {
    return waitUntil("the node reports disk-stalled", async () => {
      return (await readinessIssues(stalled)).includes("disk-stalled");
    });
  }

  it("times out a write that is blocked on the disk, with an unknown outcome", () => {
    expect(blockedWriteError).to.include({ code: "timeout", outcome: "unknown" });
  });

  it("serves reads from another replica", async () => {
    expect(await stalled.client.get("user/before")).to.equal("Jack");
  });

  it("reports the stall, and is not ready", async () => {
    await waitUntilStallIsReported();

    expect(await stalled.client.readiness()).to.include({ ready: false });
  });

  it("still serves its metrics", async () => {
    await waitUntilStallIsReported();

    expect(await scrapeMetrics(stalled.client)).to.include({ dnd_ready: 0 });
  });

  it("sends writes to another replica once it has detected the stall", async () => {
    await waitUntilStallIsReported();

    await stalled.client.put("rerouted", "Joe");

    expect(await stalled.client.entry("rerouted")).to.include({ value: "Joe", degraded: true });
  });

  it("completes the blocked write and catches up when the disk recovers", async () => {
    await waitUntilStallIsReported();
    await stalled.client.put("user/missed", "Jane");

    disk.thaw();
    await waitUntilSettled([healthy, stalled]);

    const { items } = await stalled.client.list({ prefix: "user/" });
    const keys = items.map(({ key }) => key);
    expect(keys).to.deep.equal(["user/before", "user/blocked", "user/missed"]);
  });
});
