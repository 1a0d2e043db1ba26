import type { RequestListener, ServerResponse } from "node:http";
import { expect } from "chai";
import { rejectionOf, ScriptedNode } from "../_test_utils.ts";
import { type Client, type ClientOptions, createClient } from "../create_client.ts";

const TIMEOUT_MS = 1_000;
const INTERVAL_MS = 50;

const CALLS: Record<string, (client: Client) => Promise<unknown>> = {
  "a read": (client) => client.get("k"),
  "a write": (client) => client.put("k", 1),
  "concurrent reads": (client) => Promise.any([client.get("k"), client.get("l")]).catch(firstError),
  "a batch": (client) => client.batch([{ op: "get", key: "k" }]),
  "a page": (client) => client.list(),
};

function firstError({ errors }: AggregateError): never {
  throw errors[0];
}

/** Sends a space now and then, followed by the body. */
function trickle(response: ServerResponse, body: string, durationMs: number): void {
  const headers = { etag: '"1"', "last-modified": new Date().toUTCString() };
  response.writeHead(200, { ...headers, "content-type": "application/json" });

  const endsAt = performance.now() + durationMs;
  const timer = setInterval(() => {
    if (performance.now() < endsAt) {
      response.write(" ");
    } else {
      response.end(body);
    }
  }, INTERVAL_MS);
  response.on("close", () => clearInterval(timer));
}

const VARIANTS: Record<string, Partial<ClientOptions>> = {
  "node:http": {},
  fetch: { fetch },
  "no automatic batching": { autoBatch: false },
};

for (const [name, options] of Object.entries(VARIANTS)) {
  describe(`The timeout of a client with ${name}`, () => {
    let nodes: ScriptedNode[];
    let client: Client;

    beforeEach(async () => {
      nodes = await Promise.all([ScriptedNode.start(), ScriptedNode.start()]);
      const urls = nodes.map(({ url }) => url);
      client = createClient({ urls, inOrder: true, timeoutMs: TIMEOUT_MS, ...options });
    });

    afterEach(async () => {
      await client.close();
      await Promise.all(nodes.map((node) => node.stop()));
    });

    /** The nodes pass their checks, and leave calls to the handler. */
    function respond(handler: RequestListener): void {
      for (const node of nodes) {
        node.respond((request, response) =>
          request.url?.startsWith("/health/") ? response.end() : handler(request, response),
        );
      }
    }

    for (const [callName, call] of Object.entries(CALLS)) {
      it(`ends ${callName} whose response is still arriving`, async () => {
        respond((_, response) => trickle(response, "{}", 3 * TIMEOUT_MS));

        const error = await rejectionOf(call(client));

        expect(error.code).to.equal("timeout");
        expect(error.message).to.include("longer timeout");
      });
    }

    it("gives all of its time to a read whose response has begun", async () => {
      const missing = { status: 404, code: "not-found" };
      const body = JSON.stringify({ results: [missing, missing] });
      respond((_, response) => trickle(response, body, 1.2 * TIMEOUT_MS));
      const limit = { timeoutMs: 2 * TIMEOUT_MS };

      await Promise.all([client.get("k", limit), client.get("l", limit)]);
    });

    it("gives all of its time to a page of values, which the node has to gather", async () => {
      respond((_, response) => setTimeout(() => response.end('{"items":[]}'), 1.2 * TIMEOUT_MS));

      await client.list({ values: true, timeoutMs: 2 * TIMEOUT_MS });
    });

    it("does not end an export that keeps moving", async () => {
      const body = '{"dnd":"export","format":1}\n{"dnd":"end","entries":0}\n';
      respond((_, response) => trickle(response, body, 1.5 * TIMEOUT_MS));

      expect(await client.export({ timeoutMs: TIMEOUT_MS }).next()).to.include({ done: true });
    });
  });
}
