// A backlog behind a link that stays as bad as dnd supports. A random run has little data, and
// faults that soon end. A backlog run has one fault, and enough data to keep the link busy for
// several timeouts.
import type { Entry } from "@dnd/protocol";
import { createEntry } from "@dnd/store/replica";
import { SimulatedCluster } from "../cluster/cluster.ts";
import { SimulatedDisk } from "../cluster/disk.ts";
import { tolerateFault } from "../cluster/errors.ts";
import { assertBecomesHealthy } from "../cluster/health.ts";
import { skipHours } from "../cluster/hours.ts";
import { bytesPerSecondOf, randomSupportedShape } from "../cluster/links.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { chance, pick, randomInt } from "../prng.ts";
import { put, putOrDelete } from "../scenarios/fixtures.ts";
import { awaitThat } from "../scenarios/long_work.ts";
import { endSimulation, inVirtualTime, MINUTE_MS, SECOND_MS, sleep } from "../virtual_time.ts";
import { assertClears, type Progress, replicasOf, REPLICATION_FACTOR } from "./progress.ts";

/** How long the data takes to cross the link. Its largest value may outlast any RPC timeout. */
const DATA_SECONDS = 40;
const LARGEST_VALUE_SECONDS = [12, 7, 1];
const MIN_VALUE_BYTES = 10;

interface Setup {
  cluster: SimulatedCluster;
  /** A member whose link may become bad. */
  node: SimulatedNode;
  /** The data, which no node has yet. */
  entries: Entry[];
}

/** The ways to create a backlog. Each returns the node that gets the bad link. */
const CAUSES: Record<string, (setup: Setup) => Promise<SimulatedNode>> = {
  async hints({ cluster, node, entries }) {
    node.crash();
    await sleep(3 * SECOND_MS);
    const coordinators = cluster.nodes.filter(({ isUp }) => isUp);
    const writes = entries.map(({ key, value }) =>
      pick(coordinators).replicator.coordinator.execute(putOrDelete(key, value), { w: "quorum" }),
    );
    await Promise.all(writes);
    await node.start();
    return pick([node, node, pick(coordinators)]);
  },
  async "keys that the node lacks"(setup) {
    await store(setup, (replica) => replica !== setup.node);
    return setup.node;
  },
  async "keys that only the node has"(setup) {
    const { cluster, node, entries } = setup;
    setup.entries = entries.filter((entry) => replicasOf(cluster, entry).includes(node));
    await store(setup, (replica) => replica === node);
    return node;
  },
  async join(setup) {
    await store(setup);
    const node = setup.cluster.addNode();
    await node.start();
    return node;
  },
  async handoff(setup) {
    await storeSomeOnlyOnNode(setup);
    await setup.cluster.addNode().start();
    return setup.node;
  },
  async leave(setup) {
    await storeSomeOnlyOnNode(setup);
    const leaver = pick([setup.node, pick(setup.cluster.nodes)]);
    leaver.isLeaving = true;
    return setup.node;
  },
  async "lost store"(setup) {
    const { node } = setup;
    await store(setup);
    node.crash();
    node.disk = new SimulatedDisk();
    await node.start();
    return node;
  },
};

/**
 * Creates a backlog, and checks that it clears and that the purge horizon advances while the link
 * stays bad. Consecutive seeds take turns with the causes.
 *
 * @throws {InvariantViolation} if the cluster takes too long, or sends too many bytes
 */
export function backlogRun(seed: number): Promise<Progress> {
  return inVirtualTime(seed, async () => {
    const causes = Object.entries(CAUSES);
    const [cause, createBacklog] = causes[
      (seed + causes.length - 1) % causes.length
    ] as (typeof causes)[number];
    const shape = randomSupportedShape();
    const size = pick(cause === "leave" ? [4, 5] : [3, 4, 5]);
    const values = randomValues(bytesPerSecondOf(shape));

    const cluster = new SimulatedCluster({ size, replicationFactor: REPLICATION_FACTOR });
    await cluster.startAll();
    await assertBecomesHealthy(cluster.nodes);

    const member = pick(cluster.nodes);
    const entries = values.map((value, index) =>
      createEntry({ key: `data/${index}`, value }, member.map.clock.now()),
    );
    const setup = { cluster, node: member, entries };
    const node = await createBacklog(setup);
    cluster.network.links.shape(node, shape);
    if (chance(1 / 2)) {
      const delayMs = randomInt(DATA_SECONDS * SECOND_MS);
      setTimeout(() => cluster.network.dropConnections(node), delayMs);
    }

    const leaver = cluster.nodes.find(({ isLeaving }) => isLeaving);
    let hasLeft = false;
    leaver?.replicator.membership.decommission().then(() => (hasLeft = true), endSimulation);

    // Digests rarely match while clients write.
    const write = () =>
      put(pick(cluster.nodes), { key: `busy/${randomInt(50)}` }).catch(tolerateFault);
    const client = setInterval(() => void write(), SECOND_MS / 2);
    const progress = await assertClears(cluster, { cause, node, shape, entries: setup.entries });

    if (leaver !== undefined) {
      await awaitThat(`${leaver.id} has left`, () => hasLeft, MINUTE_MS);
      cluster.removeNode(leaver);
      await leaver.stop();
    }
    await assertBecomesHealthy(cluster.nodes);
    await assertHorizonAdvances(cluster);

    clearInterval(client);
    await cluster.close();
    return progress;
  });
}

/** Returns tombstones, and values whose sizes are spread evenly over the orders of magnitude. */
function randomValues(bytesPerSecond: number): (Uint8Array | undefined)[] {
  const largest = Buffer.alloc(Math.ceil(bytesPerSecond * pick(LARGEST_VALUE_SECONDS)));
  const values = [largest, ...Array.from({ length: pick([10, 500]) }, () => undefined)];

  for (let total = largest.length; total < DATA_SECONDS * bytesPerSecond;) {
    const bytes = Math.floor(MIN_VALUE_BYTES * (largest.length / MIN_VALUE_BYTES) ** Math.random());
    values.push(largest.subarray(0, bytes));
    total += bytes;
  }
  return values;
}

/** Stores the entries on their replicas, without hints for those that are left out. */
async function store(
  { cluster, entries }: Setup,
  isIncluded: (replica: SimulatedNode) => boolean = () => true,
): Promise<void> {
  const entriesOf = (node: SimulatedNode) =>
    entries.filter((entry) => replicasOf(cluster, entry).includes(node));
  await Promise.all(
    cluster.nodes.filter(isIncluded).map((node) => node.map.merge(entriesOf(node))),
  );
}

/** Without entries that only the node has, a transfer could bypass its link. */
async function storeSomeOnlyOnNode(setup: Setup): Promise<void> {
  const { cluster, node, entries } = setup;
  const own = entries.filter((entry) => replicasOf(cluster, entry).includes(node) && chance(1 / 2));
  await store({ ...setup, entries: entries.filter((entry) => !own.includes(entry)) });
  await node.map.merge(own);
}

async function assertHorizonAdvances({ nodes }: SimulatedCluster): Promise<void> {
  const clearedAt = Date.now();
  await skipHours(3);
  const hasAdvanced = () => nodes.every(({ map }) => map.purgeHorizon > clearedAt);
  await awaitThat("the purge horizon advances", hasAdvanced, 2 * MINUTE_MS);
}
