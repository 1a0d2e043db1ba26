// Long work yields to requests, but it ends, and what requests depend on does not wait for it.
import { growTo, seedKeys } from "../cluster/growth.ts";
import { approachHour } from "../cluster/hours.ts";
import { expireRegisters, REGISTER_EXPIRY_MS, registersOf } from "../cluster/registers.ts";
import { invariant } from "../invariant_violation.ts";
import { MINUTE_MS, SECOND_MS, skipTime, sleep } from "../virtual_time.ts";
import { assertStored } from "./assertions.ts";
import { assertCounts, awaitState, KEY, rankNodes, VALUE } from "./fixtures.ts";
import {
  assertDeliversHint,
  assertSettles,
  awaitThat,
  Latch,
  isRunning,
  storeOnlyOn,
} from "./long_work.ts";
import type { Scenario } from "./scenario.ts";

export const PACING_SCENARIOS: readonly Scenario[] = [
  {
    id: "throttled-tasks",
    title: "ends hints, a copy, purges and a sweep while requests are slow on every node",
    size: 3,
    replicationFactor: 3,
    async run(cluster, [first, second]) {
      const keyCount = 1_500;
      await seedKeys(cluster, keyCount);
      await assertCounts(first, 1);
      const slowRequests = setInterval(() => {
        for (const { pacer } of cluster.nodes.filter(({ isUp }) => isUp)) {
          pacer.recordRequest();
          pacer.recordWait(performance.now() - 250);
        }
      }, 250);

      await assertDeliversHint(cluster, { from: first, to: second, key: "hinted" });
      await growTo(cluster, 4);
      await expireRegisters(cluster);
      await assertSettles(cluster, keyCount);

      for (const node of cluster.nodes) {
        invariant(node.pacer.share < 0.2, `${node.id} was not throttled`);
        invariant((await registersOf(node)).length === 0, `${node.id} has kept registers`);
      }
      clearInterval(slowRequests);
    },
  },
  {
    id: "unpaced-last-sync",
    title: "hands off a draining partition without waiting for either pacer",
    size: 2,
    async run(cluster) {
      const [heir, previous] = rankNodes(cluster, KEY);
      await previous.replicator.membership.setReplicationFactor(1);
      await awaitState(previous, KEY, "draining");

      const latch = new Latch();
      for (const { pacer } of cluster.nodes) {
        pacer.run = (slice, options) =>
          options?.priority === "unpaced" ? slice() : latch.pass().then(slice);
      }
      await storeOnlyOn(previous, KEY);
      await awaitThat("the key is handed off", () => heir.map.get(KEY) === VALUE);
      latch.open();
    },
  },
  {
    id: "repair-during-sweep",
    title: "repairs values during a sweep, and leaves the other differences until it has ended",
    size: 1,
    async run(cluster, [sweeping]) {
      const latch = new Latch();
      const { reader } = sweeping.map;
      const scan = reader.scanInternalEntries.bind(reader);
      reader.scanInternalEntries = async function* () {
        await latch.pass();
        yield* scan();
      };
      await seedKeys(cluster, 10);
      await awaitThat("a sweep begins", () => latch.isReached, 6 * MINUTE_MS);
      const other = cluster.addNode();
      await growTo(cluster, 2, { timeoutMs: 30 * SECOND_MS });
      await sleep(5 * SECOND_MS);

      await other.map.delete("absent");
      await storeOnlyOn(other, KEY);
      await sleep(20 * SECOND_MS);
      assertStored([sweeping], { key: KEY, value: VALUE });
      invariant(!sweeping.disk.has("absent"), "A bucket with equal values was scanned");

      latch.open();
      await awaitThat("the tombstone arrives", () => sweeping.disk.has("absent"), MINUTE_MS);
    },
  },
  {
    id: "sweep-under-load",
    title: "spreads a sweep over time while there are requests",
    size: 1,
    async run(_cluster, [node]) {
      const { coordinator } = node.replicator;
      const keys = Array.from({ length: 1_500 }, (_, index) => `counter/${index}`);
      await Promise.all(keys.map((key) => coordinator.execute({ op: "increment", key })));
      const requests = setInterval(() => node.pacer.recordRequest(), 100);
      const countRegisters = () => node.map.recordCount - node.map.size;

      skipTime(REGISTER_EXPIRY_MS);
      await awaitThat("a sweep begins", () => countRegisters() < 2 * keys.length);
      await sleep(2 * SECOND_MS);
      invariant(countRegisters() > keys.length, `Only ${countRegisters()} registers are left`);
      await awaitThat("the sweep ends", () => countRegisters() === 0, 5 * SECOND_MS);
      clearInterval(requests);
    },
  },
  {
    id: "sweep-under-ascending-keys",
    title: "ends a sweep although new registers keep appearing ahead of it",
    size: 1,
    async run(_cluster, [node]) {
      let count = 0;
      const incrementNewKey = () => {
        const key = `counter/${String(count++).padStart(8, "0")}`;
        void node.replicator.coordinator.execute({ op: "increment", key });
      };

      approachHour(3 * SECOND_MS);
      const load = setInterval(() => Array.from({ length: 70 }, incrementNewKey), 100);
      await sleep(5 * SECOND_MS);
      invariant(isRunning(node, "sweep"), "No sweep has begun");
      await awaitThat("the sweep ends", () => !isRunning(node, "sweep"), 15 * SECOND_MS);
      clearInterval(load);
      await sleep(SECOND_MS);
    },
  },
  {
    id: "sweep-with-replica-down",
    title: "repairs tombstones during a sweep as soon as a replica is down",
    size: 4,
    replicationFactor: 3,
    async run(cluster) {
      const [sweeping, other, down] = rankNodes(cluster, KEY);
      const sweep = sweeping.tasks.start("sweep", 0);
      await sweeping.map.delete(KEY);
      await sleep(10 * SECOND_MS);

      down.crash();
      await awaitThat("the tombstone arrives", () => other.disk.has(KEY));
      sweep.end();
    },
  },
  {
    id: "repair-after-sweep",
    title: "repairs tombstones as soon as a sweep ends, without the backoff of a fruitless repair",
    size: 2,
    async run(_cluster, [sweeping, other]) {
      const sweep = sweeping.tasks.start("sweep", 0);
      await sweeping.map.delete(KEY);
      await sleep(10 * SECOND_MS);
      invariant(!other.disk.has(KEY), "The tombstone has arrived during the sweep");

      sweep.end();
      await awaitThat("the tombstone arrives", () => other.disk.has(KEY));
    },
  },
  {
    id: "alternating-sweeps",
    title: "delivers a tombstone although a replica and its peer keep taking turns to sweep",
    size: 2,
    async run(_cluster, [first, second]) {
      await first.map.delete(KEY);
      for (const { tasks } of [first, second, first, second]) {
        const sweep = tasks.start("sweep", 0);
        skipTime(11 * MINUTE_MS);
        await sleep(70 * SECOND_MS);
        sweep.end();
      }

      invariant(second.disk.has(KEY), "The tombstone has not arrived");
    },
  },
];
