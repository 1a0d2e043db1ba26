import { spawn } from "node:child_process";
import { eventually, startCluster } from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";
import { findFreePort } from "../support/free_port.ts";
import { requirePrograms } from "../support/prerequisites.ts";

const EXPORTER = "prometheus-redis-exporter";

describe("redis_exporter", function () {
  const node = useNodeProcesses(this).define("node", { redis: true });

  it("scrapes a node without raising an alarm", async function () {
    requirePrograms(this, [EXPORTER]);
    await startCluster([node]);
    const address = `${node.host.address}:${await findFreePort(node.host.address)}`;
    const flags = [`-redis.addr=${node.redisUrl}`, `-web.listen-address=${address}`];
    const exporter = spawn(EXPORTER, [...flags, "-export-client-list"], { stdio: "ignore" });

    try {
      await eventually(async () => {
        const scraped = await (await fetch(`http://${address}/metrics`)).text();
        expect(scraped).to.include("\nredis_up 1").and.include('last_scrape_error{err=""} 0');
      });
    } finally {
      exporter.kill("SIGKILL");
    }

    const metrics = await (await fetch(`${node.url}/metrics`)).text();
    expect(metrics.match(/^dnd_redis_unsupported.*/gm)).to.deep.equal([
      'dnd_redis_unsupported_commands_total{command="other"} 0',
    ]);
  });
});
