// Ordinary requests, in greater numbers than the nodes can serve.
import { availableParallelism } from "node:os";
import { becomesTrue, percentile } from "@dnd/harness";
import { Load, type Workload } from "./load.ts";
import { batchRequest, MEGABYTE_VALUE, sendRequest, statusOf } from "./requests.ts";
import type { Row, RowContext } from "./row.ts";

const MIN_GOODPUT_SHARE = 0.8;
const MAX_P99_MS = 500;

/** Below this multiple of the peak, the generator has not overloaded the nodes as intended. */
const MIN_OFFERED_MULTIPLE = 1.8;

/** Above this share, the peak was underestimated, so the load was not twice saturation. */
const MAX_GOODPUT_SHARE = 1.3;

/** The closed loops that make up one round of the search for the peak. */
const CONNECTIONS_PER_NODE = [16, 64, 256];
const PEAK_STEP_SECONDS = 4;
const MAX_PEAK_ROUNDS = 5;

const VERIFY_BATCH_SIZE = 500;
const SUSPICION_LOG = / is (suspect|dead|stalled)/;

export const LOAD_ROWS: Record<string, Row> = {
  "frozen-member": {
    description: "160,000 quorum reads, for at most a minute, while one of three members is frozen",
    nodeCount: 3,
    expectsFlatMemory: true,
    async run(context) {
      const { node, nodes, expect } = context;
      await statusOf(node, "/kv/a?w=all", { method: "PUT", body: "1" });
      nodes.at(-1)?.pause();

      const load = new Load(context, { method: "GET", nextPath: () => "/kv/a?r=quorum" });
      await load.run(node, { connections: 64, maxOverallRequests: 160_000, duration: 60 });
      expect(load.failed === 0 && load.accepted > load.rejected, describeResponses(load));
    },
  },

  "large-writers": {
    description: "500 clients that write 1 MB values to three nodes",
    nodeCount: 3,
    probesAllNodes: true,
    async run(context) {
      let count = 0;
      const nextPath = () => `/kv/large/${count++ % 500}`;
      const body = Buffer.from(MEGABYTE_VALUE);
      const load = new Load(context, { method: "PUT", nextPath, body });

      // Autocannon ignores Retry-After, so the rate stands in for a client's backoff.
      const schedule = { connections: 167, connectionRate: 1, duration: 12 };
      await Promise.all(context.nodes.map((node) => load.run(node, schedule)));

      expectCleanRejections(context, load);
      context.note(`p99 of accepted requests: ${p99Of(load).toFixed(0)} ms`);
    },
  },
};

export function overloadRow(minutes: number): Row {
  return {
    description: `three nodes at twice their peak rate of small PUTs, for ${minutes} min`,
    nodeCount: 3,
    probesAllNodes: true,
    expectsFlatMemory: true,
    async run(context) {
      const { nodes, expect, note } = context;

      // Every key is written once, so that a later write cannot hide the loss of an earlier one.
      let count = 0;
      const nextPath = () => `/kv/load/${count++}`;
      const workload: Workload = { method: "PUT", nextPath, body: Buffer.alloc(100, "x") };

      const peak = await findPeakGoodput(context, workload);
      note(`peak goodput in a closed loop: ${peak.toFixed(0)}/s`);

      const duration = Math.ceil(minutes * 60);
      const load = new Load(context, workload);
      const connections = await load.runPaced(nodes, { rate: 2 * peak, duration });
      note(`autocannon paced ${connections} connections, each with one request at a time,`);
      note(`and shared ${availableParallelism()} cores with the nodes`);

      const offered = load.total / duration;
      expect(
        offered >= MIN_OFFERED_MULTIPLE * peak,
        `really offered: ${offered.toFixed(0)}/s, ${(offered / peak).toFixed(2)}x the peak`,
      );
      const goodput = load.accepted / duration;
      expect(
        goodput >= MIN_GOODPUT_SHARE * peak,
        `goodput: ${goodput.toFixed(0)}/s, ${percent(goodput / peak)} of the peak`,
      );
      if (goodput > MAX_GOODPUT_SHARE * peak) {
        expect(false, "the peak was underestimated; repeat the row on an idle machine");
      }
      const p99 = p99Of(load);
      expect(p99 < MAX_P99_MS, `p99 of accepted requests: ${p99.toFixed(0)} ms`);
      expect(load.rejected > 0, `requests that the nodes shed: ${load.rejected}`);
      expectCleanRejections(context, load);

      const lost = await countLostWrites(context, load.acknowledgedPaths);
      expect(lost === 0, `${lost} of ${load.acknowledgedPaths.length} acknowledged writes lost`);
    },
  };
}

/**
 * Returns the highest rate of successful requests per second that any concurrency achieves. The
 * search repeats while the rate keeps rising, as it does while the JIT compiler warms up.
 */
async function findPeakGoodput(context: RowContext, workload: Workload): Promise<number> {
  let peak = 0;

  for (let round = 0; round < MAX_PEAK_ROUNDS; round++) {
    const previousPeak = peak;
    for (const connections of CONNECTIONS_PER_NODE) {
      const load = new Load(context, workload);
      const startedAt = performance.now();
      const schedule = { connections, duration: PEAK_STEP_SECONDS };
      await Promise.all(context.nodes.map((node) => load.run(node, schedule)));
      peak = Math.max(peak, (load.accepted * 1000) / (performance.now() - startedAt));
    }

    if (peak < previousPeak * 1.1) {
      break;
    }
  }
  return peak;
}

/** Counts the keys that no replica has. */
async function countLostWrites(
  { node, signal }: RowContext,
  paths: readonly string[],
): Promise<number> {
  let lost = 0;

  for (let start = 0; start < paths.length; start += VERIFY_BATCH_SIZE) {
    const ops = paths
      .slice(start, start + VERIFY_BATCH_SIZE)
      .map((path) => ({ op: "get", key: path.slice("/kv/".length) }));

    let statuses: number[] = [];
    const readAll = async () => {
      const response = await sendRequest(node, "/batch?r=all", batchRequest(ops));
      const { results = [] } = (await response.json()) as { results?: { status: number }[] };
      statuses = results.map(({ status }) => status);
      return response.ok && statuses.every((status) => status === 200 || status === 404);
    };
    if (!(await becomesTrue(readAll, { timeoutMs: 30_000, signal }))) {
      throw new Error("the acknowledged writes cannot be read from all replicas");
    }
    lost += statuses.filter((status) => status === 404).length;
  }
  return lost;
}

function expectCleanRejections({ nodes, expect, note }: RowContext, load: Load): void {
  expect(load.failed <= load.announcedCloses && load.accepted > 0, describeResponses(load));
  if (load.announcedCloses > 0) {
    note(`${load.announcedCloses} responses had Connection: close, which autocannon ignores`);
  }
  expect(
    load.rejectedWithoutRetryAfter === 0,
    `429 responses without Retry-After: ${load.rejectedWithoutRetryAfter}`,
  );

  const suspicions = nodes
    .flatMap(({ log }) => log)
    .filter((line) => SUSPICION_LOG.test(line)).length;
  expect(suspicions === 0, `peers logged as suspect, dead or stalled: ${suspicions}`);
}

function describeResponses({ accepted, rejected, failed, total }: Load): string {
  const share = percent(rejected / total);
  return `${accepted} accepted, ${rejected} rejected with 429 (${share}), ${failed} failed`;
}

function p99Of(load: Load): number {
  return percentile(load.acceptedLatenciesMs, 0.99);
}

function percent(fraction: number): string {
  return `${(fraction * 100).toFixed(0)}%`;
}
