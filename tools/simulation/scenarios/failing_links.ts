// A member that answers heartbeats, but that writes do not reach. These scenarios test
// heartbeat/link_monitor.ts of @dnd/replication.
import { createEntry } from "@dnd/store/replica";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import { KBIT, MIN_SUPPORTED_BANDWIDTH } from "../cluster/links.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { SECOND_MS, sleep } from "../virtual_time.ts";
import { restartWithoutDigests } from "./failing_reads.ts";
import { KEY, put, textEntry } from "./fixtures.ts";
import type { Nodes, Scenario } from "./scenario.ts";

const MTU_BYTES = 1_450;
const MIXED_SIZES = [10, 10, 10, 3_000];

interface Fault {
  id: string;
  what: string;
  /** The sizes of the values that the first node writes in turn. */
  sizes: readonly number[];
  cause: RegExp;
  inject(cluster: SimulatedCluster, nodes: Nodes): void | Promise<void>;
}

const FAULTS: readonly Fault[] = [
  ...Object.entries({ large: [3_000], mixed: MIXED_SIZES }).map(([load, sizes]): Fault => ({
    id: `mtu-${load}`,
    what: `a wrong MTU (${load} writes)`,
    sizes,
    cause: /writes to it keep failing.*MTU/,
    inject: ({ network }, [, victim]) =>
      network.links.shape(victim, { maxMessageBytes: MTU_BYTES }),
  })),
  {
    id: "one-way",
    what: "large requests that one member loses to another",
    sizes: MIXED_SIZES,
    cause: /writes to it keep failing/,
    inject({ network }, [writer, victim]) {
      network.shouldDrop = ({ from, to, body }) =>
        from === writer.id && to === victim.id && body.length > MTU_BYTES;
    },
  },
  {
    id: "too-narrow",
    what: "a link that carries less than the clients write",
    sizes: [200_000],
    cause: /have waited/,
    inject: ({ network }, [, victim]) => network.links.shape(victim, { bandwidth: 256 * KBIT }),
  },
  {
    id: "writes",
    what: "large writes that fail for another reason than the MTU",
    sizes: MIXED_SIZES,
    cause: /writes to it keep failing/,
    inject({ network }, [, victim]) {
      network.shouldDrop = ({ name, to, body }) =>
        to === victim.id && ["Replicate", "Repair"].includes(name) && body.length > MTU_BYTES;
    },
  },
  {
    id: "sessions",
    what: "failing sessions",
    sizes: [],
    cause: /sessions with it keep failing/,
    async inject({ network }, [, { map }]) {
      network.shouldDrop = ({ name }) => name === "GetDigests";
      await map.merge([createEntry(textEntry(KEY), map.clock.now())]);
    },
  },
];

export const FAILING_LINK_SCENARIOS: readonly Scenario[] = [
  ...FAULTS.map((fault): Scenario => ({
    id: `failing-link-${fault.id}`,
    title: `reports ${fault.what} within a minute, and steadily until the repair`,
    size: 3,
    async run(cluster, nodes) {
      const [writer] = nodes;
      const writeFor = async (seconds: number, check?: () => Promise<void>) => {
        const endsAt = Date.now() + seconds * SECOND_MS;
        while (Date.now() < endsAt) {
          await writeValues(writer, fault.sizes);
          await check?.();
          await sleep(2 * SECOND_MS);
        }
      };

      await writeFor(4);
      await fault.inject(cluster, nodes);
      await writeFor(56);
      await writeFor(70, async () => {
        const reported = await linkIssuesOf([writer]);
        invariant(fault.cause.test(reported), `The writer reports "${reported}"`);
        await assertHealth(nodes, "degraded 0");
      });

      cluster.network.heal();
      await writeFor(40);
      await assertHealth(nodes, "healthy 1");
    },
  })),
  {
    id: "narrow-link-is-not-failing",
    title: "reports no failing link for a restart, nor while a narrow link catches up",
    size: 3,
    async run(cluster, [writer, restarted]) {
      restarted.crash();
      await writeValues(writer, Array<number>(400).fill(100_000));
      cluster.network.links.shape(restarted, { bandwidth: MIN_SUPPORTED_BANDWIDTH });
      await restarted.start();

      await assertNoLinkIssues(cluster);
    },
  },
  {
    id: "rebuild-is-not-failing",
    title: "reports no failing link to a member that takes long to rebuild its digests",
    size: 3,
    cacheBytes: 0,
    async run(cluster, [writer, restarted]) {
      await put(writer, { key: KEY, w: "all" });
      await restartWithoutDigests(restarted);

      await assertNoLinkIssues(cluster);
      restarted.disk.shouldFailRead = () => false;
    },
  },
  {
    id: "unreadable-key-is-not-failing",
    title: "reports no failing link to a member that cannot read one key",
    size: 3,
    cacheBytes: 0,
    async run(cluster, [writer, victim]) {
      await put(writer, { key: KEY, w: "all" });
      await victim.stop();
      await victim.start();
      await sleep(10 * SECOND_MS);
      victim.disk.shouldFailRead = (kind, rowName) => kind === "get" && rowName.includes(KEY);
      await put(writer, { key: KEY });

      await assertNoLinkIssues(cluster);
      victim.disk.shouldFailRead = () => false;
    },
  },
  {
    id: "cut-link-is-not-failing",
    title: "leaves a link that carries nothing to the circuit breaker",
    size: 3,
    async run(cluster, [writer, victim]) {
      await sleep(10 * SECOND_MS);
      cluster.network.shouldDrop = ({ from, to }) => from === victim.id || to === victim.id;
      await put(writer, { key: KEY });
      victim.crash();
      await victim.start();

      await assertNoLinkIssues(cluster);
    },
  },
];

async function writeValues({ replicator }: SimulatedNode, sizes: readonly number[]): Promise<void> {
  for (const [index, size] of sizes.entries()) {
    const key = `${Date.now()}/${index}`;
    await replicator.coordinator.execute(
      { op: "put", key, value: new Uint8Array(size) },
      { w: "one" },
    );
  }
}

async function linkIssuesOf(nodes: readonly SimulatedNode[]): Promise<string> {
  const issues = await Promise.all(nodes.map(({ replicator }) => replicator.status.issues()));
  return issues
    .flat()
    .filter(({ code }) => code === "link-failing")
    .map(({ message }) => message)
    .join("\n");
}

async function assertNoLinkIssues({ nodes, network }: SimulatedCluster): Promise<void> {
  for (let second = 0; second < 120; second++) {
    const reported = await linkIssuesOf(nodes);
    invariant(reported === "", `After ${second} s, the members report "${reported}"`);
    await sleep(SECOND_MS);
  }
  network.heal();
}

/** Checks the status and the metrics of every node. */
async function assertHealth(nodes: readonly SimulatedNode[], expected: string): Promise<void> {
  for (const { id, replicator } of nodes) {
    for (const view of [
      await replicator.status.clusterStatus(),
      replicator.status.reportedHealth(),
    ]) {
      const actual = `${view.health} ${view.failureTolerance}`;
      invariant(actual === expected, `${id} reports "${actual}", not "${expected}"`);
    }
  }
}
