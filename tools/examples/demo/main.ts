// `npx nx run server:demo`: a five-node cluster with sample data and traffic.
import process from "node:process";
import { setTimeout } from "node:timers/promises";
import { parseArgs } from "node:util";
import { type Client, createClient } from "@dnd/client";
import { DemoCluster, type DemoNode, urlOf } from "./demo_cluster.ts";
import { loadSampleData, sendTraffic } from "./workload.ts";

const POLL_INTERVAL_MS = 500;
const STARTUP_TIMEOUT_MS = 120_000;

/** On Ctrl-C, the nodes can exit before the demo receives its signal, which is no failure. */
const EXIT_REPORT_DELAY_MS = 1_000;

const { values: flags } = parseArgs({
  options: { "replace-after": { type: "string", default: "15s" } },
});
let isStopping = false;

stopWhenAskedOrOrphaned();
const cluster = new DemoCluster(flags["replace-after"]);

await run().catch((error: Error) => {
  // Stopping makes a startup that is in progress fail.
  if (!isStopping) {
    console.error(`Cannot run the demo: ${error.message}`);
    void stop(1);
  }
});

async function run(): Promise<void> {
  console.log("Starting five nodes...");
  const urls = (await cluster.startMissingNodes()).map(urlOf);
  const client = createClient({ urls, timeoutMs: STARTUP_TIMEOUT_MS });
  await waitUntilBalanced(client);
  const keyCount = await loadSampleData(client);

  cluster.on("nodeExit", (node) => void reportExit(node));
  process.on("SIGUSR2", () => void restartNodes());
  printInstructions(keyCount);

  await Promise.all(urls.map((url) => sendTraffic(createClient({ urls: [url] }))));
}

async function waitUntilBalanced(client: Client): Promise<void> {
  const deadline = performance.now() + STARTUP_TIMEOUT_MS;

  while (performance.now() < deadline) {
    const { health, pendingPartitions, members } = await client.ring();
    const inSync = members.filter(({ assigned, inSync }) => assigned > 0 && inSync === assigned);
    if (health === "healthy" && pendingPartitions === 0 && inSync.length === cluster.nodes.length) {
      return;
    }
    await setTimeout(POLL_INTERVAL_MS);
  }
  throw new Error(`The cluster did not form within ${STARTUP_TIMEOUT_MS / 1000} s`);
}

function printInstructions(keyCount: number): void {
  const { nodes, directory } = cluster;
  const url = urlOf(nodes[0] as DemoNode);
  const victim = nodes.at(-1) as DemoNode;
  const rows = nodes.map((node) => [node.name, node.zone, String(node.child?.pid), urlOf(node)]);
  const table = [["NAME", "ZONE", "PID", "URL"], ...rows].map((cells) =>
    cells
      .map((cell) => cell.padEnd(9))
      .join("")
      .trimEnd(),
  );

  console.log(`
${table.join("\n")}

The cluster has ${keyCount} keys, with three replicas each, and light traffic.
Its data and logs are in ${directory}

Dashboard: ${url}

Keep the dashboard open, and try this in another terminal:

1. Read a key:          curl ${url}/kv/product/1
2. Crash ${victim.name}:        kill -9 ${victim.child?.pid}
   Within seconds, the cluster is degraded, but every key stays readable.
   After ${flags["replace-after"]} more (--replace-after, normally 10m), the other nodes
   re-replicate its data, and the cluster is healthy again.
3. Bring it back:       kill -USR2 ${process.pid}
   The demo restarts every node that is down, and the cluster rebalances.

Press Ctrl-C to stop the nodes and delete their data.
`);
}

async function reportExit(node: DemoNode): Promise<void> {
  await setTimeout(EXIT_REPORT_DELAY_MS);
  if (node.child === undefined && !isStopping) {
    console.log(`${node.name} is down. To bring it back: kill -USR2 ${process.pid}`);
  }
}

async function restartNodes(): Promise<void> {
  try {
    const restarted = await cluster.startMissingNodes();
    if (restarted.length === 0) {
      console.log("All nodes are running.");
    }
    for (const { name, child } of restarted) {
      console.log(`${name} is back, with PID ${child?.pid}.`);
    }
  } catch (error) {
    console.error((error as Error).message);
  }
}

function stopWhenAskedOrOrphaned(): void {
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) {
    process.on(signal, () => void stop(0));
  }
  process.stdout.on("error", () => void stop(0));

  // If Nx is killed, it cannot forward a signal. The target uses `exec`, so that Nx is the parent.
  const parentPid = process.ppid;
  setInterval(() => {
    if (process.ppid !== parentPid) {
      void stop(0);
    }
  }, POLL_INTERVAL_MS);
}

async function stop(exitCode: number): Promise<void> {
  if (isStopping) {
    return;
  }

  isStopping = true;
  await cluster.close();
  process.exit(exitCode);
}
