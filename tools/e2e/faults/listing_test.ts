// A listing combines partitions from several replicas, so a single stale or incomplete replica
// would show up as a missing or resurrected key.
import { rm } from "node:fs/promises";
import { eventually, startCluster, waitUntilSettled } from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";
import { expectKeys, generateKeys, listKeys, populate } from "../support/steps.ts";

describe("Listing keys while one of four nodes is paused", function () {
  const { define } = useNodeProcesses(this);
  const first = define("first");
  const second = define("second");
  const paused = define("paused");
  const wiped = define("wiped");
  const nodes = [first, second, paused, wiped];

  const keys = generateKeys(1000);
  const deletedKeys = keys.slice(0, 500);
  const remainingKeys = keys.slice(500);

  before(async () => {
    await startCluster(nodes);
    await populate(first, keys);
    paused.pause();
  });

  it("returns every key", async () => {
    await expectKeys([first], keys);
  });

  describe("after that node has missed deletes, and another has lost its disk", () => {
    before(async () => {
      await first.client.batch(deletedKeys.map((key) => ({ op: "delete", key })));
      // A tombstone that has reached only the wiped node would be lost with its disk.
      await eventually(() => expectKeys([first, second], remainingKeys));

      await wiped.kill();
      await rm(wiped.dataDir, { recursive: true });
      await wiped.start([first]);
      paused.resume();
      await waitUntilSettled(nodes);
    });

    it("never omits a remaining key", async () => {
      for (const node of nodes) {
        expect(await listKeys(node, "one"), node.name).to.include.members(remainingKeys);
      }
    });

    it("stops returning the deleted keys once anti-entropy has run", async () => {
      // Until then, the resumed replica may still list old keys at the level one.
      await eventually(() => expectKeys([paused], remainingKeys));

      await expectKeys(nodes, remainingKeys);
    });

    describe("when the replication factor changes", () => {
      before(() => eventually(() => expectKeys(nodes, remainingKeys)));

      async function waitUntilRebalanced(replicas: number | "all"): Promise<void> {
        for (const { client } of nodes) {
          await eventually(async () => expect(await client.ring()).to.include({ replicas }));
        }
        await waitUntilSettled(nodes);
      }

      for (const replicas of ["all", 2] as const) {
        it(`returns the same keys during and after a change to ${replicas}`, async () => {
          await second.client.setRing({ replicas });
          await expectKeys([first], remainingKeys);

          await waitUntilRebalanced(replicas);
          await expectKeys(nodes, remainingKeys);
        });
      }

      it("leaves a key in sync on exactly the members of its preference list", async () => {
        await second.client.setRing({ replicas: 2 });

        await eventually(async () => {
          const { preferenceList, replicas } = await paused.client.explain("key700");
          expect(replicas).to.have.members(preferenceList).and.have.length(2);
        });
      });
    });
  });
});
