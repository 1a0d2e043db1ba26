// Calls through @dnd/client that are slow for a reason that no other node can cure. The client must
// neither add to the load by repeating them, nor move from node to node.
import { setTimeout } from "node:timers/promises";
import type { Client } from "@dnd/client";
import { type CreateClient, type NodeProcess, percentile, sum } from "@dnd/harness";
import { startingAt } from "../client_home.ts";
import { ClientProxy } from "./client_proxy.ts";
import { sendRequest, WRITE_TOKEN } from "./requests.ts";
import { hold, type Row, type RowContext } from "./row.ts";

const WARM_UP_MS = 2000;
const MEASURED_MS = 10_000;

const MAX_REPEAT_SHARE = 0.05;
const MIN_GOODPUT_SHARE = 0.8;
/** A client may leave its node once, and return. */
const MAX_NODE_CHANGES = 2;

/** A worker whose calls fail at once would otherwise take all the CPU time. */
const PAUSE_AFTER_FAILURE_MS = 100;

const QUORUM = { w: "quorum" } as const;

interface Worker {
  client: Client;
  /** Counts the workers of one client. */
  index: number;
  /** At least one worker of each client must use these keys, which show the client's node. */
  nextKey: () => string;
}

interface Scenario {
  description: string;
  /** The clients have different homes. */
  clientCount: number;
  workersPerClient: number;
  /** The bandwidth of each client's link. Default: unlimited. */
  bitsPerSecond?: number;
  /** Whether the last node hangs after the warm-up. Default: false. */
  hasHungNode?: boolean;
  /** Whether calls may fail. Default: false. */
  allowsFailures?: boolean;
  /** If set, the goodput must stay near that of this many workers for each client. */
  peakWorkersPerClient?: number;
  /** Default: {@linkcode MAX_REPEAT_SHARE}. */
  maxRepeatShare?: number;
  /** Returns the function with which a worker makes its next call. */
  createCall(worker: Worker): () => Promise<unknown>;
}

const SCENARIOS: Record<string, Scenario> = {
  "client-healthy": {
    description: "three clients, each with 8 workers that put and get 1 kB",
    clientCount: 3,
    workersPerClient: 8,
    maxRepeatShare: 0.002,
    createCall: (worker) => putThenGet(worker, 1000),
  },
  "client-slow-link": {
    description: "64 workers that put and get 1 kB over a link of 1 Mbit/s",
    clientCount: 1,
    workersPerClient: 64,
    bitsPerSecond: 1e6,
    createCall: (worker) => putThenGet(worker, 1000),
  },
  "client-slow-link-large": {
    description: "4 workers that put and get 500 kB over a link of 20 Mbit/s",
    clientCount: 1,
    workersPerClient: 4,
    bitsPerSecond: 20e6,
    createCall: (worker) => putThenGet(worker, 500_000),
  },
  "client-hot-key": {
    description: "six clients, each with 32 workers that increment the same key",
    clientCount: 6,
    workersPerClient: 32,
    createCall({ client, index, nextKey }) {
      let count = 0;
      const isObserved = () => index === 0 && count++ % 2 === 0;
      return () => client.increment(isObserved() ? nextKey() : "hot", QUORUM);
    },
  },
  "client-hung-replica": {
    description: "three clients, each with 8 workers at w=all and 8 at quorum, while a node hangs",
    clientCount: 3,
    workersPerClient: 16,
    hasHungNode: true,
    allowsFailures: true,
    createCall({ client, index, nextKey }) {
      return () => client.put(nextKey(), index, { w: index % 2 === 0 ? "all" : "quorum" });
    },
  },
  "client-overload": {
    description: "12 clients, each with 150 workers that increment distinct keys",
    clientCount: 12,
    workersPerClient: 150,
    peakWorkersPerClient: 15,
    allowsFailures: true,
    createCall({ client, nextKey }) {
      return () => client.increment(nextKey(), QUORUM);
    },
  },
};

/** Returns the rows for one build of the client. The nodes are always those of this checkout. */
export function clientRows(createClient: CreateClient): Record<string, Row> {
  const rows = Object.entries(SCENARIOS).map(([name, scenario]): [string, Row] => {
    const run = (context: RowContext) => runScenario(scenario, createClient, context);
    return [name, { description: scenario.description, nodeCount: 3, run }];
  });
  return Object.fromEntries(rows);
}

function putThenGet({ client, nextKey }: Worker, valueBytes: number): () => Promise<unknown> {
  const value = "x".repeat(valueBytes);
  let key = "";
  let count = 0;

  return () => {
    if (count++ % 2 === 1) {
      return client.get(key, { r: "quorum" });
    }
    key = nextKey();
    return client.put(key, value, QUORUM);
  };
}

/** Runs workers that each await one call at a time, and records the calls after the warm-up. */
class Calls {
  phase: "warm-up" | "measuring" | "stopped" = "warm-up";
  startedCount = 0;
  readonly latenciesMs: number[] = [];
  readonly errors: string[] = [];

  async runWorker(call: () => Promise<unknown>): Promise<void> {
    while (this.phase !== "stopped") {
      const startedAt = performance.now();
      this.startedCount++;
      try {
        await call();
        this.#record(this.latenciesMs, performance.now() - startedAt);
      } catch (error) {
        this.#record(this.errors, (error as Error).message);
        await setTimeout(PAUSE_AFTER_FAILURE_MS);
      }
    }
  }

  #record<T>(results: T[], result: T): void {
    if (this.phase === "measuring") {
      results.push(result);
    }
  }
}

async function runScenario(
  scenario: Scenario,
  createClient: CreateClient,
  context: RowContext,
): Promise<void> {
  const { peakWorkersPerClient: workersPerClient } = scenario;
  const peak =
    workersPerClient === undefined
      ? undefined
      : await measure({ ...scenario, workersPerClient }, createClient, context);
  const measured = await measure(scenario, createClient, context);
  await report(scenario, measured, context);

  if (peak !== undefined) {
    const share = goodputOf(measured) / goodputOf(peak);
    context.expect(
      share >= MIN_GOODPUT_SHARE,
      `goodput against fewer workers: ${share.toFixed(2)}`,
    );
  }
}

interface Measurement {
  calls: Calls;
  measuredMs: number;
  nodeChanges: number[];
}

function goodputOf({ calls, measuredMs }: Measurement): number {
  return (1000 * calls.latenciesMs.length) / measuredMs;
}

async function measure(
  scenario: Scenario,
  createClient: CreateClient,
  context: RowContext,
): Promise<Measurement> {
  const { nodes } = context;
  const proxies = await Promise.all(
    Array.from({ length: scenario.clientCount }, () =>
      ClientProxy.start(nodes, scenario.bitsPerSecond),
    ),
  );

  const calls = new Calls();
  const clients = proxies.map((proxy, home) => {
    const urls = startingAt(proxy.urls, home);
    const client = createClient({ urls, inOrder: true, token: WRITE_TOKEN });
    const nextKey = () => proxy.nextKey();
    const workers = Array.from({ length: scenario.workersPerClient }, (_, index) =>
      calls.runWorker(scenario.createCall({ client, index, nextKey })),
    );
    return { client, workers };
  });

  const hungNode = scenario.hasHungNode === true ? nodes.at(-1) : undefined;
  let measuredMs: number;
  try {
    await hold(context, WARM_UP_MS);
    hungNode?.pause();
    calls.phase = "measuring";
    const startedAt = performance.now();
    await hold(context, MEASURED_MS);
    measuredMs = performance.now() - startedAt;
  } finally {
    calls.phase = "stopped";
    await Promise.all(clients.flatMap(({ client, workers }) => [client.close(), ...workers]));
    proxies.forEach((proxy) => proxy.close());
    hungNode?.resume();
  }

  const nodeChanges = proxies.map((proxy) => proxy.nodeChanges);
  return { calls, measuredMs, nodeChanges };
}

async function report(
  { allowsFailures = false, maxRepeatShare = MAX_REPEAT_SHARE }: Scenario,
  measured: Measurement,
  { nodes, expect, note }: RowContext,
): Promise<void> {
  const { calls, nodeChanges } = measured;
  const { latenciesMs, errors, startedCount } = calls;
  const goodput = goodputOf(measured);
  const [p50, p99] = [0.5, 0.99].map((fraction) => percentile(latenciesMs, fraction).toFixed(0));
  expect(goodput > 0, `goodput: ${goodput.toFixed(1)}/s, p50 ${p50} ms, p99 ${p99} ms`);

  const cause = errors.length === 0 ? "" : ` (${errors[0]})`;
  expect(allowsFailures || errors.length === 0, `failed calls: ${errors.length}${cause}`);

  const repeats = await readCounter(nodes, "dnd_repeated_operations_total");
  const share = repeats / startedCount;
  expect(
    share <= maxRepeatShare,
    `repeats: ${repeats} for ${startedCount} calls, ${(100 * share).toFixed(2)}%`,
  );

  const most = Math.max(...nodeChanges);
  expect(
    most <= MAX_NODE_CHANGES,
    `changes of node: ${sum(nodeChanges)}, and at most ${most} by one client`,
  );
  note(`rejected with 429: ${await readCounter(nodes, "dnd_http_rejections_total")}`);
}

/** Adds up a counter over all its labels and all nodes. One that is absent counts as 0. */
async function readCounter(nodes: readonly NodeProcess[], name: string): Promise<number> {
  const pattern = new RegExp(`^${name}(?:\\{.*\\})? (\\S+)$`, "gm");
  let total = 0;

  for (const node of nodes) {
    const response = await sendRequest(node, "/metrics");
    if (!response.ok) {
      throw new Error(`Cannot read the metrics of ${node.name}: status ${response.status}`);
    }
    const samples = [...(await response.text()).matchAll(pattern)];
    total += sum(samples.map(([, value]) => Number(value)));
  }
  return total;
}
