// For Jest, projects.mjs rewrites the imports.
import { createTestCluster } from "@dnd/server/testing";
import { afterEach, expect, test, vi } from "vitest";
import { useCluster, useStore } from "./app.js";

afterEach(() => void vi.useRealTimers());

test.each(["useFakeTimers", "useRealTimers"])(
  "the application works after %s()",
  async (method) => {
    vi[method]();
    await useCluster();
    await useStore();
  },
);

test("a cluster keeps its data while the date jumps", async () => {
  const cluster = await createTestCluster();
  const jumps = [
    () => vi.useFakeTimers(),
    () => vi.advanceTimersByTime(30 * 86_400_000),
    () => vi.useRealTimers(),
    () => vi.useFakeTimers({ now: new Date("2020-01-01") }),
    () => vi.useRealTimers(),
  ];

  for (const [index, jump] of jumps.entries()) {
    jump();
    const node = cluster.nodes[index % 3];
    await node.put("key", index, { w: "all" });
    expect(await cluster.nodes[0].get("key")).toBe(index);
    expect((await node.increment("counter")).value).toBe(index + 1);
  }
  await cluster.close();
});
