import { eventually, startCluster, waitUntilSettled } from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";
import { expectKeys, generateKeys, memberStatus, populate } from "../support/steps.ts";

describe("Automatic re-replication in a cluster of four", function () {
  const { define } = useNodeProcesses(this);
  const options = { flags: ["--replace-after=1s"] };
  const coordinator = define("a", options);
  const survivors = [coordinator, define("b", options), define("c", options)];
  const absent = define("d", options);
  const nodes = [...survivors, absent];
  let keys = generateKeys(200);

  before(async () => {
    await startCluster(nodes);
    await populate(coordinator, keys);
  });

  const outages: { name: string; begin: () => unknown; end: () => unknown }[] = [
    { name: "crashes", begin: () => absent.kill(), end: () => absent.start() },
    { name: "is paused", begin: () => absent.pause(), end: () => absent.resume() },
  ];
  for (const { name, begin, end } of outages) {
    describe(`when a member ${name}`, () => {
      before(async () => {
        await begin();
        await waitUntilSettled(survivors);
      });

      it("restores three replicas of every key", async () => {
        for (const survivor of survivors) {
          const status = await eventually(() => memberStatus(survivor.client, survivor.name));
          expect(status).to.include({ keys: keys.length, inSync: 1024 });
        }
      });

      it("lets it rejoin, without undoing the deletes that it has missed", async () => {
        const deletedKeys = keys.slice(0, 20);
        keys = keys.slice(20);
        await Promise.all(deletedKeys.map((key) => coordinator.client.delete(key, { w: "all" })));

        await end();
        await waitUntilSettled(nodes);

        await expectKeys(nodes, keys);
      });
    });
  }
});
