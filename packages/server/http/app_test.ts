import { expect } from "chai";
import { useNode } from "./_test_utils.ts";

describe("routing", () => {
  const api = useNode();

  it("matches paths case-sensitively", async () => {
    expect(await api.request("GET /KV/a")).to.include({ status: 404, code: "no-such-route" });
  });

  it("does not ignore a trailing slash", async () => {
    expect(await api.request("GET /health/")).to.include({ status: 404, code: "no-such-route" });
  });

  it("lists the allowed methods when it rejects another one", async () => {
    const response = await api.request("TRACE /kv/a");

    expect(response).to.include({ status: 405, code: "method-not-allowed" });
    const allowed = response.headers.allow?.split(", ");
    expect(allowed).to.have.members(["GET", "HEAD", "PUT", "POST", "PATCH", "DELETE", "OPTIONS"]);
  });

  it("rejects a method that no route supports with 405", async () => {
    expect(await api.request("TRACE /")).to.include({ status: 405, code: "method-not-allowed" });
  });

  for (const target of ["http://[/", "http://a:b:c/kv", "/kv/a#[", "*"]) {
    it(`rejects the request target ${target}`, async () => {
      expect((await api.request(`GET ${target}`)).status).to.equal(400);
    });
  }

  it("lists the allowed methods in response to OPTIONS", async () => {
    const response = await api.request("OPTIONS /ring");

    expect(response.status).to.equal(204);
    expect(response.headers.allow?.split(", ")).to.have.members(["GET", "HEAD", "PUT", "OPTIONS"]);
  });
});
