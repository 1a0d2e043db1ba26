import { expect } from "chai";
import { rejectionOf, sendJson, sendProblem, useScriptedNode } from "./_test_utils.ts";
import { createClient } from "./create_client.ts";

describe("createClient()", () => {
  it("rejects TLS options that a custom fetch would ignore", () => {
    expect(() => createClient({ urls: ["https://node"], ca: "", fetch })).to.throw(/ca, cert/);
  });

  it("refuses a token that no header can carry, without showing it", () => {
    expect(() => createClient({ urls: ["https://node"], token: "secret-1\nsecret-2" })).to.throw(
      /^Invalid token(?!.*secret)/,
    );
  });

  it("refuses a certificate without its key, and the reverse", () => {
    for (const options of [{ cert: "pem" }, { key: "pem" }]) {
      expect(() => createClient({ urls: ["https://node"], ...options })).to.throw(/set both/);
    }
  });

  it("refuses a certificate and key that TLS cannot use", () => {
    expect(() => createClient({ urls: ["https://node"], cert: "cert.pem", key: "key.pem" }))
      .to.throw(/contents of PEM files/)
      .with.property("code", "invalid-argument");
  });
});

describe("Client", () => {
  const fixture = useScriptedNode();

  it("ignores the line ending of a token", async () => {
    const { node } = fixture;
    let authorization: string | undefined;
    node.respond((request, response) => {
      authorization = request.headers.authorization;
      response.writeHead(200, { etag: '"v1"' }).end();
    });
    await using client = createClient({ urls: [node.url], token: "secret-token\r\n" });

    await client.put("k", 1);

    expect(authorization).to.equal("Bearer secret-token");
  });

  it("sends the consistency level with a timeout shorter than its own", async () => {
    const { node, client } = fixture;

    await client.put("k", 1, { w: "quorum", timeoutMs: 20_000 });

    expect(node.requests).to.deep.equal(["PUT /kv/k?w=quorum&timeout=18s"]);
  });

  it("reads the replica counts of a write from the Dnd-Replicas header", async () => {
    const { node, client } = fixture;
    node.respond((_, response) => {
      response.writeHead(200, { etag: '"v1"', "dnd-replicas": "acked=3, required=2, replicas=5" });
      response.end();
    });

    const result = await client.put("k", 1);

    expect(result).to.deep.equal({ version: "v1", acked: 3, required: 2, replicas: 5 });
  });

  it("reports the details of a partial write", async () => {
    const { node, client } = fixture;
    const problem = {
      status: 503,
      code: "quorum-unavailable",
      outcome: "partial",
      acked: 1,
      required: 2,
    } as const;
    node.respond((_, response) => {
      response.setHeader("x-request-id", "r1").setHeader("retry-after", "2");
      sendProblem(response, problem);
    });

    const error = await rejectionOf(client.put("k", 1, { w: "quorum" }));

    expect(error).to.include({ ...problem, requestId: "r1", retryAfterMs: 2000 });
  });

  it("reports an unknown outcome when a prefix delete fails halfway", async () => {
    const { node, client } = fixture;
    const problem = { status: 503, code: "not-ready", detail: "Paused", outcome: "unknown" };
    node.respond((_, response) => sendJson(response, { deleted: 1, error: problem }));

    const error = await rejectionOf(client.deletePrefix("k"));

    expect(error).to.include({ code: "not-ready", outcome: "unknown" });
  });

  it("does not take a truncated prefix delete for a success", async () => {
    const { node, client } = fixture;
    node.respond((_, response) => sendJson(response, { deleted: 1000 }));

    const error = await rejectionOf(client.deletePrefix("k"));

    expect(error).to.include({ code: "invalid-response", outcome: "unknown" });
  });

  it("does not mistake another server's 404 for an absent key", async () => {
    const { node, client } = fixture;
    node.respond((_, response) => response.writeHead(404).end("<h1>Not Found</h1>"));

    expect(await rejectionOf(client.get("k"))).to.include({ code: "invalid-response" });
  });

  it("rejects a successful response that does not come from a dnd node", async () => {
    const { node, client } = fixture;
    node.respond((_, response) => response.writeHead(200).end("<h1>Hello</h1>"));

    expect(await rejectionOf(client.get("k"))).to.include({ code: "invalid-response" });
    expect(await rejectionOf(client.list())).to.include({ code: "invalid-response" });
  });

  for (const body of ['{"status":"UP"}', '"ok"', "null"]) {
    it(`rejects ${body} from another JSON service, whatever the call`, async () => {
      const fetch = () => Promise.resolve(new Response(body));
      await using client = createClient({ urls: ["http://other"], fetch });
      const calls = [
        () => client.cluster(),
        () => client.history(),
        () => client.ring(),
        () => client.readiness(),
        () => client.explain("k"),
        () => client.setRing({ replicas: 3 }),
        () => client.join(["seed:5000"]),
        () => client.leave(),
        () => client.forget("id"),
        () => client.import(['{"key":"k","value":"v"}']),
        () => client.list(),
        () => client.batch([{ op: "get", key: "k" }]),
        () => client.get(".."),
        () =>
          client
            .watch({ signal: AbortSignal.timeout(500) })
            [Symbol.asyncIterator]()
            .next(),
        () => client.lock("k", { waitMs: 500 }),
      ];

      for (const call of calls) {
        expect(await rejectionOf(call()), String(call)).to.include({ code: "invalid-response" });
      }
    });
  }
});
