// The one test of real processes that `npm test` runs. `npm run test:all` runs the others.
import { startCluster, waitUntilSettled } from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "./support/fixtures.ts";

describe("A cluster of three processes", function () {
  const { define } = useNodeProcesses(this);
  const [a, b, c] = [define("a"), define("b"), define("c")];

  before(() => startCluster([a, b, c]));

  it("returns a value through another node than the one that stored it", async () => {
    await fetch(`${a.url}/kv/user1?w=quorum`, { method: "POST", body: '{"name": "Jack"}' });

    const response = await fetch(`${c.url}/kv/user1?r=quorum`);

    expect(await response.json()).to.deep.equal({ name: "Jack" });
  });

  it("keeps serving quorums after a crash, and repairs the node when it returns", async () => {
    await c.kill();
    await a.client.put("cart/7", ["tea"], { w: "quorum" });
    expect(await b.client.get("cart/7", { r: "quorum" })).to.deep.equal(["tea"]);

    await c.start();
    await waitUntilSettled([a, b, c]);
    await Promise.all([a.kill(), b.kill()]);

    expect(await c.client.entry("cart/7")).to.deep.include({ value: ["tea"], degraded: true });
  });
});
