import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { gzipSync } from "node:zlib";
import { expect } from "chai";
import { useNode } from "../_test_utils.ts";

const MAX_VALUE_BYTES = 2000;
const UNKNOWN_ETAG = '"0000000000000000000"';

describe("/kv/{key}", () => {
  const api = useNode({ maxValueBytes: MAX_VALUE_BYTES });

  describe("PUT and POST", () => {
    it("reports how many replicas acknowledged the write", async () => {
      const response = await api.request("POST /kv/user1", { body: '{"name": "Jack"}' });

      expect(response).to.include({ status: 200, body: "OK" });
      expect(response.headers["dnd-replicas"]).to.equal("acked=1, required=1, replicas=1");
    });

    it("stores a body with a form type as JSON, byte for byte", async () => {
      const headers = { "Content-Type": "application/x-www-form-urlencoded" };
      const put = await api.request("PUT /kv/form", { body: "[1 ]", headers });
      const get = await api.request("GET /kv/form");

      expect(put.status).to.equal(200);
      expect(get.body).to.equal("[1 ]");
      expect(get.headers["content-type"]).to.equal("application/json");
    });

    it("stores JSON without its byte order mark", async () => {
      // A large body has a buffer of its own, which the route prefers to a copy.
      for (const json of ["[1]", `[${" ".repeat(MAX_VALUE_BYTES - 10)}1]`]) {
        await api.request("PUT /kv/marked", { body: `\ufeff${json}` });

        expect((await api.request("GET /kv/marked")).body).to.equal(json);
      }
    });

    it("preserves any other content type, with its parameters", async () => {
      const contentType = 'text/csv; charset="utf-8"; header=present';
      const headers = { "Content-Type": contentType };
      const put = await api.request("PUT /kv/csv", { body: "a,b", headers });
      const get = await api.request("GET /kv/csv");

      expect(put.status).to.equal(200);
      expect(get.headers["content-type"]).to.equal(contentType);
    });

    const invalidWrites = [
      { name: "malformed JSON", body: "{oops", status: 400, code: "invalid-json" },
      { name: "an empty body", body: "", status: 400, code: "invalid-json" },
      {
        name: "an oversized value",
        body: JSON.stringify("x".repeat(MAX_VALUE_BYTES)),
        status: 413,
        code: "value-too-large",
      },
    ];
    for (const { name, body, status, code } of invalidWrites) {
      it(`rejects ${name} and keeps the previous value`, async () => {
        await api.node.put("kept", 1);

        expect(await api.request("PUT /kv/kept", { body })).to.include({ status, code });
        expect(await api.node.get("kept")).to.equal(1);
      });
    }

    for (const line of ["PUT /kv/whole", "POST /kv/whole", "PATCH /kv/whole"]) {
      it(`refuses a part of a value in ${line}`, async () => {
        await api.node.put("whole", 1234);

        const headers = { "Content-Range": "bytes 2-3/4" };
        expect(await api.request(line, { body: "34", headers })).to.include({ status: 400 });
        expect(await api.node.get("whole")).to.equal(1234);
      });
    }

    for (const [sent, stored = sent] of [
      ["application/json;", "application/json"],
      ["text/plain ; ;charset=utf-8; ", "text/plain;charset=utf-8"],
      [String.raw`text/plain; note="a;;\"b;"`],
      ["multipart/mixed; boundary=a'b*c"],
    ] as [string, string?][]) {
      it(`accepts Content-Type: ${sent}`, async () => {
        const headers = { "Content-Type": sent, "Content-Encoding": "Identity" };
        await api.request("PUT /kv/typed", { body: "1", headers });

        expect(await api.node.entry("typed")).to.include({ contentType: stored });
      });
    }

    it("does not take an empty precondition for none", async () => {
      await api.node.put("guarded", 1);

      for (const line of ["DELETE /kv/guarded", "DELETE /kv?prefix=guarded"]) {
        expect(await api.request(line, { headers: { "If-Match": "" } })).to.include({
          status: 400,
        });
      }
    });

    it("skips the empty elements of a list of ETags", async () => {
      const { version } = await api.node.put("listed", 1);
      const headers = { "If-Match": `, ${UNKNOWN_ETAG},, W/"${version}",` };

      expect(await api.request("PUT /kv/listed", { body: "2", headers })).to.include({
        status: 200,
      });
    });

    it("does not store a body whose transfer coding it cannot undo", async () => {
      const headers = { "Content-Type": "text/plain", "Transfer-Encoding": "gzip, chunked" };
      const put = request(`http://${api.address}/kv/coded`, { method: "PUT", headers });
      const [response] = (await once(put.end(gzipSync("a")), "response")) as [IncomingMessage];

      expect(response.resume().statusCode).to.equal(415);
    });

    const unsupportedHeaders = [
      ["Content-Type", "nonsense"],
      ["Content-Type", "application/json; charset=latin1"],
      ["Content-Encoding", "gzip"],
    ] as const;
    for (const [name, value] of unsupportedHeaders) {
      it(`rejects ${name}: ${value}`, async () => {
        const response = await api.request("PUT /kv/new", {
          body: "1",
          headers: { [name]: value },
        });

        expect(response).to.include({ status: 415, code: "unsupported-media-type" });
        expect(await api.node.get("new")).to.equal(undefined);
      });
    }
  });

  describe("GET", () => {
    const value = '{"name": "Jack"}';
    let etag: string | undefined;

    before(async () => {
      const put = await api.request("POST /kv/jack", { body: value });
      etag = put.headers.etag;
    });

    it("returns the stored bytes with their metadata", async () => {
      const { headers, body } = await api.request("GET /kv/jack");

      expect(body).to.equal(value);
      expect(headers).to.include({ etag, "content-type": "application/json" });
      expect(Date.parse(headers["last-modified"] ?? "")).to.be.closeTo(Date.now(), 60_000);
      expect(headers).not.to.have.property("dnd-expires");
    });

    it("tells browsers to sandbox the value", async () => {
      const { headers } = await api.request("GET /kv/jack");

      expect(headers).to.include({
        "x-content-type-options": "nosniff",
        "content-security-policy": "sandbox; default-src 'none'",
      });
    });

    it("responds to HEAD with the length but no body", async () => {
      const { headers, body } = await api.request("HEAD /kv/jack");

      expect(body).to.equal("");
      expect(headers["content-length"]).to.equal(String(value.length));
    });

    it("responds with 304 if If-None-Match includes the current version", async () => {
      const headers = { "If-None-Match": `"other", ${etag}` };

      expect(await api.request("GET /kv/jack", { headers })).to.include({ status: 304, body: "" });
    });

    const PAST = "Sun, 06 Nov 1994 08:49:37 GMT";
    const preconditions: [headers: Record<string, string>, status: number][] = [
      [{ "If-None-Match": "ETAG", "Cache-Control": "no-cache" }, 304],
      [{ "If-None-Match": "W/ETAG", "If-Modified-Since": PAST }, 304],
      [{ "If-None-Match": "*" }, 304],
      [{ "If-None-Match": UNKNOWN_ETAG }, 200],
      [{ "If-Match": UNKNOWN_ETAG }, 412],
      [{ "If-Match": UNKNOWN_ETAG, "If-None-Match": "ETAG" }, 412],
      [{ "If-Match": "ETAG", "If-Unmodified-Since": PAST }, 200],
      [{ "If-Match": "*" }, 200],
      [{ "If-Unmodified-Since": PAST }, 412],
      [{ "If-Unmodified-Since": "DATE" }, 200],
      [{ "If-Unmodified-Since": "soon" }, 200],
    ];
    for (const [template, status] of preconditions) {
      it(`responds with ${status} to ${JSON.stringify(template)}`, async () => {
        const { "last-modified": date = "" } = (await api.request("HEAD /kv/jack")).headers;
        const fill = (text: string) => text.replace("ETAG", String(etag)).replace("DATE", date);
        const headers = Object.fromEntries(
          Object.entries(template).map(([name, text]) => [name, fill(text)]),
        );

        expect(await api.request("GET /kv/jack", { headers })).to.include({ status });
        expect(await api.request("HEAD /kv/jack", { headers })).to.include({ status });
      });
    }

    it("accepts a timeout beyond the range of Node's timers", async () => {
      const response = await api.request("GET /kv/absent?timeout=99999d");

      expect(response).to.include({ status: 404, code: "not-found" });
    });
  });

  describe("DELETE", () => {
    it("removes the key", async () => {
      await api.node.put("doomed", 1);

      const response = await api.request("DELETE /kv/doomed");

      expect(response.status).to.equal(204);
      expect(await api.request("GET /kv/doomed")).to.include({ status: 404, code: "not-found" });
    });

    it("reports whether the key existed", async () => {
      await api.node.put("twice", 1);

      const first = await api.request("DELETE /kv/twice");
      const second = await api.request("DELETE /kv/twice");

      expect(first.headers["dnd-existed"]).to.equal("true");
      expect(second.headers["dnd-existed"]).to.equal("false");
    });
  });

  describe("preconditions", () => {
    const failingPreconditions = [
      ["PUT", "If-None-Match", "*"],
      ["PUT", "If-Match", UNKNOWN_ETAG],
      ["DELETE", "If-Match", UNKNOWN_ETAG],
    ] as const;
    for (const [method, name, value] of failingPreconditions) {
      it(`leaves the key unchanged if ${name} fails on a ${method}`, async () => {
        await api.node.put("guarded", 1);

        const options = { body: method === "PUT" ? "2" : "", headers: { [name]: value } };
        const response = await api.request(`${method} /kv/guarded`, options);

        expect(response).to.include({ status: 412, code: "precondition-failed" });
        expect(await api.node.get("guarded")).to.equal(1);
      });
    }

    it("rejects an ETag without quotes", async () => {
      const headers = { "If-Match": "nonsense" };
      const response = await api.request("PUT /kv/guarded", { body: "2", headers });

      expect(response).to.include({ status: 400, code: "invalid-argument" });
    });
  });

  describe("query parameters", () => {
    for (const query of ["ttl=", "ttl=0", "w=0", "w=2", "timeout=soon"]) {
      it(`rejects a write with ${query}`, async () => {
        const response = await api.request(`PUT /kv/a?${query}`, { body: "1" });

        expect(response).to.include({ status: 400, code: "invalid-argument" });
      });
    }

    it("takes a TTL in several units", async () => {
      await api.request("PUT /kv/a?ttl=1h30m", { body: "1" });

      const { modifiedAt = 0, expiresAt = 0 } = (await api.node.entry("a")) ?? {};
      expect(expiresAt - modifiedAt).to.be.closeTo(5_400_000, 10_000);
    });

    it("rejects a read with an unknown consistency level", async () => {
      const response = await api.request("GET /kv/a?r=many");

      expect(response).to.include({ status: 400, code: "invalid-argument" });
    });
  });
});
