import { cpSync, rmSync } from "node:fs";
import { type NodeProcess, startCluster, waitUntil, waitUntilSettled } from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";
import { generateKeys, quarantineDirectories } from "../support/steps.ts";

const HOUR_MS = 3_600_000;

describe("A cluster that is restored from snapshots of different hours @slow", function () {
  const { define } = useNodeProcesses(this);
  const [a, b, late] = [define("a"), define("b"), define("late")];
  const nodes = [a, b, late];
  const counters = generateKeys(20).map((key) => `counter/${key}`);

  /** Sets the clocks to half past a later hour, and waits for the repair passes of that hour. */
  async function advanceTo(hour: number): Promise<void> {
    const offsetMs = hour + HOUR_MS / 2 - Date.now();
    await Promise.all(nodes.map((node) => node.stepClock(offsetMs)));
    for (const { name, client } of nodes) {
      const hasHorizon = async () => (await client.ring()).purgeHorizon === hour - HOUR_MS;
      await waitUntil(`${name} has the new horizon`, hasHorizon);
    }
  }

  const snapshotOf = ({ dataDir }: NodeProcess) => `${dataDir}.snapshot`;

  it("has all its data when clients are admitted, although the newest snapshot starts last", async () => {
    const increment = ({ client }: NodeProcess) =>
      Promise.all(counters.map(async (key) => (await client.increment(key)).value));
    const hour = Math.ceil(Date.now() / HOUR_MS) * HOUR_MS + 3 * HOUR_MS;
    await startCluster(nodes);
    await increment(a);
    // Let any hedge finish. The step would interrupt its round, and the horizon wait for a sweep.
    await waitUntilSettled(nodes);
    await advanceTo(hour);

    await Promise.all([a, b].map((node) => node.stop()));
    [a, b].forEach((node) => cpSync(node.dataDir, snapshotOf(node), { recursive: true }));
    await Promise.all([a, b].map((node) => node.start()));
    await advanceTo(hour + HOUR_MS);
    await Promise.all(nodes.map((node) => node.stop()));

    for (const node of [a, b]) {
      rmSync(node.dataDir, { recursive: true });
      cpSync(snapshotOf(node), node.dataDir, { recursive: true });
    }
    await Promise.all([a, b].map((node) => node.start()));
    await Promise.all([a, b].map(({ client }) => client.ready()));

    await late.start();
    await waitUntil("the older snapshots have a quarantine", () =>
      [a, b].every((node) => quarantineDirectories(node).length > 0),
    );
    await waitUntilSettled(nodes);
    expect(await increment(a)).to.deep.equal(counters.map(() => 2));
  });
});
