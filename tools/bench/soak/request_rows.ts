// Requests that are large, endless or malformed.
import { awaitStatuses, openClients, requestHead } from "./raw_sockets.ts";
import { batchRequest, READ_TOKEN, sendRequest, type Status, statusOf } from "./requests.ts";
import { hold, type Row, tally } from "./row.ts";

const JSON_TYPE = "Content-Type: application/json";
const CHUNKED = "Transfer-Encoding: chunked";

function chunkOf(data: Buffer): Buffer {
  return Buffer.concat([Buffer.from(`${data.length.toString(16)}\r\n`), data, Buffer.from("\r\n")]);
}

export const REQUEST_ROWS: Record<string, Row> = {
  "chunked-bodies": {
    description: "100 chunked request bodies of 15 MB that do not end",
    async run(context) {
      const head = requestHead("POST /batch", { headers: [JSON_TYPE, CHUNKED] });
      const send = [head, chunkOf(Buffer.alloc(15e6, " "))];
      const clients = await openClients(context, { count: 100, send, reads: true });
      await hold(context, 8000);

      const statuses = clients.map(({ status }) => status);
      context.expect(statuses.includes(429), `responses: ${tally(statuses)}`);
    },
  },

  "trickled-bodies": {
    description: "300 sockets that send most of a 15 MB body, and then two bytes per second",
    async run(context) {
      const head = requestHead("POST /batch", { headers: [JSON_TYPE, "Content-Length: 15000000"] });
      const send = [head, Buffer.alloc(14e6, " ")];
      const clients = await openClients(context, { count: 300, send, reads: true });

      for (let round = 0; round < 24; round++) {
        await hold(context, 500);
        clients.forEach(({ socket }) => socket.write(" "));
      }
      context.note(`responses: ${tally(clients.map(({ status }) => status))}`);
    },
  },

  "declared-bodies": {
    description: "16 watches with a read token, each declaring a body of 16 MiB",
    async run(context) {
      const headers = ["Content-Length: 16777216"];
      const send = [requestHead("GET /watch", { token: READ_TOKEN, headers })];
      await openClients(context, { count: 16, send, reads: true });

      const statuses: (Status | "pending")[] = [];
      for (let round = 0; round < 10; round++) {
        await hold(context, 500);
        statuses.push(await statusOf(context.node, "/kv/a", { method: "PUT", body: "1" }));
      }
      const areAccepted = statuses.every((status) => typeof status === "number" && status < 300);
      context.expect(areAccepted, `PUTs without retries: ${tally(statuses)}`);
    },
  },

  "object-graphs": {
    description: "8 batches of 16 MB that each parse into 5 million objects",
    async run(context) {
      const objects = `[${"{},".repeat(5_300_000)}{}]`;
      const statuses: (Status | "pending")[] = [];

      // The second body is a valid batch, so limiting the number of operations is not enough.
      for (const body of [
        `{"ops":${objects}}`,
        `{"ops":[{"op":"put","key":"a","value":${objects}}]}`,
      ]) {
        const headers = [JSON_TYPE, `Content-Length: ${body.length}`];
        const send = [requestHead("POST /batch", { headers }), Buffer.from(body)];
        const clients = await openClients(context, { count: 4, send, reads: true });
        statuses.push(...(await awaitStatuses(context, clients)));
      }

      const areAnswered = statuses.every((status) => typeof status === "number" && status < 500);
      context.expect(areAnswered, `responses: ${tally(statuses)}`);
    },
  },

  "endless-line": {
    description: "an import whose first line is still incomplete after 2 GB",
    async run(context) {
      const chunks = Array<Buffer>(2000).fill(chunkOf(Buffer.alloc(1e6, "x")));
      const send = [requestHead("POST /import", { headers: [CHUNKED] }), ...chunks];
      const clients = await openClients(context, { count: 1, send, reads: true });
      await hold(context, 8000);

      // The node may reject the line or skip it, as long as it does not keep it in memory.
      context.note(`response: ${tally(clients.map(({ status }) => status))}`);
    },
  },

  "content-type": {
    description: "a batch whose contentType has 100,000 spaces",
    async run({ node, expect }) {
      const spaces = " ".repeat(100_000);
      const contentTypes = [`a${spaces}b`, `text/plain${spaces}x`, `text/plain;${spaces}\n`];
      const ops = contentTypes.map((contentType) => {
        return { op: "put", key: "a", value: "a", encoding: "utf8", contentType };
      });

      const startedAt = performance.now();
      const response = await sendRequest(node, "/batch", batchRequest(ops));
      const { results = [response] } = (await response.json()) as {
        results?: { status: number }[];
      };
      const elapsedMs = performance.now() - startedAt;

      const statuses = results.map(({ status }) => status);
      const areRejected = statuses.every((status) => status >= 400 && status < 500);
      expect(areRejected && elapsedMs < 500, `${tally(statuses)} after ${elapsedMs.toFixed(0)} ms`);
    },
  },

  malformed: {
    description: "an invalid request target, and an unsupported method",
    async run(context) {
      for (const [request, expected] of Object.entries({ "GET http://[/": 400, "TRACE /": 405 })) {
        const send = [requestHead(request)];
        const clients = await openClients(context, { count: 1, send, reads: true });
        const [status] = await awaitStatuses(context, clients);
        context.expect(status === expected, `${request}: ${status}, expected ${expected}`);
      }
    },
  },
};
