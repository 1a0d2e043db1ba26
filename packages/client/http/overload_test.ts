import type { WireOperation } from "@dnd/api";
import { expect } from "chai";
import { createScriptedClient, nodeResponse, rejectionOf } from "../_test_utils.ts";
import type { Client } from "../create_client.ts";

const REJECTED = { status: 429, code: "too-many-requests", detail: "", outcome: "not-applied" };
const STORED = { status: 200, etag: '"1"' };

function rejection(retryAfter = "0"): Response {
  return nodeResponse(REJECTED, { status: 429, headers: { "retry-after": retryAfter } });
}

/** Creates a client that gets the given responses in order, and records its request bodies. */
function scriptedClient(
  responses: Response[],
  timeoutMs?: number,
): { client: Client; bodies: string[] } {
  const bodies: string[] = [];
  const fetch = (url: string, { body }: RequestInit): Promise<Response> => {
    if (url.endsWith("/health")) {
      return Promise.resolve(nodeResponse({}));
    }
    bodies.push(body as string);
    return Promise.resolve(responses.shift() ?? rejection("60"));
  };
  return { client: createScriptedClient({ urls: ["http://node"], fetch, timeoutMs }), bodies };
}

describe("a client of an overloaded node", () => {
  it("retries for more rotations than after a failure", async () => {
    const stored = nodeResponse(null, { headers: { etag: '"1"' } });
    const { client } = scriptedClient([rejection(), rejection(), rejection(), stored]);

    expect(await client.put("k", 1)).to.include({ version: "1" });
  });

  it("fails as not applied if Retry-After is beyond the deadline", async () => {
    const { client, bodies } = scriptedClient([]);

    const error = await rejectionOf(client.put("k", 1));

    expect(error).to.include({ status: 429, outcome: "not-applied", retryAfterMs: 60_000 });
    expect(bodies).to.have.length(1);
  });

  it("retries the rejected operations of a batch", async () => {
    const { client, bodies } = scriptedClient([
      nodeResponse({ results: [STORED, STORED, REJECTED, REJECTED] }),
      nodeResponse({ results: [STORED, STORED] }),
    ]);

    const keys = ["a", "a", "b", "b"];
    const results = await client.batch(keys.map((key, value) => ({ op: "put", key, value })));

    const { ops } = JSON.parse(bodies[1] ?? "") as { ops: WireOperation[] };
    expect(ops.map(({ value }) => value)).to.deep.equal(["2", "3"]);
    expect(results.map(({ status }) => status)).to.deep.equal([200, 200, 200, 200]);
  });

  it("imports rejected lines again, but not over a later line with the same key", async () => {
    const failed = [1, 3].map((line) => ({ line, ...REJECTED }));
    const { client, bodies } = scriptedClient([
      nodeResponse({ imported: 1, failed }),
      nodeResponse({ imported: 1, failed: [] }),
    ]);
    const lines = ["a", "a", "b"].map((key) => JSON.stringify({ key, value: "1" }));

    expect(await client.import(lines)).to.deep.equal({ imported: 3, failed: [] });
    expect(bodies[1]).to.equal(`\n\n${lines[2]}`);
  });

  it("waits beyond its default timeout in a prefix delete", async () => {
    const { client } = scriptedClient(
      [rejection("0.3"), nodeResponse({ deleted: 0, done: true })],
      200,
    );

    expect(await client.deletePrefix("a")).to.equal(0);
  });
});
