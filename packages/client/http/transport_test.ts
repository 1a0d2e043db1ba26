import { expect } from "chai";
import {
  createScriptedClient,
  fetchIgnoringSignal,
  nodeResponse,
  rejectionOf,
  ScriptedNode,
  sendProblem,
} from "../_test_utils.ts";
import { type Client, createClient } from "../create_client.ts";

describe("Transport", () => {
  let first: ScriptedNode;
  let second: ScriptedNode;
  let urls: string[];
  let client: Client;

  beforeEach(async () => {
    first = await ScriptedNode.start();
    second = await ScriptedNode.start();
    urls = [first.url, second.url];
    client = createScriptedClient({ urls, inOrder: true, fetch: fetchIgnoringSignal });
  });

  afterEach(async () => {
    await client.close();
    await Promise.all([first.stop(), second.stop()]);
  });

  function neverRespond(): void {}

  describe("failover", () => {
    it("retries a read after the connection breaks", async () => {
      first.respond((request) => request.socket.destroy());

      await client.get("k");

      expect(second.requests).to.deep.equal(["GET /kv/k?timeout=9s"]);
    });

    it("leaves a read enough time for the next node when the first one hangs", async () => {
      first.respond(neverRespond);

      expect(await client.get("k", { timeoutMs: 4000 })).to.equal(undefined);
    });
  });

  describe("writes without a tag", () => {
    /** Leaves out the health checks, which a search for a majority sends. */
    const writesOf = ({ requests }: ScriptedNode) =>
      requests.filter((request) => !request.startsWith("GET "));

    for (const problem of [
      { status: 503, code: "not-ready", outcome: "not-applied" },
      { status: 429, code: "too-many-requests" },
    ] as const) {
      it(`retries a write on the next node after ${problem.code}`, async () => {
        first.respond((_, response) => sendProblem(response, problem));

        await client.put("k", 1);

        expect(writesOf(second)).to.deep.equal(["PUT /kv/k?timeout=9s"]);
      });
    }

    for (const problem of [
      { status: 503, code: "quorum-unavailable", outcome: "partial" },
      { status: 500, code: "internal" },
      { status: 412, code: "precondition-failed" },
    ] as const) {
      it(`does not retry a write after ${problem.code}`, async () => {
        first.respond((_, response) => sendProblem(response, problem));

        const error = await rejectionOf(client.put("k", 1));

        expect(error.code).to.equal(problem.code);
        expect(writesOf(second)).to.deep.equal([]);
      });
    }

    it("does not retry a write after the connection breaks", async () => {
      first.respond((request) => request.socket.destroy());

      const error = await rejectionOf(client.delete("k"));

      expect(error).to.include({ code: "unreachable", outcome: "unknown" });
      expect(writesOf(second)).to.deep.equal([]);
    });

    it("does not retry a write when an established connection loses its route", async () => {
      // The key in the message must not be mistaken for a certificate error.
      const cause = Object.assign(new Error("PUT /kv/CERT"), {
        code: "EHOSTUNREACH",
        syscall: "read",
      });
      let attempts = 0;
      const fetch = (_url: string, { method }: RequestInit): Promise<Response> => {
        if (method !== "PUT") {
          return Promise.resolve(nodeResponse({}));
        }
        attempts++;
        return Promise.reject(new TypeError("fetch failed", { cause }));
      };

      await using failing = createClient({ urls, fetch });
      const error = await rejectionOf(failing.put("CERT", 1));

      expect(error.outcome).to.equal("unknown");
      expect(attempts).to.equal(1);
    });
  });

  describe("cancellation", () => {
    it("times out a write with an unknown outcome, at the call's own timeout", async () => {
      await using clientWithoutTimeout = createClient({ urls, inOrder: true, timeoutMs: Infinity });
      await clientWithoutTimeout.get("k");
      [first, second].forEach((node) => node.respond(neverRespond));

      const error = await rejectionOf(clientWithoutTimeout.put("k", 1, { timeoutMs: 100 }));

      expect(error).to.include({ code: "timeout", outcome: "unknown" });
    });

    it("applies the client's timeout instead of the default", async () => {
      first.respond(neverRespond);
      await using defaultClient = createClient({ urls: [first.url] });
      await using impatientClient = createClient({ urls: [first.url], timeoutMs: 100 });

      const earliestError = await rejectionOf(
        Promise.race([defaultClient.get("default"), impatientClient.get("impatient")]),
      );

      expect(earliestError.code).to.equal("timeout");
      expect(earliestError.message).to.include("impatient");
    });

    it("rejects with the reason of the caller's signal", async () => {
      const controller = new AbortController();
      const reason = new Error("Cancelled by the caller");
      first.respond(() => controller.abort(reason));

      const error = await rejectionOf(client.get("k", { signal: controller.signal }));

      expect(error).to.equal(reason);
    });
  });
});
