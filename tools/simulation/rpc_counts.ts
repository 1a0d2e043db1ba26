// Counts the RPCs of a cluster that is too large to run as real processes on one machine.
import { countRpcs, describeRpcs, growTo, seedKeys, type Traffic } from "./cluster/growth.ts";
import { runScenario, type Scenario } from "./scenarios/scenario.ts";
import { SECOND_MS, sleep } from "./virtual_time.ts";

const SIZE = 100;
const KEY_COUNT = 1_000;
const REST_MS = 20 * SECOND_MS;
const IDLE_MS = 20 * SECOND_MS;

/** Prints the RPCs per node of an idle cluster, and of a node's joining it. */
export function printRpcCounts(): Promise<void> {
  const scenario: Scenario = {
    id: "rpc-counts",
    title: `has ${SIZE} members`,
    size: SIZE,
    replicationFactor: 3,
    async run(cluster) {
      await growTo(cluster, SIZE);
      await seedKeys(cluster, KEY_COUNT);
      await sleep(REST_MS);

      const idle = await countRpcs(cluster, () => sleep(IDLE_MS));
      print("idle RPCs per node and second", idle, (SIZE * IDLE_MS) / SECOND_MS);

      const join = await countRpcs(cluster, () => growTo(cluster, SIZE + 1));
      print(`RPCs per node while one more joins (${join.durationMs / SECOND_MS} s)`, join, SIZE);
    },
  };
  return runScenario(scenario, 1);
}

function print(name: string, traffic: Traffic, divisor: number): void {
  console.log(`${SIZE} simulated members: ${name}: ${(traffic.total / divisor).toFixed(1)}`);
  console.log(`  ${describeRpcs(traffic)}`);
}
