import { rejects } from "node:assert/strict";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { eventually, startCluster, waitUntilSettled } from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";
import { expectKeys, quarantineDirectories, readinessIssues } from "../support/steps.ts";
import { snapshot, useDirectory } from "./_test_utils.ts";

describe("A node that is restored with its old name and address", function () {
  const { define } = useNodeProcesses(this);
  const file = join(useDirectory(this), "backup.tar");
  const survivor = define("survivor", { flags: ["--log-level=silent"] });
  const restored = define("restored", { flags: ["--log-level=silent"] });

  before(async () => {
    await startCluster([survivor, restored]);
    await survivor.client.put("deleted-later", "value", { w: "all" });
    await snapshot("save", file, `--url=${restored.url}`);
    await survivor.client.delete("deleted-later", { w: "all" });
    await survivor.client.put("written-later", "value", { w: "all" });
  });

  for (const [description, seeds] of Object.entries({
    "no seeds": [],
    "its old seeds": [survivor],
  })) {
    it(`never mixes with a survivor, given ${description}`, async () => {
      await restored.kill();
      // The survivor keeps a hint of this write for the old node at that address.
      await survivor.client.put("written-later", description);
      await rm(restored.dataDir, { recursive: true });
      await snapshot("restore", file, `--data-dir=${restored.dataDir}`);

      await restored.start(seeds);
      await waitUntilSettled([restored]);
      await restored.client.put("new", "value", { w: "quorum" });

      // Wait for refusals, which show that the nodes have been in contact.
      if (seeds.length > 0) {
        await eventually(async () =>
          expect(await readinessIssues(restored)).to.include("foreign-cluster"),
        );
      }
      await rejects(survivor.client.join([restored.gossipAddress]), { code: "foreign-cluster" });
      await eventually(async () => {
        const { members } = await survivor.client.cluster();
        expect(members.map(({ state }) => state)).to.have.members(["alive", "dead"]);
        expect(members.map(({ id }) => id)).not.to.include(restored.id);
      });

      expect((await restored.client.cluster()).members).to.have.lengthOf(1);
      await expectKeys([restored], ["deleted-later", "new"]);
      await expectKeys([survivor], ["written-later"]);
      expect([restored, survivor].flatMap(quarantineDirectories)).to.deep.equal([]);
    });
  }
});
