// New nodes. One that hears from no member cannot tell an absent cluster from an unreachable one,
// so it serves nothing until it is told to found a cluster, or has the routing table of a member.
import { assertBecomesHealthy } from "../cluster/health.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { SECOND_MS, sleep, waitUntil } from "../virtual_time.ts";
import { assertFails, assertNotReportedAbsent, assertReadableAfterHealing } from "./assertions.ts";
import { assertCounts, KEY, put } from "./fixtures.ts";
import type { Scenario } from "./scenario.ts";

/** Longer than a starting node waits for anything. */
const SILENCE_MS = 70 * SECOND_MS;

export const FOUNDING_SCENARIOS: readonly Scenario[] = [
  {
    id: "founder-starts-last",
    title: "serves nothing until one of its nodes has founded it",
    size: 3,
    isColdStart: true,
    async run({ nodes }, [founder, second, third]) {
      await second.start();
      await third.start();
      await assertServesNothing(second);
      await sleep(SILENCE_MS);
      await assertServesNothing(third);

      await founder.start();
      await assertBecomesHealthy(nodes);
      await assertCounts(third, 1);
    },
  },
  {
    id: "scale-up-during-outage",
    title: "keeps a counter when an empty node starts while all members are down",
    size: 3,
    async run(cluster, members) {
      await assertCounts(members[0], 1);
      members.forEach((member) => member.crash());
      const newcomer = cluster.addNode();

      // The second start uses whatever the first one has saved.
      for (let start = 1; start <= 2; start++) {
        await newcomer.start();
        await sleep(SILENCE_MS);
        await assertServesNothing(newcomer);
        await newcomer.stop();
      }

      await cluster.startAll();
      await assertBecomesHealthy(cluster.nodes);
      await assertCounts(newcomer, 2);
    },
  },
  {
    // The founder has done nothing but `found` when it passes on its routing table.
    id: "joiner-cut-off",
    title: "gives no quorum to a node that has joined, but crashed before it met a member",
    size: 2,
    isColdStart: true,
    async run(cluster, [founder, joiner]) {
      cluster.network.isolate([joiner]);
      await joiner.start();
      const founding = founder.start();
      await waitUntil(() => founder.isUp, { timeoutMs: SECOND_MS, intervalMs: 1 });
      await joiner.joinThrough(founder);
      joiner.crash();
      await founding;
      await assertCounts(founder, 1);

      await joiner.start();
      invariant(joiner.replicator.membership.hasJoined, `${joiner.id} has forgotten its cluster`);
      await sleep(SILENCE_MS);
      await assertFails(put(joiner, { key: KEY, w: "quorum" }), "quorum-unavailable");
      await assertNotReportedAbsent(joiner, { key: KEY });

      cluster.network.heal();
      await assertBecomesHealthy(cluster.nodes);
      await assertCounts(joiner, 2);
    },
  },
  {
    id: "decommission-before-contact",
    title: "does not let a node leave with its writes that has joined, but never met a member",
    size: 1,
    async run(cluster, [member]) {
      const joiner = cluster.addNode();
      cluster.network.isolate([joiner]);
      await joiner.start();
      await joiner.joinThrough(member);
      const entry = await put(joiner, { key: KEY, w: "one" });

      await assertFails(cluster.decommission(joiner), "timeout");
      await assertReadableAfterHealing(cluster, entry);
    },
  },
  {
    id: "crash-after-founding",
    title: "forms although its founder has crashed immediately after founding it",
    size: 2,
    isColdStart: true,
    async run(cluster, [founder]) {
      await founder.start();
      founder.crash();

      await cluster.startAll();
      await assertBecomesHealthy(cluster.nodes);
    },
  },
  {
    id: "crash-before-cluster-id",
    title: "has a node join again that has saved the routing table, but not the cluster's id",
    size: 1,
    async run(cluster, [member]) {
      const joiner = cluster.addNode();
      cluster.network.isolate([joiner]);
      await joiner.start();
      await joiner.replicator.membership.join(member.replicator.membership.routingTable);
      joiner.crash();

      await joiner.start();
      await assertServesNothing(joiner);
      cluster.network.heal();
      await assertBecomesHealthy(cluster.nodes);
    },
  },
  {
    id: "standalone-node-joins",
    title: "does not take a node for in sync because it was so in a cluster of its own",
    size: 1,
    async run(cluster, [member]) {
      await assertCounts(member, 1);
      const standalone = cluster.addNode();
      cluster.network.isolate([standalone]);
      await standalone.start();
      await standalone.found();
      await put(standalone, { key: "other", w: "quorum" });

      // Otherwise the purge horizon could make it refuse the read for another reason.
      standalone.isMoving = true;
      await standalone.joinThrough(member);
      await assertNotReportedAbsent(standalone, { key: KEY });
      cluster.network.heal();
      await assertBecomesHealthy(cluster.nodes);
      await assertCounts(standalone, 2);
    },
  },
];

async function assertServesNothing(node: SimulatedNode): Promise<void> {
  const { replicator } = node;
  const requests = [
    put(node, { key: KEY, w: "one" }),
    put(node, { key: KEY, w: "quorum" }),
    put(node, { key: KEY, ifNoneMatch: "*" }),
    replicator.coordinator.execute({ op: "increment", key: KEY, by: 1 }, { w: "one" }),
    replicator.coordinator.execute({ op: "get", key: KEY }),
    replicator.coordinator.list({ prefix: "", after: "", limit: 1, includeValues: false }),
    replicator.coordinator.scan({ prefix: "", position: 0, count: 1 }),
    replicator.membership.setReplicationFactor(1),
  ];
  await Promise.all(requests.map((request) => assertFails(request, "not-ready")));
}
