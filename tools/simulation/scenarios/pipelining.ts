// Requests to one peer that overlap, because the peer is distant or an earlier request is large.
import { MBIT } from "../cluster/links.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { randomInt } from "../prng.ts";
import { SECOND_MS, sleep } from "../virtual_time.ts";
import { assertWithin } from "./assertions.ts";
import { assertCounts, KEY, put } from "./fixtures.ts";
import type { Scenario } from "./scenario.ts";

const ROUND_TRIP_MS = 60;
const COMMAND_COUNT = 100;

type Command = (node: SimulatedNode, key: string) => Promise<unknown>;

const COMMANDS: readonly [name: string, roundTrips: number, Command][] = [
  [
    "read",
    1,
    ({ replicator }, key) => replicator.coordinator.execute({ op: "get", key }, { r: "quorum" }),
  ],
  ["write", 2, (node, key) => put(node, { key, w: "quorum" })],
  [
    "update",
    3,
    ({ replicator }, key) => replicator.coordinator.execute({ op: "increment", key, by: 1 }),
  ],
];

export const PIPELINING_SCENARIOS: readonly Scenario[] = [
  {
    id: "distant-peers",
    title: "takes one, two and three round trips for concurrent reads, writes and updates",
    size: 3,
    async run({ network }, [coordinator]) {
      network.maxLatencyMs = 0;
      network.links.shape(coordinator, { delayMs: ROUND_TRIP_MS / 2 });
      await sleep(10 * SECOND_MS);

      for (const [name, roundTrips, command] of COMMANDS) {
        const meanMs = await meanLatencyMs((index) => command(coordinator, `${name}/${index}`));
        invariant(meanMs <= 1.25 * roundTrips * ROUND_TRIP_MS, `Each ${name} took ${meanMs} ms`);
      }
    },
  },
  {
    id: "small-writes-overtake",
    title: "completes small writes and updates while a large value crosses a narrow link",
    size: 3,
    async run({ network }, [coordinator]) {
      network.maxLatencyMs = 0;
      network.links.shape(coordinator, { bandwidth: 5 * MBIT });
      const large = coordinator.replicator.coordinator.execute(
        { op: "put", key: "large", value: new Uint8Array(500_000), ifNoneMatch: "*" },
        { w: "quorum" },
      );

      // This lasts through the value's Accept and its commit.
      for (let count = 1; count <= 15; count++) {
        await sleep(200);
        await assertWithin(200, assertCounts(coordinator, count));
        await assertWithin(200, put(coordinator, { key: `${KEY}/${count}`, w: "quorum" }));
      }
      await large;
    },
  },
  {
    id: "large-write-after-small",
    title: "completes a small write while a large value follows a small one of another key",
    size: 3,
    async run({ network }, [node]) {
      network.maxLatencyMs = 0;
      network.links.shape(node, { bandwidth: 5 * MBIT });
      const run = [1, 500_000].map(
        (bytes) => ({ op: "put", key: "growing", value: new Uint8Array(bytes) }) as const,
      );
      const writes = node.replicator.coordinator.executeRun(run, { w: "quorum" });

      await sleep(200);
      await assertWithin(200, put(node, { key: KEY, w: "quorum" }));
      await writes;
    },
  },
];

/** Starts about 40 commands a second, without waiting for the earlier ones. */
async function meanLatencyMs(command: (index: number) => Promise<unknown>): Promise<number> {
  const latencies: Promise<number>[] = [];
  for (let index = 0; index < COMMAND_COUNT; index++) {
    const startedAt = Date.now();
    latencies.push(command(index).then(() => Date.now() - startedAt));
    await sleep(randomInt(50));
  }
  return (await Promise.all(latencies)).reduce((sum, ms) => sum + ms) / COMMAND_COUNT;
}
