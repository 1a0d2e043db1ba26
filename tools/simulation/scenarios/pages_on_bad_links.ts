// Lists, scans, bulk writes and the change feed, through a node whose link is bad.
import { Deadline } from "@dnd/async";
import { MBIT } from "../cluster/links.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { SECOND_MS, sleep } from "../virtual_time.ts";
import type { Scenario } from "./scenario.ts";

const MB = 1_000_000;
const CLUSTER = { size: 5, replicationFactor: 3 };

export const PAGE_SCENARIOS: readonly Scenario[] = [
  {
    id: "export-over-narrow-link",
    title: "lists values that each outlast the timeout, and sends few of them twice",
    ...CLUSTER,
    async run({ network: { links } }, [node]) {
      await putAll(node, 12, MB);
      links.shape(node, { bandwidth: MBIT / 4 });

      for (const r of ["one", "quorum"] as const) {
        const before = links.traffic(node).receivedBytes;
        await assertLists(node, r, 12);
        const bytes = links.traffic(node).receivedBytes - before;
        const lackingBytes = (12 - node.map.size) * MB;
        invariant(bytes < 2 * lackingBytes, `${bytes} bytes were sent for ${lackingBytes} at ${r}`);
      }
    },
  },
  {
    id: "import-over-narrow-link",
    title: "waits for the replicas of large writes for as long as their bytes move",
    ...CLUSTER,
    async run({ network }, [node]) {
      network.links.shape(node, { bandwidth: MBIT });
      await putAll(node, 4, MB);
    },
  },
  {
    id: "update-over-narrow-link",
    title: "waits for the updates of a large value for as long as its bytes move",
    size: 3,
    async run({ network }, [node]) {
      const { replicator } = node;
      network.links.shape(node, { bandwidth: MBIT / 4 });

      for (const operation of [
        { op: "put", key: "large", value: new Uint8Array(MB / 2), ifNoneMatch: "*" },
        { op: "touch", key: "large", ttlMs: 3_600 * SECOND_MS },
      ] as const) {
        const error = await untilSilent((signal) => replicator.execute(operation, { signal })).then(
          () => undefined,
          (thrown: Error) => thrown,
        );
        invariant(error === undefined, `The ${operation.op} has failed: ${error?.message}`);
      }
    },
  },
  ...(["one", "quorum"] as const).map((r): Scenario => ({
    id: `lost-pages-at-${r}`,
    title: `continues a list at ${r} with smaller pages if large ones are lost`,
    ...CLUSTER,
    async run({ network }, [node]) {
      await putAll(node, 300, 500);
      for (const maxMessageBytes of [10_000, 4_000]) {
        network.links.shape(node, { maxMessageBytes });
        await assertLists(node, r, 300);
      }
    },
  })),
  {
    id: "lost-polls",
    title: "polls for fewer changes if large responses are lost",
    ...CLUSTER,
    async run({ network }, [node, writer]) {
      const seen = new Set<string>();
      const { changeFeed } = node.replicator;
      changeFeed.on("change", (changes) => changes.forEach(({ key }) => seen.add(key)));
      await changeFeed.subscribe();
      network.links.shape(node, { maxMessageBytes: 10_000 });

      await putAll(writer, 100, 500, "one");
      for (let round = 0; round < 12; round++) {
        await sleep(10 * SECOND_MS);
        await changeFeed.subscribe();
      }
      invariant(seen.size === 100, `The feed has reported ${seen.size} of 100 keys`);
    },
  },
];

/** Runs a step of long work under the kind of deadline that a server gives it. */
function untilSilent<T>(run: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const deadline = new Deadline({ timeoutMs: 30 * SECOND_MS, graceMs: SECOND_MS });
  deadline.measureSilence();
  return deadline.wait(run(deadline.signal)).finally(() => deadline.release());
}

async function putAll(
  { replicator }: SimulatedNode,
  count: number,
  bytes: number,
  w: "one" | "all" = "all",
): Promise<void> {
  const value = new Uint8Array(bytes);
  const writes = Array.from({ length: count }, (_, index) =>
    untilSilent((signal) =>
      replicator.execute({ op: "put", key: `k${index}`, value }, { w, signal }),
    ),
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
    const { entries, nextCursor } = await untilSilent((signal) =>
      replicator.list({ ...request }, signal),
    );
    count += entries.length;
    if (nextCursor === undefined) {
      break;
    }
    request.after = nextCursor;
  }
  invariant(count === expectedCount, `${count} of ${expectedCount} keys were listed at ${r}`);
}
