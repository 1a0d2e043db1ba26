// Large values through a node with the narrowest supported link, under the default deadline.
import { hasCode } from "@dnd/api";
import { MIN_SUPPORTED_BANDWIDTH } from "../cluster/links.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { requestWithin, SECOND_MS, sleep } from "../virtual_time.ts";
import { assertWithin } from "./assertions.ts";
import type { Scenario } from "./scenario.ts";

const MIB = 1024 * 1024;
const NARROW = { bandwidth: MIN_SUPPORTED_BANDWIDTH, delayMs: 30 };
const DEADLINE = { timeoutMs: 10 * SECOND_MS };

export const NARROW_LINK_SCENARIOS: readonly Scenario[] = [
  ...[5, 9].map((size): Scenario => ({
    id: `export-over-narrow-link-${size}`,
    title: `lists large values on ${size} nodes, each page in time, and sends few of them twice`,
    size,
    replicationFactor: 3,
    async run({ network: { links } }, [node]) {
      const count = 100;
      await putAll(node, count, MIB / 4);
      links.shape(node, NARROW);

      for (const r of ["one", "quorum"] as const) {
        const before = links.traffic(node).receivedBytes;
        await assertLists(node, r, count);
        const bytes = links.traffic(node).receivedBytes - before;
        const lackingBytes = ((count - node.map.size) * MIB) / 4;
        invariant(bytes < 2 * lackingBytes, `${bytes} bytes were sent for ${lackingBytes} at ${r}`);
      }
    },
  })),
  {
    id: "update-over-narrow-link",
    title: "updates a value of 1 MiB within the default deadline",
    size: 3,
    async run({ network }, [node]) {
      const { replicator } = node;
      network.links.shape(node, NARROW);

      for (const operation of [
        { op: "put", key: "large", value: new Uint8Array(MIB), ifNoneMatch: "*" },
        { op: "touch", key: "large", ttlMs: 3_600 * SECOND_MS },
      ] as const) {
        await assertWithin(DEADLINE.timeoutMs, replicator.coordinator.execute(operation));
        await sleep(5 * SECOND_MS);
      }
    },
  },
  {
    id: "deadline-cancels-no-replication",
    title: "ends a write at its deadline although its bytes are moving, and still delivers it",
    size: 3,
    async run({ network, nodes }, [node]) {
      network.links.shape(node, NARROW);
      network.shouldDrop = ({ name }) => name === "Repair" || name === "GetDigests";
      const put = { op: "put", key: "large", value: new Uint8Array(8 * MIB) } as const;

      const result = node.replicator.coordinator
        .execute(put, { w: "all" })
        .catch((error: unknown) => error);
      await assertWithin(11 * SECOND_MS, result);
      invariant(hasCode(await result, "quorum-unavailable"), "The write has met its deadline");
      invariant(/longer timeout/.test(String(await result)), "The error names no remedy");

      await sleep(20 * SECOND_MS);
      invariant(
        nodes.every(({ disk }) => disk.versionOf(put.key)),
        "The write was cancelled",
      );
      network.heal();
    },
  },
];

async function putAll({ replicator }: SimulatedNode, count: number, bytes: number): Promise<void> {
  const value = new Uint8Array(bytes);
  const writes = Array.from({ length: count }, (_, index) =>
    replicator.coordinator.execute({ op: "put", key: `k${index}`, value }, { w: "all" }),
  );
  await Promise.all(writes);
}

async function assertLists(
  { replicator }: SimulatedNode,
  r: "one" | "quorum",
  expectedCount: number,
): Promise<void> {
  const request = { prefix: "", after: "", limit: 1000, includeValues: true, r };
  let count = 0;
  while (true) {
    const { entries, nextCursor } = await replicator.coordinator.list(
      { ...request },
      requestWithin(DEADLINE.timeoutMs),
    );
    count += entries.length;
    if (nextCursor === undefined) {
      break;
    }
    request.after = nextCursor;
  }
  invariant(count === expectedCount, `${count} of ${expectedCount} keys were listed at ${r}`);
}
