import { expect } from "chai";
import { useNode } from "../_test_utils.ts";

const ALLOWED_ORIGIN = "https://good.example";

describe("cors", () => {
  const api = useNode({ allowOrigin: [ALLOWED_ORIGIN] });

  it("accepts a same-origin request", async () => {
    const response = await api.request("GET /kv", { headers: { Origin: "http://localhost" } });

    expect(response.status).to.equal(200);
  });

  it("accepts a same-origin request through a proxy that terminates TLS", async () => {
    const headers = { Origin: "https://db.example", "Sec-Fetch-Site": "same-origin" };
    const response = await api.request("GET /kv", { headers });

    expect(response.status).to.equal(200);
  });

  it("accepts a cross-site request from an allowed origin", async () => {
    const headers = { Origin: ALLOWED_ORIGIN, "Sec-Fetch-Site": "cross-site" };
    const response = await api.request("GET /kv", { headers });

    expect(response.status).to.equal(200);
    expect(response.headers["access-control-expose-headers"]).to.include("Dnd-Watch-Cursor");
  });

  for (const origin of ["https://evil.example", "http://localhost:1", "null"]) {
    it(`rejects the origin ${origin}`, async () => {
      const response = await api.request("GET /kv", { headers: { Origin: origin } });

      expect(response).to.include({ status: 403, code: "origin-not-allowed" });
    });
  }

  it("rejects a cross-site request without an Origin header", async () => {
    const response = await api.request("GET /kv", { headers: { "Sec-Fetch-Site": "cross-site" } });

    expect(response).to.include({ status: 403, code: "origin-not-allowed" });
  });

  it("responds to a preflight from an allowed origin", async () => {
    const headers = { Origin: ALLOWED_ORIGIN, "Access-Control-Request-Method": "PUT" };
    const response = await api.request("OPTIONS /kv/a", { headers });

    expect(response.status).to.equal(204);
    expect(response.headers["access-control-allow-origin"]).to.equal(ALLOWED_ORIGIN);
    expect(response.headers["access-control-allow-headers"]).to.include("Last-Event-ID");
  });

  it("serves a health check to any origin, but lets only an allowed one read it", async () => {
    const check = (Origin: string) => api.request("GET /health/ready", { headers: { Origin } });
    const [allowed, other] = [await check(ALLOWED_ORIGIN), await check("https://evil.example")];

    expect(allowed.headers["access-control-allow-origin"]).to.equal(ALLOWED_ORIGIN);
    expect(other.status).to.equal(200);
    expect(other.headers).not.to.have.property("access-control-allow-origin");
  });
});
