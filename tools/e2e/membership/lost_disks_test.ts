import { rmSync } from "node:fs";
import { devNull } from "node:os";
import { join } from "node:path";
import {
  becomesTrue,
  DEADLINE_MS,
  eventually,
  type NodeProcess,
  runDnd,
  startCluster,
  waitUntilSettled,
} from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";
import { generateKeys, listKeys, memberStatus, populate } from "../support/steps.ts";

/** Returns the output with its line breaks removed. */
async function dnd({ url }: NodeProcess, ...args: string[]): Promise<string> {
  const { stdout, stderr } = await runDnd(...args, `--url=${url}`, `--timeout=${DEADLINE_MS}ms`);
  return `${stdout} ${stderr}`.replace(/\s+/g, " ");
}

for (const keepsPlacement of [true, false]) {
  const title = `${keepsPlacement ? "with" : "without"} placement.pb`;

  describe(`A cluster that has lost three of four disks, and restored one ${title}`, function () {
    const { define } = useNodeProcesses(this);
    const restored = define("db4", { logFile: devNull });
    const lost = ["db1", "db2", "db3"].map((name) => define(name, { logFile: devNull }));
    const nodes = [restored, ...lost];

    it("serves all that is left after the remedy in its status, and reports the rest", async () => {
      await startCluster(nodes);
      await populate(restored, generateKeys(200));
      const { keys: survivingKeys } = await memberStatus(restored.client, restored.name);

      await Promise.all(nodes.map((node) => node.kill()));
      lost.forEach(({ dataDir }) => rmSync(dataDir, { recursive: true }));
      if (!keepsPlacement) {
        rmSync(join(restored.dataDir, "placement.pb"));
      }
      await Promise.all(nodes.map((node) => node.start(nodes)));

      const members = await eventually(async () => {
        const status = await dnd(restored, "status");
        const names = status.match(/(?<=`dnd forget --force )\w+/g) ?? [];
        expect(names, status).to.have.length(lost.length);
        return names;
      });
      for (const member of members) {
        expect(await dnd(restored, "forget", member)).to.include("serves what its remaining");
        await dnd(restored, "forget", "--force", member);
      }

      await waitUntilSettled(nodes);
      expect(await listKeys(restored)).to.have.length(survivingKeys ?? 0);
      expect(await dnd(restored, "status")).to.include("but it may have lost data");
    });
  });
}

describe("A node that takes the name of a member that is down", function () {
  const { define } = useNodeProcesses(this);
  const [a, b, original] = [define("a"), define("b"), define("original")] as const;
  const heldNames = async () => (await a.client.cluster()).replacedMembers.map(({ name }) => name);

  it("holds the purge horizon for that member only if their addresses differ", async () => {
    await startCluster([a, b, original]);
    await original.kill();
    rmSync(original.dataDir, { recursive: true });
    await original.start([a]);
    await waitUntilSettled([a, b, original]);
    expect(await heldNames()).to.deep.equal([]);

    await original.kill();
    const clone = define("clone", { flags: ["--name=original"] });
    await clone.start([a]);
    await waitUntilSettled([a, b, clone]);
    await eventually(async () => expect(await heldNames()).to.deep.equal(["original"]));

    await dnd(a, "forget", "original");
    expect(await heldNames()).to.deep.equal([]);
    await waitUntilSettled([a, b, clone]);
  });
});

describe("A clone of two members that are down, and have the only copies of a write", function () {
  const { define } = useNodeProcesses(this);
  const defineClone = (directory: string) => define(directory, { flags: ["--name=vm"] });
  const nodes = ["a", "b", "c", "d"].map(defineClone);
  const [a, b, stale, d] = nodes as [NodeProcess, NodeProcess, NodeProcess, NodeProcess];

  it("does not replace them, so no quorum read is stale", async () => {
    const keys = generateKeys(50);
    await startCluster(nodes);
    await stale.kill();
    await Promise.all(keys.map((key) => a.client.put(key, "new", { w: "quorum" })));
    await Promise.all([a, b, d].map((node) => node.kill()));
    await Promise.all([a, stale].map((node) => node.start()));

    await defineClone("e").start([a]);
    const hasForgotten = async () => (await a.client.cluster()).replacedMembers.length > 0;
    expect(await becomesTrue(hasForgotten, { timeoutMs: 15_000 })).to.equal(false);

    const reads = await Promise.allSettled(keys.map((key) => a.client.get(key, { r: "quorum" })));
    expect(
      reads.filter((read) => read.status === "fulfilled" && read.value !== "new"),
    ).to.deep.equal([]);
  });
});
