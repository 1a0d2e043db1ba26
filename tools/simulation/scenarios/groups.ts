// Replica groups. When a whole group joins or leaves, partitions change all their replicas at once,
// so the old and the new replicas have no member in common.
import type { SimulatedCluster } from "../cluster/cluster.ts";
import { assertBecomesHealthy } from "../cluster/health.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { Race } from "../history/race.ts";
import { invariant } from "../invariant_violation.ts";
import { pick, randomInt } from "../prng.ts";
import { SECOND_MS, sleep } from "../virtual_time.ts";
import { assertFails, assertWithin } from "./assertions.ts";
import { awaitState, keyRankedFirstOn, put } from "./fixtures.ts";
import type { Nodes, Scenario } from "./scenario.ts";

const ONE_GROUP = { size: 3, replicationFactor: 3, groups: [..."aaa"] };
const TWO_GROUPS = { size: 6, replicationFactor: 3, groups: [..."aaabbb"] };

const RACE_COUNT = 8;
const CLIENT_COUNT = 8;
const REQUEST_TIMEOUT_MS = 5 * SECOND_MS;

/** Enough for the round trips of a write, but not for a retry. */
const PROMPT_WRITE_MS = 200;

export const GROUP_SCENARIOS: readonly Scenario[] = [
  {
    id: "group-joins",
    title: "fails no update while a whole group joins",
    ...ONE_GROUP,
    async run(cluster, nodes) {
      const failureCount = await underUpdates(cluster, nodes, async () => {
        await startTogether(addGroup(cluster));
        await assertBecomesHealthy(cluster.nodes);
      });
      invariant(failureCount === 0, `${failureCount} requests have failed`);
    },
  },
  {
    id: "group-leaves",
    title: "fails no update while a whole group leaves",
    ...TWO_GROUPS,
    async run(cluster) {
      const failureCount = await underUpdates(cluster, membersOf(cluster, "a"), () =>
        decommissionGroup(cluster, "b"),
      );
      invariant(failureCount === 0, `${failureCount} requests have failed`);
    },
  },
  {
    id: "group-crashes",
    title: "loses the quorums of only that group which has crashed, until it returns",
    ...TWO_GROUPS,
    async run(cluster, nodes) {
      const [survivor, , , victim] = nodes;
      await underUpdates(cluster, nodes, async () => {
        membersOf(cluster, "b").forEach((node) => node.crash());
        await sleep(10 * SECOND_MS);

        const writeKeyOf = (node: SimulatedNode) =>
          put(survivor, { key: keyRankedFirstOn(cluster, node), w: "quorum" });
        await writeKeyOf(survivor);
        await assertFails(writeKeyOf(victim), "quorum-unavailable");
        await cluster.startAll();
      });
    },
  },
  ...["a", "b"].map((group): Scenario => {
    const role = group === "a" ? "outgoing" : "incoming";
    return {
      id: `${role}-group-crashes`,
      title: `stays linearizable if the ${role} group crashes during a handoff`,
      ...ONE_GROUP,
      async run(cluster, [outgoing]) {
        const newcomers = addGroup(cluster);
        await underUpdates(cluster, cluster.nodes, async () => {
          await startTogether(newcomers);
          await awaitState(outgoing, keyRankedFirstOn(cluster, newcomers[0]), "draining");
          membersOf(cluster, group).forEach((node) => node.crash());
          await sleep(10 * SECOND_MS);
          await cluster.startAll();
        });
      },
    };
  }),
  {
    // The newcomers and the outdated replica are four of six, and the other two are two of three.
    id: "group-joins-minority",
    title: "stays linearizable if a whole group joins the minority of a network partition",
    ...ONE_GROUP,
    async run(cluster, [first, second]) {
      const newcomers = addGroup(cluster);
      await underUpdates(cluster, cluster.nodes, async () => {
        cluster.network.isolate([first, second]);
        await startTogether(newcomers);
        await sleep(30 * SECOND_MS);
        cluster.network.heal();
      });
    },
  },
  {
    id: "group-moves-over-cut-links",
    title: "stays linearizable if a whole group joins and another leaves in partial partitions",
    ...ONE_GROUP,
    async run(cluster) {
      const newcomers = addGroup(cluster);
      await underUpdates(cluster, cluster.nodes, async () => {
        await Promise.all([cutRandomLinks(cluster), startTogether(newcomers)]);
        await assertBecomesHealthy(cluster.nodes);
        await Promise.all([cutRandomLinks(cluster), decommissionGroup(cluster, "a")]);
      });
    },
  },
  {
    id: "group-labels-disagree",
    title: "stays linearizable while its members disagree on each other's groups",
    ...TWO_GROUPS,
    async run(cluster, nodes) {
      const [first, second, , fourth, fifth] = nodes;
      await underUpdates(cluster, nodes, async () => {
        cluster.network.isolate([first, second, fourth]);
        for (const node of [fourth, fifth]) {
          node.crash();
          node.group = "a";
          await node.start();
        }
        await sleep(15 * SECOND_MS);
        cluster.network.heal();
      });
    },
  },
  {
    id: "group-drains-in-turn",
    title: "delays no write while all replicas of its partition hand it off",
    ...TWO_GROUPS,
    async run(cluster, [coordinator, , , outgoing]) {
      const key = keyRankedFirstOn(cluster, outgoing);
      cluster.network.maxLatencyMs = 5;
      const keepWriting = async () => {
        while (membersOf(cluster, "b").length > 0) {
          await assertWithin(PROMPT_WRITE_MS, put(coordinator, { key, w: "quorum" }));
          await sleep(100);
        }
      };
      await Promise.all([keepWriting(), decommissionGroup(cluster, "b")]);
    },
  },
  lastToDrain({
    id: "drain-after-dead-replicas",
    title: "does not defer a handoff for outgoing replicas that are down",
    limitMs: 5 * SECOND_MS,
    injectFault: (_cluster, others) => others.forEach((node) => node.crash()),
  }),
  lastToDrain({
    id: "drain-after-unreachable-replicas",
    title: "does not defer a handoff for outgoing replicas that receive no RPCs",
    limitMs: 14 * SECOND_MS,
    injectFault({ network }, others) {
      network.shouldDrop = ({ to }) => others.some(({ id }) => id === to);
    },
  }),
  lastToDrain({
    id: "drain-after-staying-replicas",
    title: "finishes a handoff although the other outgoing replicas consider themselves assigned",
    limitMs: 20 * SECOND_MS,
  }),
];

/**
 * Runs a script while clients send quorum operations of every kind, and checks their histories.
 *
 * @returns how many requests have failed
 */
async function underUpdates(
  cluster: SimulatedCluster,
  coordinators: readonly SimulatedNode[],
  script: () => Promise<void>,
): Promise<number> {
  const races = Array.from(
    { length: RACE_COUNT },
    (_, index) => new Race({ prefix: `race${index}` }),
  );
  let isRunning = true;
  const runClient = async () => {
    while (isRunning) {
      await pick(races).call(pick(coordinators.filter(({ isUp }) => isUp)), REQUEST_TIMEOUT_MS);
      await sleep(randomInt(400));
    }
  };
  const runScript = async () => {
    await sleep(2 * SECOND_MS);
    await script();
    await assertBecomesHealthy(cluster.nodes);
    isRunning = false;
  };

  await Promise.all([runScript(), ...Array.from({ length: CLIENT_COUNT }, runClient)]);
  await Promise.all(races.map((race) => race.verify(pick(cluster.nodes))));
  return races.reduce((sum, race) => sum + race.count("unknown") + race.count("not-applied"), 0);
}

interface DrainOptions extends Pick<Scenario, "id" | "title"> {
  limitMs: number;
  injectFault?: (cluster: SimulatedCluster, others: SimulatedNode[]) => void;
}

/** Gossip reports that a whole group is leaving, but only the member with the highest id is. */
function lastToDrain({ limitMs, injectFault, ...names }: DrainOptions): Scenario {
  return {
    ...names,
    ...TWO_GROUPS,
    replicationFactor: "all",
    async run(cluster, [first, second, last]) {
      first.isLeaving = true;
      second.isLeaving = true;
      injectFault?.(cluster, [first, second]);
      await sleep(10 * SECOND_MS);

      await assertWithin(limitMs, cluster.decommission(last));
    },
  };
}

/** For eight seconds, keeps changing which links drop their RPCs, each in one direction. */
async function cutRandomLinks({ network, nodes }: SimulatedCluster): Promise<void> {
  for (let round = 0; round < 4; round++) {
    const cutTargets = new Map(nodes.map(({ id }) => [id, pick(nodes).id]));
    network.shouldDrop = ({ from, to }) => cutTargets.get(from) === to;
    await sleep(2 * SECOND_MS);
  }
  network.heal();
}

/** Adds the three nodes of group `b`, without starting them. */
function addGroup(cluster: SimulatedCluster): Nodes {
  const nodes: readonly SimulatedNode[] = [..."bbb"].map((group) => cluster.addNode({ group }));
  return nodes as Nodes;
}

async function startTogether(nodes: readonly SimulatedNode[]): Promise<void> {
  await Promise.all(nodes.map((node) => node.start()));
}

async function decommissionGroup(cluster: SimulatedCluster, group: string): Promise<void> {
  await Promise.all(membersOf(cluster, group).map((node) => cluster.decommission(node)));
}

function membersOf({ nodes }: SimulatedCluster, group: string): SimulatedNode[] {
  return nodes.filter((node) => node.group === group);
}
