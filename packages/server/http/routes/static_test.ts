import { expect } from "chai";
import { useNode } from "../_test_utils.ts";

describe("/docs", () => {
  const api = useNode();

  it("redirects to the first page with a relative URL", async () => {
    const withoutSlash = await api.request("GET /docs");
    const withSlash = await api.request("GET /docs/");

    expect(withoutSlash.status).to.equal(302);
    expect(withoutSlash.headers.location).to.equal("docs/getting_started.md");
    expect(withSlash.status).to.equal(302);
    expect(withSlash.headers.location).to.equal("getting_started.md");
  });

  it("serves images, and allows the pages to show them", async () => {
    const page = await api.request("GET /docs/benchmarks.md");
    const chart = await api.request("GET /docs/load.svg");

    expect(page.headers["content-security-policy"]).to.include("img-src 'self'");
    expect(chart.headers["content-type"]).to.include("image/svg+xml");
  });

  it("responds with 404 for an unknown page", async () => {
    expect(await api.request("GET /docs/none")).to.include({ status: 404, code: "no-such-route" });
  });

  it("shows a browser a page with the navigation instead, at any depth", async () => {
    const headers = { accept: "text/html,*/*;q=0.8" };

    for (const [path, root] of [
      ["none", ""],
      ["%zz", ""],
      ["a/b%2Fc/", "../../"],
    ]) {
      const response = await api.request(`GET /docs/${path}`, { headers });

      expect(response.status).to.equal(404);
      expect(response.headers["content-type"]).to.include("text/html");
      expect(response.body).to.include(`href="${root}guide.md"`);
    }
  });
});
