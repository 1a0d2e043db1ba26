// Prints how many jobs a second pass through the queue, on three new nodes on this machine.
// Producers enqueue one job in each transaction, while a worker runs them with an empty handler.
// It measures a client without tenants, and then one tenant.
//
//     node tools/examples/modelling/queue_rate.ts [jobs]
import process from "node:process";
import { createClient } from "@dnd/client";
import { Cluster, parsePositive } from "@dnd/harness";
import { enqueue } from "./queue.ts";
import { createTenant, forTenant, type Store } from "./tenants.ts";
import { work } from "./worker.ts";

const NODES = 3;
const PRODUCERS = 16;
const WARM_UP_JOBS = 1_000;
const jobCount = parsePositive("The number of jobs", process.argv[2] ?? "10000");

await using cluster = new Cluster({ flags: ["--log-level=error"] });
await cluster.start(NODES);
const urls = cluster.nodes.map(({ url }) => url);
await using producerClient = createClient({ urls });
await using consumerClient = createClient({ urls });

/** Returns the seconds from the first enqueue until the last job has been completed. */
async function passJobs(count: number, producer: Store, consumer: Store): Promise<number> {
  const startedAt = performance.now();
  const stop = new AbortController();
  const handled = new Set<string>();
  let remaining = count;

  async function produce(): Promise<void> {
    while (remaining-- > 0) {
      await producer.transact((tx) => enqueue(tx, "x".repeat(100)));
    }
  }

  async function handle({ id }: { id: string }): Promise<void> {
    if (handled.add(id).size === count) {
      stop.abort();
    }
  }

  const producers = Array.from({ length: PRODUCERS }, produce);
  await Promise.all([...producers, work(consumer, handle, { signal: stop.signal })]);
  return (performance.now() - startedAt) / 1000;
}

async function measure(label: string, producer: Store, consumer: Store): Promise<void> {
  await passJobs(WARM_UP_JOBS, producer, consumer);
  const seconds = await passJobs(jobCount, producer, consumer);
  const rate = Math.round(jobCount / seconds);
  console.log(`${label}: ${rate} jobs a second, ${jobCount} in ${seconds.toFixed(1)} s`);
}

await measure("Without tenants", producerClient, consumerClient);
await createTenant(producerClient, "acme");
await measure("One tenant", forTenant(producerClient, "acme"), forTenant(consumerClient, "acme"));
