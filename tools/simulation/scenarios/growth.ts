// What rebalancing costs, and that it finishes on slow machines. These scenarios test
// rebalance/transfer_scheduler.ts and anti_entropy/scheduler.ts of @dnd/replication.
import { countRpcs, describeRpcs, growTo, seedKeys, type Traffic } from "../cluster/growth.ts";
import { invariant } from "../invariant_violation.ts";
import { MINUTE_MS, SECOND_MS, sleep } from "../virtual_time.ts";
import type { Scenario } from "./scenario.ts";

const KEY_COUNT = 200;

export const GROWTH_SCENARIOS: readonly Scenario[] = [
  {
    id: "growth-rpcs",
    title: "grows from 3 to 12 nodes with a few sessions for each pair of nodes",
    size: 3,
    replicationFactor: 3,
    async run(cluster) {
      // Nearly every partition has keys, so that a bootstrap takes several cycles.
      await seedKeys(cluster, 3_000);
      assertSyncRpcs(await countRpcs(cluster, () => growTo(cluster, 12)), 1_200);
    },
  },
  {
    id: "waiting-handoffs",
    title: "does not poll its partners while handoffs wait for a bootstrap",
    size: 8,
    replicationFactor: 3,
    async run(cluster) {
      const newcomer = cluster.addNode();
      const release = cluster.network.hold(
        ({ name, from }) => name === "GetDigests" && from === newcomer.id,
      );
      await newcomer.start();
      await sleep(5 * SECOND_MS);

      // Each second, a node may have one routine session.
      assertSyncRpcs(await countRpcs(cluster, () => sleep(10 * SECOND_MS)), 8 * 10);

      release();
      await growTo(cluster, 9);
    },
  },
  {
    id: "growth-with-slow-disks",
    title: "grows although every scan takes longer than the usual timeout of an RPC",
    size: 3,
    replicationFactor: 3,
    async run(cluster) {
      await seedKeys(cluster, KEY_COUNT);
      cluster.network.serviceDelayMs = ({ name }) => (name === "ListVersions" ? 8 * SECOND_MS : 0);
      await growTo(cluster, 4, { timeoutMs: 5 * MINUTE_MS });
    },
  },
  {
    // The probes of an open circuit must be as patient as the RPCs that it holds back.
    id: "growth-with-slow-peer",
    title: "grows after an outage of a node that takes three seconds for every RPC",
    size: 1,
    replicationFactor: 3,
    async run(cluster, [slow]) {
      await seedKeys(cluster, KEY_COUNT);
      cluster.network.serviceDelayMs = ({ to }) => (to === slow.id ? 3 * SECOND_MS : 0);
      cluster.network.shouldDrop = ({ to }) => to === slow.id;
      await cluster.addNode().start();
      await sleep(10 * SECOND_MS);

      cluster.network.heal();
      await growTo(cluster, 2, { timeoutMs: 3 * MINUTE_MS });
    },
  },
  {
    // If heartbeats timed out sooner than sessions, no report would ever release the handoffs.
    id: "growth-with-slow-newcomer",
    title: "grows although the new node responds only just within the timeout of an RPC",
    size: 3,
    replicationFactor: 3,
    async run(cluster) {
      await seedKeys(cluster, KEY_COUNT);
      const newcomer = cluster.addNode();
      cluster.network.serviceDelayMs = ({ to }) => (to === newcomer.id ? 4.5 * SECOND_MS : 0);
      await newcomer.start();
      await growTo(cluster, 4);
    },
  },
  {
    id: "growth-on-busy-machines",
    title: "grows although each node serves only five RPCs a second",
    size: 3,
    replicationFactor: 3,
    async run(cluster) {
      await seedKeys(cluster, KEY_COUNT);
      const busyUntil = new Map<string, number>();
      cluster.network.serviceDelayMs = ({ to }) => {
        const servedAt = Math.max(busyUntil.get(to) ?? 0, Date.now()) + 200;
        busyUntil.set(to, servedAt);
        return servedAt - Date.now();
      };
      await growTo(cluster, 6, { timeoutMs: 3 * MINUTE_MS });
    },
  },
];

function assertSyncRpcs(traffic: Traffic, limit: number): void {
  const names = ["GetDigests", "SyncRoutingTable"] as const;
  const count = names.reduce((sum, name) => sum + (traffic.byName.get(name) ?? 0), 0);
  invariant(count <= limit, `${count} RPCs exceed the limit of ${limit}: ${describeRpcs(traffic)}`);
}
