import { expect } from "chai";
import { TEST_TIMEOUT_MS } from "../../_test_utils.ts";
import { useNode } from "../../http/_test_utils.ts";
import { runDnd, runInProcess, startStubServer } from "../_test_utils.ts";

describe("dnd init", function () {
  this.timeout(TEST_TIMEOUT_MS);
  const standalone = useNode();
  const waiting = useNode({ seeds: ["127.0.0.1:1"] });

  it("succeeds on a node that already has a cluster", async () => {
    const { clusterId } = await standalone.node.cluster();

    const result = await runDnd("init", "--json", `--url=${standalone.node.httpAddress}`);

    expect(result.exitCode).to.equal(0);
    expect(JSON.parse(result.stdout)).to.deep.equal({ founded: false, clusterId });
  });

  it("names a silent seed at its timeout", async () => {
    const result = await runInProcess(`init --timeout 2s --url ${waiting.node.httpAddress}`);

    expect(result.exitCode).to.equal(4);
    expect(result.stderr).to.match(/127\.0\.0\.1:1\b/);
  });

  it("keeps trying while the node is starting", async () => {
    const urls: unknown[] = [];
    await using server = await startStubServer((request, response) => {
      if (urls.push(request.url) <= 4) {
        response.writeHead(503).end('{"code":"not-ready","outcome":"not-applied"}');
      } else {
        response.end('{"founded":true,"clusterId":"c0ffee"}');
      }
    });

    const result = await runDnd("init", "--expect=3", `--url=${server.address}`);

    expect(result.exitCode).to.equal(0);
    expect(result.stdout).to.include("c0ffee");
    expect(urls.at(-1)).to.include("expect=3");
  });

  it("exits with 3 if the node's port never opens", async () => {
    const result = await runInProcess("init --json --timeout 1s --url 127.0.0.1:2");

    expect(result.exitCode).to.equal(3);
  });

  it("rejects an invalid number of nodes", async () => {
    expect(await runInProcess("init --expect 0")).to.include({ exitCode: 2 });
  });
});
