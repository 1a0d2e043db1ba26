// Wrong clocks. These scenarios test model/clock.ts of @dnd/store, and everything that uses it.
import { applyExpiry, createEntry } from "@dnd/store/replica";
import { passHours } from "../cluster/hours.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { DAY_MS, HOUR_MS, MINUTE_MS, SECOND_MS, sleep, YEAR_MS } from "../virtual_time.ts";
import { assertFails, assertQuorumReads, assertReads, assertStored } from "./assertions.ts";
import { KEY, keyRankedFirstOn, put, rankNodes, textEntry, VALUE } from "./fixtures.ts";
import type { Scenario } from "./scenario.ts";

const TTL_MS = 30 * MINUTE_MS;
const EXTREME_CLOCK_OFFSETS_MS = [10 * YEAR_MS, 0, -HOUR_MS];

export const CLOCK_SCENARIOS: readonly Scenario[] = [
  {
    id: "lease-after-early-expiry",
    title: "starts a lease no earlier than the end of one that the replicas have already expired",
    size: 3,
    async run({ nodes }, [coordinator]) {
      const ttlMs = 500;
      const endsAt = Date.now() + ttlMs;
      const expired = applyExpiry(createEntry(textEntry(KEY), Date.now(), { ttlMs }), endsAt);
      await Promise.all(nodes.map(({ map }) => map.merge([expired])));

      const { expiresAt = 0 } = await put(coordinator, { key: KEY, ifNoneMatch: "*", ttlMs });

      const overlapMs = endsAt - (expiresAt - ttlMs);
      invariant(overlapMs <= 0, `Two leases overlap by ${overlapMs} ms`);
    },
  },
  {
    id: "writes-with-clock-skew",
    title: "applies successive writes in order although the clocks are years apart",
    size: 3,
    clockOffsetsMs: EXTREME_CLOCK_OFFSETS_MS,
    async run({ nodes }) {
      for (const coordinator of nodes) {
        await coordinator.replicator.coordinator.execute(
          { op: "put", ...textEntry(KEY, coordinator.id) },
          { w: "all" },
        );
        assertStored(nodes, { key: KEY, value: coordinator.id });
      }
    },
  },
  {
    id: "deletes-with-clock-skew",
    title: "applies a delete from any node although the clocks are years apart",
    size: 3,
    clockOffsetsMs: EXTREME_CLOCK_OFFSETS_MS,
    async run({ nodes }) {
      for (const coordinator of nodes) {
        await put(coordinator, { key: KEY, w: "all" });
        await coordinator.replicator.coordinator.execute({ op: "delete", key: KEY }, { w: "all" });
        assertStored(nodes, { key: KEY, value: undefined });
      }
    },
  },
  {
    // The median outvotes the wrong clock, from the moment at which it steps.
    id: "clock-steps",
    title: "is unaffected by steps of one clock, from seconds to years and in both directions",
    size: 4,
    replicationFactor: 3,
    async run(cluster, [wrong]) {
      const key = keyRankedFirstOn(cluster, wrong);
      const counter = new Counter(key);
      await counter.assertIncrements([wrong]);

      for (const stepMs of [5 * SECOND_MS, HOUR_MS, -8 * DAY_MS, 10 * YEAR_MS, -30 * YEAR_MS]) {
        wrong.clockOffsetMs = stepMs;
        const entry = await put(wrong, { key: `${key}/new`, w: "all", ttlMs: TTL_MS });
        const errorMs = Math.abs((entry.expiresAt ?? 0) - Date.now() - TTL_MS);
        invariant(errorMs < SECOND_MS, `A TTL is off by ${errorMs} ms`);

        await counter.assertIncrements(cluster.nodes);
        await sleep(3 * SECOND_MS);
        await assertReads(wrong, entry);
        await assertReportsSkew(wrong);
      }
    },
  },
  {
    // The first requests wait for the peers' times.
    id: "restart-with-wrong-clock",
    title: "dates the first write of a restarted node by the time of its peers",
    size: 3,
    async run(_cluster, [wrong]) {
      await restartWithOffset(wrong, -DAY_MS);

      const entry = await put(wrong, { key: KEY, w: "quorum", ttlMs: TTL_MS });
      await assertQuorumReads(wrong, entry);
      invariant((entry.expiresAt ?? 0) > Date.now(), "The value had expired when it was written");
    },
  },
  {
    id: "update-before-first-time",
    title: "does not take a value as expired on a restarted node that has no peer's time yet",
    size: 3,
    async run({ network }, [wrong]) {
      const counter = new Counter(KEY);
      await counter.assertIncrements([wrong]);

      const release = network.hold(({ name }) => name === "GetTime");
      await restartWithOffset(wrong, HOUR_MS);
      await sleep(3 * SECOND_MS);
      setTimeout(release, SECOND_MS / 2);
      await counter.assertIncrements([wrong]);
    },
  },
  {
    id: "unconfirmed-expiry",
    title: "discards no value on a node that cannot have its wrong time confirmed",
    size: 3,
    async run(cluster, [wrong]) {
      await put(wrong, { key: KEY, w: "all", ttlMs: TTL_MS });

      cluster.network.isolate([wrong]);
      await restartWithOffset(wrong, HOUR_MS);
      await sleep(20 * SECOND_MS);
      assertStored([wrong], { key: KEY, value: undefined });

      wrong.clockOffsetMs = 0;
      assertStored([wrong], { key: KEY, value: VALUE });
    },
  },
  ...[DAY_MS, YEAR_MS].map((offsetMs): Scenario => ({
    id: `standalone-starts-${offsetMs / DAY_MS}d-ahead`,
    title: `of one node keeps its values while its clock is ${offsetMs / DAY_MS} d ahead`,
    size: 1,
    async run(_cluster, [node]) {
      const entry = await put(node, { key: KEY, ttlMs: 12 * HOUR_MS });
      const counter = new Counter(`${KEY}/counter`);
      await counter.assertIncrements([node]);

      // The second start must not take the time of the first for a fact.
      for (let start = 0; start < 2; start++) {
        await restartWithOffset(node, offsetMs);
        await assertFails(
          node.replicator.coordinator.execute({ op: "touch", key: KEY }),
          "not-found",
        );
        await assertFails(put(node, { key: KEY, ifMatch: entry.version }), "precondition-failed");
        await sleep(20 * SECOND_MS);
      }
      await restartWithOffset(node, 0);
      await counter.assertIncrements([node]);

      await restartWithOffset(node, offsetMs);
      await passHours(3);
      await restartWithOffset(node, 0);
      await assertQuorumReads(node, entry);
    },
  })),
  {
    // Neither can outvote the other, so an update goes by the slower clock.
    id: "two-clocks-disagree",
    title: "neither resets nor discards a value while the only two members disagree",
    size: 2,
    async run(cluster, [wrong]) {
      const counter = new Counter(keyRankedFirstOn(cluster, wrong));
      await counter.assertIncrements(cluster.nodes);

      wrong.clockOffsetMs = HOUR_MS;
      await counter.assertIncrements(cluster.nodes);
      await sleep(5 * SECOND_MS);
      await counter.assertIncrements(cluster.nodes);
      await Promise.all(cluster.nodes.map(assertReportsSkew));
    },
  },
  {
    // The replica that receives such a tombstone restarts its grace period.
    id: "backdated-delete",
    title: "keeps a delete by a coordinator that is eight days behind while a replica is away",
    size: 3,
    async run(cluster, [slow, , away]) {
      const requestedAt = Date.now() - 7.5 * DAY_MS;
      const weekOld = createEntry(textEntry(KEY), requestedAt);
      await Promise.all(cluster.nodes.map(({ map }) => map.merge([weekOld])));

      await away.stop();
      await restartWithOffset(slow, -8 * DAY_MS);
      await slow.replicator.coordinator.execute({ op: "delete", key: KEY }, { w: "quorum" });

      // Only the replica with the right clock can pass the delete on.
      await slow.stop();
      await away.start();
      await sleep(20 * SECOND_MS);
      assertStored([away], { key: KEY, value: undefined });
    },
  },
  {
    // After an hour without its peers, the node trusts its own clock.
    id: "isolated-delete-with-fast-clock",
    title: "keeps a delete that only an isolated node has, although its clock is a year ahead",
    size: 3,
    async run(cluster, [isolated]) {
      await put(isolated, { key: KEY, w: "all" });
      cluster.network.isolate([isolated]);
      await isolated.replicator.coordinator.execute({ op: "delete", key: KEY }, { w: "one" });

      await restartWithOffset(isolated, YEAR_MS);
      await passHours(4);
      await restartWithOffset(isolated, 0);
      cluster.network.heal();

      await sleep(30 * SECOND_MS);
      invariant(
        cluster.nodes.every(({ map }) => map.entry(KEY) === undefined),
        "The deleted key is back",
      );
    },
  },
  {
    // A wrong majority does confirm its time. The scrub finds what it has discarded.
    id: "early-expiry",
    title: "restores a value that two replicas have expired too early from the third",
    size: 3,
    async run(cluster) {
      const [first, second, intact] = rankNodes(cluster, KEY);
      const entry = await put(first, { key: KEY, w: "all", ttlMs: TTL_MS });

      cluster.network.isolate([intact]);
      for (const offsetMs of [HOUR_MS, 0]) {
        first.clockOffsetMs = offsetMs;
        second.clockOffsetMs = offsetMs;
        await sleep(10 * SECOND_MS);
        assertStored([first, second], { key: KEY, value: undefined });
      }
      const [read] = await Promise.allSettled([
        first.replicator.coordinator.execute({ op: "get", key: KEY }, { r: "quorum" }),
      ]);
      invariant(read.status === "rejected", "Replicas that have lost a value formed a quorum");

      cluster.network.heal();
      await sleep(20 * SECOND_MS);
      assertStored(cluster.nodes, { key: KEY, value: VALUE });
      await assertQuorumReads(first, entry);
    },
  },
  {
    id: "replacement-with-unconfirmed-time",
    title: "replaces no member while most of the clocks disagree",
    size: 4,
    replicationFactor: 3,
    replaceAfterMs: 5 * SECOND_MS,
    clockOffsetsMs: [0, DAY_MS, 2 * DAY_MS, 3 * DAY_MS],
    async run(cluster, [crashed]) {
      crashed.crash();
      await sleep(20 * SECOND_MS);
      invariant(cluster.replacedIds.size === 0, `${crashed.id} was replaced`);

      for (const node of cluster.nodes) {
        node.clockOffsetMs = 0;
      }
      await sleep(10 * SECOND_MS);
      invariant(cluster.replacedIds.has(crashed.id), `${crashed.id} was not replaced`);
    },
  },
];

/** A counter with a TTL. If a replica takes it as expired, it starts again from zero. */
class Counter {
  readonly #key: string;
  #expected = 0;

  constructor(key: string) {
    this.#key = key;
  }

  async assertIncrements(coordinators: readonly SimulatedNode[]): Promise<void> {
    for (const { id, replicator } of coordinators) {
      const { entry } = await replicator.coordinator.execute(
        { op: "increment", key: this.#key, ttlMs: TTL_MS },
        { w: "quorum" },
      );

      const count = Number(Buffer.from(entry.value ?? []).toString());
      this.#expected++;
      invariant(count === this.#expected, `${id} counted ${count} instead of ${this.#expected}`);
    }
  }
}

async function restartWithOffset(node: SimulatedNode, offsetMs: number): Promise<void> {
  await node.stop();
  node.clockOffsetMs = offsetMs;
  await node.start();
}

async function assertReportsSkew({ id, replicator }: SimulatedNode): Promise<void> {
  const issues = await replicator.status.issues();
  invariant(
    issues.some(({ code }) => code === "clock-skew"),
    `${id} does not report its clock`,
  );
}
