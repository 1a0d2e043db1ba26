import { randomInt } from "node:crypto";
import { setTimeout } from "node:timers/promises";
import { DEFAULT_TIMEOUT_MS } from "@dnd/api";
import type { LinkConditions } from "./bridge_port.ts";
import type { Cluster } from "./cluster.ts";
import type { Link, NamespaceNetwork } from "./network.ts";
import type { NodeProcess } from "./node_process.ts";
import { sample, shuffle } from "./random.ts";
import { waitUntil } from "./wait.ts";

const MIN_CLUSTER_SIZE = 3;
/** Without a verdict from gossip, a node gives up on a peer only when an RPC times out. */
const RPC_TIMEOUT_MS = 5000;
const HANG_MS = DEFAULT_TIMEOUT_MS + 1000;

/** A disturbance of a cluster with at least three nodes. */
export interface Fault {
  name: string;
  /** Whether the cluster must run on a `NamespaceNetwork`. */
  needsNetwork: boolean;
  /** Disturbs random nodes, undoes any failure after the duration, and describes what it did. */
  inject: (cluster: Cluster, durationMs: number) => Promise<string>;
}

export const FAULTS: readonly Fault[] = [
  { name: "kill", needsNetwork: false, inject: kill },
  { name: "pause", needsNetwork: false, inject: pause },
  { name: "hang", needsNetwork: false, inject: hang },
  { name: "long-pause", needsNetwork: false, inject: pauseUntilDead },
  { name: "stutter", needsNetwork: false, inject: stutter },
  { name: "long-stutter", needsNetwork: false, inject: stutterOneNode },
  { name: "join", needsNetwork: false, inject: join },
  { name: "decommission", needsNetwork: false, inject: decommission },
  { name: "partition", needsNetwork: true, inject: partition },
  { name: "one-link", needsNetwork: true, inject: cutOneLink },
  { name: "flap", needsNetwork: true, inject: flap },
  { name: "mtu", needsNetwork: true, inject: mtuBlackHole },
  { name: "delay", needsNetwork: true, inject: delay },
  { name: "bandwidth", needsNetwork: true, inject: limitBandwidth },
  { name: "loss", needsNetwork: true, inject: losePackets },
  { name: "dead-connections", needsNetwork: true, inject: dropConnections },
];

/** Crashes nodes with SIGKILL, then restarts them on their data directories. */
async function kill(cluster: Cluster, durationMs: number): Promise<string> {
  const victims = randomMinority(cluster);
  for (const node of victims) {
    node.assertRunning();
  }

  await Promise.all(victims.map((node) => node.kill()));
  await setTimeout(durationMs);
  await Promise.all(victims.map((node) => node.start()));

  return `killed and restarted ${names(victims)}`;
}

/** Freezes nodes with SIGSTOP. They later execute requests that their clients have abandoned. */
async function pause(cluster: Cluster, durationMs: number): Promise<string> {
  const victims = randomMinority(cluster);

  victims.forEach((node) => node.pause());
  await setTimeout(durationMs);
  victims.forEach((node) => node.resume());

  return `paused ${names(victims)}`;
}

/** Freezes nodes for just longer than a client waits, so that calls of every age are queued. */
async function hang(cluster: Cluster): Promise<string> {
  return `${await pause(cluster, HANG_MS)} for ${HANG_MS / 1000} s`;
}

/** Freezes a node until all others have declared it dead, and have carried on without it. */
async function pauseUntilDead(cluster: Cluster, durationMs: number): Promise<string> {
  const victim = sample(cluster.nodes);
  victim.pause();

  for (const observer of cluster.nodes.filter((node) => node !== victim)) {
    await waitUntil(`${observer.name} declares ${victim.name} dead`, async () => {
      const { members } = await observer.client.cluster();
      return members.some(({ name, state }) => name === victim.name && state === "dead");
    });
  }
  await setTimeout(durationMs / 2);
  victim.resume();

  return `paused ${victim.name} until it was declared dead`;
}

/** Many short pauses, which interrupt writes midway and make successive quorums differ. */
async function stutter(cluster: Cluster, durationMs: number): Promise<string> {
  const deadline = performance.now() + durationMs;
  let pauses = 0;

  while (performance.now() < deadline) {
    await pause(cluster, randomInt(5, 50));
    pauses++;
  }

  return `paused random nodes ${pauses} times`;
}

/**
 * Keeps pausing one node for long enough that clients repeat their calls elsewhere, but too briefly
 * for gossip to declare it dead. Each time it resumes, the first copies race with the repeats.
 */
async function stutterOneNode(cluster: Cluster, durationMs: number): Promise<string> {
  const victim = sample(cluster.nodes);
  const deadline = performance.now() + durationMs;
  let pauses = 0;

  while (performance.now() < deadline) {
    victim.pause();
    await setTimeout(sample([120, 200, 400, 1300]));
    victim.resume();
    await setTimeout(randomInt(20, 300));
    pauses++;
  }

  return `paused ${victim.name} ${pauses} times`;
}

/** Adds a node and returns at once, so that the next fault strikes during rebalancing. */
async function join(cluster: Cluster): Promise<string> {
  const node = await cluster.addNode();
  return `added ${node.name}`;
}

/** Removes a node for good. Clients keep using it while it hands off its partitions. */
async function decommission(cluster: Cluster): Promise<string> {
  if (cluster.nodes.length <= MIN_CLUSTER_SIZE) {
    await cluster.addNode();
  }

  const node = sample(cluster.nodes);
  await cluster.removeNode(node);
  return `decommissioned ${node.name}`;
}

/** Separates a minority of the nodes from the rest. */
async function partition(cluster: Cluster, durationMs: number): Promise<string> {
  const minority = randomMinority(cluster);
  const hosts = new Set(minority.map(({ host }) => host));
  const crossing = allLinks(cluster).filter(({ from, to }) => hosts.has(from) !== hosts.has(to));

  await cutLinks(cluster, { links: crossing, durationMs });

  return `partitioned ${names(minority)} from the rest`;
}

/** Separates two nodes that both still reach the rest, so gossip declares neither of them dead. */
async function cutOneLink(cluster: Cluster, durationMs: number): Promise<string> {
  const ends = shuffle(cluster.nodes).slice(0, 2);
  const hosts = new Set(ends.map(({ host }) => host));
  const links = allLinks(cluster).filter(({ from, to }) => hosts.has(from) && hosts.has(to));

  await cutLinks(cluster, { links, durationMs: RPC_TIMEOUT_MS + durationMs });

  return `cut the link between ${names(ends)}`;
}

/** Repeatedly cuts random links in one direction, so that each node reaches different peers. */
async function flap(cluster: Cluster, durationMs: number): Promise<string> {
  const deadline = performance.now() + durationMs;
  let cuts = 0;

  while (performance.now() < deadline) {
    const links = shuffle(allLinks(cluster)).slice(0, cluster.nodes.length);
    await cutLinks(cluster, { links, durationMs: randomInt(20, 100) });
    await setTimeout(randomInt(50, 200));
    cuts++;
  }

  return `cut random links ${cuts} times`;
}

/**
 * Drops large packets only (RFC 2923, section 2.1). Failure detection and version queries still
 * work, but large values are not replicated, so a write stays on its coordinator alone.
 */
async function mtuBlackHole(cluster: Cluster, durationMs: number): Promise<string> {
  await degradeLinks(cluster, { victims: cluster.nodes, maxPacketBytes: 1450, durationMs });
  return "dropped large packets between nodes";
}

/** Makes nodes distant, so that their votes and writes arrive after later ones of other nodes. */
async function delay(cluster: Cluster, durationMs: number): Promise<string> {
  const victims = randomSubset(cluster);
  const delayMs = sample([10, 30, 100, 300]);

  await degradeLinks(cluster, { victims, delayMs, durationMs });
  return `delayed the packets of ${names(victims)} by ${delayMs} ms`;
}

async function limitBandwidth(cluster: Cluster, durationMs: number): Promise<string> {
  const victims = randomSubset(cluster);
  const bitsPerSecond = sample([256_000, 1_000_000, 5_000_000]);

  await degradeLinks(cluster, { victims, bitsPerSecond, durationMs });
  return `limited ${names(victims)} to ${bitsPerSecond / 1000} kbit/s`;
}

/** A retransmission stalls one connection, while the others overtake it. */
async function losePackets(cluster: Cluster, durationMs: number): Promise<string> {
  const victims = randomSubset(cluster);
  const percent = sample([1, 5, 20]);

  await degradeLinks(cluster, { victims, lossRate: percent / 100, durationMs });
  return `dropped ${percent}% of the packets of ${names(victims)}`;
}

/** Nothing undoes this fault: the nodes have to notice it, and open new connections. */
async function dropConnections(cluster: Cluster, durationMs: number): Promise<string> {
  const victims = randomSubset(cluster);

  await Promise.all(victims.map(({ host }) => networkOf(cluster).dropConnections(host)));
  await setTimeout(RPC_TIMEOUT_MS + durationMs);

  return `silently dropped the open connections of ${names(victims)}`;
}

async function degradeLinks(
  cluster: Cluster,
  {
    victims,
    durationMs,
    ...conditions
  }: LinkConditions & { victims: NodeProcess[]; durationMs: number },
): Promise<void> {
  const network = networkOf(cluster);

  await Promise.all(victims.map(({ host }) => network.degrade(host, conditions)));
  await setTimeout(durationMs);
  await Promise.all(victims.map(({ host }) => network.restore(host)));
}

async function cutLinks(
  cluster: Cluster,
  { links, durationMs }: { links: Link[]; durationMs: number },
): Promise<void> {
  const network = networkOf(cluster);

  await network.cut(links);
  await setTimeout(durationMs);
  await network.heal();
}

function networkOf({ network }: Cluster): NamespaceNetwork {
  if (network === undefined) {
    throw new Error("Cannot drop packets on loopback: give the cluster a NamespaceNetwork");
  }

  return network;
}

function allLinks({ nodes }: Cluster): Link[] {
  const hosts = nodes.map(({ host }) => host);
  return hosts.flatMap((from) => hosts.filter((to) => to !== from).map((to) => ({ from, to })));
}

/** A minority of the nodes can still be a majority of a key's replicas. */
function randomMinority({ nodes }: Cluster): NodeProcess[] {
  return shuffle(nodes).slice(0, randomInt(1, Math.ceil(nodes.length / 2)));
}

function randomSubset({ nodes }: Cluster): NodeProcess[] {
  return shuffle(nodes).slice(0, randomInt(1, nodes.length + 1));
}

function names(nodes: readonly NodeProcess[]): string {
  return nodes.map(({ name }) => name).join(", ");
}
