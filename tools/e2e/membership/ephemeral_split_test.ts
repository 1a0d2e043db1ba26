import { devNull } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import {
  eventually,
  NodeProcess,
  runDnd,
  startCluster,
  waitUntil,
  waitUntilSettled,
} from "@dnd/harness";
import { expect } from "chai";
import {
  expectKeys,
  generateKeys,
  populate,
  readinessIssues,
  scrapeMetrics,
} from "../support/steps.ts";

const HOUR_MS = 3_600_000;
/** Enough for a pass and for the horizon to advance, if nothing prevents that. */
const REPAIR_PASS_MS = 8_000;

describe("A cluster of ephemeral nodes", function () {
  this.timeout(180_000);
  const define = (name: string) =>
    new NodeProcess(name, { flags: ["--replicas=2", "--log-level=error"], logFile: devNull });
  const alone = define("a");
  const others = [define("b"), define("c")];
  const nodes = [alone, ...others];

  after(async () => {
    others.forEach((node) => node.resume());
    await Promise.all(nodes.map((node) => node.stop()));
  });

  it("keeps its keys if one node takes the others for dead on the full hour", async () => {
    const keys = generateKeys(100);
    await startCluster(nodes);
    await populate(alone, keys);

    const fullHour = (Math.floor(Date.now() / HOUR_MS) + 3) * HOUR_MS;
    const offsetMs = fullHour - REPAIR_PASS_MS - Date.now();
    await Promise.all(nodes.map((node) => node.stepClock(offsetMs)));
    others.forEach((node) => node.pause());
    await waitUntil("the others are dead", async () => {
      const { members } = await alone.client.cluster();
      return members.filter(({ state }) => state === "dead").length === others.length;
    });
    await sleep(REPAIR_PASS_MS);
    await eventually(async () => expect(await readinessIssues(alone)).to.include("data-loss"));
    others.forEach((node) => node.resume());

    await waitUntilSettled(nodes);
    await eventually(() => expectKeys(nodes, keys));
    expect((await alone.client.ring()).purgeHorizon).to.equal(null);
    for (const node of nodes) {
      expect(await readinessIssues(node), node.name).not.to.include("data-loss");
    }
  });

  it("logs the loss of every replica of a partition, and shows it in the status", async () => {
    const [survivor, second] = others as [NodeProcess, NodeProcess];

    await Promise.all([alone.kill(), second.kill()]);

    await eventually(async () => {
      const { stdout } = await runDnd("status", `--url=${survivor.url}`);
      expect(stdout).to.include("but it may have lost data");
    });
    expect(survivor.log.join()).to.include("lost every in-sync replica");
    await eventually(async () =>
      expect(await scrapeMetrics(survivor.client)).to.include({ dnd_data_loss: 1 }),
    );
  });
});
