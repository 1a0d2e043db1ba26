import { eventually, type NodeProcess, startCluster } from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";
import { putWithShortTimeout } from "../support/steps.ts";

const KEY = "contended";

describe("A conditional write that timed out on a paused primary replica", function () {
  const { define } = useNodeProcesses(this);
  const seed = define("a");
  const nodes = [seed, define("b"), define("c"), define("d")];

  it("does not override a later quorum write when the primary resumes", async () => {
    await startCluster(nodes);
    const { version } = await seed.client.put(KEY, "first", { w: "all" });
    const [primaryId] = (await seed.client.explain(KEY)).preferenceList;
    const primary = nodes.find(({ id }) => id === primaryId) as NodeProcess;
    const coordinator = nodes.find(({ id }) => id !== primaryId) as NodeProcess;

    primary.pause();
    const abandonedWrites = [`"${version}"`, "*"].map((ifMatch) => {
      const headers = { "if-match": ifMatch };
      return putWithShortTimeout(coordinator, { key: KEY, value: "abandoned", headers });
    });
    await Promise.all(abandonedWrites);
    await coordinator.client.put(KEY, "later", { w: "quorum" });
    primary.resume();

    await eventually(async () => expect(await primary.client.get(KEY)).to.equal("later"));
    expect(await coordinator.client.get(KEY, { r: "all" })).to.equal("later");
  });
});
