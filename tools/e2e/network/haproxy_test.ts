import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { eventually } from "@dnd/harness";
import { expect } from "chai";
import { itOnThreeHosts } from "../support/network.ts";
import { requirePrograms } from "../support/prerequisites.ts";
import { documentedConfig, Proxy } from "./_test_proxy.ts";
import { describeProxy } from "./_test_proxy_suite.ts";

/** Enough for the proxy to give each node some of them. */
const CLIENT_COUNT = 40;

describeProxy("haproxy");

/** Writes as many clients. Returns each kind of answer once, as `<status> <node> <degraded>`. */
async function writeAsClients({ address }: Proxy): Promise<string[]> {
  const format = "%{http_code} %header{dnd-node} %header{dnd-degraded}\n";
  const requests = Array.from({ length: CLIENT_COUNT }, (_, client) => [
    ...["--next", "-sSk", "--noproxy", "*", "-o", "/dev/null", "-w", format],
    ...["-H", `Dnd-Client: client-${client}`, "-d", "1", `https://${address}/dnd/kv/${client}`],
  ]);

  const { stdout } = await promisify(execFile)("curl", requests.flat().slice(1));
  return [...new Set(stdout.trim().split(/ *\n/))];
}

describe("The documented configuration of HAProxy", () => {
  before(function () {
    requirePrograms(this, ["haproxy", "curl"]);
  });

  itOnThreeHosts("prefers a majority, and keeps a lone survivor", async (nodes, network) => {
    const [a, b, c] = nodes;
    const addresses = nodes.map(({ url }) => new URL(url).host);
    await using proxy = new Proxy();
    await proxy.start("haproxy", documentedConfig("haproxy", addresses));
    const waitForAnswers = (answers: string[]) =>
      eventually(async () => expect(await writeAsClients(proxy)).to.have.members(answers));

    await waitForAnswers(nodes.map(({ id }) => `200 ${id}`));

    await network.cutOff(a.host);
    await waitForAnswers([`200 ${b.id}`, `200 ${c.id}`]);

    await Promise.all([b.kill(), c.kill()]);
    await waitForAnswers([`200 ${a.id} true`]);

    // Without a majority anywhere, every ready node is used.
    await b.start();
    await waitForAnswers([`200 ${a.id} true`, `200 ${b.id} true`]);

    await network.heal();
    await waitForAnswers([`200 ${a.id}`, `200 ${b.id}`]);
  });
});
