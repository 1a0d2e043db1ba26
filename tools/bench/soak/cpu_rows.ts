// Requests that should cost about as much CPU time as similar ones, measured in the same run.
import { randomBytes } from "node:crypto";
import { cpuTimeMs, type NodeProcess } from "@dnd/harness";
import { awaitStatuses, openClients, requestHead } from "./raw_sockets.ts";
import { batchRequest, statusOf } from "./requests.ts";
import { type Row, type RowContext, tally } from "./row.ts";

const MAX_CPU_RATIO = 2;

/** Sends a request repeatedly, and returns the node's CPU time in milliseconds. */
async function cpuMsOf(
  node: NodeProcess,
  { path, init, count }: { path: string; init?: RequestInit; count: number },
): Promise<number> {
  const before = cpuTimeMs(node.pid);
  for (let sent = 0; sent < count; sent++) {
    const status = await statusOf(node, path, init);
    if (status === "failed" || status >= 300) {
      throw new Error(`the response to ${path} was ${status}`);
    }
  }
  return cpuTimeMs(node.pid) - before;
}

function expectSimilarCpu(
  { expect }: RowContext,
  { what, cpuMs, baselineMs }: { what: string; cpuMs: number; baselineMs: number },
): void {
  const ratio = cpuMs / baselineMs;
  const finding = `${what}: ${ratio.toFixed(1)}x the CPU time (${cpuMs} and ${baselineMs} ms)`;
  expect(ratio < MAX_CPU_RATIO, finding);
}

export const CPU_ROWS: Record<string, Row> = {
  "unrelated-watchers": {
    description: "PUTs while 2,000 clients watch other keys",
    async run(context) {
      const { node } = context;
      const puts = { path: "/kv/a", init: { method: "PUT", body: "1" }, count: 400 };
      await cpuMsOf(node, puts);
      const baselineMs = await cpuMsOf(node, puts);

      const watchers = [];
      for (let index = 0; index < 1000; index++) {
        for (const query of [`key=other/${index}`, `prefix=other/${index}/`]) {
          const send = [requestHead(`GET /watch?${query}`)];
          watchers.push(...(await openClients(context, { count: 1, send, reads: true })));
        }
      }
      const statuses = await awaitStatuses(context, watchers);
      const areWatching = statuses.every((status) => status === 200);
      context.expect(areWatching, `watchers: ${tally(statuses)}`);

      const cpuMs = await cpuMsOf(node, puts);
      expectSimilarCpu(context, { what: "PUTs with and without watchers", cpuMs, baselineMs });
    },
  },

  "binary-values": {
    description: "binary values in batches and exports, compared with text of the same size",
    async run(context) {
      async function measure(encoding: "utf8" | "base64", value: string) {
        const keys = Array.from({ length: 20 }, (_, index) => `${encoding}/${index}`);
        const puts = batchRequest(keys.map((key) => ({ op: "put", key, encoding, value })));
        const gets = batchRequest(keys.map((key) => ({ op: "get", key })));
        const { node } = context;
        const count = 12;
        return {
          "batch put": await cpuMsOf(node, { path: "/batch", init: puts, count }),
          "batch get": await cpuMsOf(node, { path: "/batch", init: gets, count }),
          export: await cpuMsOf(node, { path: `/export?prefix=${encoding}/`, count }),
        };
      }

      const text = await measure("utf8", randomBytes(100_000).toString("hex"));
      const binary = await measure("base64", randomBytes(200_000).toString("base64"));

      for (const name of ["batch put", "batch get", "export"] as const) {
        const what = `${name} of binary and text`;
        expectSimilarCpu(context, { what, cpuMs: binary[name], baselineMs: text[name] });
      }
    },
  },
};
