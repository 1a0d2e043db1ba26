import type { Readiness } from "@dnd/client";
import { eventually, type NodeProcess, startCluster } from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";

async function check({ url }: NodeProcess, quorum = true) {
  const response = await fetch(`${url}/health/ready?quorum=${quorum}`);
  const { issues = [] } = (await response.json()) as Readiness;
  return { status: response.status, codes: issues.map(({ code }) => code) };
}

function waitForStatus(node: NodeProcess, status: number): Promise<void> {
  return eventually(async () => {
    expect(await check(node)).to.include({ status });
  });
}

describe("GET /health/ready?quorum=true", function () {
  const { define } = useNodeProcesses(this);

  it("succeeds on a sole node, also if it is its own seed", async () => {
    const node = define("sole");
    await node.start();
    await waitForStatus(node, 200);

    await node.stop();
    await node.start([node]);

    await waitForStatus(node, 200);
  });

  it("fails on a minority of the members, but not on a majority that lacks some quorums", async () => {
    const [a, b, c, d] = [define("a"), define("b"), define("c"), define("d")];
    await startCluster([a, b, c, d, define("e")]);

    // Two of five nodes are a majority of 30% of the partitions, and three of 70%.
    await Promise.all([b.stop(), c.stop()]);
    await eventually(async () => {
      const { status, codes } = await check(a);
      expect(codes.filter((code) => code === "peer-unreachable")).to.have.lengthOf(2);
      expect(status).to.equal(200);
    });

    await d.stop();
    await waitForStatus(a, 503);
    expect((await check(a)).codes).to.include("quorum-unavailable");
    expect(await check(a, false)).to.include({ status: 200 });

    await d.start([a]);
    await waitForStatus(a, 200);
  });

  it("succeeds on the smaller of two groups after the loss of the larger", async () => {
    const member = (group: string, index: number) =>
      define(`${group}${index}`, { flags: [`--group=${group}`] });
    const groupOf = (name: string) => [member(name, 1), member(name, 2), member(name, 3)] as const;
    const [x, y] = [groupOf("x"), groupOf("y")];
    await startCluster([...x, ...y]);
    const { members, partitions } = await x[0].client.ring();
    const isXLarger = members.some(
      ({ group, assigned }) => group === "x" && assigned > partitions / 2,
    );
    const [larger, [survivor]] = isXLarger ? [x, y] : [y, x];

    await Promise.all(larger.map((node) => node.kill()));

    await eventually(async () => {
      const { status, codes } = await check(survivor);
      expect(codes.filter((code) => code === "peer-unreachable")).to.have.lengthOf(3);
      expect(status).to.equal(200);
    });
    expect((await survivor.client.ring()).partitionsWithoutQuorum).to.be.above(partitions / 2);
  });
});
