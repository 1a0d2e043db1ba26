// Small requests that ask for large responses.
import { expectDisconnected, openClients, requestHead } from "./raw_sockets.ts";
import { batchRequest, putLargeValues, statusOf } from "./requests.ts";
import { hold, type Row, tally } from "./row.ts";

/** A node closes a download that has made no progress after 30 to 60 s. */
const STALL_DEADLINE_MS = 70_000;

function unreadResponses(path: string, { count, values }: { count: number; values: number }): Row {
  return {
    description: `${count} sockets that GET ${path} (${values} MB) and never read`,
    async run(context) {
      await putLargeValues(context.node, values);
      await openClients(context, { count, send: [requestHead(`GET ${path}`)] });
      await hold(context, 8000);
    },
  };
}

export const RESPONSE_ROWS: Record<string, Row> = {
  "batch-gets": {
    description: "8 batches of 500 gets of a 1 MB value",
    async run({ node, expect }) {
      await putLargeValues(node, 1);
      const batch = batchRequest(Array<object>(500).fill({ op: "get", key: "large/0" }));
      const statuses = await Promise.all(
        Array.from({ length: 8 }, () => statusOf(node, "/batch", batch)),
      );

      const areAnswered = statuses.every((status) => status !== "failed" && status < 500);
      expect(areAnswered, `responses: ${tally(statuses)}`);
    },
  },

  pipelining: {
    description: "one socket that pipelines 1,500 GETs of 1 MB and never reads",
    async run(context) {
      await putLargeValues(context.node, 1);
      const send = [requestHead("GET /kv/large/0").repeat(1500)];
      const clients = await openClients(context, { count: 1, send });
      await hold(context, 2000);
      await expectDisconnected(context, clients, { timeoutMs: STALL_DEADLINE_MS });
    },
  },

  "unread-gets": unreadResponses("/kv/large/0", { count: 1000, values: 1 }),
  "unread-lists": unreadResponses("/kv?values=true", { count: 200, values: 50 }),
  "unread-exports": unreadResponses("/export", { count: 200, values: 50 }),

  "unread-patches": {
    description: "1,000 sockets that patch a document of 1 MB and never read",
    async run(context) {
      const body = JSON.stringify({ text: "x".repeat(1e6) });
      await statusOf(context.node, "/kv/document", {
        method: "PATCH",
        body,
      });
      const send = [requestHead("PATCH /kv/document", { headers: ["Content-Length: 2"] }), "{}"];
      await openClients(context, { count: 1000, send });
      await hold(context, 8000);
    },
  },

  "unread-watches": {
    description: "2,000 watchers with values that never read, and one PUT of 1 MB",
    async run(context) {
      const send = [requestHead("GET /watch?prefix=large/&values=true")];
      await openClients(context, { count: 2000, send });
      await hold(context, 3000);
      await putLargeValues(context.node, 1);
      await hold(context);
    },
  },

  // The kernel's buffers can absorb a single value, in which case the node sees no slow reader.
  "slow-watchers": {
    description: "20 watchers with values that never read, and 30 PUTs of 1 MB",
    async run(context) {
      const send = [requestHead("GET /watch?prefix=large/&values=true")];
      const clients = await openClients(context, { count: 20, send });
      await hold(context, 1000);
      await putLargeValues(context.node, 30);
      await expectDisconnected(context, clients, { timeoutMs: STALL_DEADLINE_MS });
    },
  },
};
