// Measures the protocol in virtual time, with the `lan` profile.
//
// Detection time, idle traffic, and recovery from network partitions:
//
//     npx nx run bench:gossip
//
// False positives at 5% packet loss, here with 1,000 members for 10 hours:
//
//     node tools/bench/dist/gossip.js loss 1000 10
import { createSimulation, type SimulatedNode, type Simulation } from "@dnd/gossip/simulation";
import { DATAGRAM_HEADER_BYTES, ENCRYPTION_OVERHEAD } from "@dnd/protocol";

/** The number of random seeds with which each timing is measured. */
const RUNS = 20;
const SECONDS_PER_HOUR = 3_600;

/** Starts a cluster, and runs it until it has converged and is idle. */
function startIdleCluster(size: number, seed = 1): Simulation {
  const simulation = createSimulation({ seed });
  const first = simulation.add();
  while (simulation.nodes.length < size) {
    simulation.add({ seeds: [first.address] });
    simulation.run(10);
  }

  // Each seed ends at another point of the protocol period.
  simulation.run(30_000 + 137 * seed);
  if (!hasConverged(simulation)) {
    throw new Error(`A cluster of ${size} members with random seed ${seed} did not converge`);
  }

  return simulation;
}

function hasConverged({ nodes }: Simulation): boolean {
  return nodes.every((node) => {
    const alive = node.members().filter(({ state }) => state === "alive");
    return alive.length === nodes.length;
  });
}

/** Runs a measurement once per seed, and describes the durations that it returns. */
function summarizeRuns(measureMs: (seed: number) => number): string {
  const seconds = Array.from({ length: RUNS }, (_, index) => measureMs(index + 1) / 1_000);
  seconds.sort((a, b) => a - b);

  const median = seconds[Math.floor((RUNS - 1) / 2)];
  const worst = seconds.at(-1);
  return `median ${median?.toFixed(1)} s, worst ${worst?.toFixed(1)} s (${RUNS} runs)`;
}

/** Measures the time from a crash until all other members consider the node dead. */
function benchDetection(size: number): void {
  const summary = summarizeRuns((seed) => {
    const simulation = startIdleCluster(size, seed);
    const [victim, ...survivors] = simulation.nodes.toReversed();
    const hasDetected = (node: SimulatedNode) =>
      node.members().some(({ id, state }) => id === victim?.id && state === "dead");

    victim?.kill();
    return simulation.runUntil(() => survivors.every(hasDetected), 120_000);
  });

  console.log(`crash detected by all of ${size} members: ${summary}`);
}

/** Measures what each member of an idle, encrypted cluster sends, without UDP and IP headers. */
function benchIdleTraffic(size: number): void {
  const durationSeconds = 60;
  const simulation = startIdleCluster(size);
  simulation.packetsSent = 0;
  simulation.bytesSent = 0;

  simulation.run(durationSeconds * 1_000);

  const { packetsSent, bytesSent } = simulation;
  const datagramBytes = bytesSent + packetsSent * (DATAGRAM_HEADER_BYTES + ENCRYPTION_OVERHEAD);
  const rate = (total: number) => (total / durationSeconds / size).toFixed(2);
  console.log(
    `idle traffic of each of ${size} members: ` +
      `${rate(packetsSent)} packets/s, ${rate(datagramBytes)} bytes/s`,
  );
}

/** Splits the cluster in half, and measures the time from healing until it has converged. */
function benchPartitionRecovery(size: number, partitionSeconds: number): void {
  const summary = summarizeRuns((seed) => {
    const simulation = startIdleCluster(size, seed);
    simulation.isolate(simulation.nodes.slice(0, size / 2));
    simulation.run(partitionSeconds * 1_000);

    simulation.heal();
    return simulation.runUntil(() => hasConverged(simulation), 300_000);
  });

  console.log(
    `recovery of ${size} members from a ${partitionSeconds} s network partition: ${summary}`,
  );
}

/** Counts how often any member sees a healthy member as suspect or dead at 5% packet loss. */
function benchFalsePositives(size: number, hours: number): void {
  const simulation = startIdleCluster(size);
  simulation.lossRate = 0.05;

  const totals = { suspect: 0, dead: 0 };
  for (const node of simulation.nodes) {
    node.on("change", ({ state }) => {
      if (state === "suspect" || state === "dead") {
        totals[state]++;
      }
    });
  }

  for (let hour = 1; hour <= hours; hour++) {
    simulation.packetsSent = 0;
    simulation.run(SECONDS_PER_HOUR * 1_000);

    const packetRate = (simulation.packetsSent / SECONDS_PER_HOUR / size).toFixed(2);
    console.log(
      `after ${hour} h: ${totals.dead} false deaths, ${totals.suspect} suspicions, ` +
        `${packetRate} packets/s per member`,
    );
  }
}

const [mode, sizeArgument = "1000", hoursArgument = "1"] = process.argv.slice(2);
if (mode === "loss") {
  benchFalsePositives(Number(sizeArgument), Number(hoursArgument));
} else {
  for (const size of [3, 12, 100]) {
    benchDetection(size);
  }
  for (const size of [12, 100]) {
    benchIdleTraffic(size);
  }
  for (const partitionSeconds of [1, 30, 600]) {
    benchPartitionRecovery(10, partitionSeconds);
  }
}
