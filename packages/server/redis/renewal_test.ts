import { expect } from "chai";
import { eventually, TEST_TIMEOUT_MS } from "../_test_utils.ts";
import { openSocket } from "../http/_test_utils.ts";
import { createTestCluster, type TestCluster } from "../testing.ts";
import { RawClient } from "./_test_utils.ts";

async function countCommits({ nodes }: TestCluster): Promise<number[]> {
  const pages = await Promise.all(nodes.map((node) => node.metrics()));
  return pages.map((page) =>
    Number(page.split("\ndnd_store_commit_duration_seconds_count ")[1]?.split("\n")[0] ?? 0),
  );
}

describe("A renewal within the slack", function () {
  this.timeout(TEST_TIMEOUT_MS);

  it("makes no commit, through a replica or another node", async () => {
    const options = { redisPort: 0, redisRenewalSlack: "10m" };
    await using cluster = await createTestCluster({ nodes: 4, ...options });
    const clients = cluster.nodes.map((node) => new RawClient(openSocket(node.redisAddress ?? "")));
    await cluster.nodes[0]?.put("redis/0/session", "data", { w: "all", ttlMs: 86_400_000 });

    // A new cluster may still be purging the partitions that it has handed off.
    await eventually(async () => {
      const before = await countCommits(cluster);
      for (let round = 0; round < 25; round++) {
        for (const client of clients) {
          expect(await client.call("EXPIRE", "session", "86401")).to.equal(":1");
        }
      }
      expect(await countCommits(cluster)).to.deep.equal(before);
    });

    for (const [index, client] of clients.entries()) {
      const before = await countCommits(cluster);
      await client.call("EXPIRE", "session", String(100_000 * (index + 1)));
      expect(await countCommits(cluster)).not.to.deep.equal(before);
      client.socket.destroy();
    }
  });
});
