import { createTestCluster } from "@dnd/server/testing";
import { Redis } from "ioredis";
import { expect, test } from "vitest";

test("a test cluster runs a Lua script", async () => {
  const cluster = await createTestCluster({ nodes: 1, redisPort: 0 });
  const redis = new Redis(cluster.nodes[0].redisAddress);
  try {
    expect(await redis.eval("return redis.call('sadd', KEYS[1], 'a')", 1, "set")).toBe(1);
  } finally {
    redis.disconnect();
    await cluster.close();
  }
});
