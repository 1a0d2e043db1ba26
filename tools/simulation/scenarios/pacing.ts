// Long work yields to requests, but it ends, and what requests depend on does not wait for it.
import { growTo, seedKeys } from "../cluster/growth.ts";
import { expireRegisters, registersOf } from "../cluster/registers.ts";
import { invariant } from "../invariant_violation.ts";
import { MINUTE_MS, SECOND_MS, sleep } from "../virtual_time.ts";
import { assertStored } from "./assertions.ts";
import { assertCounts, awaitState, KEY, rankNodes, VALUE } from "./fixtures.ts";
import { assertDeliversHint, assertSettles, awaitThat, Gate, storeOnlyOn } from "./long_work.ts";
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

      const gate = new Gate();
      for (const { pacer } of cluster.nodes) {
        pacer.run = (slice, options) =>
          options?.priority === "unpaced" ? slice() : gate.pass().then(slice);
      }
      await storeOnlyOn(previous, KEY);
      await awaitThat("the key is handed off", () => heir.map.get(KEY) === VALUE);
      gate.open();
    },
  },
  {
    id: "repair-during-sweep",
    title: "defers routine repair for a bounded time during a sweep, but not a bootstrap",
    size: 1,
    async run(cluster, [sweeping]) {
      const gate = new Gate();
      const { reader } = sweeping.map;
      const scan = reader.scanInternalEntries.bind(reader);
      reader.scanInternalEntries = async function* () {
        await gate.pass();
        yield* scan();
      };
      await seedKeys(cluster, 10);
      await awaitThat("a sweep begins", () => gate.isReached, 6 * MINUTE_MS);
      const other = cluster.addNode();
      await growTo(cluster, 2, { timeoutMs: 30 * SECOND_MS });
      await sleep(5 * SECOND_MS);

      await storeOnlyOn(other, KEY);
      await sleep(20 * SECOND_MS);
      assertStored([sweeping], { key: KEY, value: undefined });

      await awaitThat("the key is repaired", () => sweeping.map.get(KEY) === VALUE, 50 * SECOND_MS);
      gate.open();
    },
  },
  {
    id: "alternating-sweeps",
    title: "repairs a replica while it and its peer take turns to sweep",
    size: 2,
    async run(_cluster, [first, second]) {
      await storeOnlyOn(first, KEY);
      for (const { tasks } of [first, second, first, second]) {
        const sweep = tasks.start("sweep", 0);
        await sleep(17 * SECOND_MS);
        sweep.end();
      }

      assertStored([second], { key: KEY, value: VALUE });
    },
  },
];
